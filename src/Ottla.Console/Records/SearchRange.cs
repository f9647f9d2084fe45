using System.Globalization;
using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Records;

/// <summary>
/// The offsets that a record search of the web console scans. A live search (`from=end`) follows new records. If the
/// browser resumes it with the time at which it stopped, the range starts at that time.
/// </summary>
/// <param name="Partitions">The offset range of each partition, with an exclusive end.</param>
/// <param name="UnavailableReason">Which partitions are unavailable and why, or null.</param>
internal sealed record SearchRange(
    Dictionary<TopicPartition, (Offset From, Offset To)> Partitions,
    string? UnavailableReason
)
{
    /// <summary>The most results of a search, and the most records that a resumed live search catches up on.</summary>
    public const int ResultsMax = 10_000;

    /// <summary>
    /// The timeout for one leader, except in an export. It allows for the index lookups of a search by time.
    /// </summary>
    private static readonly TimeSpan _listOffsetsTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Where this page starts in each partition, in the format of <see cref="NarrowToPage"/>. Null without paging.
    /// </summary>
    public string? Cursor { get; private init; }

    /// <summary>
    /// Narrows the range to a page. A cursor is `partition:offset,...`: the first offsets, or the end offsets when
    /// reading backward.
    /// </summary>
    public SearchRange NarrowToPage(string cursor, bool isBackward)
    {
        var cursorOffsets = ParseCursor(cursor);
        var ranges = new Dictionary<TopicPartition, (Offset From, Offset To)>();
        List<string> pageStarts = [];
        foreach (var (partition, (start, end)) in Partitions)
        {
            var pageStart = isBackward ? end : start;
            if (cursorOffsets.TryGetValue(partition.Partition, out var offset))
                pageStart = new Offset(Math.Clamp(offset, start.Value, end.Value));

            ranges[partition] = isBackward ? (start, pageStart) : (pageStart, end);
            pageStarts.Add($"{partition.Partition}:{pageStart.Value}");
        }

        return this with
        {
            Partitions = ranges,
            Cursor = string.Join(',', pageStarts),
        };
    }

    /// <summary>
    /// Resolves `topic=`, `partition=`, `from=` and `value=` to offsets. The end offsets are fixed now, so that
    /// producers cannot prolong the search.
    /// </summary>
    /// <remarks>
    /// <para>
    /// `from=earliest` and `from=latest` both cover the whole log, because "latest" means reading it backward.
    /// </para>
    /// <para>`from=offset` and `from=time` start at the offset or timestamp in `value`.</para>
    /// <para>`from=end` starts at the end offset, or resumes at the timestamp in `value` if there is one.</para>
    /// </remarks>
    /// <param name="cluster">
    /// Each leader is queried separately, so that an unresponsive one affects only its own partitions.
    /// </param>
    /// <param name="request">The search request.</param>
    /// <param name="isolation">Decides whether the range ends at the first open transaction.</param>
    /// <param name="cancellation">Cancels the lookup.</param>
    /// <exception cref="RefusedException">The request is invalid, or exports an unavailable partition.</exception>
    public static async Task<SearchRange> Resolve(
        ConsoleCluster cluster,
        HttpRequest request,
        IsolationLevel isolation,
        CancellationToken cancellation
    )
    {
        var topic = request.RequiredQueryText("topic");
        // -1 selects all partitions.
        var requestedPartition = request.QueryNumber("partition", -1);
        var from = request.Query["from"].ToString();
        var offsetOrTimestamp = request.QueryNumber("value", 0);
        if (from is not ("" or "earliest" or "latest" or "end" or "offset" or "time"))
            throw new RefusedException($"Invalid from='{from}'. Use earliest, latest, end, offset or time.");
        var selected = await SelectPartitions(cluster, topic, requestedPartition, cancellation).ConfigureAwait(false);

        var partitionsByLeader = selected
            .Where(partition => partition.Leader >= 0)
            .ToLookup(partition => partition.Leader, partition => new TopicPartition(topic, partition.Index));
        var isExport = SearchExport.IsRequested(request);
        var resumesLiveSearch = from == "end" && offsetOrTimestamp > 0;
        var isByTime = from == "time" || resumesLiveSearch;
        var startsTask = ListOffsets(ListOffsetsTimestamp.Earliest);
        var byTimeTask = isByTime ? ListOffsets(Math.Max(0, offsetOrTimestamp)) : null;
        var ends = await ListOffsets(ListOffsetsTimestamp.Latest).ConfigureAwait(false);
        var starts = await startsTask.ConfigureAwait(false);
        var byTime = byTimeTask is null ? null : await byTimeTask.ConfigureAwait(false);

        var ranges = new Dictionary<TopicPartition, (Offset, Offset)>();
        foreach (var partition in partitionsByLeader.SelectMany(partitions => partitions))
        {
            var hasAllOffsets =
                starts.ContainsKey(partition)
                && ends.ContainsKey(partition)
                && (byTime is null || byTime.ContainsKey(partition));
            if (!hasAllOffsets)
                continue;

            var (logStart, logEnd) = (starts[partition], ends[partition]);
            var requestedStart = RequestedStart(logStart.Value, logEnd.Value, byTime?[partition].Value);
            ranges.Add(partition, (new Offset(Math.Clamp(requestedStart, logStart.Value, logEnd.Value)), logEnd));
        }

        var unavailable = selected.Where(partition => !ranges.ContainsKey(new TopicPartition(topic, partition.Index)));
        var unavailableReason = DescribeUnavailable(unavailable);
        if (isExport && unavailableReason is not null)
            throw SearchExport.Incomplete(unavailableReason, "search and export one partition at a time");
        return new SearchRange(ranges, unavailableReason);

        Task<Dictionary<TopicPartition, Offset>> ListOffsets(long timestamp) =>
            isExport
                ? ListOffsetsWithRetries(cluster, partitionsByLeader, timestamp, isolation, cancellation)
                : ListOffsetsByLeader(cluster, partitionsByLeader, timestamp, isolation, cancellation);

        long RequestedStart(long logStart, long logEnd, long? offsetAtTime)
        {
            // The offset is null without a lookup by time, and -1 if no record is at or after the timestamp.
            var offsetAtTimeOrEnd = offsetAtTime >= 0 ? offsetAtTime.Value : logEnd;
            return from switch
            {
                // A resumed live search continues where it stopped, but catches up on a limited number of records.
                "end" => Math.Max(offsetAtTimeOrEnd, logEnd - ResultsMax / selected.Count),
                "offset" => offsetOrTimestamp,
                "time" => offsetAtTimeOrEnd,
                _ => logStart,
            };
        }
    }

    private static Dictionary<int, long> ParseCursor(string cursor)
    {
        var offsets = new Dictionary<int, long>();
        foreach (var entry in cursor.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (
                entry.Split(':') is not [var partitionText, var offsetText]
                || !int.TryParse(partitionText, CultureInfo.InvariantCulture, out var partition)
                || !long.TryParse(offsetText, CultureInfo.InvariantCulture, out var offset)
            )
                throw new RefusedException("Invalid cursor. Expected partition:offset pairs separated by commas.");

            offsets[partition] = offset;
        }

        return offsets;
    }

    private static async Task<List<PartitionDescription>> SelectPartitions(
        ConsoleCluster cluster,
        string topic,
        long requestedPartition,
        CancellationToken cancellation
    )
    {
        var selectsAll = requestedPartition < 0;
        var described = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        var selected = described
            .SelectMany(found => found.Partitions)
            .Where(partition => selectsAll || partition.Index == requestedPartition)
            .ToList();
        if (selected.Count == 0)
            throw new RefusedException(
                selectsAll ? $"Topic {topic} does not exist." : $"Topic {topic} has no partition {requestedPartition}."
            );

        return selected;
    }

    /// <summary>
    /// Queries the leaders in parallel, and omits the partitions of a leader that fails or times out.
    /// </summary>
    private static async Task<Dictionary<TopicPartition, Offset>> ListOffsetsByLeader(
        ConsoleCluster cluster,
        ILookup<int, TopicPartition> partitionsByLeader,
        long timestamp,
        IsolationLevel isolation,
        CancellationToken cancellation
    )
    {
        var requests = partitionsByLeader.Select(ListLeaderOffsetsOrEmpty);
        var responses = await Task.WhenAll(requests).ConfigureAwait(false);
        return responses.SelectMany(response => response).ToDictionary();

        async Task<IReadOnlyDictionary<TopicPartition, Offset>> ListLeaderOffsetsOrEmpty(
            IEnumerable<TopicPartition> leaderPartitions
        )
        {
            try
            {
                return await cluster
                    .ListOffsets(leaderPartitions, timestamp, cancellation, isolation)
                    .WaitAsync(_listOffsetsTimeout, cluster.Time, cancellation)
                    .ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is TimeoutException or BrokerException)
            {
                return new Dictionary<TopicPartition, Offset>();
            }
        }
    }

    /// <summary>Waits for a paused or changing leader until the API timeout, and then omits its partitions.</summary>
    private static async Task<Dictionary<TopicPartition, Offset>> ListOffsetsWithRetries(
        ConsoleCluster cluster,
        ILookup<int, TopicPartition> partitionsByLeader,
        long timestamp,
        IsolationLevel isolation,
        CancellationToken cancellation
    )
    {
        var timestamps = partitionsByLeader
            .SelectMany(partitions => partitions)
            .ToDictionary(partition => partition, _ => timestamp);
        var found = await cluster.Admin.ListOffsets(timestamps, isolation, cancellation).ConfigureAwait(false);
        return found
            .Where(entry => entry.Value.Error == ErrorCode.None)
            .ToDictionary(entry => entry.Key, entry => entry.Value.Offset);
    }

    private static string? DescribeUnavailable(IEnumerable<PartitionDescription> missing)
    {
        var reasons = missing
            .GroupBy(partition => partition.Leader)
            .Select(partitions =>
                partitions.Key < 0
                    ? $"{FormatPartitionsHave(partitions)} no leader"
                    : $"{FormatPartitionsHave(partitions)} a leader (broker {partitions.Key}) that did not respond to ListOffsets"
            )
            .ToList();
        return reasons.Count == 0 ? null : $"Some messages cannot be read: {string.Join("; ", reasons)}.";

        static string FormatPartitionsHave(IEnumerable<PartitionDescription> partitions)
        {
            var indexes = partitions.Select(partition => partition.Index).ToList();
            var first = $"{string.Join(", ", indexes.Take(10))}{(indexes.Count > 10 ? " …" : "")}";
            return indexes.Count == 1 ? $"partition {first} has" : $"partitions {first} have";
        }
    }
}
