using Ottla.Broker.History;
using Ottla.Metadata.Image;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Wiring.Features;

/// <summary>Records the changes and trends that `ottla history` and the console show.</summary>
internal sealed class HistoryFeature : BrokerFeature
{
    /// <summary>A hung disk must not keep the node from stopping. The history then reports a crash.</summary>
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(2);

    private readonly NodeParts _node;
    private readonly SampleLoop _samples;
    private bool _isStarted;

    public HistoryFeature(NodeParts node, ReplicationFeature replication, GroupFeature groups, ShareFeature shares)
    {
        _node = node;
        var (host, settings) = (node.Host, node.Settings.Node);
        var store = new HistoryStore(node.Settings.NodeId.Value, settings.MetadataLogDir, settings.History, host);
        Recorder = new HistoryRecorder(store, host.Time, host.Fault);
        _samples = new SampleLoop(
            Recorder,
            new LagSampler(groups.Coordinator, groups.Lookups, shares.Progress, node.PublishedMetadata),
            replication.Partitions,
            replication.Logs.All,
            node.ClusterMember.Clocks.GetRetentionTimeMs,
            host.Time
        );
        groups.Coordinator.Events.OnJump = Recorder.Add;
        node.Security.Changes.OnApplied = Recorder.Add;
    }

    public HistoryRecorder Recorder { get; }

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        // What the first image holds did not happen now.
        if (!_isStarted)
        {
            _isStarted = true;
            Recorder.Start();
            Unawaited.Watch(_samples.Run(_node.Stopping), _node.Host.Fault);
            return;
        }

        var changes = new MetadataChanges(image, delta, Recorder.NowMs);
        foreach (var change in changes.All())
            Recorder.Add(change);
        foreach (var broker in changes.RemovedBrokers())
            Recorder.AddRemovedBroker(broker);
    }

    public override async Task Close()
    {
        if (!_isStarted)
            return;

        var stop = Recorder.Stop();
        Unawaited.Watch(stop, _node.Host.Fault);
        await stop.WaitAsync(_stopTimeout, _node.Host.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
