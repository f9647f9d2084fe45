using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>
/// Finds the coordinators that may have been missing from a response, by the leaders of their internal topic.
/// </summary>
internal static class CoordinatorCheck
{
    /// <summary>Returns the partitions that have no leader now, or another one than before.</summary>
    /// <param name="before">The internal topic, from metadata that is older than the response.</param>
    public static async Task<List<TopicPartition>> FindInterrupted(
        Cluster cluster,
        TopicMetadata before,
        CancellationToken cancellation
    )
    {
        var after = await cluster.Refresh([before.Name], autoCreate: false, cancellation).ConfigureAwait(false);
        return
        [
            .. from earlier in before.Partitions
            let partition = new TopicPartition(before.Name, earlier.Index)
            where !HasKeptLeader(earlier, after.Partition(partition))
            select partition,
        ];
    }

    private static bool HasKeptLeader(PartitionMetadata earlier, PartitionMetadata? later) =>
        later is { HasLeader: true } && (later.Leader, later.LeaderEpoch) == (earlier.Leader, earlier.LeaderEpoch);
}
