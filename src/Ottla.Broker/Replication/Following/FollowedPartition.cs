using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Broker.Replication.Following;

/// <summary>The fetch state of a followed partition.</summary>
internal enum FollowState
{
    Fetching,

    /// <summary>
    /// The fetch offset is outside the leader's log, so the fetcher looks up the leader's start and end offsets.
    /// </summary>
    OutOfRange,

    /// <summary>
    /// The leader has a later epoch, or the local disk failed. Fetching resumes only after a metadata change.
    /// </summary>
    Stopped,
}

/// <summary>The state of one partition that a replica fetcher copies from its leader.</summary>
/// <remarks>
/// Owned by the fetcher's <see cref="FollowerStateMachine"/>, which also keeps the lists of changed and delayed
/// partitions that the flags below refer to.
/// </remarks>
internal sealed class FollowedPartition(FollowKey key)
{
    /// <summary>This many retries take several seconds, which outlasts the transient errors of an election.</summary>
    private const int PersistentFailureThreshold = 12;

    private int _consecutiveFailures;

    public FollowKey Key => key;

    public LeaderEpoch Epoch { get; private set; }

    public FollowState State { get; private set; }

    public FollowerPosition Position { get; private set; }

    /// <summary>The partition is not fetched before this time, because of a backoff or a throttle.</summary>
    public long NotBeforeMs { get; private set; }

    /// <summary>Whether it is part of the fetch session at the leader.</summary>
    public bool IsInSession { get; set; }

    /// <summary>Whether it is in the list of changes for the next incremental fetch.</summary>
    public bool IsChanged { get; set; }

    /// <summary>Whether it is in the list of delayed partitions.</summary>
    public bool IsDelayed { get; set; }

    /// <summary>Whether it is no longer followed. Lists that still contain it skip it.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>The epoch and offset of the last request. A response for any other position is stale.</summary>
    public (LeaderEpoch Epoch, Offset From) LastRequested { get; set; } = (LeaderEpoch.None, Offset.None);

    /// <summary>The high watermark from the leader's last response.</summary>
    public Offset LeaderHighWatermark { get; set; }

    /// <summary>Whether the follower has decided in this epoch to skip or to copy the tiered records.</summary>
    public bool HasChosenStart { get; set; }

    /// <summary>The number of committed records that this replica has not fetched yet.</summary>
    public long Lag => Math.Max(0, LeaderHighWatermark - Position.LogEnd);

    /// <summary>Whether it is stopped until the metadata changes, or keeps failing.</summary>
    public bool IsFailingPersistently =>
        State == FollowState.Stopped || _consecutiveFailures >= PersistentFailureThreshold;

    public bool MayFetch(long nowMs) => State == FollowState.Fetching && NotBeforeMs <= nowMs;

    /// <summary>Starts or restarts fetching in a leader epoch, and clears any backoff.</summary>
    public void Follow(LeaderEpoch epoch, in FollowerPosition position)
    {
        Invariant.That(epoch >= Epoch);
        Epoch = epoch;
        State = FollowState.Fetching;
        HasChosenStart = false;
        _consecutiveFailures = 0;
        NotBeforeMs = 0;
        MoveTo(position);
    }

    public void MoveTo(in FollowerPosition position)
    {
        Invariant.That(position.HighWatermark <= position.LogEnd);
        Position = position;
    }

    public void ResetFailures() => _consecutiveFailures = 0;

    public void MarkOutOfRange() => State = FollowState.OutOfRange;

    public void ResumeFetching() => State = FollowState.Fetching;

    public void Stop() => State = FollowState.Stopped;

    public void DelayUntil(long untilMs) => NotBeforeMs = untilMs;

    /// <summary>Waits before the next try: twice as long each time, from <paramref name="firstMs"/> up to
    /// <paramref name="maxMs"/>.</summary>
    public void BackOff(long nowMs, int firstMs, int maxMs) =>
        NotBeforeMs = nowMs + ExponentialDelay.After(++_consecutiveFailures, firstMs, maxMs);
}
