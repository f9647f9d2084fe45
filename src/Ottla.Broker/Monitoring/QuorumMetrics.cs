using Ottla.Broker.Metrics.Exposition;
using Ottla.Metadata.Features;
using Ottla.Metadata.Image;
using Ottla.Metadata.Quorum;
using Ottla.Metadata.Service;
using Ottla.Protocol.Primitives;
using Ottla.Raft.Quorum;

namespace Ottla.Broker.Monitoring;

/// <summary>
/// Kafka's raft-metrics, MetadataLoader and SnapshotEmitter: this node's quorum state and metadata progress.
/// </summary>
internal sealed class QuorumMetrics : IMetricSource
{
    private const string RaftPrefix = "kafka_server_raft_metrics_";
    private const string LoaderPrefix = "kafka_server_metadataloader_";
    private const string SnapshotPrefix = "kafka_server_snapshotemitter_";
    private const string BrokerPrefix = "kafka_server_broker_metadata_metrics_";

    private readonly ControllerService _metadataReplica;
    private readonly Func<MetadataImage> _getAppliedImage;
    private readonly bool _hasStaticVoters;

    /// <summary>
    /// Reads the values on the quorum's event loop. If that loop is blocked, a scrape uses the previous values.
    /// </summary>
    private readonly TimeLimitedCollector<(QuorumPosition, MetadataFigures)> _collector;

    /// <summary>
    /// This node's quorum state at the last refresh. The initial value stands for no leader, no vote and an empty log.
    /// </summary>
    private QuorumPosition _quorumState = new(
        QuorumRole.Unattached,
        Epoch: default,
        Leader: BrokerId.None,
        HighWatermark: Offset.None,
        LogEnd: Offset.Zero,
        Voters: 0,
        Observers: 0,
        Vote: BrokerId.None,
        HasDynamicVoters: false
    );
    private MetadataFigures _metadataMetrics = MetadataFigures.None;

    /// <param name="metadata">This node's replica.</param>
    /// <param name="hasStaticVoters">The node's properties have controller.quorum.voters.</param>
    /// <param name="applied">Returns the image that the node has applied.</param>
    /// <param name="time">The clock.</param>
    public QuorumMetrics(
        ControllerService metadata,
        bool hasStaticVoters,
        Func<MetadataImage> applied,
        TimeProvider time
    )
    {
        (_metadataReplica, _hasStaticVoters, _getAppliedImage) = (metadata, hasStaticVoters, applied);
        _collector = new((_quorumState, _metadataMetrics), Collect, time);
        Metrics =
        [
            Metric.Gauge(
                RaftPrefix + "current_state_info",
                "Always 1. The label holds this node's state in the quorum.",
                samples => samples.Add(1, new Label("state", _quorumState.Role.ToString().ToLowerInvariant()))
            ),
            Metric.Gauge(RaftPrefix + "current_leader", "ID of the quorum leader; -1 if it is unknown.", () =>
                _quorumState.Leader.Value
            ),
            Metric.Gauge(
                RaftPrefix + "current_vote",
                "ID of the node that this node voted for in the current epoch; -1 if it has not voted.",
                () => _quorumState.Vote.Value
            ),
            Metric.Gauge(
                BrokerPrefix + "ignored_static_voters",
                "1 if controller.quorum.voters is ignored because the quorum is dynamic.",
                () => IgnoredStaticVoters
            ),
            Metric.Gauge(
                "kafka_controller_kafkacontroller_ignoredstaticvoters",
                "1 if controller.quorum.voters is ignored because the quorum is dynamic.",
                () => IgnoredStaticVoters
            ),
            Metric.Gauge(RaftPrefix + "current_epoch", "Current quorum epoch.", () => _quorumState.Epoch.Value),
            Metric.Gauge(
                RaftPrefix + "high_watermark",
                "High watermark of the metadata log (the first uncommitted offset), as known to this node.",
                () => _quorumState.HighWatermark.Value
            ),
            Metric.Gauge(RaftPrefix + "log_end_offset", "End offset of this node's metadata log.", () =>
                _quorumState.LogEnd.Value
            ),
            Metric.Gauge(RaftPrefix + "number_of_voters", "Number of voters in the quorum.", () => _quorumState.Voters),
            Metric.Gauge(
                RaftPrefix + "number_of_observers",
                "Number of observers (nodes that replicate but do not vote). Only the leader knows this.",
                () => _quorumState.Observers
            ),
            Metric.Gauge(RaftPrefix + "log_end_epoch", "Epoch of the last batch in this node's metadata log.", () =>
                _metadataMetrics.LatestEpoch.Value
            ),
            Metric.Gauge(
                RaftPrefix + "uncommitted_voter_change",
                "1 while this node knows of an uncommitted change to the voter set.",
                () => _metadataMetrics.HasVoterChange ? 1 : 0
            ),
            Metric.Counter(
                LoaderPrefix + "handleloadsnapshotcount",
                "Metadata snapshots that this node has loaded since startup.",
                () => _metadataMetrics.SnapshotsLoaded
            ),
            Metric.Gauge(
                SnapshotPrefix + "latestsnapshotgeneratedbytes",
                "Size of the last metadata snapshot that this node wrote, in bytes; 0 before the first.",
                () => _metadataMetrics.SnapshotBytes
            ),
            Metric.Gauge(
                SnapshotPrefix + "latestsnapshotgeneratedagems",
                "Time since this node last wrote a metadata snapshot, or since startup if it wrote none, in ms.",
                () => _metadataMetrics.SnapshotAgeMs
            ),
            Metric.Gauge(
                LoaderPrefix + "currentcontrollerid",
                "ID of the active controller; -1 if it is unknown.",
                () => _quorumState.Leader.Value
            ),
            Metric.Gauge(LoaderPrefix + "currentmetadataversion", "The cluster's metadata.version.", () =>
                AppliedImage.Features.VersionOrMinimum.Level
            ),
            Metric.Gauge(
                LoaderPrefix + "finalizedlevel",
                "Finalized level of each feature in the cluster.",
                AddFinalizedLevels
            ),
            Metric.Gauge(
                "kafka_server_node_metrics_minimum_supported_level",
                "Lowest level of each feature that this node supports.",
                static samples => AddSupportedLevels(samples, static levels => levels.Min)
            ),
            Metric.Gauge(
                "kafka_server_node_metrics_maximum_supported_level",
                "Highest level of each feature that this node supports.",
                static samples => AddSupportedLevels(samples, static levels => levels.Max)
            ),
            Metric.Gauge(
                BrokerPrefix + "last_applied_record_offset",
                "Offset of the last metadata record that this node applied.",
                () => AppliedImage.Provenance.EndOffset.Value - 1
            ),
            Metric.Gauge(
                BrokerPrefix + "last_applied_record_timestamp",
                "Timestamp of the last applied metadata record, in ms since the Unix epoch.",
                () => AppliedImage.LastTimestampMs
            ),
            Metric.Gauge(
                BrokerPrefix + "last_applied_record_lag_ms",
                "Age of the last applied metadata record, in ms. An idle cluster writes a record every 500 ms.",
                () => time.GetUtcNow().ToUnixTimeMilliseconds() - AppliedImage.LastTimestampMs
            ),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    private MetadataImage AppliedImage => _getAppliedImage();

    private int IgnoredStaticVoters => _hasStaticVoters && _quorumState.HasDynamicVoters ? 1 : 0;

    public async ValueTask Refresh(CancellationToken cancellation)
    {
        await _collector.Refresh(cancellation).ConfigureAwait(false);
        (_quorumState, _metadataMetrics) = _collector.Value;
    }

    private async Task<(QuorumPosition, MetadataFigures)> Collect() =>
        (
            await _metadataReplica.Position().ConfigureAwait(false),
            await _metadataReplica.Figures().ConfigureAwait(false)
        );

    private static void AddSupportedLevels(ISamples samples, Func<VersionRange, short> level)
    {
        foreach (var (name, levels) in FeatureCatalog.Supported)
            samples.Add(level(levels), new Label("feature_name", name));
    }

    private void AddFinalizedLevels(ISamples samples)
    {
        foreach (var feature in AppliedImage.Features.Finalized())
            samples.Add(feature.Level, new Label("featureName", feature.Name));
    }
}
