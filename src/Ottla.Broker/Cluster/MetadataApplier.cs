using Ottla.Broker.Coordination;
using Ottla.Broker.Coordination.Transactions;
using Ottla.Broker.Quotas;
using Ottla.Broker.Replication;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;
using Ottla.Log.Directories;
using Ottla.Metadata.Image;
using Ottla.Metadata.Service;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Cluster;

/// <summary>Makes true on this broker what the metadata log says: settings, partitions, coordinators; then tells clients.</summary>
/// <remarks>
/// Owns one loop; images come to it in order. It may block on the disk (logs are opened and made here), which is why it is not the metadata
/// loop itself.
/// An image is published to clients after its new partitions exist, so a topic that a client reads of can be produced to at once, and before
/// the deleted ones are gone, so whoever waits for their records is told so.
/// The first image brings everything: with it the logs that lie in the directories are opened, and those that belong to no topic are set
/// aside.
/// </remarks>
internal sealed class MetadataApplier(
    PublishedMetadata cluster, DynamicSettings settings, LogDirectories directories, TopicPolicies policies, Partitions partitions, DirectoryAssignments assignments,
    GroupCoordinator groups, TransactionCoordinator transactions, ClientQuotas quotas, Action<Exception> fault, ILoopScheduler loops)
    : IMetadataSubscriber
{
    private readonly EventLoop _loop = new("metadata-applier", fault, loops);
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Hears of each image that is made true here, on the loop.</summary>
    public Action<MetadataImage>? Applied { get; init; }

    /// <summary>The brokers of the image that was published just now are others.</summary>
    public Action? BrokersChanged { get; init; }

    /// <summary>Subscriptions to clients' metrics are others.</summary>
    public Action<MetadataImage>? ClientMetricsChanged { get; init; }

    /// <summary>The broker's settings are these from now on.</summary>
    public Action<BrokerSettings>? SettingsChanged { get; init; }

    /// <summary>The first image is applied: everything that this broker leads can be served.</summary>
    /// <exception cref="BrokerStartException">It holds <see cref="UnsupportedState"/>; no image is applied then.</exception>
    public Task Ready => _ready.Task;

    public void Publish(MetadataImage old, MetadataImage image, MetadataDelta delta) => _loop.Post(() => Apply(image, delta));

    /// <summary>Completes when everything that was handed in before is applied.</summary>
    public Task CaughtUp() => _loop.Run(static () => true);

    /// <summary>Asks the disk again for logs that it refused. Any thread; returns at once.</summary>
    public void TryMissingLogs()
    {
        if (!partitions.LackLogs || _loop.Waiting > 0) return;
        _loop.Post(() =>
        {
            partitions.TryMissingLogs(cluster.Image);
            assignments.Send();
        });
    }

    private void Apply(MetadataImage image, MetadataDelta delta)
    {
        if (!_ready.Task.IsCompleted && UnsupportedState.Find(image, settings.Current, directories) is { } unsupported)
            _ready.SetException(new BrokerStartException(unsupported));
        if (_ready.Task.IsFaulted) return;
        if (ChangesBroker(delta))
        {
            settings.Apply(image);
            directories.MoveBytesPerSecondMax = settings.Current.Replication.AlterLogDirsMaxBytesPerSecond;
            SettingsChanged?.Invoke(settings.Current);
            partitions.ObeyDefaults(image);
        }

        if (delta.QuotasChanged) quotas.Obey(image.Quotas);
        if (!_ready.Task.IsCompleted) OpenLogs(image);
        partitions.Apply(delta, image);
        cluster.Publish(image);
        partitions.Forget(delta);
        assignments.Send();
        TellCoordinators(delta);
        Applied?.Invoke(image);
        if (ClientMetricsChanged is not null && delta.ChangedConfigs.Any(static resource => resource.Type == ConfigResourceType.ClientMetrics)) ClientMetricsChanged(image);
        // a follower that is fenced now is waited for no longer
        if (delta.ClusterChanged) BrokersChanged?.Invoke();
        _ready.TrySetResult();
    }

    private void OpenLogs(MetadataImage image)
    {
        directories.Load(partition => policies.For(partition.Topic, image).Log);
        directories.RemoveStrays((partition, topicId) =>
            image.Topics.Find(partition.Topic) is { } topic && (topicId.IsZero || topicId == topic.Id)
            && topic.Partition(partition.Partition) is { } registration && Array.IndexOf(registration.Replicas, cluster.Self.Value) >= 0);
    }

    private bool ChangesBroker(MetadataDelta delta) =>
        delta.ChangedConfigs.Contains(ConfigResource.DefaultBroker) || delta.ChangedConfigs.Contains(ConfigResource.Broker(cluster.Self));

    private void TellCoordinators(MetadataDelta delta)
    {
        foreach (var topic in delta.Topics.Deleted)
        {
            for (var number = 0; number < topic.PartitionCount; number++) Resign(topic.Name, number);
        }

        foreach (var topic in delta.Topics.Changed)
        {
            if (!TopicNames.IsInternal(topic.Name)) continue;
            foreach (var (number, registration) in topic.ChangedPartitions)
            {
                if (registration.Leader == cluster.Self.Value) Elect(topic.Name, number, registration.LeaderEpoch);
                else Resign(topic.Name, number);
            }
        }

        if (delta.Topics.Deleted.Count > 0) groups.OnTopicsDeleted(delta.Topics.Deleted.ToDictionary(topic => topic.Name, topic => topic.Id));
    }

    private void Elect(string topic, int partition, LeaderEpoch epoch)
    {
        if (topic == TopicNames.ConsumerOffsets) Unawaited.Watch(groups.OnElected(partition, epoch), fault);
        if (topic == TopicNames.TransactionState) Unawaited.Watch(transactions.OnElected(partition, epoch), fault);
    }

    private void Resign(string topic, int partition)
    {
        if (topic == TopicNames.ConsumerOffsets) groups.OnResigned(partition);
        if (topic == TopicNames.TransactionState) transactions.OnResigned(partition);
    }
}
