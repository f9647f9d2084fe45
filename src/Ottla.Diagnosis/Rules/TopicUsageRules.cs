using Ottla.Client.Clusters;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using static Ottla.Diagnosis.Findings.Phrases;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules;

/// <summary>
/// The checks of `ottla doctor` for mistakes of applications: one hot partition gets most of a topic's records, a key
/// is in several partitions, or producers write to "odrers" while consumers read "orders".
/// </summary>
/// <remarks>
/// If the stored records look suspicious, the end offsets are read again a few seconds later (the second sample).
/// Growth is the number of records that were appended in between.
/// </remarks>
internal sealed class TopicUsageRules(ClusterSnapshot cluster)
{
    /// <summary>
    /// A topic with fewer records is not checked for skew. The sticky partitioner sends a whole batch to one partition,
    /// so a small topic is often uneven.
    /// </summary>
    private const int StoredRecordsMin = 5_000;

    private const int GrowthRecordsMin = 20;

    /// <summary>
    /// A hot partition has this many times the average of the others, and at least half of all records.
    /// </summary>
    private const int HotFactor = 8;

    /// <summary>
    /// Whether a check needs the growth. A suspected typo does not need it if the consumed topic is empty, which is
    /// evidence enough.
    /// </summary>
    public bool NeedSecondSample =>
        cluster.UserTopics.Any(topic => HotPartitionOf(topic) is not null)
        || FindSimilarTopics().Any(pair => RecordsIn(pair.Consumed) > 0);

    public IEnumerable<Finding> Find() =>
        cluster
            .UserTopics.Select(CheckSkew)
            .Concat(FindSimilarTopics().Select(CheckTypo))
            .Append(CheckSplitKeys())
            .OfType<Finding>();

    private Finding? CheckSplitKeys()
    {
        if (cluster.KeySample is not { SplitKeys: > 0 } sample)
            return null;

        return new Finding(
            Severity.Warning,
            "keys-in-several-partitions",
            $"topic {sample.Topic} has the same key in several partitions, "
                + $"for {sample.SplitKeys:N0} of {Count(sample.Keys, "sampled key")}"
        )
        {
            Subjects = [Subject.Topic(sample.Topic)],
            Effect = "The records of such a key have no order, and compaction keeps a value in each partition.",
            Cause =
                "Partitions may have been added, or the producers may use different partitioners or ignore the key. "
                + "Java and kafka-python hash with murmur2, librdkafka with CRC32, and Sarama with FNV-1a.",
            Remedy =
                "The command shows the producers' libraries. If they differ, "
                + "set partitioner=murmur2_random in librdkafka.",
            Command = cluster.Commands.Of("clients", "--topic", sample.Topic),
        };
    }

    private static bool IsHot(long records, long total, int partitions)
    {
        var otherRecords = total - records;
        var otherPartitions = partitions - 1;
        var hasAtLeastHalf = records >= otherRecords;
        var isFarAboveAverageOfOthers = records * otherPartitions >= HotFactor * otherRecords;
        return hasAtLeastHalf && isFarAboveAverageOfOthers;
    }

    private IEnumerable<TopicPartition> PartitionsOf(string topic) =>
        cluster.Metadata.Topics[topic].Partitions.Select(partition => new TopicPartition(topic, partition.Index));

    private long RecordsIn(TopicPartition partition) => cluster.Offsets.RangeOf(partition)?.Count ?? 0;

    private long RecordsIn(string topic) => PartitionsOf(topic).Sum(RecordsIn);

    private long GrowthOf(string topic) => PartitionsOf(topic).Sum(partition => cluster.GrowthOf(partition) ?? 0);

    private TopicPartition? HotPartitionOf(TopicMetadata topic)
    {
        var total = RecordsIn(topic.Name);
        if (topic.Partitions.Count < 2 || total < StoredRecordsMin)
            return null;

        // A partition whose offsets could not be read would count as empty, and make the topic look skewed.
        if (!PartitionsOf(topic.Name).All(cluster.Offsets.Partitions.ContainsKey))
            return null;

        var largest = PartitionsOf(topic.Name).MaxBy(RecordsIn);
        return IsHot(RecordsIn(largest), total, topic.Partitions.Count) ? largest : null;
    }

    /// <summary>
    /// The new records must be skewed too, because a topic that has got more partitions stays uneven for a while.
    /// </summary>
    private Finding? CheckSkew(TopicMetadata topic)
    {
        if (HotPartitionOf(topic) is not { } hot || cluster.GrowthOf(hot) is not { } growth)
            return null;
        var totalGrowth = GrowthOf(topic.Name);
        if (growth < GrowthRecordsMin || !IsHot(growth, totalGrowth, topic.Partitions.Count))
            return null;

        return new Finding(
            Severity.Warning,
            "partition-hot",
            $"topic {topic.Name} is skewed: partition {hot.Partition} of its {topic.Partitions.Count} gets "
                + $"{100 * growth / totalGrowth} % of the records"
        )
        {
            Subjects = [Subject.Topic(topic.Name)],
            Effect = "One consumer of each group and one broker do most of the work, however many there are.",
            Cause = "The producers may use one key for most records, or choose that partition themselves.",
            Remedy = "Use a key with more distinct values, or no key where the order does not matter.",
        };
    }

    /// <summary>
    /// Pairs each topic that has records but no group with a nearly equally named topic that a running group reads.
    /// </summary>
    private IEnumerable<SimilarTopics> FindSimilarTopics()
    {
        var subscriptions =
            from consumerGroup in cluster.Groups.Values
            from member in consumerGroup.Members
            from topic in member.Topics
            select (Topic: topic, Group: consumerGroup.Id);
        var readers = subscriptions.Distinct().ToLookup(entry => entry.Topic, entry => entry.Group);
        var committed = cluster
            .Offsets.Groups.Values.SelectMany(group => group.Committed.Keys)
            .Select(partition => partition.Topic)
            .ToHashSet();
        var names = cluster.UserTopics.Select(topic => topic.Name).ToList();
        var consumedNames = new SimilarNames(names.Where(readers.Contains));
        var unreadTopics = names.Where(name =>
            !readers.Contains(name) && !committed.Contains(name) && RecordsIn(name) > 0
        );

        foreach (var unread in unreadTopics)
        {
            if (consumedNames.FindTypoOf(unread) is { } similarName)
                yield return new SimilarTopics(
                    unread,
                    similarName,
                    [.. readers[similarName].Order(StringComparer.Ordinal)]
                );
        }
    }

    private Finding? CheckTypo(SimilarTopics pair)
    {
        // If the consumed topic has records and the unread one no longer grows, the typo has probably been corrected.
        var isTypoStillInUse = RecordsIn(pair.Consumed) == 0 || GrowthOf(pair.Unread) > 0;
        // A pair such as "order-create" and "order-created" is intended if both topics get records.
        var extendsName =
            pair.Unread.StartsWith(pair.Consumed, StringComparison.Ordinal)
            || pair.Consumed.StartsWith(pair.Unread, StringComparison.Ordinal);
        if (!isTypoStillInUse || (extendsName && GrowthOf(pair.Consumed) > 0))
            return null;

        var autoCreates = cluster.BrokerConfigs.Text("auto.create.topics.enable") == "true";
        return new Finding(
            Severity.Warning,
            "topic-name-typo",
            $"no group reads topic {pair.Unread}, whose name differs from {pair.Consumed} like a typo"
        )
        {
            Subjects = [Subject.Topic(pair.Unread), Subject.Topic(pair.Consumed), .. pair.Groups.Select(Subject.Group)],
            Effect =
                $"Its {Count(RecordsIn(pair.Unread), "record")} never reach the consumers of {pair.Consumed} "
                + $"({Named("group", pair.Groups)}).",
            Cause = autoCreates
                ? "With auto.create.topics.enable=true, a misspelled name creates a topic instead of failing."
                : null,
            Remedy = "If both names mean one topic, correct the producer or the consumer.",
        };
    }

    /// <summary>A topic that no group reads, a similarly named topic, and the groups that read the latter.</summary>
    private sealed record SimilarTopics(string Unread, string Consumed, string[] Groups);
}
