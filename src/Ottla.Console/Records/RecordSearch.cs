using Ottla.Client.Consuming;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Filters;
using Ottla.RecordSets.Reading;

namespace Ottla.Console.Records;

/// <summary>
/// One record search of the web console. It consumes an offset range from each partition, and streams the records that
/// match the filter to the browser's page, together with progress reports.
/// </summary>
/// <remarks>
/// <para>
/// The caller runs one of four searches: <see cref="FindFirst"/>, <see cref="FindOldest"/>, <see cref="Follow"/> or
/// <see cref="FindNewest"/>. Each passes its own record handler to <see cref="Scan"/>, which polls the consumer and
/// reports the progress.
/// </para>
/// <para>
/// The searches for the oldest and the newest records compare records of different partitions by their
/// <see cref="SortKey"/>. Its sort time is the timestamp, adjusted so that it never decreases within a partition. For
/// example, the timestamps 10, 30, 20 get the sort times 10, 30, 30, so the records stay in offset order.
/// </para>
/// </remarks>
internal sealed class RecordSearch(
    Consumer consumer,
    SearchMemoryGuard memoryGuard,
    SearchResultWriter writer,
    RecordFilter filter,
    RecordDecoder decoder,
    SearchRange range,
    TimeProvider time
)
{
    private const long NoSortTimeLimit = long.MaxValue;

    /// <summary>
    /// The most live records between two progress reports. A user cannot read more, and the browser would fall behind.
    /// </summary>
    private const int MatchesPerReportMax = 200;

    /// <summary>If a window has too few matches, the next, earlier window is this many times longer.</summary>
    private const int WindowGrowthFactor = 4;

    private static readonly TimeSpan _progressInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>After this long without progress, the report names the unfinished partitions.</summary>
    private static readonly TimeSpan _stallThreshold = TimeSpan.FromSeconds(3);

    /// <summary>The number of offsets to scan, for the progress reports. Null while following new records.</summary>
    private long? _totalOffsets = range.Partitions.Values.Sum(partitionRange =>
        partitionRange.To.Value - partitionRange.From.Value
    );

    // For the progress reports.
    private string? _topicRecreatedNotice;
    private long _scannedRecords;
    private long _droppedLiveMatches;
    private int _matchesSinceReport;
    private long _lastReportAt = time.GetTimestamp();

    /// <summary>Writes the first matches in the order in which they are fetched.</summary>
    public async Task FindFirst(int limit, CancellationToken cancellation)
    {
        var found = 0;
        await Scan(
                range.Partitions,
                isLive: false,
                async record =>
                {
                    if (await DecodeIfMatching(record, cancellation).ConfigureAwait(false) is not { } match)
                        return ScanStep.Continue;
                    await writer.Write(match).ConfigureAwait(false);
                    found++;
                    return found < limit ? ScanStep.Continue : ScanStep.Stop;
                },
                cancellation
            )
            .ConfigureAwait(false);
        await ReportProgress(isDone: true).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes the oldest matches of all partitions. More than the limit may be written: the page keeps those with the
    /// lowest sort keys.
    /// </summary>
    public async Task FindOldest(int limit, CancellationToken cancellation)
    {
        // A max-heap of the oldest matches so far, so Peek returns the newest of them.
        var oldest = new PriorityQueue<SortKey, SortKey>(
            Comparer<SortKey>.Create(static (a, b) => SortKey.Order.Compare(b, a))
        );
        var lastSortTimes = new Dictionary<int, long>();

        await Scan(
                range.Partitions,
                isLive: false,
                async record =>
                {
                    var key = SortKey.Next(record, lastSortTimes, NoSortTimeLimit);
                    var isNewerThanAllKept = oldest.Count == limit && SortKey.Order.Compare(key, oldest.Peek()) > 0;
                    if (isNewerThanAllKept)
                    {
                        // Sort keys only grow within a partition, so none of its later records can be among the oldest.
                        return ScanStep.FinishPartition;
                    }

                    if (await DecodeIfMatching(record, cancellation).ConfigureAwait(false) is { } match)
                    {
                        EnqueueBounded(oldest, key, key, limit);
                        await writer.Write(match, key.Time).ConfigureAwait(false);
                    }

                    return ScanStep.Continue;
                },
                cancellation
            )
            .ConfigureAwait(false);
        await ReportProgress(isDone: true).ConfigureAwait(false);
    }

    /// <summary>Writes new matches as they arrive, until the request is cancelled.</summary>
    public async Task Follow(CancellationToken cancellation)
    {
        _totalOffsets = null;
        // Report progress at once, so that the page knows that every record produced from now on will be scanned.
        await ReportProgress().ConfigureAwait(false);
        await Scan(
                range.Partitions,
                isLive: true,
                async record =>
                {
                    if (await DecodeIfMatching(record, cancellation).ConfigureAwait(false) is not { } match)
                        return ScanStep.Continue;
                    _matchesSinceReport++;
                    if (_matchesSinceReport > MatchesPerReportMax)
                        _droppedLiveMatches++;
                    else
                        await writer.Write(match).ConfigureAwait(false);
                    return ScanStep.Continue;
                },
                cancellation
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Writes the newest matches by timestamp. Their offsets are unknown and a consumer can only read forward, so this
    /// scans growing windows of offsets, starting at the end. For example, with a limit of 50 it scans the last 50
    /// offsets of each partition, then the 200 before them, then 800, until it has enough matches.
    /// </summary>
    public async Task FindNewest(int limit, CancellationToken cancellation)
    {
        var newest = new NewestMatches(limit);
        var windowMaxPerPartition = SearchRange.ResultsMax / Math.Max(1, range.Partitions.Count);
        var windowLength = Math.Max(1L, Math.Min(limit, windowMaxPerPartition));
        var remaining = range.Partitions;
        while (remaining.Count > 0)
        {
            var window = remaining.ToDictionary(
                partitionRange => partitionRange.Key,
                partitionRange => LastOffsetsOf(partitionRange.Value, windowLength)
            );
            await ScanWindow(window, newest, limit, cancellation).ConfigureAwait(false);

            remaining = RangesBeforeWindow(remaining, window, newest);
            windowLength *= WindowGrowthFactor;
        }

        await ReportProgress(isDone: true).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes the window's matches, and records the oldest sort key that it has seen in each partition.
    /// </summary>
    private async Task ScanWindow(
        Dictionary<TopicPartition, (Offset From, Offset To)> window,
        NewestMatches newest,
        int limit,
        CancellationToken cancellation
    )
    {
        var firstKeys = new Dictionary<int, SortKey>();
        var lastSortTimes = new Dictionary<int, long>();
        var pageLines = new PriorityQueue<RecordLine, SortKey>(SortKey.Order);
        await Scan(window, isLive: false, HandleRecord, cancellation).ConfigureAwait(false);

        while (pageLines.TryDequeue(out var line, out _))
            await writer.Write(line).ConfigureAwait(false);

        foreach (var (partition, firstKey) in firstKeys)
            newest.SetOldestScanned(partition, firstKey);

        async Task<ScanStep> HandleRecord(ConsumedRecord record)
        {
            var key = SortKey.Next(record, lastSortTimes, newest.SortTimeMax(record.Partition));
            firstKeys.TryAdd(record.Partition, key);
            if (await DecodeIfMatching(record, cancellation).ConfigureAwait(false) is not { } match)
                return ScanStep.Continue;

            newest.Add(key);

            // The page gets only the window's newest matches, once the window ends.
            EnqueueBounded(pageLines, RecordLine.Of(match, key.Time), key, limit);
            return ScanStep.Continue;
        }
    }

    /// <summary>
    /// Returns the offsets that remain to be scanned. A partition is finished when the window has reached its start, or
    /// when enough matches are newer than all its unscanned records.
    /// </summary>
    private static Dictionary<TopicPartition, (Offset From, Offset To)> RangesBeforeWindow(
        Dictionary<TopicPartition, (Offset From, Offset To)> ranges,
        Dictionary<TopicPartition, (Offset From, Offset To)> window,
        NewestMatches newest
    )
    {
        var remaining = new Dictionary<TopicPartition, (Offset From, Offset To)>();
        foreach (var (partition, offsets) in ranges)
        {
            var windowStart = window[partition].From;
            if (windowStart > offsets.From && newest.MayHaveNewerMatches(partition.Partition))
                remaining.Add(partition, (offsets.From, windowStart));
        }

        return remaining;
    }

    private static (Offset From, Offset To) LastOffsetsOf((Offset From, Offset To) offsets, long count)
    {
        var start = Math.Max(offsets.From.Value, offsets.To.Value - count);
        return (new Offset(start), offsets.To);
    }

    /// <summary>Adds an item, and removes the queue's first item if it then has too many.</summary>
    private static void EnqueueBounded<T>(PriorityQueue<T, SortKey> queue, T item, SortKey key, int countMax)
    {
        queue.Enqueue(item, key);
        if (queue.Count > countMax)
            queue.Dequeue();
    }

    /// <summary>Consumes the ranges, passes each record to the handler, and reports progress periodically.</summary>
    /// <param name="ranges">The offset range of each partition.</param>
    /// <param name="isLive">Whether to ignore the end offsets.</param>
    /// <param name="handleRecord">Returns whether to continue.</param>
    /// <param name="cancellation">Stops the scan.</param>
    private async Task Scan(
        Dictionary<TopicPartition, (Offset From, Offset To)> ranges,
        bool isLive,
        Func<ConsumedRecord, Task<ScanStep>> handleRecord,
        CancellationToken cancellation
    )
    {
        var offsetRanges = ranges.Select(entry => new OffsetRange(entry.Key, entry.Value.From, entry.Value.To));
        var reader = new RangeReader(consumer, offsetRanges, isLive, time);
        var remaining = reader.Remaining;
        while (remaining.Count > 0)
        {
            var records = await reader.Poll(cancellation).ConfigureAwait(false);
            if (reader.RecreatedTopic is not null)
                OnTopicRecreated(isLive);

            foreach (var record in records)
            {
                _scannedRecords++;
                var step = await handleRecord(record).ConfigureAwait(false);
                if (step == ScanStep.Stop)
                    return;
                if (step == ScanStep.FinishPartition)
                    reader.Finish(new TopicPartition(record.Topic, record.Partition));
            }

            // If a fetch response was rejected for lack of memory, the consumer would keep retrying, so end the search.
            memoryGuard.ThrowIfResponseWasRejected();

            if (time.GetElapsedTime(_lastReportAt) < _progressInterval)
                continue;
            var stalledFor = isLive ? TimeSpan.Zero : reader.StalledFor;
            await ReportProgress(stalled: stalledFor > _stallThreshold ? [.. remaining.Keys] : [])
                .ConfigureAwait(false);
        }
    }

    private void OnTopicRecreated(bool isLive)
    {
        if (!isLive)
            throw new RefusedException("The topic was deleted and created again during the search. Search again.");
        _topicRecreatedNotice =
            "The topic was deleted and created again. The new topic is followed from its beginning.";
    }

    /// <summary>Decodes a record, and returns null if it does not match the filter.</summary>
    private async ValueTask<DecodedRecord?> DecodeIfMatching(ConsumedRecord record, CancellationToken cancellation)
    {
        var decoded = await decoder.Decode(record, cancellation).ConfigureAwait(false);
        return filter.Matches(decoded.ForDisplay) ? decoded : null;
    }

    private Task ReportProgress(bool isDone = false, IReadOnlyCollection<TopicPartition>? stalled = null)
    {
        (_lastReportAt, _matchesSinceReport) = (time.GetTimestamp(), 0);
        return writer.ReportProgress(
            new RecordLine
            {
                // Null leaves a property out of the JSON.
                Read = _scannedRecords,
                Total = _totalOffsets,
                Passed = _droppedLiveMatches == 0 ? null : _droppedLiveMatches,
                IsDone = isDone ? true : null,
                Cursor = isDone ? range.Cursor : null,
                Problem = DescribeProblem(stalled),
            }
        );
    }

    /// <summary>Returns the most urgent reason why the results are incomplete, or null if there is none.</summary>
    private string? DescribeProblem(IReadOnlyCollection<TopicPartition>? stalled)
    {
        if (stalled is { Count: > 0 })
            return $"No Fetch response for {string.Join(", ", stalled.Take(10))}. Retrying.";

        return _topicRecreatedNotice ?? range.UnavailableReason ?? decoder.BatchProblem ?? decoder.RegistryProblem;
    }

    private enum ScanStep
    {
        Continue,
        FinishPartition,
        Stop,
    }

    /// <summary>What a backward search remembers from one window to the next.</summary>
    private sealed class NewestMatches(int limit)
    {
        /// <summary>A min-heap of the newest matches so far, so Peek returns the oldest of them.</summary>
        private readonly PriorityQueue<SortKey, SortKey> _matches = new(SortKey.Order);
        private readonly Dictionary<int, SortKey> _oldestScanned = [];

        public void Add(SortKey match) => EnqueueBounded(_matches, match, match, limit);

        public void SetOldestScanned(int partition, SortKey key) => _oldestScanned[partition] = key;

        /// <summary>
        /// The highest sort time for the partition's records in the current window. If the previous window, which has
        /// higher offsets, began with the sort time 30, a timestamp of 40 now counts as 30. That keeps the partition's
        /// records in offset order across windows.
        /// </summary>
        public long SortTimeMax(int partition) =>
            _oldestScanned.TryGetValue(partition, out var key) ? key.Time : NoSortTimeLimit;

        /// <summary>
        /// Whether a partition's unscanned records, which are older than its scanned ones, could still be among the
        /// newest matches.
        /// </summary>
        public bool MayHaveNewerMatches(int partition)
        {
            if (_matches.Count < limit)
                return true;
            if (!_oldestScanned.TryGetValue(partition, out var oldestScanned))
                return true;

            return SortKey.Order.Compare(oldestScanned, _matches.Peek()) > 0;
        }
    }
}
