using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.Cluster;
using Ottla.Broker.Handlers;
using Ottla.Broker.History;
using Ottla.Broker.Importing;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.Repairing;
using Ottla.Client;
using Ottla.ClusterCopy.Mirroring;
using Ottla.ClusterCopy.Mirroring.Model;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Network;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using AdminClient = Ottla.Client.Admin.AdminClient;

namespace Ottla.Broker.Wiring.Features;

/// <summary>
/// Sets up imports and mirrors. An import appends batches to a topic at their original offsets. A mirror uses imports
/// to copy topics from another cluster.
/// </summary>
/// <remarks>
/// Import and mirror requests arrive in Envelope requests. That API also carries Ottla's other own requests, such as
/// log checks and client diagnostics, so this feature is given their services too. The mirror manager is created once
/// the cluster has a mirror or a client sends a mirror request.
/// </remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "What it owns is disposed by the shutdown steps of BrokerFeature."
)]
internal sealed class ImportFeature(
    NodeParts node,
    ReplicationFeature replication,
    RegistryFeature registry,
    ScrubService scrub,
    ClientRegistry clients,
    ActivityService activity,
    HistoryService history
) : BrokerFeature
{
    /// <summary>
    /// The API timeout of a mirror's admin client for this cluster. It is long enough to outlast a failover that waits
    /// for a broker's session to expire.
    /// </summary>
    private const int ApiTimeoutMs = 20_000;

    /// <summary>
    /// Mirrored topics get at least this many replicas by default, if there are enough brokers.
    /// A lower `default.replication.factor` would be too low for a migration.
    /// </summary>
    private const int UsualReplicationFactor = 3;

    private readonly Lock _gate = new();
    private volatile MirrorManager? _mirrorManager;
    private bool _isStopped;

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            Serve.With<EnvelopeRequest, EnvelopeResponse, BrokerEnvelope>(
                new(
                    registry.GetOrCreateService,
                    new ImportService(replication.Finder, replication.CheckpointLogStartOffsets, node.Host.Time),
                    new MirrorService(GetOrCreateMirrorManager, node.Security.Audit),
                    scrub,
                    clients,
                    activity,
                    history,
                    node.ClusterMember.StopQueue
                )
            ),
        ];

    public override IEnumerable<IMetricSource> MetricSources() =>
        [new MirrorMetrics(() => _mirrorManager, node.Settings.Node.Metrics.PartitionsMax)];

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        // Mirrors are defined in the cluster-wide broker configs.
        if (!delta.ChangedConfigs.Contains(ConfigResource.DefaultBroker))
            return;
        lock (_gate)
        {
            if (!_isStopped && (_mirrorManager is not null || MirrorViewCache.HasMirrors(image)))
                GetOrCreateMirrorManager().ApplyDefinitions();
        }
    }

    public override Task StopBackgroundWork()
    {
        lock (_gate)
            _isStopped = true;
        return _mirrorManager?.DisposeAsync().AsTask() ?? Task.CompletedTask;
    }

    private MirrorManager GetOrCreateMirrorManager()
    {
        lock (_gate)
        {
            // The inter-broker credentials must not be used for a source cluster, so they are removed.
            var platform = node.Security.ToBrokers with { Security = null };
            return _mirrorManager ??= new(
                new()
                {
                    BrokerId = node.Settings.NodeId.Value,
                    ClusterId = node.PublishedMetadata.ClusterId,
                    CurrentView = new MirrorViewCache(node.PublishedMetadata).GetCurrentView,
                    FindLeaderReplica = FindLeaderReplica,
                    FetcherMemory = new(node.Memory, MemoryUse.MirroredBatches, platform.Time),
                    ConnectToDestination = ConnectToThisCluster,
                    // Marks a mirror's offset commits as sent by a broker, so that they are not audited as offset
                    // resets.
                    BrokerProof = BrokerProof.Of(node.ClusterMember.Incarnation),
                    // The client calls this node's registry in process, so the URL is only a placeholder.
                    Registry = () =>
                        new(new(new Uri("http://localhost")), platform)
                        {
                            InProcess = registry.GetOrCreateService().ServeBroker,
                        },
                    ServesRegistry = node.Settings.Node.Registry.Listener is not null,
                    AllowsEveryoneWithoutAcls =
                        bool.TryParse(node.Settings.Config.Static[AuthorizerCheck.AllowEveryone], out var allows)
                        && allows,
                    DefaultReplicationFactor = DefaultReplicationFactor,
                    CurrentConfig = () => node.DynamicSettings.Current.Config,
                    Platform = platform,
                    Security = node.Host.SecurityEnvironmentFor(node.Settings),
                    ResolveConfigReferences = text =>
                        node.Settings.Config.Static.Providers?.TryResolveDynamicValue(text),
                    Log = node.Logger("Mirror"),
                }
            );
        }
    }

    private MirrorReplica? FindLeaderReplica(MirroredTopic topic, int number) =>
        replication.Partitions.Find(topic.Id)?.Find(number) is { IsLeader: true } partition
            ? new(partition, topic.Import.Owner!, node.Host.Time)
            : null;

    private short DefaultReplicationFactor()
    {
        var configured = node.DynamicSettings.Current.Topics.DefaultReplicationFactor;
        var usual = Math.Min(UsualReplicationFactor, node.PublishedMetadata.Image.Cluster.Brokers.Count);
        return (short)Math.Max(configured, usual);
    }

    private AdminClient ConnectToThisCluster()
    {
        var brokers = node.PublishedMetadata.Brokers(node.Settings.Node.InterBrokerListenerName, includeFenced: true);
        var options = new ClientOptions
        {
            BootstrapServers =
            [
                .. brokers.Select(broker => new NodeAddress(broker.Endpoint.Host, broker.Endpoint.Port)),
            ],
            ClientId = MirrorHost.ClientId,
            ApiTimeoutMs = ApiTimeoutMs,
            RequestTimeoutMs = ApiTimeoutMs / 2,
        };
        return new(options, node.Security.ToBrokers);
    }
}
