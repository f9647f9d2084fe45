using Ottla.Broker.Access;
using Ottla.Broker.Access.Changes;
using Ottla.Broker.Cluster;
using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Handlers;
using Ottla.Broker.History;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Net;
using Ottla.Broker.Quotas;
using Ottla.Broker.Startup;
using Ottla.Broker.Wiring.Features;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring;

/// <summary>The features that make a node a broker. A node that is only a controller has none of them.</summary>
/// <remarks>
/// A feature is one area of the broker, such as storage or groups, with its API handlers, metrics and metadata
/// callbacks. A feature may use those that were added before it, so they are stopped in reverse order.
/// </remarks>
internal sealed class BrokerRole
{
    private readonly List<BrokerFeature> _features = [];

    public BrokerRole(NodeParts node)
    {
        Applier = new MetadataApplier(node, _features);

        // The link sends requests to the active controller, and waits until this broker has applied their changes.
        var controllerLink = new ControllerLink(
            node.Controller,
            Applier.WhenQueuedImagesApplied,
            node.ClusterMember.RemoteController
        )
        {
            Limits = new(node.Limits, node.PublishedMetadata),
        };
        var barrier = new MetadataBarrier(controllerLink, node.PublishedMetadata, node.Host.Time);
        Add(new SecurityFeature(node, controllerLink));
        var configs = Add(new ConfigFeature(node, controllerLink));
        Add(new LimitFeature(node));
        Quotas = Add(new QuotaFeature(node, controllerLink)).Quotas;
        Storage = Add(new StorageFeature(node));
        Topics = Add(new TopicFeature(node, controllerLink));
        Setup = node.Host.Initial is { } initial
            ? new InitialSetup(
                initial,
                node.Host,
                node.PublishedMetadata,
                new InitialUsers(
                    initial,
                    node.Host,
                    node.Settings.Node.MetadataLogDir,
                    node.PublishedMetadata,
                    controllerLink
                ),
                Topics.Creation,
                node.Stopping
            )
            : null;
        // Tiering and replication refer to each other, so tiering is created first and gets the partitions afterwards.
        var tiering = node.Settings.Tiering is null ? null : new TieringFeature(node, controllerLink, Storage, Topics);
        Replication = Add(
            new ReplicationFeature(
                node,
                Storage,
                Applier,
                controllerLink,
                Topics.LeaderLinks,
                tiering is null ? null : tiering.CreateRemoteReplica
            )
        );
        if (tiering is not null)
            Add(tiering).Partitions = Replication.Partitions;

        var repair = Add(new RepairFeature(node, Replication));
        var scrub = repair.Service;
        var groups = Add(new GroupFeature(node, Replication, Topics, barrier));
        var transactions = Add(new TransactionFeature(node, controllerLink, Replication, groups, Topics.Creation));
        Registry = Add(new RegistryFeature(node, Replication, groups, Topics));
        Add(new RecordsFeature(node, Replication, transactions.Gate, Registry, barrier));
        var shares = new ShareFeature(node, Replication, groups, Topics);
        var activity = Add(new ActivityFeature(node, Replication, groups, transactions, shares, Topics, Registry));
        Clients = activity.Clients;
        var keepsHistory = node.Host.KeepsHistory && node.Settings.Node.History.RetentionMs > 0;
        var recorder = keepsHistory ? Add(new HistoryFeature(node, Replication, groups, shares)).Recorder : null;
        var history = new HistoryService(node.Settings.NodeId.Value, recorder);
        Add(new ImportFeature(node, Replication, Registry, scrub, Clients, activity.Service, history));
        Add(shares);
        var coordinatorLoads = Add(new CoordinatorLoadFeature(groups, transactions, shares));
        configs.StatusSource = new BrokerStatusSource(
            node.PublishedMetadata,
            node.DynamicSettings,
            node.Limits,
            node.Memory.Shortages,
            node.ClusterMember.Health,
            node.ClusterMember.Clocks,
            scrub,
            coordinatorLoads.FindFailures,
            () => tiering?.FindLeftoverSegments() ?? []
        );
        Add(new StreamsFeature(node, groups, Topics));
        var telemetry = node.Host.IsMeasured ? Add(new TelemetryFeature(node)) : null;
        // Added last, because it reports to the controller that an image has been applied.
        Add(new ClusterFeature(node, controllerLink, repair.Tails));

        // ApiVersions and FindCoordinator span several features.
        var versions = new ApiVersions(
            node.PublishedMetadata,
            node.ClusterMember.Forwarder.VersionsOf,
            telemetry?.Telemetry
        )
        {
            Probes = node.ClusterMember.ReachabilityProbes,
            Health = node.ClusterMember.Health,
        };
        var audited = AuditedEndpoint.Wrap(
            [
                .. _features.SelectMany(feature => feature.Endpoints()),
                Serve.With<ApiVersionsRequest, ApiVersionsResponse, ApiVersions>(versions),
                Serve.With<FindCoordinatorRequest, FindCoordinatorResponse, FindCoordinator>(
                    new(node.PublishedMetadata, groups.Coordinator, transactions.Coordinator, Topics.Creation)
                ),
            ],
            node.Security.Changes,
            node.PublishedMetadata,
            node.Host.Time
        );
        var hasAuthorizer = node.Security.Authorizer is not null;
        Endpoints = AccessRules.Guard(audited, hasAuthorizer, atController: false);
        versions.SetEndpoints(Endpoints);
    }

    /// <summary>The APIs served to clients and other brokers.</summary>
    public Endpoints Endpoints { get; }

    public MetadataApplier Applier { get; }

    public ClientQuotas Quotas { get; }

    public ClientRegistry Clients { get; }

    public StorageFeature Storage { get; }

    public ReplicationFeature Replication { get; }

    public TopicFeature Topics { get; }

    public RegistryFeature Registry { get; }

    /// <summary>
    /// Creates the topics and SCRAM users that the host has declared for startup. Null if it has declared none.
    /// </summary>
    public InitialSetup? Setup { get; }

    /// <summary>The metric sources of all features. Call this only once.</summary>
    public IEnumerable<IMetricSource> MetricSources() => _features.SelectMany(feature => feature.MetricSources());

    /// <inheritdoc cref="BrokerFeature.CompleteWaitingRequests"/>
    public Task CompleteWaitingRequests() =>
        Task.WhenAll(_features.Select(feature => feature.CompleteWaitingRequests()));

    /// <inheritdoc cref="BrokerFeature.StopBackgroundWork"/>
    public Task StopBackgroundWork() => InReverseOrder(feature => feature.StopBackgroundWork());

    /// <inheritdoc cref="BrokerFeature.Close"/>
    public async Task Close()
    {
        await Applier.WhenQueuedImagesApplied().ConfigureAwait(false);
        await InReverseOrder(feature => feature.Close()).ConfigureAwait(false);
    }

    private T Add<T>(T feature)
        where T : BrokerFeature
    {
        _features.Add(feature);
        return feature;
    }

    private async Task InReverseOrder(Func<BrokerFeature, Task> step)
    {
        for (var index = _features.Count - 1; index >= 0; index--)
            await step(_features[index]).ConfigureAwait(false);
    }
}
