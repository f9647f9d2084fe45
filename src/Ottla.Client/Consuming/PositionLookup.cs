using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>The result of a lookup for one partition: an offset, a failure, or neither if there is no offset.</summary>
internal readonly record struct FoundPosition(Offset? Offset, LeaderEpoch Epoch, BrokerException? Failure = null)
{
    public static FoundPosition None => new(Offset: null, LeaderEpoch.None);

    public bool IsCommitted { get; init; }

    public bool IsNone => Offset is null && Failure is null;
}

/// <summary>Finds the positions of some partitions of one leader. It runs in the background and changes nothing.</summary>
/// <remarks>
/// Its requests follow each other without a poll in between. The end of a partition would otherwise be looked up only
/// after the application has processed other records, and the consumer would skip what was written meanwhile.
/// </remarks>
/// <param name="Results">Has an entry for each partition, unless a whole request has failed.</param>
internal sealed record PositionLookup(
    List<PartitionState> States,
    Task<Dictionary<TopicPartition, FoundPosition>> Results
)
{
    /// <summary>Returns a partition's result. The lookup must have ended.</summary>
    public FoundPosition ResultOf(TopicPartition partition) =>
        Results.Exception?.InnerException is BrokerException failure
            ? FoundPosition.None with
            {
                Failure = failure,
            }
            : Results.GetAwaiter().GetResult()[partition];

    public static async Task<Dictionary<TopicPartition, FoundPosition>> FetchCommitted(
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
            results[partition] = new FoundPosition(commit.Offset, commit.LeaderEpoch) { IsCommitted = true };
        foreach (var partition in details.UnstablePartitions)
            results[partition] = FoundPosition.None with { Failure = group.UnstableOffsetsError() };
        return results;
    }

    /// <param name="fetchingCommitted">Its offsets take precedence. Null if the partitions have none.</param>
    /// <param name="starts">A partition without one gets only its committed offset.</param>
    public static async Task<Dictionary<TopicPartition, FoundPosition>> Find(
        Task<Dictionary<TopicPartition, FoundPosition>>? fetchingCommitted,
        Dictionary<TopicPartition, StartAt?> starts,
        Cluster cluster,
        IsolationLevel isolation,
        CancellationToken closed
    )
    {
        var committed = fetchingCommitted is null ? [] : await fetchingCommitted.ConfigureAwait(false);
        var results = starts.Keys.ToDictionary(
            partition => partition,
            partition => committed.GetValueOrDefault(partition, FoundPosition.None)
        );
        var timestamps = starts
            .Where(start => start.Value is not null && results[start.Key].IsNone)
            .ToDictionary(start => start.Key, start => start.Value!.Value.Timestamp);

        // A time after all records means the end. That is listed first, so that no record can arrive in between.
        var timed = timestamps.Where(entry => entry.Value >= 0);
        var ends = await ListOffsets(timed.ToDictionary(entry => entry.Key, _ => StartAt.Latest.Timestamp))
            .ConfigureAwait(false);
        foreach (var (partition, found) in await ListOffsets(timestamps).ConfigureAwait(false))
            results[partition] = found.IsNone ? ends.GetValueOrDefault(partition, found) : found;
        return results;

        async Task<Dictionary<TopicPartition, FoundPosition>> ListOffsets(Dictionary<TopicPartition, long> requested)
        {
            if (requested.Count == 0)
                return [];
            var found = await OffsetFinder.ListOffsets(cluster, requested, isolation, closed).ConfigureAwait(false);
            return found.ToDictionary(entry => entry.Key, entry => ToPosition(entry.Key, entry.Value));
        }
    }

    private static FoundPosition ToPosition(TopicPartition partition, FoundOffset found)
    {
        if (found.Error == ErrorCode.None)
            return found.Offset >= Offset.Zero ? new FoundPosition(found.Offset, LeaderEpoch.None) : FoundPosition.None;
        var message = $"Cannot find the offset of {partition}: {found.Error.ProtocolName()}";
        return FoundPosition.None with { Failure = new BrokerException(found.Error, message) };
    }
}
