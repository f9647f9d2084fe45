using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Histories.Clients;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Checkers;

/// <summary>
/// Reads each replica of a compacted partition as a read_committed consumer, and compares it with what was
/// acknowledged.
/// </summary>
internal static class CompactedTopicChecker
{
    /// <summary>Longer than the timeout of a transaction that its producer gave up.</summary>
    private const int StableSecondsMax = 120;

    /// <summary>
    /// The cluster must be healthy, and the table must have stopped. A difference is reported as the run's finding.
    /// </summary>
    public static async Task<bool> CheckAllReplicas(Cluster cluster, Table table, TopicPartition partition)
    {
        var (options, platform) = cluster.Client("reads-replicas");
        using var admin = new AdminClient(options, platform);
        var brokers = (await admin.DescribeAll().ConfigureAwait(false))
            .Topics[partition.Topic]
            .Partitions[partition.Partition]
            .Replicas;
        var ends = await admin
            .ListOffsets(new Dictionary<TopicPartition, long> { [partition] = -1 })
            .ConfigureAwait(false);
        foreach (var broker in brokers)
        {
            var replica = admin.Replicas.CreateCommittedReader(partition, broker);
            if (
                await CheckReplica(cluster, table, replica, ends[partition].Offset).ConfigureAwait(false)
                is not { } violation
            )
                continue;
            cluster.ReportViolation($"on node {broker}, {violation}");
            return false;
        }

        return true;
    }

    private static async Task<string?> CheckReplica(
        Cluster cluster,
        Table table,
        CommittedReplicaReader replica,
        Offset end
    )
    {
        var offsets = await replica.GetOffsets(CancellationToken.None).ConfigureAwait(false);
        for (var seconds = 0; offsets.LastStable < end; seconds++)
        {
            if (seconds == StableSecondsMax)
                return $"the last stable offset stays at {offsets.LastStable} of {end}";
            await cluster.Delay(1000).ConfigureAwait(false);
            offsets = await replica.GetOffsets(CancellationToken.None).ConfigureAwait(false);
        }

        List<ConsumedRecord> records = [];
        await replica.Read(offsets.Start, records.Add, CancellationToken.None).ConfigureAwait(false);
        return table.Verify(records);
    }
}
