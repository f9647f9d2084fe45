using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Topics;

/// <summary>A log segment, or a whole log if its broker does not report segments.</summary>
/// <param name="First">
/// The first offset. <paramref name="Next"/> is the next segment's base offset, or the log end offset.
/// </param>
/// <param name="Bytes">The size, or null for a whole log.</param>
/// <param name="Newest">The newest record's timestamp in Unix milliseconds, or null if unknown.</param>
/// <param name="Due">
/// When time-based retention may delete it, in Unix milliseconds, or null if it never does. For a whole log this is a
/// lower bound, because a segment expires with its newest record.
/// </param>
public sealed record SegmentRow(int Partition, long First, long Next, long? Bytes, long? Newest, long? Due)
{
    /// <summary>True if <see cref="Due"/> is null only because the retention or the timestamp cannot be read.</summary>
    public bool? IsDueUnknown { get; init; }
}

/// <summary>
/// Lists a topic's segments and when they expire. Ottla leaders report them over HTTP. For other brokers they are
/// estimated from the earliest record and `retention.ms`.
/// </summary>
internal sealed class SegmentsApi(ConsoleCluster cluster, BrokerHttpClient brokerHttp)
{
    /// <summary>The path at which a node lists its segments of `topic=NAME`.</summary>
    public const string Path = "/segments";

    private const long NoTimeLimit = long.MaxValue;

    public async Task<SegmentRow[]> List(HttpRequest request, CancellationToken cancellation)
    {
        var topicName = request.RequiredQueryText("name");
        var describingCluster = cluster.Admin.Nodes.Describe(cancellation: cancellation);
        var topics = await cluster.Admin.DescribeTopics([topicName], cancellation: cancellation).ConfigureAwait(false);
        var partitionsByLeader = topics
            .SelectMany(topic => topic.Partitions)
            .Where(partition => partition.Leader >= 0)
            .ToLookup(partition => partition.Leader, partition => partition.Index);
        var described = await describingCluster.ConfigureAwait(false);
        var hosts = described.Nodes.ToDictionary(node => node.Id, node => node.Host);
        var requests = partitionsByLeader
            .Where(leader => hosts.ContainsKey(leader.Key))
            .Select(async leader =>
            {
                var fetching = FetchSegments(
                    (leader.Key, hosts[leader.Key]),
                    described.ClusterId,
                    topicName,
                    cancellation
                );

                // AwaitOptionalData returns null after a broker error or a short timeout, so one broker cannot delay
                // the page.
                var segments = await cluster.AwaitOptionalData(fetching).ConfigureAwait(false) ?? [];

                // A node also reports its follower replicas. Keep only the partitions that it leads.
                return segments.Where(row => leader.Contains(row.Partition));
            });
        var responses = await Task.WhenAll(requests).ConfigureAwait(false);
        var rows = responses.SelectMany(response => response).ToList();
        var unreported = UnreportedByLeader(topicName, partitionsByLeader, rows);
        if (unreported.Count > 0)
            rows.AddRange(await EstimateWholeLogs(topicName, unreported, cancellation).ConfigureAwait(false));
        return [.. rows.OrderBy(row => row.Partition).ThenBy(row => row.First)];
    }

    /// <summary>Returns the segments of a node's replicas, or none if the request fails.</summary>
    private async Task<SegmentRow[]> FetchSegments(
        (int Id, string Host) node,
        string? clusterId,
        string topic,
        CancellationToken cancellation
    )
    {
        try
        {
            var body = await brokerHttp
                .Get(node, $"{Path}?topic={Uri.EscapeDataString(topic)}", clusterId, cancellation)
                .ConfigureAwait(false);
            return JsonSerializer.Deserialize(body.Span, SegmentJson.Default.SegmentRowArray) ?? [];
        }
        catch (Exception failure) when (failure is RefusedException or JsonException)
        {
            return [];
        }
    }

    /// <summary>Returns the partitions for which no segment was reported, by leader ID.</summary>
    private static ILookup<int, TopicPartition> UnreportedByLeader(
        string topic,
        ILookup<int, int> partitionsByLeader,
        List<SegmentRow> rows
    )
    {
        var reported = rows.Select(row => row.Partition).ToHashSet();
        var unreported =
            from leader in partitionsByLeader
            from index in leader
            where !reported.Contains(index)
            select (LeaderId: leader.Key, Partition: new TopicPartition(topic, index));
        return unreported.ToLookup(entry => entry.LeaderId, entry => entry.Partition);
    }

    /// <summary>Describes each partition as a single segment, using only Kafka's standard APIs.</summary>
    private async Task<IEnumerable<SegmentRow>> EstimateWholeLogs(
        string topicName,
        ILookup<int, TopicPartition> partitionsByLeader,
        CancellationToken cancellation
    )
    {
        var readingStarts = cluster.ListOffsetsByLeader(
            partitionsByLeader,
            ListOffsetsTimestamp.Earliest,
            cancellation
        );
        var readingEnds = cluster.ListOffsetsByLeader(partitionsByLeader, ListOffsetsTimestamp.Latest, cancellation);
        var readingRetention = ReadRetentionMs(topicName, cancellation);
        // Timestamp 0 finds the first record that has a timestamp.
        var timestamps = partitionsByLeader.SelectMany(leader => leader).ToDictionary(partition => partition, _ => 0L);
        var firstRecords = await cluster
            .AwaitOptionalData(cluster.Admin.ListAvailableOffsets(timestamps, cancellation: cancellation))
            .ConfigureAwait(false);
        var retention = await readingRetention.ConfigureAwait(false);
        var startOffsets = await readingStarts.ConfigureAwait(false);
        var endOffsets = await readingEnds.ConfigureAwait(false);
        return partitionsByLeader
            .SelectMany(leader => leader)
            .Where(partition => startOffsets.ContainsKey(partition) && endOffsets.ContainsKey(partition))
            .Select(partition => new SegmentRow(
                partition.Partition,
                startOffsets[partition].Value,
                endOffsets[partition].Value,
                Bytes: null,
                Newest: null,
                Due: EarliestExpiry(partition)
            ))
            .Select(row => row.Due is null && retention != NoTimeLimit ? row with { IsDueUnknown = true } : row);

        long? EarliestExpiry(TopicPartition partition)
        {
            if (retention is not { } retentionMs || retentionMs == NoTimeLimit)
                return null;
            if (firstRecords is null || !firstRecords.TryGetValue(partition, out var record))
                return null;
            if (record is not { Error: ErrorCode.None, TimestampMs: >= 0 })
                return null;
            var wouldOverflow = record.TimestampMs > long.MaxValue - retentionMs;
            return wouldOverflow ? null : record.TimestampMs + retentionMs;
        }
    }

    /// <summary>Returns null if the topic's configs are unavailable.</summary>
    private async Task<long?> ReadRetentionMs(string topicName, CancellationToken cancellation)
    {
        var described = await cluster
            .AwaitOptionalData(
                cluster.Admin.DescribeConfigs(
                    [new ConfigResource(ConfigResourceType.Topic, topicName)],
                    cancellation: cancellation
                )
            )
            .ConfigureAwait(false);
        if (described is not [{ Error: ErrorCode.None } topic])
            return null;
        if (ConfigValue("cleanup.policy")?.Contains("delete", StringComparison.Ordinal) != true)
            return NoTimeLimit;
        return long.TryParse(ConfigValue("retention.ms"), CultureInfo.InvariantCulture, out var ms) && ms >= 0
            ? ms
            : NoTimeLimit;

        string? ConfigValue(string config) => topic.Entries.FirstOrDefault(entry => entry.Name == config)?.Value;
    }
}
