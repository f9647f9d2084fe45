using Ottla.Log.Directories;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Notices that this broker cannot store or apply metadata. Part of the <see cref="FailureDetector"/>.
/// </summary>
/// <remarks>
/// This happens when its disk hangs. The controller then moves the broker's leaderships away, but the broker cannot
/// read that from its metadata log. In each tick, <see cref="ObserveProgress"/> runs first, and then
/// <see cref="UpdateStallAndSearch"/>. The broker reacts in up to three steps:
/// <list type="number">
/// <item>
/// Stalled: a log directory is faulty, and for 0.5 s a call on the metadata log has been blocked or committed metadata
/// has not been applied. The broker requests the new leaders in its heartbeat responses.
/// </item>
/// <item>
/// Searching: the metadata log is blocked for 1.5 s, so the broker could miss a new active controller too. While its
/// heartbeats get no response, it searches for that controller by trying each one in turn.
/// </item>
/// <item>Stale: the stall has lasted 15 s. The broker makes clients use other brokers.</item>
/// </list>
/// </remarks>
internal sealed class MetadataStallDetector
{
    private const int StalledAfterMs = 500;

    /// <summary>
    /// How long the metadata log must be blocked before other controllers are tried. The quorum does not replace its
    /// leader much sooner.
    /// </summary>
    private const int SearchAfterMs = 1_500;

    /// <summary>The time that each controller has to respond.</summary>
    private const int AttemptTimeoutMs = 450;

    /// <summary>
    /// How long a stall lasts before the metadata counts as stale. Until then, the new leaders from the heartbeat
    /// responses are all that clients need.
    /// </summary>
    private const int StaleAfterMs = 15_000;

    private Offset _appliedOffset;

    /// <summary>The highest metadata offset for which a heartbeat response has brought the partition leaders.</summary>
    private Offset _leaderUpdateOffset;

    /// <summary>The last time at which the broker applied metadata or had none to apply.</summary>
    private long _lastProgressMs;

    /// <summary>When the current stall began. Meaningless without a stall.</summary>
    private long _stalledSinceMs;

    /// <summary>
    /// When the wait for the current controller began. Each response restarts it, so the search stays with a controller
    /// that responds.
    /// </summary>
    private long _attemptStartedMs;
    private bool _isSearching;

    /// <summary>
    /// Null unless the metadata is stalled. The broker then needs the leader changes after this metadata offset.
    /// </summary>
    public Offset? NeedsLeadersAfterOffset { get; private set; }

    private bool IsStalled => NeedsLeadersAfterOffset is not null;

    /// <summary>Whether clients should get their metadata from other brokers.</summary>
    /// <param name="isFencedByKafka">
    /// Whether the broker requested fencing from an Apache Kafka controller, which does not send the new leaders.
    /// </param>
    public bool IsStale(bool isFencedByKafka, long now) =>
        IsStalled && (isFencedByKafka || now - _stalledSinceMs >= StaleAfterMs);

    public void OnControllerResponse(LeaderUpdate? update, long now)
    {
        _attemptStartedMs = now;
        _leaderUpdateOffset = Offset.Max(_leaderUpdateOffset, update?.Offset ?? Offset.Zero);
    }

    /// <summary>
    /// Returns how long committed metadata has been waiting to be applied, in the same form as an unfinished disk call.
    /// The wait for the first image does not count, because applying that image loads all logs and may take any time.
    /// </summary>
    public PendingCall ObserveProgress(Offset applied, Offset committed, long now)
    {
        var hasAdvanced = applied != _appliedOffset;
        var isCaughtUp = applied >= committed;
        var isLoadingFirstImage = applied <= Offset.Zero;
        if (hasAdvanced || isCaughtUp || isLoadingFirstImage)
            _lastProgressMs = now;
        _appliedOffset = applied;
        return new PendingCall("applying the metadata", now - _lastProgressMs, PendingCall.BackgroundLimitMs);
    }

    /// <summary>Updates the stall state, and returns the next step of the search for a controller, if any.</summary>
    /// <param name="hasSickDisk">
    /// Whether a log directory is faulty. If none is, the broker has lost no leaderships and can wait for its metadata
    /// log.
    /// </param>
    public HealthAction? UpdateStallAndSearch(HealthSamples samples, bool hasSickDisk, long now)
    {
        var logBlockedMs = Math.Max(samples.MetadataLog.PendingMs, samples.MetadataCall.AgeMs);
        var applyBlockedMs = now - _lastProgressMs;
        var isStalledNow = hasSickDisk && Math.Max(logBlockedMs, applyBlockedMs) >= StalledAfterMs;
        if (!isStalledNow)
        {
            NeedsLeadersAfterOffset = null;
            return EndSearch();
        }

        var isNewStall = !IsStalled;
        if (isNewStall)
        {
            _stalledSinceMs = now;
            _attemptStartedMs = now;
        }

        NeedsLeadersAfterOffset = Offset.Max(_appliedOffset, _leaderUpdateOffset);

        // While the metadata log works, the broker still learns of a new active controller and need not search for it.
        var needsSearch = logBlockedMs >= SearchAfterMs;
        return needsSearch ? TryNextControllerIfDue(now) : EndSearch();
    }

    private HealthAction.TryNextController? TryNextControllerIfDue(long now)
    {
        if (now - _attemptStartedMs < AttemptTimeoutMs)
            return null;
        _attemptStartedMs = now;
        _isSearching = true;
        return new HealthAction.TryNextController();
    }

    private HealthAction.EndControllerSearch? EndSearch()
    {
        if (!_isSearching)
            return null;
        _isSearching = false;
        return new();
    }
}
