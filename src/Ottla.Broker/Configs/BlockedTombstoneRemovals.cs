using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using ConfigResource = Ottla.Metadata.Image.ConfigResource;

namespace Ottla.Broker.Configs;

/// <summary>
/// A compacted partition that keeps its tombstones and markers because its replica on a broker is out of sync.
/// </summary>
internal readonly record struct BlockedTombstoneRemoval(TopicPartition Partition, int Broker, int Leader);

/// <summary>
/// Finds the compacted partitions of the whole cluster that cannot remove tombstones and transaction markers, because
/// an out-of-sync replica may still need them. For metrics and tools.
/// </summary>
internal static class BlockedTombstoneRemovals
{
    private const int PartitionsPerLineMax = 10;

    public static IEnumerable<BlockedTombstoneRemoval> Find(MetadataImage image, EffectiveConfig config)
    {
        foreach (var topic in image.Topics.ByName.Values)
        {
            var waits = OutOfSyncReplicas(topic).ToList();
            if (waits.Count == 0 || !IsCompacted(topic, image, config))
                continue;

            foreach (var wait in waits)
                yield return wait;
        }
    }

    /// <summary>
    /// Reports the waiting partitions as a read-only config in DescribeConfigs, with one line for each out-of-sync
    /// broker, such as "broker 2 in orders-0, users-0". Returns nothing unless the request names that config and a
    /// partition is waiting.
    /// </summary>
    public static IEnumerable<ConfigEntry> Describe(
        MetadataImage image,
        EffectiveConfig config,
        IReadOnlyCollection<string>? names
    )
    {
        var byBroker = Find(image, config)
            .GroupBy(wait => wait.Broker, wait => wait.Partition)
            .OrderBy(broker => broker.Key);
        return StatusEntry.Describe(CleanerStatus.WaitingName, byBroker.Select(FormatLine), names);
    }

    private static string FormatLine(IGrouping<int, TopicPartition> broker)
    {
        // Sort by partition number first, so that a topic with many partitions does not push the other topics out of
        // the list.
        var listedPartitions = broker
            .OrderBy(name => name.Partition)
            .ThenBy(name => name.Topic, StringComparer.Ordinal)
            .Take(PartitionsPerLineMax);
        var more = broker.Count() - PartitionsPerLineMax;
        return $"broker {broker.Key} in {string.Join(", ", listedPartitions)}{(more > 0 ? $" and {more} more" : "")}";
    }

    private static IEnumerable<BlockedTombstoneRemoval> OutOfSyncReplicas(TopicImage topic)
    {
        for (var number = 0; number < topic.PartitionCount; number++)
        {
            if (topic.Partition(number) is not { } partition || partition.Isr.Length == partition.Replicas.Length)
                continue;
            foreach (var broker in partition.Replicas.Except(partition.Isr))
                yield return new BlockedTombstoneRemoval(
                    new TopicPartition(topic.Name, number),
                    broker,
                    partition.Leader
                );
        }
    }

    private static bool IsCompacted(TopicImage topic, MetadataImage image, EffectiveConfig config) =>
        config
            .DescribeTopic(image.Configs.Of(ConfigResource.Topic(topic.Name)), ["cleanup.policy"])
            .Any(policy => policy.Value?.Contains("compact", StringComparison.Ordinal) == true);
}
