using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>The result of a lookup for one partition: an offset, a failure, or neither if there is no offset.</summary>
internal readonly record struct FoundPosition(Offset? Offset, LeaderEpoch Epoch, BrokerException? Failure = null)
{
    public static FoundPosition None => new(Offset: null, LeaderEpoch.None);
}

/// <summary>One request for the positions of some partitions. It runs in the background and changes nothing.</summary>
/// <param name="IsOfCommittedOffsets">Whether it goes to the group's coordinator, and not to a leader.</param>
/// <param name="Results">Has an entry for each partition, unless the whole request has failed.</param>
internal sealed record PositionLookup(
    List<PartitionState> States,
    bool IsOfCommittedOffsets,
    Task<Dictionary<TopicPartition, FoundPosition>> Results
)
{
    public static PositionLookup OfCommittedOffsets(
        List<PartitionState> states,
        GroupOffsets group,
        CancellationToken closed
    ) => new(states, IsOfCommittedOffsets: true, FetchCommitted(states.ConvertAll(s => s.Partition), group, closed));

    /// <param name="timestamps">ListOffsets also takes "earliest" and "latest" as special timestamps.</param>
    public static PositionLookup OfTimestamps(
        List<PartitionState> states,
        Dictionary<TopicPartition, long> timestamps,
        Cluster cluster,
        IsolationLevel isolation,
        CancellationToken closed
    ) => new(states, IsOfCommittedOffsets: false, ListOffsets(timestamps, cluster, isolation, closed));

    /// <summary>Returns a partition's result. The request must have ended.</summary>
    public FoundPosition ResultOf(TopicPartition partition) =>
        Results.Exception?.InnerException is BrokerException failure
            ? FoundPosition.None with
            {
                Failure = failure,
            }
            : Results.GetAwaiter().GetResult()[partition];

    private static async Task<Dictionary<TopicPartition, FoundPosition>> FetchCommitted(
        List<TopicPartition> partitions,
        GroupOffsets group,
        CancellationToken closed
    )
    {
        // With the details, an offset that is pending in a transaction holds up only its own partition.
        var details = new OffsetDetails();
        var committed = await group.FetchCommitted(partitions, closed, details).ConfigureAwait(false);
        var results = partitions.ToDictionary(partition => partition, _ => FoundPosition.None);
        foreach (var (partition, commit) in committed)
            results[partition] = new FoundPosition(commit.Offset, commit.LeaderEpoch);
        foreach (var partition in details.UnstablePartitions)
            results[partition] = FoundPosition.None with { Failure = group.UnstableOffsetsError() };
        return results;
    }

    private static async Task<Dictionary<TopicPartition, FoundPosition>> ListOffsets(
        Dictionary<TopicPartition, long> timestamps,
        Cluster cluster,
        IsolationLevel isolation,
        CancellationToken closed
    )
    {
        var found = await OffsetFinder.ListOffsets(cluster, timestamps, isolation, closed).ConfigureAwait(false);
        return found.ToDictionary(entry => entry.Key, entry => ToPosition(entry.Key, entry.Value));
    }

    private static FoundPosition ToPosition(TopicPartition partition, FoundOffset found)
    {
        if (found.Error == ErrorCode.None)
            return found.Offset >= Offset.Zero ? new FoundPosition(found.Offset, LeaderEpoch.None) : FoundPosition.None;
        var message = $"Cannot find the offset of {partition}: {found.Error.ProtocolName()}";
        return FoundPosition.None with { Failure = new BrokerException(found.Error, message) };
    }
}
