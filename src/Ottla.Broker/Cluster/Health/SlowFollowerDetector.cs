using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Finds a follower that is much slower than the others, and so delays acks=all writes to the partitions that this
/// broker leads. Part of the <see cref="FailureDetector"/>.
/// </summary>
/// <remarks>
/// <para>
/// In each tick (every 250 ms), each log directory of each follower is rated Healthy, Suspect (first signs of slowness)
/// or Sick (enough evidence to act on). The rating uses the time until the follower makes any progress, not its lag, so
/// a follower that is catching up is not slow. The detector needs no reports from the follower or the controller, so it
/// also works when they run Apache Kafka.
/// </para>
/// <para>
/// A slow follower is excluded: this broker keeps it out of each ISR in which enough members remain. The exclusion ends
/// once the follower has stayed healthy for a while (the hold-down period). A demotion is the controller's decision to
/// do the same in the whole cluster. Messages for operators say "demoted" for both.
/// </para>
/// </remarks>
internal sealed class SlowFollowerDetector(BrokerId self)
{
    /// <summary>A response can take several round trips while TCP's window opens.</summary>
    private const int RoundTripsPerFetch = 4;

    private readonly List<Follower> _followers = [];

    /// <summary>The followers that are currently kept out of this broker's ISRs.</summary>
    public FollowerExclusion[] Exclusions =>
        [.. _followers.Where(follower => follower.IsExcluded).Select(follower => follower.Exclusion)];

    /// <summary>
    /// Updates each follower's rating with the fetch latencies of one tick. <see cref="Decide"/> acts on the ratings.
    /// </summary>
    public void Observe(IReadOnlyList<FollowerSample> samples, List<PeerLatency> peers, HealthView view, long now)
    {
        UpdateFollowerList(samples, view);

        var samplesByBroker = samples.ToLookup(sample => sample.Location.Broker);
        foreach (var follower in _followers)
            ObserveFollower(follower, samplesByBroker[follower.Location.Broker], peers, view, now);
    }

    private void ObserveFollower(
        Follower follower,
        IEnumerable<FollowerSample> brokerSamples,
        List<PeerLatency> peers,
        HealthView view,
        long now
    )
    {
        // A broker that was never reached has no entry, and gets the default value: no wait and no round-trip time.
        var peer = peers.Find(peer => peer.Target.Role == ProcessRole.Broker && peer.Target.Id == follower.Id);

        // If fencing before the session timeout (FencesEarly) is disabled, a follower that does not respond to pings is
        // left to Kafka's usual timeouts.
        var waitsForSessionTimeout = peer.Level != HealthLevel.Healthy && !view.Settings.FencesEarly;
        if (waitsForSessionTimeout)
        {
            follower.Tracker.Reset();
            return;
        }

        // A decision of the controller supersedes this broker's own exclusion.
        if (IsDemotedOrInactive(follower.Location, view))
        {
            if (follower.IsExcluded)
                follower.HoldDown.End(now);
            follower.Tracker.Reset();
            return;
        }

        var networkDelayMs = AllowedNetworkDelayMs(follower, peer, view);
        follower.Tracker.Observe(SampleOf(follower, brokerSamples), networkDelayMs);
        if (follower.Tracker.Level == HealthLevel.Sick)
            follower.HoldDown.RecordFault(now);
    }

    private static bool IsDemotedOrInactive(FollowerDirectory location, HealthView view)
    {
        var isDemoted = view.Demotions.Of(location.Broker)?.AppliesToDirectory(location.Directory) == true;
        return isDemoted || !view.Image.Cluster.IsActive(location.Broker);
    }

    /// <summary>
    /// How much of a fetch's latency the network may explain. Within a rack, only the best round-trip time ever
    /// measured is allowed, because a slower network there is a fault. Between racks, the current time is allowed,
    /// because distance explains it.
    /// </summary>
    private long AllowedNetworkDelayMs(Follower follower, PeerLatency peer, HealthView view)
    {
        var isSameRack = view.Broker(follower.Id)!.Rack == view.Broker(self)?.Rack;
        return RoundTripsPerFetch * (isSameRack ? peer.BestRoundTripMs : peer.RoundTripMs);
    }

    /// <summary>
    /// Ends and begins exclusions, and returns the events to log. The changes happen only as the result is enumerated.
    /// </summary>
    /// <param name="isSelfSlow">Whether one of this broker's own disks is slow. No new exclusion begins then.</param>
    public IEnumerable<HealthEvent> Decide(bool isSelfSlow, long now)
    {
        var outlier = isSelfSlow ? null : _followers.Find(IsOutlier);

        // If another follower has become slow, an excluded one is needed again, so its shortest hold-down period
        // applies.
        var needsExcludedFollowers = outlier is not null;
        foreach (var follower in _followers)
        {
            if (follower.IsExcluded && follower.HoldDown.HasElapsed(now, needsExcludedFollowers))
                yield return EndExclusion(follower, now);
        }

        if (outlier is null)
            yield break;

        // At most one broker is excluded at a time.
        var isAnotherBrokerExcluded = _followers.Exists(other => other.Id != outlier.Id && other.IsExcluded);
        if (!isAnotherBrokerExcluded)
            yield return BeginExclusion(outlier, now);
    }

    private HealthEvent EndExclusion(Follower follower, long now)
    {
        follower.HoldDown.End(now);
        return new HealthEvent(
            HealthEventKind.Restored,
            $"Broker {follower.Id} is no longer demoted as a follower of broker {self}."
        );
    }

    private HealthEvent BeginExclusion(Follower outlier, long now)
    {
        var latencyMs = outlier.Tracker.LatencyMs;
        var fault = outlier.Tracker.IsHung
            ? $"it has not fetched new records for {latencyMs} ms"
            : $"its fetches take {latencyMs} ms";
        var othersMs = Math.Max(1, SlowestOtherLatencyMs(outlier)!.Value);
        outlier.Alert =
            $"Broker {outlier.Id} was demoted as a follower of broker {self}: {fault}; the others take {othersMs} ms.";
        outlier.HoldDown.Begin(now);
        return new HealthEvent(HealthEventKind.SlowFollower, outlier.Alert);
    }

    /// <summary>
    /// Forgets the measured latencies, but keeps the exclusions. Called after a pause of this process, which makes
    /// every follower look slow.
    /// </summary>
    public void DiscardEvidence()
    {
        foreach (var follower in _followers)
            follower.Tracker.Reset();
    }

    public void Clear() => _followers.Clear();

    /// <summary>
    /// Removes the followers of past broker epochs, and adds the followers that are sampled for the first time.
    /// </summary>
    private void UpdateFollowerList(IReadOnlyList<FollowerSample> samples, HealthView view)
    {
        _followers.RemoveAll(follower => view.Broker(follower.Id)?.Epoch != follower.Epoch);
        foreach (var (location, _, _) in samples)
        {
            if (view.Broker(new BrokerId(location.Broker)) is not { } broker)
                continue;

            if (!_followers.Exists(follower => follower.Location == location))
                _followers.Add(new Follower(location, broker.Epoch));
        }
    }

    /// <summary>
    /// Merges the samples of a follower's broker into one sample. The latency comes only from the follower's own log
    /// directory. The size comes from all directories, because all partitions of a broker share its fetch responses.
    /// </summary>
    private static LatencySample SampleOf(Follower follower, IEnumerable<FollowerSample> brokerSamples)
    {
        var merged = default(LatencySample);
        foreach (var (location, isInSync, fetches) in brokerSamples)
        {
            // A replica outside the ISR delays no producer, so its latency counts only while it is excluded, to show
            // whether it has recovered.
            var isEvidence = location == follower.Location && (isInSync || follower.IsExcluded);
            // Other samples contribute only their size, and no latency.
            merged = merged.Merge(
                isEvidence ? fetches : new LatencySample(CompletedMs: null, PendingMs: 0, fetches.Bytes)
            );
        }

        return merged;
    }

    /// <summary>
    /// Whether the follower should be excluded now: it is Sick, the followers on all other brokers are healthy, and it
    /// is several times slower than the slowest of them. False if there is no latency to compare with.
    /// </summary>
    private bool IsOutlier(Follower follower)
    {
        if (follower.IsExcluded || follower.Tracker.Level != HealthLevel.Sick)
            return false;

        var areOthersHealthy = _followers.TrueForAll(other =>
            other.Id == follower.Id || other.Tracker.Level == HealthLevel.Healthy
        );
        if (!areOthersHealthy)
            return false;

        return follower.Tracker.LatencyMs >= HealthTiming.OutlierFactor * SlowestOtherLatencyMs(follower);
    }

    /// <summary>Null if there is no other follower to compare with.</summary>
    private long? SlowestOtherLatencyMs(Follower follower) =>
        _followers.Where(other => other.Id != follower.Id).Max(other => other.Tracker.LatencyMs);

    /// <summary>One log directory of a follower, in one broker epoch.</summary>
    private sealed record Follower(FollowerDirectory Location, BrokerEpoch Epoch)
    {
        public BrokerId Id => new(Location.Broker);

        public LatencyTracker Tracker { get; } = new(LatencyLimits.Follower);

        /// <summary>
        /// Active for as long as the follower is excluded, which covers both the fault and the healthy period after it.
        /// </summary>
        public RecoveryHoldDown HoldDown { get; } = new();

        public bool IsExcluded => HoldDown.IsActive;

        public string Alert { get; set; } = "";

        public FollowerExclusion Exclusion =>
            Tracker.Level == HealthLevel.Sick
                ? new(Location, FollowerHealthState.Sick, Alert)
                : new(Location, FollowerHealthState.InHoldDown, $"{Alert} It is recovering.");
    }
}
