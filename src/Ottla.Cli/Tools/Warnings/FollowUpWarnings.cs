using Ottla.Balancing.Admin;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Warnings;

/// <summary>
/// Extra checks that run after a tool's command, and warn if its result is misleading: topics were left out for lack of
/// permission, an unregistered broker still has replicas, or a config that was set has no effect.
/// </summary>
/// <remarks>
/// The warnings go to standard error, and a check that fails is only another warning. Standard output and the exit
/// status therefore stay the same as those of Apache Kafka's tools.
/// </remarks>
internal sealed class FollowUpWarnings(AdminClient admin, CliContext context)
{
    /// <summary>
    /// The time limit for one check. The command has already finished, so an unreachable broker must not delay the
    /// tool's exit for long.
    /// </summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);

    /// <param name="isSelected">Whether the command would have covered a topic.</param>
    public Task WarnOfHiddenTopics(Func<string, bool> isSelected) =>
        RunBestEffortCheck("whether topics were left out", async cancellation =>
        {
            var visible = (await admin.ListTopics(includeInternal: true, cancellation)).Select(topic => topic.Name);
            var hidden = await HiddenTopics.Find(admin, visible, stored: [], cancellation);
            if (!hidden.IsComplete)
                context.Warn("the result covers only the topics that this user may describe");
            else if (hidden.Names.Any(isSelected))
                context.Warn(
                    $"topics that this user may not describe were left out: {NameList.Of(hidden.Names.Where(isSelected))}"
                );
        });

    public Task WarnOfReplicasOn(int broker) =>
        RunBestEffortCheck($"whether broker {broker} has replicas", async cancellation =>
        {
            var metadata = await admin.DescribeAll(cancellation);
            var topics = metadata
                .Topics.Values.Where(topic => topic.Partitions.Any(partition => partition.Replicas.Contains(broker)))
                .Select(topic => topic.Name)
                .ToList();
            if (topics.Count == 0)
                return;
            context.Warn(
                $"broker {broker} still has replicas of {NameList.Of(topics)}; replace them with ottla rebalance --drain {broker}"
            );
        });

    /// <param name="names">The broker configs that were set.</param>
    /// <param name="checksOverrides">
    /// Whether to look for per-broker overrides. True if the configs are cluster-wide defaults and the brokers can be
    /// reached.
    /// </param>
    public async Task WarnOfIgnoredBrokerConfigs(IReadOnlyCollection<string> names, bool checksOverrides)
    {
        List<string> applied = [];
        foreach (var name in names)
        {
            // Only Ottla's own configs are checked. The cluster may be Apache Kafka, which applies configs that Ottla
            // ignores.
            var isOttlaConfig = name.StartsWith("ottla.", StringComparison.Ordinal);
            var reason = isOttlaConfig
                ? IgnoredConfigs.Reason(Configuration.Effective.ConfigResourceType.Broker, name)
                : null;
            if (reason is null)
                applied.Add(name);
            else
                context.Warn($"{name} has no effect: {reason}");
        }

        if (checksOverrides && applied.Count > 0)
            await WarnOfBrokerOverrides(applied);
    }

    /// <param name="names">The cluster-wide defaults that were changed.</param>
    private Task WarnOfBrokerOverrides(IReadOnlyCollection<string> names) =>
        RunBestEffortCheck("whether brokers override it", async cancellation =>
        {
            foreach (var broker in (await admin.DescribeCluster(cancellation)).Brokers.Keys.Order())
            {
                var described = await admin.DescribeConfigs(
                    [new(ConfigResourceType.Broker, $"{broker}")],
                    names,
                    cancellation
                );
                foreach (var entry in described[0].Entries.Where(entry => entry.Source == ConfigSource.DynamicBroker))
                    context.Warn($"broker {broker} has its own {entry.Name}, so the default has no effect there");
            }
        });

    private async Task RunBestEffortCheck(string what, Func<CancellationToken, Task> check)
    {
        using var timeout = new CancellationTokenSource(_timeout, context.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Cancelled);
        try
        {
            await check(linked.Token);
        }
        catch (BrokerException failed)
        {
            context.Warn($"cannot check {what}: {Failures.Message(failed)}");
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            context.Warn($"cannot check {what}: the request timed out");
        }
    }
}
