using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>The position and buffered records of one assigned partition. Only the polling thread uses it.</summary>
internal sealed class PartitionState(TopicPartition partition, StartAt? start)
{
    public TopicPartition Partition => partition;

    /// <summary>The offset of the next record to return, or null until the start position is resolved.</summary>
    public Offset? Position { get; set; } = start?.Offset;

    /// <summary>
    /// The leader epoch of the record before <see cref="Position"/>, if known. It is used to detect log truncation
    /// (KIP-320).
    /// </summary>
    public LeaderEpoch Epoch { get; set; } = LeaderEpoch.None;

    /// <summary>The ID of the topic that the position belongs to. Null until the metadata has one.</summary>
    public Uuid? TopicId { get; set; }

    /// <summary>
    /// The deadline for retrying OFFSET_OUT_OF_RANGE from a leader whose epoch is older than the position's. Such a
    /// leader may be stale, so the position is not reset yet. Null if no such error is pending.
    /// </summary>
    public Deadline? StaleLeaderDeadline { get; set; }

    /// <summary>The end of the retry backoff after a fetch error.</summary>
    public Deadline? Backoff { get; set; }

    /// <summary>
    /// The start position to resolve with ListOffsets. Null uses the committed offset, or else the reset policy.
    /// </summary>
    public StartAt? RequestedStart { get; set; } = start;

    /// <summary>Whether the group is known to have no committed offset for the partition.</summary>
    public bool HasNoCommittedOffset { get; set; }

    /// <summary>The request that looks up the position, or null. A seek makes its result obsolete.</summary>
    public Task? Lookup { get; set; }

    /// <summary>The end of the retry backoff after a failed lookup.</summary>
    public Deadline? LookupBackoff { get; set; }

    /// <summary>Until when an empty poll or a commit waits for the first lookup. Null until one has waited.</summary>
    public Deadline? PositionExpectedUntil { get; set; }

    /// <summary>The position that was out of range, until the reset policy has replaced it.</summary>
    public Offset? OutOfRangeOffset { get; set; }

    /// <summary>Orders the partitions by when they last received records. It is 0 before the first records.</summary>
    public long ServedNumber { get; set; }

    /// <summary>The timestamp since which fetches have had to omit the partition, or null.</summary>
    public long? OmittedSince { get; set; }

    public bool Paused { get; set; }

    /// <summary>The preferred read replica and its expiry (KIP-392), or null to fetch from the leader.</summary>
    public (int Node, Deadline Until)? PreferredReplica { get; set; }

    public bool IsFetchInFlight { get; set; }

    /// <summary>The buffered records that are returned next.</summary>
    public FetchedRecords? Fetched { get; private set; }

    /// <summary>The following response, which was fetched while the application read <see cref="Fetched"/>.</summary>
    public FetchedRecords? Prefetched { get; private set; }

    /// <summary>The offset of the next fetch, or null until the start position is resolved.</summary>
    public Offset? NextFetchOffset => Fetched?.EndOffset ?? Position;

    /// <summary>The epoch of the record before <see cref="NextFetchOffset"/>.</summary>
    public LeaderEpoch LastFetchedEpoch =>
        Fetched is not null && Fetched.EndEpoch != LeaderEpoch.None ? Fetched.EndEpoch : Epoch;

    /// <summary>The offset of the last commit, unless it has failed. Automatic commits do not repeat it.</summary>
    public Offset? Committed { get; set; }

    public Offset HighWatermark { get; set; } = Offset.None;

    public bool HasDifferentTopicId(Uuid current) => TopicId is { } own && current != default && current != own;

    public void BufferRecords(FetchedRecords records)
    {
        if (Fetched is null)
            Fetched = records;
        else
            Prefetched = records;
    }

    public bool IsBuffered(FetchedRecords records) => Fetched == records || Prefetched == records;

    /// <summary>
    /// Moves the position past the exhausted <see cref="Fetched"/> records and continues with the prefetched ones.
    /// </summary>
    public void AdvancePastFetched()
    {
        (Position, Epoch) = (Fetched!.NextOffset, LastFetchedEpoch);
        (Fetched, Prefetched) = (Prefetched, null);
    }

    public void Seek(StartAt to)
    {
        (Position, Epoch) = (to.Offset, LeaderEpoch.None);
        RequestedStart = to;
        Lookup = null;
        LookupBackoff = PositionExpectedUntil = null;
        OutOfRangeOffset = null;
        DropFetched();
    }

    /// <summary>The next fetch starts at <see cref="Position"/>.</summary>
    public void DropFetched() => Fetched = Prefetched = null;
}
