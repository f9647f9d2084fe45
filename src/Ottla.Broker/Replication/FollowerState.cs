using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>The position that a follower reports with a fetch.</summary>
/// <param name="Broker">The follower's broker ID.</param>
/// <param name="Epoch">Its broker epoch (KIP-903), or None before Fetch v15.</param>
/// <param name="LogEnd">Its fetch offset: it has all records below.</param>
/// <param name="LogStart">Its log start offset.</param>
/// <param name="SessionFetchTime">
/// The last fetch time of its session, which omits caught-up partitions. Null without a session.
/// </param>
internal readonly record struct FollowerFetch(
    int Broker,
    BrokerEpoch Epoch,
    Offset LogEnd,
    Offset LogStart,
    SessionFetchTime? SessionFetchTime = null
)
{
    /// <summary>The leader epoch in which the follower has sent the fetch, or None if it names none.</summary>
    public LeaderEpoch LeaderEpoch { get; init; } = LeaderEpoch.None;
}

/// <summary>What the leader knows of one follower, from its fetches alone.</summary>
/// <remarks>
/// <para>Owned by <see cref="InSyncReplicas"/>, and guarded by its owner's lock. Times are monotonic, in ms.</para>
/// <para>
/// A leadership check is a numbered round in which the leader proves that it still leads, by waiting for a fetch that
/// each ISR member has sent after the check began. The first fetch that arrives proves nothing, because the follower
/// may have sent it earlier. The follower sends the next fetch only after the response to that one, so the second fetch
/// confirms the check.
/// </para>
/// </remarks>
internal sealed class FollowerState(int broker, long lastCaughtUpMs)
{
    /// <summary>
    /// The time value for a follower that has never caught up in this leader epoch. It is halved so that subtracting it
    /// cannot overflow.
    /// </summary>
    public const long NeverMs = long.MinValue / 2;

    private Offset _leaderEndAtLastFetch = Offset.None;
    private long _lastFetchMs = NeverMs;
    private SessionFetchTime? _sessionLastFetchTime;
    private BrokerEpoch _registeredEpochAtLastFetch = BrokerEpoch.None;

    /// <summary>When the follower was caught up according to its latest fetch alone.</summary>
    private long _caughtUpAtLastFetchMs = NeverMs;

    /// <summary>The number of the latest leadership check when the previous fetch arrived.</summary>
    private long _checkNumberAtLastFetch;

    public int Broker => broker;

    /// <summary>Measures how quickly the follower fetches new records, so that a slow broker can be detected.</summary>
    public FollowerLatencyMeter LatencyMeter { get; } = new();

    /// <summary>None until its first fetch in this leader epoch.</summary>
    public Offset LogEnd { get; private set; } = Offset.None;

    public Offset LogStart { get; private set; } = Offset.None;

    /// <summary>The broker epoch of its last fetch.</summary>
    public BrokerEpoch Epoch { get; private set; } = BrokerEpoch.None;

    /// <summary>When it was last caught up with the leader's log end.</summary>
    public long LastCaughtUpMs { get; private set; } = lastCaughtUpMs;

    /// <summary>
    /// The broker's registered epoch when a fetch last showed it caught up. None if it was fenced or shutting down
    /// then.
    /// </summary>
    public BrokerEpoch RegisteredEpochWhenCaughtUp { get; private set; } = BrokerEpoch.None;

    /// <summary>
    /// The number of the latest leadership check that this follower has confirmed, by sending a fetch after the check
    /// began.
    /// </summary>
    public long ConfirmedCheckNumber { get; private set; }

    /// <summary>The time since which a leadership check has been waiting for this follower's next fetch.</summary>
    public long CheckPendingSinceMs { get; private set; } = lastCaughtUpMs;

    /// <summary>
    /// Records a fetch. If the fetch offset is the leader's log end, the follower is caught up now. If it has reached
    /// the log end as of the previous fetch, the follower was caught up at the time of that fetch. Without the second
    /// rule, no follower would be in sync under continuous writes. For example, if the log ended at 100 during the
    /// previous fetch and now ends at 120, a fetch from 100 counts as caught up at the time of the previous fetch.
    /// </summary>
    public void RecordFetch(in FollowerFetch fetch, BrokerEpoch registeredEpoch, Offset leaderEnd, long nowMs)
    {
        Invariant.That(fetch.LogEnd <= leaderEnd);

        // A fetch from before the broker was stopped or fenced does not show that the follower keeps pace now.
        var hasPreviousFetch = _leaderEndAtLastFetch >= Offset.Zero && registeredEpoch == _registeredEpochAtLastFetch;
        if (fetch.LogEnd >= leaderEnd)
            _caughtUpAtLastFetchMs = nowMs;
        else if (hasPreviousFetch && fetch.LogEnd >= _leaderEndAtLastFetch)
            _caughtUpAtLastFetchMs = _lastFetchMs;
        else
            _caughtUpAtLastFetchMs = NeverMs;
        LastCaughtUpMs = Math.Max(LastCaughtUpMs, _caughtUpAtLastFetchMs);
        if (_caughtUpAtLastFetchMs != NeverMs)
            RegisteredEpochWhenCaughtUp = registeredEpoch;

        if (fetch.LogEnd != LogEnd)
            LatencyMeter.OnProgress(isStillBehind: fetch.LogEnd < leaderEnd, nowMs);
        LogEnd = fetch.LogEnd;
        LogStart = fetch.LogStart;
        Epoch = fetch.Epoch;
        _sessionLastFetchTime = fetch.SessionFetchTime;
        _leaderEndAtLastFetch = leaderEnd;
        _registeredEpochAtLastFetch = registeredEpoch;
        _lastFetchMs = nowMs;
    }

    /// <summary>
    /// Called when the leader appends beyond this follower's log end. Until then it was caught up as of its session's
    /// last fetch, even if that fetch omitted this partition.
    /// </summary>
    public void OnLeaderAppended(long nowMs)
    {
        LatencyMeter.OnFellBehind(nowMs);
        if (_sessionLastFetchTime is { } sessionFetchTime)
            LastCaughtUpMs = Math.Max(LastCaughtUpMs, sessionFetchTime.LastMs);
    }

    /// <summary>
    /// Forgets when the follower was last caught up, so that only fetches after its removal from the ISR can show that
    /// it keeps up.
    /// </summary>
    /// <remarks>
    /// A broker with a failed log directory stays registered, and its fetch session continues for other partitions. The
    /// high watermark would otherwise wait for its replica for `replica.lag.time.max.ms`.
    /// </remarks>
    public void OnRemovedFromIsr()
    {
        LastCaughtUpMs = NeverMs;
        _lastFetchMs = NeverMs;
        _sessionLastFetchTime = null;
    }

    /// <summary>
    /// Starts measuring the follower's silence. If an earlier check still waits for the follower, the earlier start is
    /// kept.
    /// </summary>
    public void OnLeadershipCheckStarted(long check, long nowMs)
    {
        var hasConfirmedEarlierChecks = ConfirmedCheckNumber == check - 1;
        if (hasConfirmedEarlierChecks)
            CheckPendingSinceMs = nowMs;
    }

    /// <summary>Records a fetch, which confirms the check that had begun when the previous fetch arrived.</summary>
    /// <param name="check">The number of the latest check.</param>
    public void RecordFetchDuringCheck(long check, long nowMs)
    {
        ConfirmedCheckNumber = _checkNumberAtLastFetch;
        _checkNumberAtLastFetch = check;
        CheckPendingSinceMs = nowMs;
    }

    /// <summary>
    /// Whether its latest fetch has reached the leader's end as of that fetch, or as of a recent previous one.
    /// </summary>
    public bool KeepsPace(long nowMs, long lagMaxMs) => nowMs - _caughtUpAtLastFetchMs <= lagMaxMs;

    public bool IsCaughtUp(Offset leaderEnd, long nowMs, long lagMaxMs) =>
        LogEnd == leaderEnd || nowMs - LastCaughtUpMs <= lagMaxMs;
}
