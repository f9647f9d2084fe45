using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Decides which brokers this node watches, which means that it pings them in every tick and reports their silence.
/// Part of the <see cref="FailureDetector"/>.
/// </summary>
/// <remarks>
/// <para>
/// In a small cluster, every node watches every broker. That costs quadratic time, so in a large one the brokers form a
/// ring in which racks alternate, and each watches only the next <see cref="WatchersPerBroker"/>. The active controller
/// allows that once all brokers support it, and then counts only a broker's watchers as witnesses.
/// </para>
/// <para>
/// The node keeps its connection to every broker in both cases, so it still notices a dead process at once.
/// </para>
/// </remarks>
internal sealed class WatchPolicy(BrokerId self)
{
    /// <summary>A majority is then three, so one watcher may be down or cut off itself.</summary>
    public const int WatchersPerBroker = 4;

    private const int SmallClusterNodesMax = 7;

    /// <summary>Half of the latency at which a follower begins to look slow.</summary>
    private const int DelayedFetchMs = 100;

    private List<BrokerId> _nextInRing = [];
    private bool _isBroker;

    public bool IsLargeCluster { get; private set; }

    /// <summary>Whether the active controller counts only a broker's watchers as witnesses.</summary>
    public bool IsLimitAllowed { get; set; }

    /// <summary>
    /// Whether this node is a dedicated controller that is not active, so that nobody reads its report.
    /// </summary>
    public bool IsStandby { get; set; } = true;

    /// <summary>The brokers that this node watches, or null if it watches all.</summary>
    public IReadOnlyList<BrokerId>? WatchedBrokers
    {
        get
        {
            var mayLimit = IsLimitAllowed || (!_isBroker && IsStandby);
            return IsLargeCluster && mayLimit ? _nextInRing : null;
        }
    }

    public void SetCluster(HealthView view)
    {
        var controllers = view.Image.Cluster.Controllers.Values.Select(controller => controller.Id);
        var nodeCount = view.Brokers.Select(broker => broker.Id).Union(controllers).Count();
        IsLargeCluster = nodeCount > SmallClusterNodesMax;
        _isBroker = view.Broker(self) is not null;

        var ring = RingOf(view.MonitoredBrokers);
        var position = ring.IndexOf(self);
        var count = position < 0 ? 0 : Math.Min(WatchersPerBroker, ring.Count - 1);
        _nextInRing = [.. Enumerable.Range(position + 1, count).Select(index => ring[index % ring.Count])];
        Invariant.That(!_nextInRing.Contains(self));
    }

    /// <summary>Returns the brokers to ping in this tick, or null for all.</summary>
    public HashSet<BrokerId>? BrokersToPing(List<PeerLatency> peers, HealthSamples samples)
    {
        if (WatchedBrokers is not { } watched)
            return null;

        // If no watched broker responds, this one may be isolated, which only the silence of all its peers proves.
        var silentCount = peers.Count(peer => peer.IsSilentBroker && watched.Contains(peer.Target.Id));
        if (silentCount > 0 && silentCount == watched.Count)
            return null;

        // A response to a follower's fetch has just shown what a ping would show.
        var brokers = watched.Except(samples.RespondingLeaders).ToHashSet();

        // The round-trip time to a delayed follower tells whether the network explains the delay.
        foreach (var follower in samples.Followers)
        {
            if (follower.Fetches.LongestMs >= DelayedFetchMs)
                brokers.Add(new BrokerId(follower.Location.Broker));
        }

        return brokers;
    }

    /// <summary>
    /// Spreads each rack's brokers evenly around the ring, so that neighbors are from different racks.
    /// </summary>
    private static List<BrokerId> RingOf(IEnumerable<BrokerRegistration> brokers)
    {
        List<(double Position, string Rack, BrokerId Id)> places = [];
        foreach (var rack in brokers.GroupBy(broker => broker.Rack ?? ""))
        {
            var ids = rack.Select(broker => broker.Id).OrderBy(id => id.Value).ToList();
            for (var index = 0; index < ids.Count; index++)
                places.Add(((index + 0.5) / ids.Count, rack.Key, ids[index]));
        }

        var ordered = places.OrderBy(place => place.Position).ThenBy(place => place.Rack, StringComparer.Ordinal);
        return [.. ordered.Select(place => place.Id)];
    }
}
