using Microsoft.Extensions.Logging;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Replication.Following;
using Ottla.Broker.Storage;
using Ottla.Configuration.Effective;
using Ottla.Log.Directories;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Broker.Replication;

/// <summary>All partitions that this broker hosts, by topic name and topic id.</summary>
/// <remarks>
/// Looked up from any thread without a lock; changed by the loop that applies metadata alone, which may block on the disk: logs are made
/// and renamed in there.
/// A partition whose log can't be had (its directory is offline, the disk refuses) is hosted all the same and answers KAFKA_STORAGE_ERROR.
/// It is asked for again (<see cref="TryMissingLogs"/>): a disk that was full when the partition was made may have room now.
/// </remarks>
internal sealed partial class Partitions(
    ReplicaContext context, LogDirectories directories, TopicPolicies policies, DirectoryAssignments assignments, ReplicaFetchers fetchers, ILogger log)
    : IHostedTopics
{
    /// <summary>Partitions named in one line about many.</summary>
    private const int ExamplesMax = 5;

    /// <summary>Logs that the disk refuses again before a try is given up: thousands of them cost little while it is full.</summary>
    private const int RefusalsMax = 100;

    private readonly SharedTable<string, HostedTopic> _byName = new(StringComparer.Ordinal);
    private readonly SharedTable<Uuid, HostedTopic> _byId = new();
    // those tried last stand at the end; true: no directory that is offline can have the log, for the partition was made without it
    private readonly OrderedDictionary<TopicPartition, bool> _withoutLog = [];
    private readonly List<TopicPartition> _untold = [];
    private readonly TrafficCounts _ofDeleted = new();
    private bool _hasFirstImage;
    private bool _mayAssign;

    public HostedTopic? Find(string topic) => _byName.GetValueOrDefault(topic);

    public HostedTopic? Find(Uuid topicId) => _byId.GetValueOrDefault(topicId);

    public Partition? Find(TopicPartition partition) => Find(partition.Topic)?.Find(partition.Partition);

    public IEnumerable<HostedTopic> Topics => _byName.Values;

    public IEnumerable<Partition> All
    {
        get
        {
            foreach (var topic in _byName.Values)
            {
                for (var number = 0; number < topic.Partitions.Length; number++)
                {
                    if (topic.Partitions[number] is { } partition) yield return partition;
                }
            }
        }
    }

    /// <summary>What went through all topics since the start, deleted ones too.</summary>
    public TrafficCounts Traffic()
    {
        var sum = new TrafficCounts();
        lock (_ofDeleted)
        {
            sum.Add(_ofDeleted);
            foreach (var topic in _byName.Values) topic.Traffic.AddTo(sum);
        }

        return sum;
    }

    public int Count => _byName.Values.Sum(topic => topic.Partitions.Length);

    /// <summary>Takes on new and changed partitions. Topics that are gone go with <see cref="Forget"/>, but for those whose name has
    /// another topic now: their logs would lie in its way.</summary>
    public void Apply(MetadataDelta delta, MetadataImage image)
    {
        foreach (var topic in delta.Topics.Deleted)
        {
            if (image.Topics.Find(topic.Name) is not null) Remove(topic);
        }

        _mayAssign = image.Features.VersionOrMinimum.HasDirectories;
        foreach (var topic in delta.Topics.Changed)
        {
            if (delta.ChangedConfigs.Count > 0) ObeyIfStricter(topic.Name, image);
            Apply(topic, image);
        }

        TellWithoutLog();
        foreach (var resource in delta.ChangedConfigs)
        {
            if (resource.Type == ConfigResourceType.Topic && Find(resource.Name) is { } topic) topic.Obey(policies.For(topic.Name, image));
        }

        // after the changes above, which have followed whom they say: what is left is who could not be reached before
        if (delta.ClusterChanged || !_hasFirstImage) fetchers.Update(All, image.Cluster);
        fetchers.Settle();
        _hasFirstImage = true;
    }

    /// <summary>Lets go of the topics that were deleted. Called once clients are told the metadata without them: whoever waits for their
    /// records learns that they are gone, not that another broker may have them.</summary>
    public void Forget(MetadataDelta delta)
    {
        if (delta.Topics.Deleted.Count == 0) return;
        foreach (var topic in delta.Topics.Deleted) Remove(topic);
        fetchers.Settle();
    }

    /// <summary>Some partition here has no log. Any thread.</summary>
    public bool LackLogs => _withoutLog.Count > 0;

    /// <summary>Asks the disk again for the logs that could not be had.</summary>
    public void TryMissingLogs(MetadataImage image)
    {
        var (made, refused) = (0, 0);
        for (var left = _withoutLog.Count; left > 0 && refused < RefusalsMax; left--)
        {
            var (name, isNew) = _withoutLog.GetAt(0);
            _withoutLog.RemoveAt(0);
            if (Find(name) is not { Registration: { } registration } partition) continue;
            var hosted = LogOf(name, partition.Topic.Id, partition.Topic, registration, isNew);
            if (hosted is null)
            {
                refused++;
                continue;
            }

            made++;
            partition.Apply(registration, hosted);
            fetchers.Update(partition, image.Cluster);
        }

        _untold.Clear();
        fetchers.Settle();
        if (made > 0) LogLogsThere(log, made);
    }

    /// <summary>The broker's own settings changed, and with them the defaults of topics.</summary>
    public void ObeyDefaults(MetadataImage image)
    {
        foreach (var topic in _byName.Values) topic.Obey(policies.For(topic.Name, image));
        fetchers.Update(All, image.Cluster);
    }

    /// <summary>One image may bring a smaller ISR and another `min.insync.replicas`: until both hold, the higher minimum decides what is committed.</summary>
    private void ObeyIfStricter(string name, MetadataImage image)
    {
        if (Find(name) is not { } topic) return;
        var policy = policies.For(name, image);

        // A new leader must not import what the previous one has sealed.
        if (policy.MinInsyncReplicas > topic.Policy.MinInsyncReplicas || policy.Import != topic.Policy.Import) topic.Obey(policy);
    }

    private void Apply(TopicDelta change, MetadataImage image)
    {
        foreach (var (number, registration) in change.ChangedPartitions)
        {
            var name = new TopicPartition(change.Name, number);
            if (Array.IndexOf(registration.Replicas, context.Self.Value) < 0)
            {
                if (Find(name) is { } left) Remove(left, ErrorCode.NotLeaderOrFollower);
                continue;
            }

            var topic = Find(change.Name) ?? Add(new HostedTopic(change.Name, change.Id, policies.For(change.Name, image)));
            var partition = topic.Find(number);
            var hosted = LogOf(name, change.Id, topic, registration, isNew: _hasFirstImage && change.Old?.Partition(number) is null);
            if (partition is null) topic.Add(partition = new Partition(topic, name, context));
            partition.Apply(registration, hosted);
            fetchers.Update(partition, image.Cluster);
        }
    }

    private HostedLog? LogOf(TopicPartition name, Uuid topicId, HostedTopic topic, PartitionRegistration registration, bool isNew)
    {
        var told = registration.DirectoryOf(context.Self.Value);
        isNew |= _withoutLog.GetValueOrDefault(name);
        Uuid? wanted = DirectoryIds.IsReserved(told) || (!isNew && MayLieOffline(registration, told)) ? null : told;
        var (hosted, error) = directories.GetOrCreate(name, topicId, topic.Policy.Log, wanted, isNew);
        if (error == ErrorCode.None)
        {
            _withoutLog.Remove(name);
        }
        else
        {
            _withoutLog[name] = isNew;
            _untold.Add(name);
        }

        // a log that can't be had lies in a directory that the controller knows to be offline, or in none that it knows of
        var lies = hosted?.Directory.Id ?? wanted ?? DirectoryIds.Lost;
        if (_mayAssign && lies != told) assignments.Report(topicId, name.Partition, lies);
        return hosted;
    }

    /// <summary>The controller hears of a move between directories afterwards, or after a crash not at all. So records that the cluster relies on may lie
    /// in one that is offline, though it names another: an empty log there would lead, and the others would follow it.</summary>
    private bool MayLieOffline(PartitionRegistration registration, Uuid told) =>
        directories.All.Any(static directory => !directory.IsOnline) && directories.FindDirectory(told) is { IsOnline: true }
        && registration.ReliesOn(context.Self.Value);

    private void TellWithoutLog()
    {
        if (_untold.Count == 0) return;
        var examples = string.Join(", ", _untold.Take(ExamplesMax)) + (_untold.Count > ExamplesMax ? ", ..." : "");
        LogWithoutLog(log, _untold.Count, examples);
        _untold.Clear();
    }

    private HostedTopic Add(HostedTopic topic)
    {
        _byName[topic.Name] = topic;
        _byId[topic.Id] = topic;
        return topic;
    }

    private void Remove(TopicImage deleted)
    {
        if (!_byId.TryRemove(deleted.Id, out var topic)) return;
        lock (_ofDeleted)
        {
            if (_byName.TryRemove(KeyValuePair.Create(topic.Name, topic))) topic.Traffic.AddTo(_ofDeleted);
        }

        foreach (var partition in topic.Partitions)
        {
            if (partition is not null) Remove(partition, ErrorCode.UnknownTopicOrPartition);
        }
    }

    private void Remove(Partition partition, ErrorCode why)
    {
        fetchers.Unfollow(partition);
        partition.Close(why);
        partition.Topic.Remove(partition);
        _withoutLog.Remove(partition.Name);
        directories.Delete(partition.Name);
    }

    [LoggerMessage(EventId = 1201, Level = LogLevel.Error, Message =
        "{Count} partitions have no log on this node ({Examples}) and return KAFKA_STORAGE_ERROR. See the messages about their log directory")]
    private static partial void LogWithoutLog(ILogger logger, int count, string examples);

    [LoggerMessage(EventId = 1202, Level = LogLevel.Information, Message = "{Count} partitions that had no log on this node are available again")]
    private static partial void LogLogsThere(ILogger logger, int count);
}
