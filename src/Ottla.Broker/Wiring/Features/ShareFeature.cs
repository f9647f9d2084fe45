using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.Cluster;
using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Shares;
using Ottla.Broker.Shares.DeadLettering;
using Ottla.Broker.Shares.Leading;
using Ottla.Broker.Shares.Sessions;
using Ottla.Broker.Shares.State;
using Ottla.Configuration.Settings;
using Ottla.Coordination.Shards;
using Ottla.Coordination.ShareState;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>
/// Share groups: their members at the group coordinator, the share coordinator, and delivery at partition leaders.
/// </summary>
/// <remarks>Until a share group exists, it has no timer, connection or topic.</remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "What it owns is disposed by the shutdown steps of BrokerFeature."
)]
internal sealed class ShareFeature : BrokerFeature
{
    private readonly NodeParts _node;
    private readonly CoordinatorLeadership _leadership;
    private readonly GroupFeature _groups;
    private readonly PartitionFinder _finder;
    private readonly Func<string, ShareGroupSettings> _groupSettingsOf;
    private readonly ShareCounters _counters = new();
    private readonly ShareCoordinator _coordinator;
    private readonly RemoteShareCoordinators _remoteCoordinators;
    private readonly BrokerLinks _deadLetterLinks;
    private readonly SharePartitions _sharePartitions;
    private readonly ShareSessions _sessions;
    private readonly PartitionLookups _lookups;
    private readonly ShareProgress _progress;

    public ShareFeature(NodeParts node, ReplicationFeature replication, GroupFeature groups, TopicFeature topics)
    {
        (_node, _groups, _finder) = (node, groups, replication.Finder);
        var (host, metadata, config) = (node.Host, node.PublishedMetadata, node.Settings.Config);
        var logger = node.Logger(nameof(ShareCoordinator));
        // A group's dead-letter topic is ignored while `share.version` is too low to support it.
        _groupSettingsOf = group => groups.Protocols.LimitToFeatureLevel(groups.Settings.ShareSettingsOf(group));
        _coordinator = new ShareCoordinator(
            () => ShareCoordinatorSettings.Of(config),
            replication.CoordinatorLogOf(
                TopicNames.ShareGroupState,
                config.ValueOf("share.coordinator.load.buffer.size").AsInt()
            ),
            (partition, offset) => DeleteStateRecordsBefore(partition, offset.Value),
            new TopicCatalog(metadata),
            host.Time,
            logger,
            host.Fault,
            host.Loops
        );

        // Group coordinators and partition leaders read and write share state through one client, which finds the share
        // coordinator on this or another broker.
        _remoteCoordinators = new RemoteShareCoordinators(() => node.CreateBrokerLinks("share-state"), host.Fault);
        var stateClient = new ShareStateClient(
            _coordinator,
            _remoteCoordinators,
            metadata,
            () => topics.Creation.EnsureInternal(TopicNames.ShareGroupState),
            host.Time,
            node.Stopping
        );
        groups.Coordinator.ShareOffsets.Store = stateClient;

        // The partition leader's side: records in flight, share sessions, and dead-letter topics for undeliverable
        // records.
        _deadLetterLinks = node.CreateBrokerLinks("dead-letters");
        var deadLetters = new DeadLetterWriter(
            _finder,
            metadata,
            node.DynamicSettings,
            _deadLetterLinks,
            topic => topics.Creation.Create(topic, client: null),
            _counters,
            host.Time,
            logger
        );
        _sharePartitions = new SharePartitions(
            _finder,
            services: new(stateClient, deadLetters, _groupSettingsOf, _counters, host.Time, logger, host.Fault)
        );
        _sessions = new ShareSessions(
            _sharePartitions,
            () => config.ValueOf("group.share.max.share.sessions").AsInt(),
            _counters,
            host.Fault
        );
        // A group's lag is computed from its share state and the offsets at the partition leaders.
        _lookups = new PartitionLookups(_finder, metadata, topics.LeaderLinks);
        _progress = new ShareProgress(stateClient, _lookups, metadata, _groupSettingsOf, host.Time);
        _leadership = replication.FollowLeadership(
            TopicNames.ShareGroupState,
            _coordinator.OnElected,
            _coordinator.OnResigned
        );
    }

    /// <inheritdoc cref="ShareCoordinator.LoadFailures"/>
    public IEnumerable<LoadFailure> LoadFailures => _coordinator.LoadFailures;

    public SharePartitions Partitions => _sharePartitions;

    public ShareProgress Progress => _progress;

    public override IEnumerable<Endpoint> Endpoints()
    {
        var (groups, protocols, metadata) = (_groups.Coordinator, _groups.Protocols, _node.PublishedMetadata);
        return
        [
            Serve.With<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, ShareGroupHeartbeat>(
                new(groups, protocols)
            ),
            Serve.With<ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupDescribe>(
                new(groups, protocols)
            ),
            Serve.With<ShareFetchRequest, ShareFetchResponse, ShareFetch>(
                new(
                    _sessions,
                    _finder,
                    protocols,
                    _groupSettingsOf,
                    () => _node.DynamicSettings.Current.Requests.FetchMaxBytes,
                    _node.Host.Time
                )
            ),
            Serve.With<ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareAcknowledge>(
                new(_sessions, _finder, protocols, _groupSettingsOf)
            ),
            Serve.With<InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, InitializeShareGroupState>(
                new(_coordinator)
            ),
            Serve.With<ReadShareGroupStateRequest, ReadShareGroupStateResponse, ReadShareGroupState>(new(_coordinator)),
            Serve.With<WriteShareGroupStateRequest, WriteShareGroupStateResponse, WriteShareGroupState>(
                new(_coordinator)
            ),
            Serve.With<DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, DeleteShareGroupState>(
                new(_coordinator)
            ),
            Serve.With<
                ReadShareGroupStateSummaryRequest,
                ReadShareGroupStateSummaryResponse,
                ReadShareGroupStateSummary
            >(new(_coordinator)),
            Serve.With<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, DescribeShareGroupOffsets>(
                new(groups, _progress, metadata, protocols)
            ),
            Serve.With<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, AlterShareGroupOffsets>(
                new(groups, metadata, protocols)
            ),
            Serve.With<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, DeleteShareGroupOffsets>(
                new(groups, metadata, protocols)
            ),
        ];
    }

    public override IEnumerable<IMetricSource> MetricSources() =>
        [
            new ShareMetrics(_coordinator, _sessions, _counters, _node.Host.Time),
            new ShareGroupMetrics(
                _groups.Coordinator,
                _sharePartitions,
                _progress,
                _lookups,
                _node.Settings.Node.Metrics.GroupOffsetsMax,
                _node.Host.Time
            ),
        ];

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        _leadership.Apply(delta);
        if (delta.Topics.Deleted.Count > 0)
            _coordinator.OnTopicsDeleted(delta.Topics.Deleted.Select(static topic => topic.Id).ToHashSet());
        if (!delta.Topics.IsEmpty)
            _sharePartitions.CheckLeadership();

        // A change of a group's isolation level or record lock limit can make records available to waiting fetches.
        if (delta.ChangedConfigs.Count > 0)
            _sharePartitions.WakeWaiters();
    }

    public override Task CompleteWaitingRequests()
    {
        _sharePartitions.Stop();
        _remoteCoordinators.Dispose();
        _deadLetterLinks.Dispose();
        return _coordinator.Stop();
    }

    /// <summary>
    /// Advances the log start offset of a `__share_group_state` partition past the records that the coordinator's
    /// snapshots have replaced.
    /// </summary>
    private void DeleteStateRecordsBefore(int partition, long offset) =>
        _finder.Find(TopicNames.ShareGroupState, partition)?.Leader.DeleteRecords(offset, out _, out _);
}
