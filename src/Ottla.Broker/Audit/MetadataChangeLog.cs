using Microsoft.Extensions.Logging;
using Ottla.Metadata.Image;
using Ottla.Metadata.Service;
using Ottla.Runtime.Text;

namespace Ottla.Broker.Audit;

/// <summary>Logs the committed changes of brokers, topics and leaders, whoever has caused them.</summary>
/// <remarks>
/// It runs on the metadata loop of every node, so one node's log has the cluster's history, also if the active
/// controller is Kafka's. A commit gets one line for each kind of change, however many partitions it affects.
/// </remarks>
/// <param name="isCaughtUp">Returns whether the node has the whole committed metadata log.</param>
internal sealed partial class MetadataChangeLog(ILoggerFactory logs, Func<bool> isCaughtUp) : IMetadataSubscriber
{
    private const int TopicsMax = 50;
    private const int PartitionsMax = 10;

    private readonly ILogger _log = logs.CreateLogger("ClusterChanges");

    private bool _isPastHistory;

    public void Publish(MetadataImage old, MetadataImage image, MetadataDelta delta)
    {
        // What a starting node loads or catches up on did not happen now.
        var isHistory = !_isPastHistory;
        _isPastHistory |= isCaughtUp();
        if (isHistory || !_log.IsEnabled(LogLevel.Information))
            return;

        if (delta.ClusterChanged)
            LogBrokers(old.Cluster, image.Cluster);
        if (delta.Topics.IsEmpty)
            return;

        LogTopics(delta.Topics, image.Topics);
        LogPartitions(delta.Topics);
    }

    private void LogBrokers(ClusterImage before, ClusterImage after)
    {
        foreach (var id in before.Brokers.Values.Concat(after.Brokers.Values).Select(broker => broker.Id).Distinct())
        {
            var (old, broker) = (before.Broker(id), after.Broker(id));
            var state = StateOf(broker);
            if (broker is not null && broker.Epoch != old?.Epoch)
                LogRegistered(_log, id.Value, broker.Epoch.Value, state);
            else if (state != StateOf(old))
                LogBrokerState(_log, id.Value, state);
        }
    }

    private void LogTopics(TopicsDelta delta, TopicsImage topics)
    {
        var deleted = new ItemSummary(TopicsMax);
        var created = new ItemSummary(TopicsMax);
        var grown = new ItemSummary(TopicsMax);
        foreach (var name in delta.DeletedNames)
            deleted.Add(() => name);
        foreach (var topic in delta.Changed)
        {
            var count = topics.Find(topic.Id)!.PartitionCount;
            if (topic.Old is null)
                created.Add(() => $"{topic.Name} ({Amounts.Count(count, "partition")}, ID {topic.Id})");
            else if (count > topic.Old.PartitionCount)
                grown.Add(() => $"{topic.Name} (from {topic.Old.PartitionCount} to {count})");
        }

        Write("Deleted", "topic", deleted);
        Write("Created", "topic", created);
        Write("Added partitions to", "topic", grown);
    }

    private void LogPartitions(TopicsDelta delta)
    {
        var elected = new ItemSummary(PartitionsMax);
        var offline = new ItemSummary(PartitionsMax);
        var moved = new ItemSummary(PartitionsMax);
        foreach (var topic in delta.Changed)
        {
            foreach (var (number, after) in topic.ChangedPartitions)
            {
                if (topic.Old?.Partition(number) is not { } before)
                    continue;

                if (before.HasLeader && !after.HasLeader)
                    offline.Add(() => $"{topic.Name}-{number} (was {before.Leader})");
                else if (before.Leader != after.Leader)
                    elected.Add(() => $"{topic.Name}-{number} ({DescribeElection(before, after)})");
                if (!before.Replicas.AsSpan().SequenceEqual(after.Replicas))
                    moved.Add(() => $"{topic.Name}-{number} (from {ReplicasOf(before)} to {ReplicasOf(after)})");
            }
        }

        Write("Changed the leader of", "partition", elected);
        Write("No leader is left for", "partition", offline);
        Write("Changed the replicas of", "partition", moved);
    }

    private void Write(string change, string noun, ItemSummary items)
    {
        if (items.Count == 0)
            return;

        var amount = Amounts.Count(items.Count, noun);
        LogChange(_log, change, amount, items);
    }

    private static string DescribeElection(PartitionRegistration before, PartitionRegistration after)
    {
        var previous = before.HasLeader ? $"{before.Leader}" : "none";
        var kind = after.IsRecovering && !before.IsRecovering ? ", unclean" : "";
        return $"from {previous} to {after.Leader}, epoch {after.LeaderEpoch.Value}{kind}";
    }

    private static string ReplicasOf(PartitionRegistration partition) => string.Join(',', partition.Replicas);

    private static string StateOf(BrokerRegistration? broker) =>
        broker switch
        {
            null => "unregistered",
            { Fenced: true } => "fenced",
            { InControlledShutdown: true } => "in controlled shutdown",
            _ => "active",
        };

    [LoggerMessage(EventId = 1633, Level = LogLevel.Information, Message = "{Change} {Amount}: {Items}")]
    private static partial void LogChange(ILogger logger, string change, string amount, ItemSummary items);

    [LoggerMessage(
        EventId = 1634,
        Level = LogLevel.Information,
        Message = "Broker {Id} has registered with epoch {Epoch}, and is {State}"
    )]
    private static partial void LogRegistered(ILogger logger, int id, long epoch, string state);

    [LoggerMessage(EventId = 1635, Level = LogLevel.Information, Message = "Broker {Id} is now {State}")]
    private static partial void LogBrokerState(ILogger logger, int id, string state);
}
