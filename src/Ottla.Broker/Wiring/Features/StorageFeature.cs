using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Ottla.Broker.Configs;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.Repairing;
using Ottla.Broker.Storage;
using Ottla.Configuration.Settings;
using Ottla.Log.Compaction;
using Ottla.Log.Directories;
using Ottla.Metadata.Image;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Wiring.Features;

/// <summary>The log directories: which replica is in which, compaction, and disk failures.</summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "What it owns is disposed by the shutdown steps of BrokerFeature."
)]
internal sealed partial class StorageFeature : BrokerFeature
{
    /// <summary>After this timeout, the assignments are sent again together with newer ones.</summary>
    private const int AssignTimeoutMs = 10_000;

    private readonly NodeParts _node;
    private readonly CleanerWorkerPool? _cleaners;
    private readonly CordonApplier _cordons;
    private volatile MetadataImage _image = MetadataImage.Empty;
    private int _configuredCleanerThreads;

    public StorageFeature(NodeParts node)
    {
        _node = node;
        var (settings, host) = (node.Settings, node.Host);
        Logs = node.Directories.OpenLogs(settings, host, node.ClusterMember.Clocks, OnDirectoryFailed);
        Assignments = new DirectoryAssignments(
            AssignDirectories,
            () => (settings.NodeId, node.OwnBrokerEpoch()),
            host.Time,
            host.Fault
        );
        Logs.OnMoved = moved =>
        {
            Assignments.Enqueue(moved.TopicId, moved.Partition.Partition, moved.Directory.Id);
            Assignments.SendQueued();
        };
        Logs.DamageMonitor.HasOtherReplicas = HasOtherReplicas;
        Logs.Cordon(settings.Log.CordonedLogDirs);
        _cordons = new CordonApplier(
            Logs,
            settings.NodeId,
            ids => node.ClusterMember.Membership?.SetCordonedDirectories(ids),
            node.Logger(nameof(CordonApplier))
        );
        if (!settings.Log.CleanerEnable)
            return;
        Logs.Cleaner.Options = GetCleanerOptions(settings);
        _cleaners = new CleanerWorkerPool(Logs, host.Time, host.Fault, host.Loops);
    }

    public LogDirectories Logs { get; }

    public DirectoryAssignments Assignments { get; }

    /// <summary>The ids of the log directories that are online.</summary>
    public IReadOnlyList<Uuid> OnlineDirectories =>
        [.. Logs.All.Where(directory => directory.IsOnline).Select(directory => directory.Id)];

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            Serve.With<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, AlterReplicaLogDirs>(
                new(Logs, _node.PublishedMetadata)
            ),
            Serve.With<DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirs>(
                new(Logs, _node.PublishedMetadata)
            ),
        ];

    public override IEnumerable<IMetricSource> MetricSources() =>
        [new LogMetrics(Logs, _node.Directories.FlushTimes, () => Assignments.PendingCount, _node.Host.Time)];

    /// <summary>Without tiered storage, checks that this broker hosts no partition that needs it.</summary>
    public override string? FindStartupError(MetadataImage image) =>
        _node.Settings.Tiering is null ? TieredPartitions.FindStartupError(image, _node.Settings.NodeId, Logs) : null;

    public override void SettingsChanged(BrokerSettings settings, MetadataImage image)
    {
        Logs.MoveBytesPerSecondMax = settings.Replication.AlterLogDirsMaxBytesPerSecond;
        _cleaners?.Apply(GetCleanerOptions(settings));
        _cordons.Apply(settings.Log.CordonedLogDirs, image);
    }

    /// <summary>
    /// Keeps the image for <see cref="HasOtherReplicas"/>, which cannot use the published one: the logs are opened
    /// before the first image is published.
    /// </summary>
    public override Task Prepare(MetadataImage image)
    {
        _image = image;
        return Task.CompletedTask;
    }

    public override void BeforePublish(MetadataImage image, MetadataDelta delta)
    {
        // Most other records are the controller's periodic no-ops, which are not worth a write in each directory.
        var nextProducerId = image.ProducerIds.NextProducerId;
        if (!delta.Topics.IsEmpty || delta.ClusterChanged || nextProducerId != _image.ProducerIds.NextProducerId)
            Logs.NoteSeenMetadata(new SeenMetadata(image.Provenance.EndOffset.Value, nextProducerId));
        _image = image;
        if (delta.FeaturesChanged)
            _cordons.Apply(_node.DynamicSettings.Current.Log.CordonedLogDirs, image);
    }

    public override void AfterPublish(MetadataImage image, MetadataDelta delta) => Assignments.SendQueued();

    public override async Task StopBackgroundWork()
    {
        if (_cleaners is not null)
            await _cleaners.Stop().ConfigureAwait(false);
        Assignments.Stop();
    }

    /// <summary>Flushes all logs, and writes the clean shutdown file last.</summary>
    public override Task Close()
    {
        Logs.Close(_node.OwnBrokerEpoch());
        _cleaners?.Dispose();
        return Task.CompletedTask;
    }

    /// <summary>
    /// Whether the partition has another replica from which damage could be repaired. Also true for a log that is not
    /// in the metadata: such a log is about to be set aside as a stray, so its damage is not data loss.
    /// </summary>
    private bool HasOtherReplicas(TopicPartition name) =>
        _image.Topics.Find(name.Topic)?.Partition(name.Partition) is not { } registration
        || DonorClient.OtherReplicasOf(registration, _node.Settings.NodeId.Value).Any();

    private void OnDirectoryFailed(DirectoryFailure failure)
    {
        if (failure.MustEnd)
        {
            _node.Host.Fault(
                new IOException(
                    $"{failure.Directory.Path} failed, and this node cannot continue without it: {failure.Directory.Cause?.Message}"
                )
            );
            return;
        }

        _node.ClusterMember.Membership?.DirectoryFailed(failure.Directory.Id);
    }

    private async Task<ErrorCode> AssignDirectories(AssignReplicasToDirsRequest request)
    {
        var reply = await _node
            .ClusterMember.BrokerToControllerChannel.Send(
                NodeApis.AssignReplicasToDirs,
                _ => request,
                response => response.ErrorCode,
                AssignTimeoutMs
            )
            .ConfigureAwait(false);
        return reply.Response?.ErrorCode ?? reply.Error;
    }

    /// <summary>Logs once for each value of `log.cleaner.threads` that the heap lowers.</summary>
    private CleanerOptions GetCleanerOptions(BrokerSettings settings)
    {
        var options = DynamicSettings.GetCleanerOptions(settings, _node.Host.Memory);
        var configured = settings.Log.CleanerThreads;
        if (configured != _configuredCleanerThreads && options.Threads < configured)
            LogFewerCleanerThreads(_node.Logger(nameof(CleanerWorkerPool)), configured, options.Threads);
        _configuredCleanerThreads = configured;
        return options;
    }

    [LoggerMessage(
        EventId = 1007,
        Level = LogLevel.Warning,
        Message = "log.cleaner.threads is {Configured}, but the heap has room for only {Used}. Each needs 256 MiB of heap"
    )]
    private static partial void LogFewerCleanerThreads(ILogger logger, int configured, int used);
}
