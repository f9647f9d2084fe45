using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Compaction;

/// <summary>What a compaction has to do next.</summary>
internal enum CompactionStage
{
    /// <summary>
    /// The offset map is being built or segments are being filtered: call <see cref="CompactionRun.Step"/>.
    /// </summary>
    Working,

    /// <summary>A cleaned segment is ready: call <see cref="CompactionRun.Replace"/> under the writer lock.</summary>
    Replacing,

    /// <summary>All segments have been replaced.</summary>
    Done,
}

/// <summary>One compaction of one log, step by step.</summary>
/// <remarks>
/// One cleaner's loop owns and disposes it, while the log continues to be written and read. Kafka's counterpart is
/// <c>Cleaner.doClean</c>. The steps are:
/// <list type="number">
/// <item>Build the offset map: the latest offset of each key in the dirty range.</item>
/// <item>Filter the next group of adjacent segments into one cleaned segment, beginning at the log's start.</item>
/// <item>Replace the group with that segment, and repeat from step 2 up to the last offset in the map.</item>
/// </list>
/// Each group is replaced before the next begins, so older records of a key are always removed before its tombstone.
/// <para>
/// A replica that has not fetched a tombstone or marker before its removal would never learn of it. So the log records
/// below which offset they may be missing (<see cref="TombstoneRemovalHistory"/>), and such a replica refetches the
/// whole log. While a replica is out of sync, removals are "deferred" to a later compaction.
/// </para>
/// <para>
/// Truncating, moving or closing the log makes the run stale. It is then aborted, and groups that were already replaced
/// stay replaced.
/// Exceptions propagate to the cleaner. The log stays intact, and <see cref="Dispose"/> deletes the unfinished segment.
/// </para>
/// </remarks>
internal sealed class CompactionRun : IDisposable
{
    private readonly LogState _log;
    private readonly Segment[] _segments;
    private readonly CleanableRange _range;
    private readonly LastRecords _lastRecordsOfProducers;
    private readonly CompactionLimits _limits;
    private readonly LogSettings _settingsAtStart;
    private readonly TombstoneRemovalRules _tombstoneRules;

    /// <summary>
    /// The log's truncation count when it was chosen. Another value means that it was truncated since.
    /// </summary>
    private readonly int _truncationGeneration;
    private readonly CleanedTransactions _transactions = new();
    private readonly OffsetMap _map;

    /// <summary>Runs step 1; null once the offset map is complete.</summary>
    private OffsetMapBuilder? _mapBuilder;

    /// <summary>Shared by all groups; null until the offset map is complete.</summary>
    private BatchFilter? _filter;

    /// <summary>Runs step 2 for the current group; null between groups.</summary>
    private SegmentGroupCleaner? _groupCleaner;

    /// <summary>The size of each segment that this run compacts. Set once the offset map is complete.</summary>
    private SegmentSize[] _segmentSizes = [];

    /// <summary>
    /// The index in <see cref="_segments"/> of the current group's first segment. All earlier ones have been replaced.
    /// </summary>
    private int _groupStartIndex;
    private long _bytesRead;
    private long _bytesWritten;

    /// <summary>The caller must hold the writer lock.</summary>
    /// <param name="candidate">The log and the range to compact.</param>
    /// <param name="hash">Hashes the record keys.</param>
    /// <param name="limits">The cleaner's memory limits.</param>
    public CompactionRun(CompactionCandidate candidate, KeyHash hash, CompactionLimits limits)
    {
        _log = candidate.Log;
        _settingsAtStart = candidate.Settings;
        _segments = candidate.Segments;
        _range = candidate.Range;
        _truncationGeneration = candidate.TruncationGeneration;
        _limits = limits;
        _tombstoneRules = new TombstoneRemovalRules(
            candidate.MayRemoveTombstones,
            _range.FirstDirty,
            _log.Context.NowMs,
            _settingsAtStart.DeleteRetentionMs
        );
        _lastRecordsOfProducers = LastRecords.Of(_log.Producers.StateOrNull);
        _map = new OffsetMap(limits.DedupeBytes, limits.LoadFactor, hash, _log.Context.Memory);
        _mapBuilder = new OffsetMapBuilder(_log, _segments, _range, _map, limits.BufferBytes);
    }

    public CompactionStage Stage { get; private set; }

    /// <summary>The first dirty offset after this run has completed.</summary>
    public long NextDirtyOffset { get; private set; }

    /// <summary>
    /// Whether the log was closed, truncated, damaged or reconfigured in a way that invalidates this run.
    /// </summary>
    public bool IsStale =>
        _log.Folder.IsClosed
        || _log.Durability.TruncationGeneration != _truncationGeneration
        || HasStricterConfig
        || _log.Integrity.IsDamaged;

    /// <summary>Whether retention has deleted segments that this run has not replaced yet.</summary>
    public bool HasDeletedSegments => Array.FindIndex(_segments, _groupStartIndex, segment => segment.IsDeleted) >= 0;

    /// <summary>Whether this run has removed tombstones or markers from the current group of segments.</summary>
    public bool RemovesTombstonesOrMarkers => _tombstoneRules.RemovedUpTo > _segments[_groupStartIndex].BaseOffset;

    /// <summary>The bytes read for building the offset map and for filtering.</summary>
    public long BytesRead => _bytesRead;

    public long BytesWritten => _bytesWritten;

    public int KeyCount => _map.Count;

    /// <summary>The fraction of the offset map's capacity that is used.</summary>
    public double MapUtilization => _map.Utilization;

    /// <summary>
    /// By how much the log had exceeded <c>max.compaction.lag.ms</c> when it was chosen; 0 if it had not.
    /// </summary>
    public long OverdueMs => _range.OverdueMs;

    /// <summary>
    /// The topic's configs have changed since the log was chosen, and now protect records that this run would remove.
    /// </summary>
    private bool HasStricterConfig =>
        !_log.Settings.Compact
        || _log.Settings.MinCompactionLagMs > _settingsAtStart.MinCompactionLagMs
        || _log.Settings.DeleteRetentionMs > _settingsAtStart.DeleteRetentionMs;

    /// <summary>Processes about one buffer. Returns the number of bytes read and written.</summary>
    /// <exception cref="CorruptBatchException">The log contains corrupt data.</exception>
    /// <exception cref="Protocol.Wire.MalformedMessageException">A batch cannot be decoded.</exception>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    public long Step()
    {
        Invariant.That(Stage == CompactionStage.Working);
        var before = _bytesRead + _bytesWritten;
        if (_mapBuilder is { } mapBuilder)
        {
            var hasMoreToMap = mapBuilder.Step(_limits.BufferBytes, ref _bytesRead);
            if (!hasMoreToMap)
                FinishOffsetMap(mapBuilder);
        }
        else if (_groupCleaner is { } group)
        {
            var hasMoreToFilter = group.Step(_limits.BufferBytes, ref _bytesRead, ref _bytesWritten);
            if (!hasMoreToFilter)
                PrepareReplacement();
        }
        else
        {
            BeginNextGroupOrFinish();
        }

        return _bytesRead + _bytesWritten - before;
    }

    /// <summary>
    /// Replaces the group's segments with the cleaned one. Returns false if the log has changed meanwhile. The caller
    /// must hold the writer lock.
    /// </summary>
    /// <exception cref="IOException">
    /// The swap failed halfway. The directory is offline until the next startup, which completes it.
    /// </exception>
    public bool Replace()
    {
        Invariant.That(Stage == CompactionStage.Replacing);
        var group = _groupCleaner!;
        _groupCleaner = null;
        group.Dispose();
        if (IsStale || !TryReplace(group))
        {
            group.Cleaned.Discard();
            return false;
        }

        _groupStartIndex += group.Originals.Length;
        Stage = CompactionStage.Working;
        return true;
    }

    public void Dispose()
    {
        _log.Integrity.SegmentListStore?.EndReplacement();
        _map.Dispose();
        _mapBuilder?.Dispose();
        _filter?.Dispose();
        if (_groupCleaner is not { } group)
            return;
        group.Dispose();

        // The cleaned segment has no readers, so it can be deleted whatever the state of the directory.
        group.Cleaned.Discard();
    }

    private void PrepareReplacement()
    {
        // Store the removal before it happens, so that the history covers it even after a crash.
        if (RemovesTombstonesOrMarkers)
            _log.TombstoneRemovals.RecordRemoval(_tombstoneRules.RemovedUpTo, _truncationGeneration);
        // Compaction leaves gaps between offsets, which must not be mistaken for lost records.
        _log.Integrity.HasOffsetGaps = true;
        // The log stores a list of its segments and their lengths to detect lost or truncated files at startup. Take
        // the originals off that list, so that their replacement is not reported as damage.
        _log.Integrity.SegmentListStore?.BeginReplacement(_groupCleaner!.Originals);
        Stage = CompactionStage.Replacing;
    }

    private bool TryReplace(SegmentGroupCleaner group)
    {
        // The history is notified of the swap, so that a read that overlaps the removal can be detected.
        var removalHistory = RemovesTombstonesOrMarkers ? _log.TombstoneRemovals : null;
        removalHistory?.BeginSegmentSwap();
        try
        {
            return SegmentReplacement.TryReplace(_log, group.Originals, group.Cleaned);
        }
        finally
        {
            removalHistory?.EndSegmentSwap();
        }
    }

    /// <summary>
    /// Ends the first phase: chooses the segments that the offset map covers, flushes them, and creates the batch
    /// filter.
    /// </summary>
    private void FinishOffsetMap(OffsetMapBuilder mapBuilder)
    {
        NextDirtyOffset = mapBuilder.LastMappedOffset + 1;
        mapBuilder.Dispose();
        _mapBuilder = null;
        // The segment with the last mapped offset is included, and the one with the first uncleanable offset is not.
        var mappedSegmentCount = LogState.FloorSegmentIndex(_segments, NextDirtyOffset - 1) + 1;
        var cleanableSegmentCount = LogState.FloorSegmentIndex(_segments, _range.FirstUncleanable);
        var segmentsToCompact = Math.Min(mappedSegmentCount, cleanableSegmentCount);
        // A flushed record must not be removed in favor of a newer one that a power failure could still lose.
        _log.Durability.Flush(_log, _segments[segmentsToCompact].BaseOffset);
        _segmentSizes = new SegmentSize[segmentsToCompact];
        for (var i = 0; i < segmentsToCompact; i++)
            _segmentSizes[i] = SegmentGroups.SizeOf(_segments[i], _segments[i + 1].BaseOffset);
        _filter = new BatchFilter(
            _map,
            NextDirtyOffset - 1,
            _transactions,
            _lastRecordsOfProducers,
            _tombstoneRules,
            _log.Settings.DecompressionLimits
        );
    }

    private void BeginNextGroupOrFinish()
    {
        // Make each replacement durable before the next one, and before the checkpoint is updated.
        if (_groupStartIndex > 0)
            _log.Context.Files.FlushDirectory(_log.Folder.Path);
        if (_groupStartIndex == _segmentSizes.Length)
            Finish();
        else
            BeginNextGroup();
    }

    private void Finish()
    {
        // Store the delete horizons of the deferred removals, so that the log is compacted again when they are due.
        var deferred = _log.TombstoneRemovalsOrNull?.Deferred;
        var remaining = _tombstoneRules.MergeDeferredRemovals(deferred);
        if (remaining != deferred)
            _log.TombstoneRemovals.StoreDeferredRemovals(remaining);
        if (_settingsAtStart.MaxCompactionLagMs < long.MaxValue)
            _log.TombstoneRemovals.StoreNextRemoval(new(NextDirtyOffset, _tombstoneRules.EarliestHorizonMs));
        Stage = CompactionStage.Done;
    }

    private void BeginNextGroup()
    {
        var settings = _log.Settings;
        var segmentsInGroup = SegmentGroups.CountSegmentsInGroup(
            _segmentSizes,
            _groupStartIndex,
            settings.SegmentBytes,
            settings.SegmentIndexBytes
        );
        // A length marker is a file that records the size of a rolled segment until that segment is flushed. Flushing
        // removes the marker, which would otherwise be applied to the smaller cleaned segment.
        foreach (var original in _segments.AsSpan(_groupStartIndex, segmentsInGroup))
            original.FlushIfHasLengthMarker();
        _groupCleaner = new SegmentGroupCleaner(
            _log,
            _segments.AsMemory(_groupStartIndex, segmentsInGroup),
            _segments[_groupStartIndex + segmentsInGroup].BaseOffset,
            _transactions,
            _filter!,
            _limits.BufferBytes
        );
    }
}
