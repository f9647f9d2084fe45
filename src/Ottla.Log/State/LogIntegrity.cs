using Ottla.Log.Producers;
using Ottla.Log.Segments;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.State;

/// <summary>
/// Tracks a log's damage: records that are corrupt or missing on this disk. The log's writer changes it, and any thread
/// reads it.
/// </summary>
/// <remarks>
/// A reader that meets invalid data requests a scrub of the segment. The scrubber, a background task, verifies the
/// segment and records its damaged ranges. Reads of those ranges then fail with a retriable error until the records are
/// fetched from another replica, or are declared lost because no replica has them.
/// <para>
/// It also tracks two related facts. Compaction leaves legitimate gaps in the offsets, which must not be taken for
/// damage (<see cref="MayHaveOffsetGaps"/>). And damage can keep aborted transactions out of the transaction indexes,
/// so that their records would look committed (<see cref="UnindexedAbortRange"/>).
/// </para>
/// </remarks>
public sealed class LogIntegrity(LogState log)
{
    private SegmentListStore? _segmentListStore;
    private volatile UnindexedAbortRange? _unindexedAbortRange;
    private volatile bool _hasOffsetGaps;
    private volatile bool _wasDamaged;

    /// <summary>
    /// Persists which segments the log should have; created on first use. Null for a log without damage monitoring,
    /// such as the metadata log.
    /// </summary>
    public SegmentListStore? SegmentListStore
    {
        get
        {
            if (log.Context.DamageMonitor is null)
                return null;
            if (_segmentListStore is null)
                Interlocked.CompareExchange(ref _segmentListStore, new SegmentListStore(log), null);
            return _segmentListStore;
        }
    }

    /// <summary>
    /// The base offset that the first segment should have, according to the start file (an empty file with that offset
    /// in its name); null if there is none.
    /// </summary>
    public long? StartFileOffset => _segmentListStore?.StartFileOffset;

    /// <summary>
    /// Whether the log has legitimate gaps in its offsets, because it was compacted or has replicated a compacted log.
    /// </summary>
    public bool HasOffsetGaps
    {
        get => _hasOffsetGaps;
        set => _hasOffsetGaps = value;
    }

    /// <summary>Whether missing offsets may be legitimate, so that they are no evidence of data loss.</summary>
    /// <remarks>
    /// That is so if gaps are known, if compaction can create them at any time, or if the log is not monitored and so
    /// keeps no record of its gaps.
    /// </remarks>
    public bool MayHaveOffsetGaps => _hasOffsetGaps || log.Settings.Compact || log.Context.DamageMonitor is null;

    /// <summary>
    /// The range whose transaction indexes are incomplete, so that `read_committed` cannot be served there; null if
    /// there is none.
    /// </summary>
    internal UnindexedAbortRange? UnindexedAbortRange
    {
        get => _unindexedAbortRange;
        set => _unindexedAbortRange = value;
    }

    /// <summary>Whether any damage was found since the log was opened.</summary>
    public bool WasDamaged => _wasDamaged;

    public bool IsDamaged => _unindexedAbortRange is not null || HasDamagedSegments;

    public bool HasDamagedSegments =>
        _wasDamaged && Array.Exists(log.Segments, static segment => segment.DamagedRanges.Length > 0);

    /// <summary>
    /// Whether a file operation has found a file missing or too short, and the scrubber has not checked the log's files
    /// since.
    /// </summary>
    public bool MayLackFiles { get; set; }

    public bool HasOtherReplicas => log.Context.DamageMonitor?.HasOtherReplicas(log.Partition) == true;

    /// <summary>
    /// The error for a read of corrupt data. It is retriable only if another replica can repair the log.
    /// </summary>
    public ErrorCode ReadError => HasOtherReplicas ? ErrorCode.KafkaStorageError : ErrorCode.CorruptMessage;

    /// <summary>Whether the segment has a range that cannot be read until it is repaired or declared lost.</summary>
    public bool AwaitsRepair(Segment segment) =>
        segment.DamagedRanges.Length > 0 && segment.DamagedRanges.Any(BlocksReads);

    /// <summary>
    /// Whether all reads of the range must fail. Ranges below the local log start offset do not matter. On a sole
    /// replica, corrupt bytes fail only a consumer's read, because no repair can be expected.
    /// </summary>
    public bool BlocksReads(DamagedRange range) =>
        range.To > log.LocalLogStartOffset && (range.Kind != DamageKind.Corrupt || HasOtherReplicas);

    /// <summary>The first damaged range that ends after the offset.</summary>
    public DamagedRange? FirstDamageFrom(long offset) =>
        _wasDamaged
            ? log.Segments.SelectMany(segment => segment.DamagedRanges).FirstOrDefault(range => offset < range.To)
            : null;

    /// <summary>Schedules a check of the segment with this offset, unless its damage there is already known.</summary>
    public void RequestScrubAt(long offset)
    {
        var isKnown = FirstDamageFrom(offset)?.From <= offset;
        if (!isKnown)
            SegmentAt(offset).RequestScrub();
    }

    /// <summary>
    /// If the error concerns only files of this log, schedules a check for missing files and returns true, so that the
    /// directory can stay online.
    /// </summary>
    public bool TryHandleAsFileDamage(IOException fault)
    {
        var isFileError =
            fault is FileNotFoundException or EndOfStreamException
            || (fault is DirectoryNotFoundException && IsDiskMounted());
        if (log.Context.DamageMonitor is not { } monitor || !isFileError)
            return false;
        MayLackFiles = true;
        monitor.NoteScrubRequest();
        return true;
    }

    /// <summary>Whether the log directory around this log's folder is still there.</summary>
    public bool IsDiskMounted()
    {
        try
        {
            return log.Context.Files.FileExists(
                Path.Combine(Path.GetDirectoryName(log.Folder.Path)!, "meta.properties")
            );
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Persists that the log has legitimate offset gaps. Call it before the first gap is written.</summary>
    public void PersistHasOffsetGaps()
    {
        if (_hasOffsetGaps)
            return;
        _hasOffsetGaps = true;
        // The scheduled save is the retry in case the immediate one fails.
        SegmentListStore?.ScheduleSave();
        SegmentListStore?.Save();
    }

    /// <summary>Replaces the known damage of a segment, and reports what is new.</summary>
    public void SetDamage(Segment segment, IReadOnlyList<DamagedRange> ranges)
    {
        // Zeros after the last batch are only padding. They are removed instead of being reported.
        if (ranges is [var only] && ZeroPadding.TryRemove(segment, only))
            ranges = [];

        // Any other damaged range without offsets consists of extra bytes. The change cannot be located then, so the
        // whole segment counts as corrupt.
        if (ranges.Any(range => range.To <= range.From))
            ranges = [DamagedRange.Covering(segment.BaseOffset, segment.End, DamageKind.Corrupt)];
        var known = segment.DamagedRanges;
        segment.DamagedRanges = [.. ranges];
        log.InvalidatePositionCache();
        foreach (var range in segment.DamagedRanges.Except(known))
        {
            if (range.Kind == DamageKind.DeletedByRetention)
                ResumePrefixCopy(range);
            else
                Report(DamageEventKind.Found, range.Describe(segment.Path));
        }
    }

    /// <summary>
    /// Records that the transaction indexes are incomplete from this segment up to an offset. `read_committed` is
    /// refused from the earliest transaction that was open when the segment began.
    /// </summary>
    /// <param name="to">
    /// The exclusive end offset; <see cref="long.MaxValue"/> if the current producer state is affected too.
    /// </param>
    public void MarkUnindexedAbortRange(Segment segment, long to)
    {
        var from = EarliestTransactionStartAt(segment);
        // Merge with the range that is already known.
        var known = _unindexedAbortRange ?? new UnindexedAbortRange(from, segment.BaseOffset, to);
        _unindexedAbortRange = new UnindexedAbortRange(
            Math.Min(known.From, from),
            Math.Min(known.FirstSegmentBaseOffset, segment.BaseOffset),
            Math.Max(known.To, to)
        );
        _wasDamaged = true;
        SegmentListStore?.ScheduleSave();
        log.Context.DamageMonitor?.RequestRepair();
    }

    /// <summary>
    /// Reports a damage event to the node's monitor, sets <see cref="WasDamaged"/>, and triggers a repair attempt.
    /// </summary>
    public void Report(DamageEventKind kind, string text)
    {
        _wasDamaged = true;
        log.Context.DamageMonitor?.Report(kind, log.Partition, text);
        log.Context.DamageMonitor?.RequestRepair();
    }

    /// <summary>
    /// Updates the stored segment list. Call it after the recovery point was lowered for a truncation.
    /// </summary>
    /// <remarks>
    /// The list must not name segments that are about to be truncated, or a crash would make them look damaged.
    /// </remarks>
    public void BeforeTruncation() => _segmentListStore?.SaveOrDelete();

    /// <summary>
    /// Forgets the offset gaps and the range with incomplete transaction indexes, and deletes the segment list. Call it
    /// before all segments are deleted.
    /// </summary>
    public void Clear()
    {
        _hasOffsetGaps = false;
        _unindexedAbortRange = null;
        _segmentListStore?.DeleteList();
    }

    /// <summary>Has the range repaired without a damage event, because the disk is not at fault.</summary>
    private void ResumePrefixCopy(DamagedRange range)
    {
        _wasDamaged = true;
        LogMessages.PrefixMissing(log.Context.Logger, log.Folder.Path, range.From, range.To - 1);
        log.Context.DamageMonitor?.RequestRepair();
    }

    /// <summary>
    /// Returns the first offset of the earliest transaction that may be open at the segment's start, or else the
    /// segment's base offset.
    /// </summary>
    private long EarliestTransactionStartAt(Segment segment)
    {
        var segments = log.Segments;
        var index = Array.IndexOf(segments, segment);
        var earliest = segment.BaseOffset;
        var snapshot = ProducerStateManager.SnapshotBefore(log, segments, index);
        foreach (var producer in ProducerSnapshot.Parse(snapshot, out _)!)
        {
            var hasOpenTransaction = producer.TransactionFirstOffset >= 0;
            if (hasOpenTransaction)
                earliest = Math.Min(earliest, producer.TransactionFirstOffset);
        }

        // If no snapshot file existed, the state above was rebuilt from the earlier segments. Damage there can hide the
        // beginning of a transaction.
        if (segments.Take(index).FirstOrDefault(AwaitsRepair) is { } damaged)
            earliest = Math.Min(earliest, damaged.DamagedRanges[0].From);

        return earliest;
    }

    private Segment SegmentAt(long offset)
    {
        var segments = log.Segments;
        return segments[LogState.FloorSegmentIndex(segments, offset)];
    }
}
