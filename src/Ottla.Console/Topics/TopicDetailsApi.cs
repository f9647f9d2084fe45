using System.Globalization;
using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Configuration.Settings;
using Ottla.Console.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Topics;

/// <summary>The costly columns of the topic list. A value is null if the cluster did not report it in time.</summary>
/// <param name="Messages">
/// End offsets minus start offsets. That includes transaction markers and the gaps that compaction leaves.
/// </param>
/// <param name="Mirror">
/// The name of the mirror that copies this topic from another cluster, or null. It is read from the topic config
/// `ottla.import`, whose value is `mirror:NAME` for such a topic.
/// </param>
internal sealed record TopicDetails(
    string Name,
    long? Messages,
    long? RetentionMs,
    long? RetentionBytes,
    string? CleanupPolicy,
    string? Mirror
);

/// <summary>
/// Message counts and retention, requested apart from the topic list so that the list does not wait for them.
/// </summary>
internal sealed class TopicDetailsApi(ConsoleCluster cluster)
{
    /// <summary>
    /// Each topic costs a config lookup, and each partition two offset lookups. To see details of further topics, the
    /// user narrows the search.
    /// </summary>
    private const int TopicsMax = 1_000;

    private const string RetentionMs = "retention.ms";
    private const string RetentionBytes = "retention.bytes";
    private const string CleanupPolicy = "cleanup.policy";

    /// <summary>For the first topics whose names contain `search=`.</summary>
    public async Task<TopicDetails[]> List(HttpRequest request, CancellationToken cancellation)
    {
        var search = request.Query["search"].ToString();
        var metadata = await cluster.GetMetadata(cancellation).ConfigureAwait(false);
        var topics = metadata
            .Topics.Values.Where(topic => topic.Name.Contains(search, StringComparison.OrdinalIgnoreCase))
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .Take(TopicsMax)
            .ToList();
        if (topics.Count == 0)
            return [];
        var partitionsByLeader = topics
            .SelectMany(topic => topic.Partitions, (topic, partition) => (topic.Name, Partition: partition))
            .Where(entry => entry.Partition.HasLeader)
            .ToLookup(entry => entry.Partition.Leader, entry => new TopicPartition(entry.Name, entry.Partition.Index));
        ConfigResource[] resources =
        [
            .. topics.Select(topic => new ConfigResource(ConfigResourceType.Topic, topic.Name)),
        ];
        string[] names = [RetentionMs, RetentionBytes, CleanupPolicy, ImportState.OwnerName];
        var describing = cluster.AwaitOptionalData(cluster.Admin.DescribeConfigs(resources, names, cancellation));
        // Read the start offsets first, so that retention cannot move them past the end offsets.
        var starts = await cluster
            .ListOffsetsByLeader(partitionsByLeader, ListOffsetsTimestamp.Earliest, cancellation)
            .ConfigureAwait(false);
        var ends = await cluster
            .ListOffsetsByLeader(partitionsByLeader, ListOffsetsTimestamp.Latest, cancellation)
            .ConfigureAwait(false);
        var configs = (await describing.ConfigureAwait(false) ?? []).ToDictionary(
            topic => topic.Resource.Name,
            topic => topic.Entries
        );
        return
        [
            .. topics.Select(topic => new TopicDetails(
                topic.Name,
                CountMessages(topic, starts, ends),
                ParseNumber(ConfigValue(topic, RetentionMs)),
                ParseNumber(ConfigValue(topic, RetentionBytes)),
                ConfigValue(topic, CleanupPolicy),
                new ImportState(ConfigValue(topic, ImportState.OwnerName), IsSealed: false).Mirror
            )),
        ];

        string? ConfigValue(TopicMetadata topic, string name) =>
            configs.GetValueOrDefault(topic.Name)?.FirstOrDefault(entry => entry.Name == name)?.Value;
    }

    private static long? ParseNumber(string? text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static long? CountMessages(
        TopicMetadata topic,
        Dictionary<TopicPartition, Offset> starts,
        Dictionary<TopicPartition, Offset> ends
    )
    {
        var count = 0L;
        foreach (var partition in topic.Partitions)
        {
            var key = new TopicPartition(topic.Name, partition.Index);
            if (!starts.TryGetValue(key, out var start) || !ends.TryGetValue(key, out var end))
                return null;
            count += end.Value - start.Value;
        }

        return count;
    }
}
