using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Diagnosis.History;

/// <summary>What one broker has returned. A broker that could not be asked has only a gap.</summary>
public sealed record BrokerHistory(int Broker, HistoryBody Body);

/// <summary>Requests the history of all registered brokers. Thread-safe.</summary>
public sealed class HistoryQuery(TimeProvider time)
{
    private const int TimeoutMs = 10_000;

    /// <summary>
    /// Each request adds an error to the log of a Kafka broker, so it is not repeated for a while.
    /// </summary>
    private static readonly TimeSpan _refusalLifetime = TimeSpan.FromMinutes(10);

    private readonly SharedTable<int, long> _refusedAtByBroker = new();

    /// <exception cref="BrokerException">The brokers cannot be listed.</exception>
    public async Task<IReadOnlyList<BrokerHistory>> Run(
        AdminClient admin,
        HistoryRequestBody request,
        CancellationToken cancellation
    )
    {
        var known = await admin.Nodes.ListKnown(cancellation).ConfigureAwait(false);
        var cluster = await admin.DescribeCluster(cancellation).ConfigureAwait(false);
        var message = HistoryMessages.Encode(request);
        var brokers = known.Select(node => node.Id).Union(cluster.Brokers.Keys).Order();
        return await Task.WhenAll(brokers.Select(Read)).ConfigureAwait(false);

        async Task<BrokerHistory> Read(int broker)
        {
            var body = cluster.Brokers.ContainsKey(broker)
                ? await Send(admin, broker, message, cancellation).ConfigureAwait(false)
                : Missing(broker, GapCause.Unreachable);
            return new BrokerHistory(broker, body);
        }
    }

    private static HistoryBody Missing(int broker, GapCause cause) =>
        new()
        {
            Gaps =
            [
                new()
                {
                    Broker = broker,
                    Cause = cause,
                    ToMs = long.MaxValue,
                },
            ],
        };

    private async Task<HistoryBody> Send(AdminClient admin, int broker, byte[] message, CancellationToken cancellation)
    {
        if (
            _refusedAtByBroker.TryGetValue(broker, out var refusedAt)
            && time.GetElapsedTime(refusedAt) < _refusalLifetime
        )
            return Missing(broker, GapCause.Unsupported);

        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(TimeoutMs), time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            try
            {
                return await SendOnce(admin, broker, message, linked.Token).ConfigureAwait(false);
            }
            catch (BrokerException failure) when (ServiceCalls.WasClosed(failure))
            {
                // A broker that has just stopped closes a connection too, but accepts no second one.
                return await SendOnce(admin, broker, message, linked.Token).ConfigureAwait(false);
            }
        }
        catch (BrokerException failure) when (ServiceCalls.WasClosed(failure) || failure.Code.IsDenial())
        {
            _refusedAtByBroker[broker] = time.GetTimestamp();
            return Missing(broker, GapCause.Unsupported);
        }
        catch (Exception failure) when (failure is BrokerException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return Missing(broker, GapCause.Unreachable);
        }
    }

    private static async Task<HistoryBody> SendOnce(
        AdminClient admin,
        int broker,
        byte[] message,
        CancellationToken cancellation
    )
    {
        // A broker that does not know the request closes the connection, so other requests must not share it.
        var connection = await admin
            .Calls.Cluster.ConnectToNode(broker, ConnectionPurpose.Coordination, cancellation)
            .ConfigureAwait(false);
        var response = await HistoryMessages
            .Envelope.Send(connection, message, cancellation, TimeoutMs)
            .ConfigureAwait(false);
        return HistoryMessages.Decode<HistoryBody>(response);
    }
}
