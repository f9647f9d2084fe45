using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>What a follower's fetch says about its log.</summary>
/// <param name="Broker">Who fetches.</param>
/// <param name="Epoch">The run of it that fetches (KIP-903); none from followers of before version 15.</param>
/// <param name="LogEnd">Where it goes on: it has all that lies below.</param>
/// <param name="LogStart">Where its log begins.</param>
/// <param name="Clock">Of its session, in which a partition that has all is named no more; null where it names each every time.</param>
internal readonly record struct FollowerFetch(int Broker, BrokerEpoch Epoch, Offset LogEnd, Offset LogStart, FetchClock? Clock = null);

/// <summary>What the leader knows of one follower, from its fetches alone.</summary>
/// <remarks>Owned by <see cref="InSyncReplicas"/>, under its owner's lock. Times are of a clock that only goes forward, in ms.</remarks>
internal sealed class FollowerState(int broker, long lastCaughtUpMs)
{
    /// <summary>A follower that never was as far as its leader in this epoch.</summary>
    public const long NeverMs = long.MinValue / 2;

    private Offset _leaderEndAtLastFetch = Offset.None;
    private long _lastFetchMs = NeverMs;
    private FetchClock? _clock;
    private long _metCall;

    public int Broker => broker;

    public FetchPace Pace { get; } = new();

    /// <summary>None until its first fetch in this leader epoch.</summary>
    public Offset LogEnd { get; private set; } = Offset.None;

    public Offset LogStart { get; private set; } = Offset.None;

    /// <summary>The run that fetched last.</summary>
    public BrokerEpoch Epoch { get; private set; } = BrokerEpoch.None;

    /// <summary>When it last had all that its leader had.</summary>
    public long LastCaughtUpMs { get; private set; } = lastCaughtUpMs;

    /// <summary>The last roll call after whose beginning it is known to have followed.</summary>
    public long AnsweredCall { get; private set; }

    /// <summary>Since when it has not come, while it owes an answer to a roll call.</summary>
    public long SilentSinceMs { get; private set; } = lastCaughtUpMs;

    /// <summary>A fetch from the leader's end was caught up now; one from where the leader's end was at the fetch before was caught up
    /// then, or a leader that is written to all the time would never find a follower in sync.</summary>
    public void Note(in FollowerFetch fetch, Offset leaderEnd, long nowMs)
    {
        Invariant.That(fetch.LogEnd <= leaderEnd);
        if (fetch.LogEnd >= leaderEnd) LastCaughtUpMs = Math.Max(LastCaughtUpMs, nowMs);
        else if (_leaderEndAtLastFetch >= Offset.Zero && fetch.LogEnd >= _leaderEndAtLastFetch)
            LastCaughtUpMs = Math.Max(LastCaughtUpMs, _lastFetchMs);
        if (fetch.LogEnd != LogEnd) Pace.Progressed(isStillBehind: fetch.LogEnd < leaderEnd, nowMs);
        LogEnd = fetch.LogEnd;
        LogStart = fetch.LogStart;
        Epoch = fetch.Epoch;
        _clock = fetch.Clock;
        _leaderEndAtLastFetch = leaderEnd;
        _lastFetchMs = nowMs;
    }

    /// <summary>The leader's log grew beyond what was all of it until now: the follower was caught up when its session asked last, whatever that was
    /// about.</summary>
    public void Outgrown(long nowMs)
    {
        Pace.FellBehind(nowMs);
        if (_clock is { } clock) LastCaughtUpMs = Math.Max(LastCaughtUpMs, clock.LastMs);
    }

    /// <summary>It left the ISR, so only later fetches can show that it keeps up.</summary>
    /// <remarks>A broker with a failed log directory stays registered, and its fetch session continues for other partitions. The high
    /// watermark would otherwise wait for its replica for `replica.lag.time.max.ms`.</remarks>
    public void LeftIsr()
    {
        LastCaughtUpMs = NeverMs;
        _lastFetchMs = NeverMs;
        _clock = null;
    }

    /// <summary>A roll call begins.</summary>
    public void Call(long call, long nowMs)
    {
        if (AnsweredCall == call - 1) SilentSinceMs = nowMs;
    }

    /// <summary>A request of it is read while this roll call is the last. It may have been sent long ago; but it was sent after the one
    /// before it was answered, and so after the calls which that one met.</summary>
    public void Answer(long call, long nowMs) => (AnsweredCall, _metCall, SilentSinceMs) = (_metCall, call, nowMs);

    public bool IsCaughtUp(Offset leaderEnd, long nowMs, long lagMaxMs) => LogEnd == leaderEnd || nowMs - LastCaughtUpMs <= lagMaxMs;
}
