using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.AutoCreation;
using Ottla.Broker.Cluster;
using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.Transactions;
using Ottla.Configuration.Settings;
using Ottla.Coordination.Transactions;
using Ottla.Coordination.Transactions.Markers;
using Ottla.Metadata.Features;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Wiring.Features;

/// <summary>
/// Transactions: the coordinator, the sending and writing of markers, and the verification of records and offsets
/// before they are appended.
/// </summary>
/// <remarks>
/// Markers and verification requests use separate connections, because the response to a marker waits for replication.
/// </remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "What it owns is disposed by the shutdown steps of BrokerFeature."
)]
internal sealed class TransactionFeature : BrokerFeature
{
    private readonly NodeParts _node;
    private readonly CoordinatorLeadership _leadership;
    private readonly GroupFeature _groups;
    private readonly TopicCreation _creation;
    private readonly ProducerIdManager _producerIds;
    private readonly MarkerWriter _markerWriter;
    private readonly MarkerSender _markerSender;
    private readonly TransactionVerifier _verifier;
    private readonly BrokerLinks _markerLinks;
    private readonly BrokerLinks _verificationLinks;

    public TransactionFeature(
        NodeParts node,
        ControllerLink link,
        ReplicationFeature replication,
        GroupFeature groups,
        TopicCreation creation
    )
    {
        (_node, _groups, _creation) = (node, groups, creation);
        var (settings, host, cluster) = (node.Settings, node.Host, node.PublishedMetadata);
        _markerLinks = node.CreateBrokerLinks("transaction-markers");
        _verificationLinks = node.CreateBrokerLinks("transaction-partitions");
        _producerIds = new ProducerIdManager(link, cluster);
        _markerWriter = new MarkerWriter(replication.Finder, groups.Coordinator, host.Time);
        _markerSender = new MarkerSender(
            partition => DestinationOf(partition, cluster.Image),
            cluster.Self,
            _markerWriter,
            _markerLinks,
            host.Time,
            host.Fault,
            host.Loops
        );
        Coordinator = new TransactionCoordinator(
            CoordinatorSettingsOf(settings, cluster),
            replication.CoordinatorLogOf(TopicNames.TransactionState, settings.Transactions.StateLogLoadBufferBytes),
            new TopicCatalog(cluster),
            _producerIds.Next,
            _markerSender,
            host.Time,
            node.Logger(nameof(TransactionCoordinator)),
            host.Fault,
            host.Loops
        )
        {
            StateLimits = node.Limits,
        };
        _markerSender.MarkersWritten = command => Unawaited.Watch(Coordinator.Complete(command), host.Fault);
        _verifier = new TransactionVerifier(
            Coordinator,
            cluster,
            _verificationLinks,
            settings.Transactions.AddPartitionsRetryBackoffMs,
            settings.Transactions.AddPartitionsRetryBackoffMaxMs,
            host.Time
        );
        Gate = new TransactionGate(_verifier, IsVerificationEnabled);
        _leadership = replication.FollowLeadership(
            TopicNames.TransactionState,
            Coordinator.OnElected,
            Coordinator.OnResigned
        );
    }

    public TransactionCoordinator Coordinator { get; }

    public TransactionGate Gate { get; }

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            Serve.With<InitProducerIdRequest, InitProducerIdResponse, InitProducerId>(
                new(_producerIds.Next, Coordinator)
            ),
            Serve.With<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxn>(
                new(Coordinator, _node.PublishedMetadata)
            ),
            Serve.With<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddOffsetsToTxn>(
                new(Coordinator, _groups.Coordinator, _creation, _node.PublishedMetadata)
            ),
            Serve.With<EndTxnRequest, EndTxnResponse, EndTxn>(new(Coordinator)),
            Serve.With<WriteTxnMarkersRequest, WriteTxnMarkersResponse, WriteTxnMarkers>(
                new(_markerWriter, _node.Host.Time)
            ),
            Serve.With<TxnOffsetCommitRequest, TxnOffsetCommitResponse, TxnOffsetCommit>(
                new(
                    new TransactionalOffsets(_groups.Coordinator, _groups.Log, _verifier, IsVerificationEnabled),
                    _node.PublishedMetadata,
                    _node.Host.Time
                )
            ),
            Serve.With<DescribeTransactionsRequest, DescribeTransactionsResponse, DescribeTransactions>(
                new(Coordinator)
            ),
            Serve.With<ListTransactionsRequest, ListTransactionsResponse, ListTransactions>(new(Coordinator)),
        ];

    public override IEnumerable<IMetricSource> MetricSources() =>
        [new TransactionMetrics(Coordinator, _markerSender, _verifier, _node.Host.Time)];

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        _leadership.Apply(delta);
        _markerSender.OnMetadataChanged();
    }

    /// <summary>Completes when the coordinator has resigned and failed all waiting requests.</summary>
    public override async Task CompleteWaitingRequests()
    {
        await Coordinator.Stop().ConfigureAwait(false);
        _markerSender.Dispose();
        _markerLinks.Dispose();
        _verificationLinks.Dispose();
    }

    private bool IsVerificationEnabled() => _node.DynamicSettings.Current.Transactions.PartitionVerificationEnable;

    private static MarkerDestination DestinationOf(TopicPartition partition, MetadataImage image)
    {
        if (image.Topics.Find(partition.Topic)?.Partition(partition.Partition) is not { } registration)
            return MarkerDestination.Deleted;

        var leader = registration.HasLeader ? new BrokerId(registration.Leader) : BrokerId.None;
        return new MarkerDestination(Exists: true, leader);
    }

    private static TransactionRules CoordinatorSettingsOf(BrokerSettings settings, PublishedMetadata cluster) =>
        new()
        {
            StateLogPartitions = settings.Transactions.StateLogNumPartitions,
            MaxTimeoutMs = settings.Transactions.MaxTimeoutMs,
            TimeoutsCheckMs = settings.Transactions.AbortTimedOutIntervalMs,
            IdExpirationMs = settings.Transactions.TransactionalIdExpirationMs,
            IdExpirationCheckMs = settings.Transactions.RemoveExpiredIntervalMs,
            Version = () => cluster.Image.Features.Level(FeatureCatalog.TransactionVersionName),
        };
}
