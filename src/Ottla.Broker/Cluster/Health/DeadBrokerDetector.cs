using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Decides on the active controller whether a broker's process has died, so that the broker can be fenced before its
/// session times out. The evidence comes from probes, which are connection attempts to the broker's listener by this
/// node and by other brokers (the witnesses). A state machine without I/O.
/// </summary>
/// <remarks>
/// <para>
/// Part of the <see cref="FailureDetector"/>. A broker is fenced early if all of the following hold for one broker
/// epoch. Otherwise the session timeout decides, as in Kafka.
/// </para>
/// <para>(1) The broker's listener refused a connection from this node, which had reached it in that epoch.</para>
/// <para>
/// (2) If other live brokers probe it, at least one of them was also refused, and none reached it. A single node may be
/// partitioned from the broker, or have its own firewall.
/// </para>
/// <para>
/// (3) The broker's heartbeat connection has closed. A live process keeps it open, whatever happened to its listener.
/// </para>
/// <para>(4) No heartbeat of that epoch has arrived since the refusal.</para>
/// <para>
/// (5) <see cref="GraceMs"/> has passed since the refusal. A live broker whose connections were cut reconnects within
/// milliseconds.
/// </para>
/// <para>
/// A restarted broker accepts connections again, so (1) and (2) fail. Its old epoch then ends by session timeout,
/// unless it was confirmed dead before the restart.
/// </para>
/// </remarks>
internal sealed class DeadBrokerDetector(BrokerId self)
{
    /// <summary>
    /// A tenth of the one-second failover target. A live broker starts to reconnect immediately, with an initial
    /// backoff of 20 ms.
    /// </summary>
    public const int GraceMs = 100;

    /// <summary>
    /// The retry interval if fencing did not take effect, for example after the loss of leadership or of the majority.
    /// </summary>
    private const int FenceRetryMs = 500;

    /// <summary>One entry per unfenced broker, in metadata order.</summary>
    private List<BrokerEvidence> _brokers = [];
    private bool _isActiveController;

    /// <summary>
    /// The next time at which <see cref="GetBrokersToFence"/> must be called, even without new input; long.MaxValue if
    /// there is none.
    /// </summary>
    public long Deadline { get; private set; } = long.MaxValue;

    /// <summary>
    /// Called when this node gains or loses quorum leadership. Heartbeat state from an earlier term is stale and is
    /// discarded.
    /// </summary>
    public void SetActiveController(bool isActiveController)
    {
        if (_isActiveController == isActiveController)
            return;
        _isActiveController = isActiveController;
        foreach (var broker in _brokers)
            broker.ClearHeartbeatState();
    }

    /// <summary>Sets the unfenced brokers and their epochs.</summary>
    public void SetBrokers(IReadOnlyList<(BrokerId Id, BrokerEpoch Epoch)> active)
    {
        var brokers = new List<BrokerEvidence>(active.Count);
        foreach (var (id, epoch) in active)
            brokers.Add(Find(id, epoch) ?? new BrokerEvidence(id, epoch));
        _brokers = brokers;
    }

    /// <summary>Records the result of this node's own probe.</summary>
    public void OnProbeResult(BrokerId id, BrokerEpoch epoch, ProbeResult result, long now)
    {
        if (Find(id, epoch) is not { } broker)
            return;
        if (result != ProbeResult.Refused)
            broker.RefusedSinceMs = null;
        else
            broker.RefusedSinceMs ??= now;
    }

    /// <summary>Records a heartbeat that the controller accepted.</summary>
    /// <param name="id">The sending broker.</param>
    /// <param name="epoch">Its epoch.</param>
    /// <param name="probeResults">Its probe results for other brokers, or null if it does not probe.</param>
    /// <param name="connection">Canceled when the heartbeat's connection closes.</param>
    /// <returns>Whether the heartbeat arrived on a new connection.</returns>
    public bool OnHeartbeat(
        BrokerId id,
        BrokerEpoch epoch,
        IReadOnlyList<BrokerProbeResult>? probeResults,
        CancellationToken connection
    )
    {
        if (Find(id, epoch) is not { } broker)
            return false;
        var isNew = broker.HeartbeatConnection != connection;
        broker.HasSentHeartbeat = true;
        broker.RefusedSinceMs = null;
        broker.HeartbeatConnection = connection;
        broker.ProbeResults = probeResults;
        return isNew;
    }

    /// <summary>Returns the dead brokers to fence now, without waiting for their sessions to expire.</summary>
    public IReadOnlyList<(BrokerId Id, BrokerEpoch Epoch)> GetBrokersToFence(long now)
    {
        Deadline = long.MaxValue;
        if (!_isActiveController)
            return [];
        var due = new List<(BrokerId, BrokerEpoch)>();
        foreach (var broker in _brokers)
        {
            if (!IsConfirmedDead(broker))
                continue;
            var graceEndMs = broker.RefusedSinceMs!.Value + GraceMs;
            var retryAtMs = broker.LastFenceAttemptMs + FenceRetryMs;
            var fenceAtMs = Math.Max(graceEndMs, retryAtMs);
            if (fenceAtMs <= now)
            {
                broker.LastFenceAttemptMs = now;
                fenceAtMs = now + FenceRetryMs;
                due.Add((broker.Id, broker.Epoch));
            }

            Deadline = Math.Min(Deadline, fenceAtMs);
        }

        return due;
    }

    /// <summary>Checks conditions (1) to (4) of the class remarks. The caller checks the grace period.</summary>
    private bool IsConfirmedDead(BrokerEvidence broker)
    {
        if (broker.Id == self)
            return false;

        // Conditions (1) and (4). A heartbeat resets RefusedSinceMs.
        if (broker.RefusedSinceMs is null)
            return false;

        // Conditions (3) and (2).
        return !broker.IsConnected && DoWitnessesConfirmRefusal(broker);
    }

    /// <summary>Whether a witness was refused too and none reached the broker, or there is no witness at all.</summary>
    private bool DoWitnessesConfirmRefusal(BrokerEvidence broker)
    {
        var witnesses = 0;
        var refused = 0;
        foreach (var other in _brokers)
        {
            // This node's own broker is not an independent witness, and a dead broker gives no evidence.
            if (other == broker || other.Id == self || other.RefusedSinceMs is not null)
                continue;

            // Skip brokers that are known not to probe. A broker that has sent no heartbeat to this controller yet
            // counts as a witness, because its probe results may still arrive.
            if (other.HasSentHeartbeat && other.ProbeResults is null)
                continue;
            witnesses++;
            switch (other.ProbeResultFor(broker.Id, broker.Epoch))
            {
                case ProbeResult.Refused:
                    refused++;
                    break;
                case ProbeResult.Reached:
                    return false;
                default:
                    break;
            }
        }

        return witnesses == 0 || refused > 0;
    }

    private BrokerEvidence? Find(BrokerId id, BrokerEpoch epoch) =>
        _brokers.Find(broker => broker.Id == id && broker.Epoch == epoch);

    private sealed class BrokerEvidence(BrokerId id, BrokerEpoch epoch)
    {
        public BrokerId Id => id;

        public BrokerEpoch Epoch => epoch;

        /// <summary>
        /// When the broker's listener began to refuse this node's probes. A heartbeat or any other probe result resets
        /// it to null.
        /// </summary>
        public long? RefusedSinceMs { get; set; }

        /// <summary>Whether a heartbeat has arrived since this node became leader.</summary>
        public bool HasSentHeartbeat { get; set; }

        /// <summary>
        /// Identifies the connection of the last heartbeat, and is canceled when that connection closes.
        /// </summary>
        public CancellationToken? HeartbeatConnection { get; set; }

        /// <summary>
        /// The results of this broker's probes of other brokers, from its last heartbeat. Null if it has sent none.
        /// </summary>
        public IReadOnlyList<BrokerProbeResult>? ProbeResults { get; set; }

        /// <summary>The initial value means "never", and is halved so that arithmetic on it cannot overflow.</summary>
        public long LastFenceAttemptMs { get; set; } = long.MinValue / 2;

        public bool IsConnected => HeartbeatConnection is { IsCancellationRequested: false };

        public ProbeResult ProbeResultFor(BrokerId other, BrokerEpoch otherEpoch)
        {
            foreach (var found in ProbeResults ?? [])
            {
                if (found.Id == other && found.Epoch == otherEpoch)
                    return found.Result;
            }

            return ProbeResult.None;
        }

        public void ClearHeartbeatState()
        {
            HasSentHeartbeat = false;
            HeartbeatConnection = null;
            ProbeResults = null;
        }
    }
}
