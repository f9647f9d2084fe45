using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Decides which nodes are dead, silent or slow, and what this node does about them. A state machine without I/O.
/// </summary>
/// <remarks>
/// <para>
/// Owned by the loop of the <see cref="HealthMonitor"/>, which calls <see cref="Decide"/> after each input.
/// </para>
/// <para>
/// In each tick (every 250 ms), a node samples its disks and pings its peers. A peer is dead if its listener refuses a
/// connection attempt (a probe), and silent if it does not respond. <see cref="HealthLevel.Sick"/> means that the
/// evidence of a fault is enough to act on.
/// </para>
/// <para>
/// Brokers send their observations with their heartbeats. The active controller compares them and demotes a faulty
/// broker, which then neither leads partitions nor is waited for as a follower. A wrong decision costs an election or a
/// smaller ISR, but never a committed record.
/// </para>
/// </remarks>
internal sealed class FailureDetector
{
    /// <summary>How late a heartbeat may be.</summary>
    private const int HeartbeatDelayMs = 1_000;

    /// <summary>
    /// How long no demotion is planned after a pause of this process. Fresh heartbeats replace the ones that queued up
    /// during the pause within this time.
    /// </summary>
    private const int PlanDelayAfterPauseMs = 1_000;

    private readonly BrokerId _self;
    private readonly StaticConfig _staticConfig;
    private readonly long _reportAgeMsMax;
    private readonly List<HealthAction> _actions = [];
    private readonly PeerProbes _probes = new();
    private readonly LocalDiskHealth _disks = new();

    /// <summary>Detects that this broker cannot store or apply metadata, for example on a hung disk.</summary>
    private readonly MetadataStallDetector _metadataStall = new();
    private readonly DeadBrokerDetector _deadBrokers;
    private readonly SlowFollowerDetector _slowFollowers;

    /// <summary>Decides whether this broker requests to be fenced because its disks hang or are full.</summary>
    private readonly VoluntaryFencing _voluntaryFencing;

    /// <summary>This node's latest health report and, on the active controller, the reports of all brokers.</summary>
    private readonly ClusterHealthReports _reports;

    /// <summary>Decides whether this node gives up the quorum leadership because of its disk.</summary>
    private readonly ResignationPolicy _resignation;

    /// <summary>Detects that this broker reaches no other node.</summary>
    private readonly IsolationDetector _isolation;

    /// <summary>
    /// The committed metadata, with the demotions and health settings that it contains. In the settings' names, "early"
    /// means before the corresponding Kafka timeout has expired.
    /// </summary>
    private HealthView _view = new(MetadataImage.Empty, Demotions.None, HealthSettings.Disabled);

    /// <summary>
    /// The demotions and slow followers that were last passed to this broker's partitions for their ISR decisions.
    /// </summary>
    private ReplicaHealthSnapshot _publishedReplicaHealth = ReplicaHealthSnapshot.None;
    private ReadOnlyMemory<byte> _lastSentProbeResults = ProbeResultsTag.Empty;
    private IReadOnlyList<ProbeTarget> _brokerTargets = [];
    private ProbeTarget? _remoteQuorumLeader;

    /// <summary>Decides when demotions begin and end. Null unless this node is the active controller.</summary>
    private DemotionPlanner? _demotionPlanner;

    /// <summary>Whether the planner's inputs may have changed since it last ran.</summary>
    private bool _isDemotionPlanningDue;
    private bool _isDemotionWriteInFlight;
    private bool _controllerSupportsDemotions = true;
    private bool _isMetadataStale;
    private long _demotionPlanningNotBeforeMs;

    public FailureDetector(BrokerId self, StaticConfig staticConfig, int heartbeatIntervalMs, int sessionTimeoutMs)
    {
        (_self, _staticConfig) = (self, staticConfig);
        _reportAgeMsMax = (long)heartbeatIntervalMs + HeartbeatDelayMs;
        _deadBrokers = new DeadBrokerDetector(self);
        _slowFollowers = new SlowFollowerDetector(self);
        _voluntaryFencing = new VoluntaryFencing(self, staticConfig);
        _reports = new ClusterHealthReports(self, _reportAgeMsMax);
        _resignation = new ResignationPolicy(self, _disks, _reports);
        _isolation = new IsolationDetector(self, staticConfig, sessionTimeoutMs);
    }

    /// <summary>
    /// When <see cref="Tick"/> is due; long.MaxValue while the node is alone or health checks are disabled.
    /// </summary>
    public long NextTickMs { get; private set; } = long.MaxValue;

    /// <summary>The next time at which the detector must run, even without new input.</summary>
    public long Deadline => Math.Min(NextTickMs, Math.Min(_probes.Deadline, _deadBrokers.Deadline));

    private bool NeedsTicks => _view.Settings.IsEnabled && HasOtherNodes;

    private bool HasOtherNodes =>
        _view.Brokers.Any(broker => broker.Id != _self) || _view.Image.Cluster.Controllers.Count > 1;

    private bool WantsFence => _voluntaryFencing.Alert is not null;

    /// <summary>
    /// The demotions that this node applies. They are ignored while the active controller is Apache Kafka, because it
    /// would never end the demotions that an earlier Ottla controller has stored.
    /// </summary>
    private Demotions CurrentDemotions =>
        _view.Settings.IsEnabled && _controllerSupportsDemotions ? _view.Demotions : Demotions.None;

    /// <param name="targetOf">Where this node can reach a broker; null if it cannot.</param>
    public void OnMetadataCommitted(MetadataImage image, Func<BrokerRegistration, ProbeTarget?> targetOf, long now)
    {
        var before = _view;
        _view = new HealthView(
            image,
            before.Demotions.UpdatedFor(image),
            HealthSettings.Of(_staticConfig, image.Configs.Of(ConfigResource.DefaultBroker))
        );
        // Continue only if the demotions, the brokers or the settings have changed. UpdatedFor returns a new instance
        // when the brokers change, so the first comparison also covers them.
        if (_view.Demotions == before.Demotions && _view.Settings == before.Settings)
            return;

        _isDemotionPlanningDue = true;
        _deadBrokers.SetBrokers([.. _view.MonitoredBrokers.Select(broker => (broker.Id, broker.Epoch))]);
        _brokerTargets =
        [
            .. _view.MonitoredBrokers.Where(broker => broker.Id != _self).Select(targetOf).OfType<ProbeTarget>(),
        ];
        UpdateProbeTargets(now);
        if (NeedsTicks)
            NextTickMs = Math.Min(NextTickMs, now + HealthTiming.TickMs);
        else
            StopTicks(now);
    }

    /// <param name="leader">Null if this node leads the quorum, or knows no leader.</param>
    public void OnQuorumChanged(bool isActiveController, ProbeTarget? leader, long now)
    {
        _deadBrokers.SetActiveController(isActiveController);
        _reports.Clear();
        _demotionPlanner = isActiveController
            ? new DemotionPlanner(_reports, recoveryFromMs: now + _reportAgeMsMax)
            : null;
        _isDemotionPlanningDue = true;
        _resignation.OnQuorumChanged();
        _remoteQuorumLeader = leader;
        UpdateProbeTargets(now);
    }

    /// <summary>
    /// Passes an event to the probe state machine and handles its outputs. Results are evidence of dead nodes, and all
    /// other outputs are I/O for the monitor to perform. Changed results are also sent to the controller.
    /// </summary>
    public void OnProbeInput(ProbeInput input, long now)
    {
        var outputs = _probes.Step(input, now);
        foreach (var output in outputs)
        {
            if (output is ProbeOutput.Result(var target, var result))
            {
                if (target.Role == ProcessRole.Broker)
                    _deadBrokers.OnProbeResult(target.Id, new BrokerEpoch(target.Epoch), result, now);
                else if (result == ProbeResult.Refused)
                    _actions.Add(new HealthAction.QuorumLeaderDead(target.Id));
            }
            else
            {
                _actions.Add(new HealthAction.Probe(output));
            }
        }

        var resultsMayHaveChanged = outputs.Any(output => output is ProbeOutput.Result or ProbeOutput.Disconnect);
        if (resultsMayHaveChanged)
            QueueProbeResultsIfChanged();
    }

    private void QueueProbeResultsIfChanged()
    {
        var probeResults = ProbeResultsTag.Write(_probes.BrokerResults);
        if (probeResults.Span.SequenceEqual(_lastSentProbeResults.Span))
            return;
        _lastSentProbeResults = probeResults;
        _actions.Add(new HealthAction.SendProbeResults(probeResults));
    }

    /// <summary>This node's controller accepted a heartbeat. Returns whether it came on a new connection.</summary>
    public bool OnHeartbeatAccepted(AcceptedHeartbeat heartbeat, long now)
    {
        _reports.RecordHeartbeat(heartbeat.Broker, heartbeat.Epoch, heartbeat.Report, now);

        // Comparing all reports takes quadratic time, so only a report of a fault triggers planning at once. Other
        // heartbeats wait for the next tick.
        var reportsSilentPeer = heartbeat.Report is { SilentPeers.Count: > 0 };
        if (reportsSilentPeer || heartbeat.Report?.WorstDiskLevel == HealthLevel.Sick)
            _isDemotionPlanningDue = true;
        return _deadBrokers.OnHeartbeat(
            heartbeat.Broker,
            heartbeat.Epoch,
            heartbeat.ProbeResults,
            heartbeat.Connection
        );
    }

    /// <summary>This broker's heartbeat got a response.</summary>
    public void OnControllerResponse(LeaderUpdate? update, long now)
    {
        // A controller that supports demotions includes an update, possibly empty, in every response.
        _controllerSupportsDemotions = update is not null;
        _metadataStall.OnControllerResponse(update, now);
        _isolation.OnControllerResponse(now);
    }

    /// <summary>The last change of a demotion was committed or has failed.</summary>
    public void OnDemotionWriteCompleted()
    {
        Invariant.That(_isDemotionWriteInFlight);
        _isDemotionWriteInFlight = false;
    }

    /// <summary>
    /// Runs the periodic checks of disks, followers and peers, and queues the next pings and this node's health report.
    /// </summary>
    public void Tick(HealthSamples samples, long now)
    {
        Invariant.That(now >= NextTickMs);
        // A very late tick means that this process did not run, so the latencies measured meanwhile are no evidence.
        var wasPaused = now - NextTickMs >= HealthTiming.PauseMs;
        NextTickMs = now + HealthTiming.TickMs;
        if (wasPaused)
        {
            OnProbeInput(new ProbeInput.Paused(), now);
            _slowFollowers.DiscardEvidence();
            _demotionPlanningNotBeforeMs = now + PlanDelayAfterPauseMs;
        }

        var peers = _probes.GetLatencies(now);
        if (!wasPaused)
            ObserveSamples(samples, peers, now);
        OnProbeInput(new ProbeInput.PingsDue(), now);
        if (!wasPaused && _isolation.Observe(peers, samples.AppliedOffset, _view, now) is { } change)
            _actions.Add(change);
        CheckQuorumLeader(peers, now);
        UpdateOwnHealthAndQueueReport(peers, now);
        _isDemotionPlanningDue = true;
    }

    /// <summary>Returns the actions that result from the inputs since the last call.</summary>
    public IReadOnlyList<HealthAction> Decide(long now)
    {
        if (now >= _probes.Deadline)
            OnProbeInput(new ProbeInput.TimePassed(), now);
        foreach (var (id, epoch) in _deadBrokers.GetBrokersToFence(now))
        {
            var text =
                $"Broker {id} (epoch {epoch}) is dead: its connections closed and its address refuses new ones. "
                + "Fencing it without waiting for its session to expire";
            _actions.Add(new HealthAction.FenceDead(id, epoch, new HealthEvent(HealthEventKind.Dead, text)));
        }

        if (_isDemotionPlanningDue && !_isDemotionWriteInFlight && now >= _demotionPlanningNotBeforeMs)
            PlanDemotion(now);
        var replicaHealth = new ReplicaHealthSnapshot(
            CurrentDemotions,
            _slowFollowers.Exclusions,
            _view.Settings.ShrinksIsrEarly,
            _voluntaryFencing.Alert
        );
        if (!replicaHealth.IsSameAs(_publishedReplicaHealth))
        {
            _publishedReplicaHealth = replicaHealth;
            _actions.Add(new HealthAction.PublishReplicaHealth(replicaHealth));
        }

        HealthAction[] actions = [.. _actions];
        _actions.Clear();
        return actions;
    }

    private void PlanDemotion(long now)
    {
        _isDemotionPlanningDue = false;
        if (_demotionPlanner?.NextAction(_view, now) is not { } change)
            return;
        _isDemotionWriteInFlight = true;
        _actions.Add(change);
    }

    private void UpdateProbeTargets(long now) =>
        OnProbeInput(
            new ProbeInput.TargetsChanged(
                _remoteQuorumLeader is null ? _brokerTargets : [.. _brokerTargets, _remoteQuorumLeader]
            ),
            now
        );

    private void StopTicks(long now)
    {
        NextTickMs = long.MaxValue;
        _demotionPlanningNotBeforeMs = now;
        if (_isolation.EndIsolation() is { } ended)
            _actions.Add(ended);
        _disks.Reset();
        _slowFollowers.Clear();
        // Observing nothing withdraws the faults that were reported earlier.
        var emptySamples = new HealthSamples(
            MetadataLog: default,
            Directories: [],
            Followers: [],
            _view.Image.Provenance.EndOffset
        );
        ObserveSamples(emptySamples, [], now);
        UpdateOwnHealthAndQueueReport([], now);
    }

    private void ObserveSamples(HealthSamples samples, List<PeerLatency> peers, long now)
    {
        // Committed metadata that remains unapplied counts like an unfinished disk call.
        var pendingApply = _metadataStall.ObserveProgress(samples.AppliedOffset, _view.Image.Provenance.EndOffset, now);
        _disks.Observe(samples, pendingApply);
        var hasSickDisk = _disks.Reports.Any(disk => disk.Level == HealthLevel.Sick);
        // A broker with a stalled metadata log cannot learn of a new controller, so its heartbeats search for one.
        if (_metadataStall.Observe(samples, hasSickDisk, now) is { } controllerSearchStep)
            _actions.Add(controllerSearchStep);

        ObserveFollowers(samples, peers, now);
    }

    /// <summary>
    /// Decides which slow followers this broker keeps out of the ISRs of the partitions that it leads.
    /// </summary>
    private void ObserveFollowers(HealthSamples samples, List<PeerLatency> peers, long now)
    {
        if (!_view.Settings.ShrinksIsrEarly)
        {
            _slowFollowers.Clear();
            return;
        }

        _slowFollowers.Observe(samples.Followers, peers, _view with { Demotions = CurrentDemotions }, now);
        var isSelfSlow = _disks.Reports.Any(disk => disk.Level != HealthLevel.Healthy && !disk.IsFull);
        _actions.AddRange(_slowFollowers.Decide(isSelfSlow, now).Select(decided => new HealthAction.Log(decided)));
    }

    /// <summary>
    /// Triggers the replacement of a faulty quorum leader: a follower reports a silent leader, and the leader decides
    /// whether to resign.
    /// </summary>
    private void CheckQuorumLeader(List<PeerLatency> peers, long now)
    {
        var isSilent = peers.Exists(peer => peer.Target == _remoteQuorumLeader && peer.Level == HealthLevel.Sick);
        if (isSilent && _view.Settings.ReplacesQuorumLeaderEarly)
            _actions.Add(new HealthAction.QuorumLeaderSilent(new LeaderEpoch((int)_remoteQuorumLeader!.Epoch)));
        var isActiveController = _demotionPlanner is not null;
        if (isActiveController && _resignation.Decide(_view, now) is { } resigned)
            _actions.Add(new HealthAction.ResignFromQuorum(resigned));
    }

    /// <summary>
    /// Decides whether this broker requests fencing and whether its metadata is stale, and then queues the health
    /// report for its heartbeats.
    /// </summary>
    private void UpdateOwnHealthAndQueueReport(List<PeerLatency> peers, long now)
    {
        var settings = _view.Settings;
        // An Apache Kafka controller cannot demote this broker, so the broker requests to be fenced instead.
        var mayFenceItself = !_controllerSupportsDemotions && settings.FencesEarly && settings.ShrinksIsrEarly;
        var fencingChange = _voluntaryFencing.Decide(_disks.Reports, mayFenceItself, _view, now);
        if (fencingChange is not null)
            _actions.Add(new HealthAction.Log(fencingChange));
        var isStale = _metadataStall.IsStale(isFencedByKafka: WantsFence, now);
        if (isStale != _isMetadataStale)
        {
            _isMetadataStale = isStale;
            _actions.Add(new HealthAction.SetMetadataStale(isStale));
        }

        var report = CreateReport(peers);
        var isUrgent = fencingChange is not null || (NeedsTicks && report.IsUrgentComparedTo(_reports.LocalReport));
        _reports.LocalReport = report;
        _actions.Add(new HealthAction.SendReport(report, WantsFence, isUrgent));
    }

    private HealthReport CreateReport(List<PeerLatency> peers)
    {
        var settings = _view.Settings;
        var silences = new List<SilenceReport>();
        foreach (var peer in peers)
        {
            var isSilentBroker = peer.Target.Role == ProcessRole.Broker && peer.Level != HealthLevel.Healthy;
            if (settings.FencesEarly && isSilentBroker)
                silences.Add(new SilenceReport(peer.Target.Id, new BrokerEpoch(peer.Target.Epoch), peer.Level));
        }

        return new HealthReport
        {
            AllowsFencing = settings.FencesEarly,
            AllowsIsrShrink = settings.ShrinksIsrEarly,
            MetadataLogLevel = _disks.IsMetadataDiskFull ? HealthLevel.Sick : _disks.MetadataLog.Level,
            NeedsLeadersAfterOffset = _metadataStall.NeedsLeadersAfterOffset,
            Disks = _disks.Reports,
            SilentPeers = [.. silences],
        };
    }
}
