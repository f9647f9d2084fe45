using Microsoft.Extensions.Diagnostics.HealthChecks;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Fails if no broker responds to a metadata request, or a hosted consumer has failed. A consumer that is paused or
/// waits for a dependency only degrades it, because restarting the application would not help.
/// </summary>
internal sealed class KafkaHealthCheck(
    IKafkaClient client,
    ConsumerFailures failures,
    ConsumerOutages outages,
    PausedGroups pausedGroups,
    TimeSpan timeout
) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        var status = context.Registration.FailureStatus;
        if (failures.First is var (groupId, error))
            return new(status, $"The consumer of group {groupId} has stopped: {error.Message}", error);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            var cluster = await client.Admin.DescribeClusterAsync(limit.Token).ConfigureAwait(false);
            if (outages.Oldest is { } outage)
                return HealthCheckResult.Degraded(
                    $"The consumer of group {outage.GroupId} keeps retrying {outage.Records}: {outage.Error.Message}",
                    outage.Error
                );
            if (pausedGroups.All is { Count: > 0 } paused)
                return HealthCheckResult.Degraded($"The application has paused group {string.Join(", ", paused)}.");
            return HealthCheckResult.Healthy($"Cluster {cluster.ClusterId} has {cluster.Brokers.Count} broker(s).");
        }
        catch (BrokerException failed)
        {
            return new(status, failed.Message, failed);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new(status, $"No broker has responded within {timeout.TotalSeconds:0.###} s.");
        }
    }
}
