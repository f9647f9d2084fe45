using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.ClusterCopy.Completeness;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Saving;

/// <summary>
/// The fetch loop of a backup. Each partition has a <see cref="PartitionCopy"/> (a "copy"), which decides what to fetch
/// and which files to store. The loop fetches for the copies of one leader at a time, and queues the files for upload.
/// Not thread-safe.
/// </summary>
/// <remarks>
/// Each copy fails independently, at the latest after the client's API timeout. Copies of deleted topics are left
/// unfinished. A copy skips offsets only by the rules of <see cref="EmptyResponses"/>.
/// </remarks>
internal sealed class CopyLoop(
    Cluster cluster,
    BackupFetcher fetcher,
    PartitionCopySet copySet,
    UploadQueue uploads,
    Losses losses,
    TimeProvider time
)
{
    private const int PartitionsPerFetch = 100;

    /// <summary>
    /// The last partition with records in a response may get only the space that the others have left. If that is less
    /// than this and the partition has more, its records are fetched again rather than stored as a tiny file.
    /// </summary>
    private const int PartialFetchBytesMin = 1 << 20;

    /// <summary>
    /// After this many consecutive empty responses, the operator is told of the wait, or a gap is assumed where that is
    /// allowed.
    /// </summary>
    private const int EmptyResponsesMax = 10;

    private readonly LinkedList<PartitionCopy> _pending = [];

    /// <summary>
    /// The copies that got an empty response in the latest fetch, although the leader has their offsets.
    /// </summary>
    private readonly List<PartitionCopy> _silent = [];
    private long _lastProgressAt;

    /// <summary>
    /// The number of calls to <see cref="FetchOnce"/> since a copy last advanced or failed. Each call first counts
    /// itself, and <see cref="RecordProgress"/> resets the count.
    /// </summary>
    private int _fetchesWithoutProgress;
    private int _consecutiveEmptyResponses;
    private string? _lastFetchError;
    private bool _isLastAttempt;

    public long CopiedBytes { get; private set; }

    public long OffsetsLeft { get; private set; }

    public bool IsDone => _pending.Count == 0;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    private int TimeoutMs => cluster.Options.ApiTimeoutMs;

    private double MsWithoutProgress => time.GetElapsedTime(_lastProgressAt).TotalMilliseconds;

    /// <summary>Whether a copy has advanced or failed in the latest fetch.</summary>
    private bool HasFetchMadeProgress => _fetchesWithoutProgress == 0;

    /// <summary>Queues the unfinished copies, sorted by leader, so that neighbors can share a fetch request.</summary>
    public void Enqueue(IEnumerable<PartitionCopy> copies)
    {
        var ordered = copies.Where(copy => !copy.IsDone).OrderBy(LeaderOf);
        foreach (var copy in ordered)
            _pending.AddLast(copy);
        _fetchesWithoutProgress = 0;
        OffsetsLeft = _pending.Sum(copy => copy.OffsetsLeft);
    }

    /// <summary>Sends one fetch request and handles its response. Backs off if no copy has made progress.</summary>
    public async Task FetchOnce(CancellationToken cancellation)
    {
        // If the previous fetch made progress, the timeout starts again.
        if (HasFetchMadeProgress)
            _lastProgressAt = time.GetTimestamp();
        _fetchesWithoutProgress++;
        var copies = TakeCopiesOfNextLeader();
        if (copies.Count == 0)
            return;
        // Take these copies out of the total, and add what they have left after the fetch.
        OffsetsLeft -= copies.Sum(copy => copy.OffsetsLeft);
        _lastFetchError = null;
        _silent.Clear();
        // This is decided before the fetch, so that no copy fails before its gap could be accepted.
        _isLastAttempt = MsWithoutProgress > TimeoutMs;
        try
        {
            await FetchAndQueueFiles(copies, cancellation);
        }
        catch (BrokerException failure) when (failure.IsRetriable)
        {
            _lastFetchError = failure.Message.TrimEnd('.');
        }

        OffsetsLeft += copies.Sum(copy => copy.OffsetsLeft);
        // Put the unfinished copies back at the front, in their order.
        foreach (var copy in Enumerable.Reverse(copies).Where(copy => !copy.IsDone))
            _pending.AddFirst(copy);
        if (!HasFetchMadeProgress)
            await BackOffOrFail(copies, cancellation);
    }

    /// <summary>Prevents a backoff after this fetch, and restarts the timeout with the next one.</summary>
    private void RecordProgress() => _fetchesWithoutProgress = 0;

    /// <summary>Returns -1 if the leader is unknown.</summary>
    private int LeaderOf(PartitionCopy copy) => cluster.Metadata.Partition(copy.Partition)?.Leader ?? -1;

    private List<PartitionCopy> TakeCopiesOfNextLeader()
    {
        var copies = new List<PartitionCopy>();
        while (_pending.First?.Value is { } next && copies.Count < PartitionsPerFetch)
        {
            if (copies.Count > 0 && LeaderOf(next) != LeaderOf(copies[0]))
                break;
            _pending.RemoveFirst();
            if (!next.IsDone && !SourceTopics.IsDeletedOrRecreated(next.Topic, cluster.Metadata))
                copies.Add(next);
        }

        return copies;
    }

    private async Task FetchAndQueueFiles(List<PartitionCopy> copies, CancellationToken cancellation)
    {
        var metadata = cluster.Metadata;
        var sentAtMs = NowMs;
        var response = await fetcher.Fetch(metadata, copies, cancellation);
        BrokerException.ThrowIf(response.Message.ErrorCode);
        var partitions = BackupFetcher.ByPartition(response.Message, copies);
        CountEmptyResponses(partitions, response.Message.ThrottleTimeMs);
        var files = new List<NewFile>();
        var outOfRange = new List<PartitionCopy>();
        foreach (var copy in copies)
        {
            if (!partitions.TryGetValue(copy.Partition, out var data))
                continue;
            if (data.ErrorCode == ErrorCode.None)
            {
                RunOrFailCopy(copy, () =>
                    HandlePartitionData(copy, data, metadata.Partition(copy.Partition)!.LeaderEpoch, sentAtMs, files)
                );
                continue;
            }

            if (data.ErrorCode == ErrorCode.OffsetOutOfRange)
                outOfRange.Add(copy);
            HandlePartitionError(copy, data.ErrorCode);
        }

        if (HasFetchMadeProgress)
            _consecutiveEmptyResponses = 0;
        CopiedBytes += files.Sum(file => (long)file.Bytes.Length);
        // The files point into the response's memory, so the upload queue takes over the response.
        await uploads.Add(files, response);
        if (outOfRange.Count > 0)
            await RefreshOffsetRanges(outOfRange);
    }

    /// <summary>
    /// Handles OFFSET_OUT_OF_RANGE: gives each copy its partition's current start and end offsets, so that it can skip
    /// deleted records or restart after a truncation.
    /// </summary>
    private async Task RefreshOffsetRanges(List<PartitionCopy> outOfRange)
    {
        var ranges = await copySet.ReadOffsetRanges(outOfRange.Select(copy => copy.Partition));
        foreach (var copy in outOfRange)
        {
            if (ranges.TryGetValue(copy.Partition, out var range))
                RunOrFailCopy(copy, () => copy.UpdateRange(range));
            else
                copySet.FailForUnreadableOffsets(copy);
        }
    }

    private void CountEmptyResponses(
        Dictionary<TopicPartition, FetchResponse.PartitionData> partitions,
        int throttleTimeMs
    )
    {
        var isEmpty =
            partitions.Count > 0
            && partitions.Values.All(one => one is { ErrorCode: ErrorCode.None, Records.Length: 0 });

        // A throttled response is empty even if the log has further batches.
        if (isEmpty && throttleTimeMs == 0)
            _consecutiveEmptyResponses++;
        else
            _consecutiveEmptyResponses = 0;
    }

    private void RunOrFailCopy(PartitionCopy copy, Action step)
    {
        try
        {
            step();
        }
        catch (BackupException failure)
        {
            Fail(copy, ErrorCode.UnknownServerError, failure.Message);
        }
    }

    private void Fail(PartitionCopy copy, ErrorCode error, string problem)
    {
        copySet.Fail(copy, error, problem);

        // A failure counts as progress, so that the remaining copies get a full timeout of their own.
        RecordProgress();
    }

    /// <summary>
    /// Passes the fetched batches to the copy, and adds the resulting file to <paramref name="files"/>.
    /// </summary>
    private void HandlePartitionData(
        PartitionCopy copy,
        FetchResponse.PartitionData data,
        LeaderEpoch epoch,
        long sentAtMs,
        List<NewFile> files
    )
    {
        var fetchOffset = copy.FetchOffset(epoch);
        var responseEndOffset = fetchOffset;
        var batches = new BatchReader(data.Records.Memory.Span);
        while (batches.Next())
            responseEndOffset = batches.Header.NextOffset.Value;
        var hasNewBatches = responseEndOffset > fetchOffset;
        if (hasNewBatches)
        {
            // Other partitions have used most of this response. Dropping the few batches that still fit avoids a tiny
            // file, and the next fetch returns them again.
            var isSmallPartialFetch =
                files.Count > 0 && data.Records.Length < PartialFetchBytesMin && responseEndOffset < data.HighWatermark;
            if (isSmallPartialFetch)
                return;
            var newFile = copy.OnBatchesFetched(data.Records.Memory, epoch, data.HighWatermark, sentAtMs);
            if (newFile is not null)
                files.Add(newFile.Value);
        }
        else if (!TrySkipGap(copy, data, epoch))
        {
            return;
        }

        copy.FinishIfComplete(NowMs);
        RecordProgress();
    }

    /// <summary>Handles a response without new batches. Returns whether the copy may skip offsets.</summary>
    private bool TrySkipGap(PartitionCopy copy, FetchResponse.PartitionData data, LeaderEpoch epoch)
    {
        var fetchOffset = copy.FetchOffset(epoch);
        if (EmptyResponses.ConfirmedGapEnd(data) is { } confirmedEnd && confirmedEnd.Value > fetchOffset)
        {
            copy.SkipGap(epoch, confirmedEnd.Value, data.HighWatermark, isConfirmed: true);
            return true;
        }

        // The leader may have lost the offsets, or have sent only a part of a batch.
        if (data.HighWatermark < copy.EndOffset || data.Records.Length > 0)
            return false;
        if (AssumedGapEnd(copy) is not { } assumedEnd || assumedEnd > data.HighWatermark)
        {
            _silent.Add(copy);
            return false;
        }

        copy.SkipGap(epoch, assumedEnd, data.HighWatermark, isConfirmed: false);
        return true;
    }

    /// <summary>
    /// The offset up to which a copy may skip without the leader's confirmation, or null if it must wait.
    /// </summary>
    private long? AssumedGapEnd(PartitionCopy copy)
    {
        // A single empty response may be due to the size limit, if another partition has filled the response.
        if (_isLastAttempt && losses.IsAccepted && _consecutiveEmptyResponses > 0)
            return copy.EndOffset;
        if (_consecutiveEmptyResponses < EmptyResponsesMax)
            return null;

        return fetcher.IsLeaderKafkaBefore4 && copy.Topic.IsCompacted ? copy.EndOffset : copy.EarlierAssumedGapEnd;
    }

    private void HandlePartitionError(PartitionCopy copy, ErrorCode error)
    {
        _lastFetchError = error.ProtocolName();
        if (!error.IsRetriable() && error != ErrorCode.OffsetOutOfRange)
            Fail(copy, error, $"Cannot read {copy.Partition}: {_lastFetchError}.");
    }

    private async Task BackOffOrFail(List<PartitionCopy> copies, CancellationToken cancellation)
    {
        if (_isLastAttempt)
        {
            foreach (var copy in copies.Where(copy => !copy.IsDone))
                Fail(copy, ErrorCode.RequestTimedOut, DescribeTimeout(copy));
            return;
        }

        if (_consecutiveEmptyResponses == EmptyResponsesMax && _silent is [var waiting, ..])
        {
            var secondsLeft = Math.Ceiling(Math.Max(TimeoutMs - MsWithoutProgress, 0) / 1_000);
            cluster.Options.Waiting?.Invoke($"{DescribeSilence(waiting)}; retrying for another {secondsLeft} s");
        }

        // The backoff grows only after errors, not after empty responses.
        var backoffStep = _lastFetchError is null ? 1 : _fetchesWithoutProgress;
        await Task.Delay(cluster.RetryBackoff(backoffStep), time, cancellation);

        // The leaders may have changed, so refresh the metadata before the next fetch.
        List<string> topics = [.. copies.Select(copy => copy.Topic.Name).Distinct()];
        await cluster.Retry(
            "backup",
            TimeoutMs,
            token => cluster.Refresh(topics, autoCreate: false, token),
            cancellation
        );
    }

    private string DescribeTimeout(PartitionCopy copy)
    {
        if (!_silent.Contains(copy))
        {
            var reason = _lastFetchError ?? "its leader returns no records";
            return $"Cannot read {copy.Partition}: {reason} (for {TimeoutMs} ms).";
        }

        return $"{DescribeSilence(copy)} (for {TimeoutMs} ms). Try again when that broker is less busy. "
            + "If no consumer gets those records either, skip them with --accept-loss.";
    }

    private static string DescribeSilence(PartitionCopy copy) =>
        $"Cannot read {copy.Partition}: its leader returns no records, "
        + $"although the log ends at offset {copy.EndOffset}";
}
