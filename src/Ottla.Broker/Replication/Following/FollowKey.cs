using Ottla.Log.Tiering;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication.Following;

/// <summary>Identifies a followed partition by topic ID (KIP-516).</summary>
internal readonly record struct FollowKey(Uuid TopicId, int Partition);

/// <summary>The position of a follower's log.</summary>
/// <param name="LogEnd">The next offset to fetch.</param>
/// <param name="LastEpoch">
/// The leader epoch of the last record, or an epoch that this broker led without writing. None for an empty log.
/// </param>
/// <param name="LogStart">The log start offset.</param>
/// <param name="HighWatermark">The follower's high watermark.</param>
internal readonly record struct FollowerPosition(
    Offset LogEnd,
    LeaderEpoch LastEpoch,
    Offset LogStart,
    Offset HighWatermark
);

/// <summary>The result of a <see cref="FollowerCommand"/>.</summary>
/// <param name="Error">
/// None on success. NOT_LEADER_OR_FOLLOWER: the partition no longer follows in that epoch. KAFKA_STORAGE_ERROR: the
/// local disk failed. After any other error, such as invalid data or a full disk, the fetcher retries.
/// </param>
/// <param name="Position">The log's position afterwards. It is unset if the partition has no log.</param>
internal readonly record struct FollowerOutcome(ErrorCode Error, FollowerPosition Position);

/// <summary>An operation on a follower's log.</summary>
internal enum FollowerAction
{
    /// <summary>
    /// Append the leader's records unchanged, if there are any, and adopt its high watermark and log start offset.
    /// </summary>
    Append,

    /// <summary>Truncate to the end of the diverging epoch that the leader reported (KIP-595).</summary>
    TruncateToEpoch,

    /// <summary>Truncate the records at and after an offset.</summary>
    TruncateTo,

    /// <summary>Delete all records and continue with an empty log at an offset.</summary>
    TruncateFullyAndStartAt,

    /// <summary>Drop everything and continue after the records that the leader has moved to remote storage.</summary>
    StartAfterRemote,

    /// <summary>
    /// Continue an empty log after the records in remote storage, although the leader still has them (KIP-1023). If
    /// that is not possible, the follower copies them.
    /// </summary>
    SkipTiered,
}

/// <summary>A command for a follower's log, valid in one leader epoch.</summary>
/// <param name="Key">The partition.</param>
/// <param name="Epoch">The leader epoch.</param>
/// <param name="Action">The operation.</param>
/// <param name="TargetOffset">
/// The offset to truncate to or to start at, or the end offset of <paramref name="DivergingEpoch"/>.
/// </param>
/// <param name="DivergingEpoch">For <see cref="FollowerAction.TruncateToEpoch"/>.</param>
/// <param name="Records">For an append: the records, borrowed from the fetch response.</param>
/// <param name="HighWatermark">For an append: the leader's high watermark.</param>
/// <param name="LogStart">For an append: the leader's log start offset.</param>
/// <param name="RemotePrefix">
/// The state of the log's part in remote storage, for a command that <see cref="NeedsRemotePrefix"/>. Null until the
/// fetcher has loaded it.
/// </param>
/// <param name="RemovalNotice">The leader's notice about removed tombstones and markers.</param>
internal readonly record struct FollowerCommand(
    FollowKey Key,
    LeaderEpoch Epoch,
    FollowerAction Action,
    Offset TargetOffset = default,
    LeaderEpoch DivergingEpoch = default,
    ReadOnlyMemory<byte> Records = default,
    Offset HighWatermark = default,
    Offset LogStart = default,
    RemotePrefix? RemotePrefix = null,
    TombstoneRemovalNotice RemovalNotice = default
)
{
    public bool NeedsRemotePrefix => Action is FollowerAction.StartAfterRemote or FollowerAction.SkipTiered;
}
