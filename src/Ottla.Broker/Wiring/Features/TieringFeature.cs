using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.Cluster;
using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Replication;
using Ottla.Metadata.Image;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.Tiering;
using Ottla.Tiering.Stores;

namespace Ottla.Broker.Wiring.Features;

/// <summary>Tiered storage. A broker without `remote.log.storage.system.enable` does not have this feature.</summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "What it owns is disposed by the shutdown steps of BrokerFeature."
)]
internal sealed class TieringFeature : BrokerFeature
{
    private readonly NodeParts _node;
    private readonly BrokerLinks _readLinks;
    private readonly BrokerLinks _writeLinks;

    /// <summary>
    /// Null if the host has no client for the configured store. <see cref="FindStartupError"/> then stops the startup.
    /// </summary>
    private readonly RemoteLogManager? _manager;
    private bool _isStarted;

    public TieringFeature(NodeParts node, ControllerLink controller, StorageFeature storage, TopicFeature topics)
    {
        var (host, settings) = (node.Host, node.Settings.Tiering!.Store);
        _node = node;
        _readLinks = node.CreateBrokerLinks("remote-log-reads");
        _writeLinks = node.CreateBrokerLinks("remote-log-writes");
        var store = settings switch
        {
            { S3: { } bucket } => host.OpenBucket?.Invoke(bucket),
            { Azure: { } container } => host.OpenContainer?.Invoke(
                container,
                host.SecurityEnvironmentFor(node.Settings)
            ),
            _ => new DirectoryStore(host.Files, settings.Directory!, host.Loops, host.Fault),
        };
        if (store is null)
            return;

        _manager = new RemoteLogManager(
            new()
            {
                Self = node.Settings.NodeId,
                Settings = () => node.DynamicSettings.Current.Tiering!,
                Image = () => node.PublishedMetadata.Image,
                CatchUpWithController = new MetadataBarrier(
                    controller,
                    node.PublishedMetadata,
                    host.Time
                ).WaitUntilCurrent,
                ReadLinks = _readLinks.GetLink,
                WriteLinks = _writeLinks.GetLink,
                CreateTopic = topic => topics.Creation.Create(topic, client: null),
                Files = host.Files,
                Directory = storage.Logs.All[0].Path,
                Memory = node.Memory,
                Time = host.Time,
                NewId = NewId,
                Loops = host.Loops,
                Log = node.Logger(nameof(RemoteLogManager)),
                Fault = host.Fault,
            },
            store
        );
    }

    /// <summary>
    /// The hosted partitions, set once before the first metadata image. They cannot be passed to the constructor,
    /// because creating them needs <see cref="CreateRemoteReplica"/>.
    /// </summary>
    public Partitions? Partitions { get; set; }

    /// <summary>Creates the object through which a partition accesses its segments in remote storage.</summary>
    public RemoteReplica CreateRemoteReplica(Partition partition) => new(partition, _manager!);

    /// <summary>Returns the remote segments that nothing deletes, of the partitions that this broker leads.</summary>
    public IEnumerable<BrokerStatus.LeftoverTopic> FindLeftoverSegments() =>
        from stored in _manager?.ListSegments() ?? []
        let topic = Partitions!.Find(stored.Key.TopicId)
        where topic is not null && !ManagesRemoteSegments(topic)
        where topic.Find(stored.Key.Partition) is { IsLeader: true }
        group stored.Segments by topic.Name into ofTopic
        select new BrokerStatus.LeftoverTopic
        {
            Topic = ofTopic.Key,
            Segments = ofTopic.Sum(segments => segments.Count),
            Bytes = ofTopic.Sum(segments => segments.Finished.Bytes),
        };

    public override IEnumerable<IMetricSource> MetricSources() =>
        _manager is null
            ? []
            : [new TieringMetrics(_manager, TieredPartitionsHere, _node.Settings.Node.Metrics.PartitionsMax)];

    public override string? FindStartupError(MetadataImage image)
    {
        if (_manager is null)
            return "An embedded broker does not include the S3 and Azure clients. Use a directory for tiered storage (rsm.config.storage.root), or run the ottla executable.";

        // Every store needs it, for the random IDs of the segments.
        return OpenSsl.IsMissing ? $"remote.log.storage.system.enable: {OpenSsl.Advice}" : null;
    }

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        foreach (var topic in delta.Topics.Deleted)
            _manager!.TopicDeleted(topic);
        if (!_isStarted)
            _manager!.Start(TieredPartitionsHere);
        _isStarted = true;
    }

    public override Task CompleteWaitingRequests() => _manager?.Stop() ?? Task.CompletedTask;

    public override async Task Close()
    {
        if (_manager is not null)
            await _manager.DisposeAsync().ConfigureAwait(false);
        _readLinks.Dispose();
        _writeLinks.Dispose();
    }

    /// <summary>
    /// The hosted partitions that are tiered, or whose remote segments must be deleted because tiering was disabled.
    /// </summary>
    private IEnumerable<TieredPartition> TieredPartitionsHere() =>
        Partitions!
            .Topics.Where(ManagesRemoteSegments)
            .SelectMany(static topic => topic.Partitions.ToArray())
            .Select(static partition => partition?.Remote)
            .OfType<TieredPartition>();

    private static bool ManagesRemoteSegments(HostedTopic topic) =>
        topic.Policy.Log.IsTiered || topic.Policy.Log.DeletesRemoteOnDisable || topic.WasTieringTurnedOff;

    private Uuid NewId()
    {
        Span<byte> bytes = stackalloc byte[Uuid.Size];
        _node.Host.SecureRandom(bytes);
        return Uuid.Read(bytes);
    }
}
