using Ottla.Log.Directories;
using Ottla.Log.State;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Scrubbing;

/// <summary>The offsets of one log that a pass checks. The end is exclusive.</summary>
/// <param name="Log">
/// The partition's log when the pass began. A move to another directory closes it, and gives <paramref name="Hosted"/>
/// a new one.
/// </param>
internal sealed record ScrubTarget(HostedLog Hosted, PartitionLog Log, long From, long To)
{
    /// <summary>Covers the log up to its current end. A pass does not check records that are appended later.</summary>
    public static ScrubTarget Whole(HostedLog hosted) => new(hosted, hosted.Log, 0, hosted.Log.LogEndOffset.Value);
}

/// <summary>
/// One scrub pass: reads and verifies the given logs of one directory, a segment at a time, to find corrupt or missing
/// data. The directory's scrubber thread calls <see cref="VerifyWithinBudget"/> repeatedly, each time with a budget of
/// bytes that limits the read rate.
/// </summary>
/// <param name="fromDisk">True to read the disk itself; false to read through the page cache, as fetches do.</param>
internal sealed class ScrubPass(IEnumerable<ScrubTarget> targets, LogDirectory directory, bool fromDisk) : IDisposable
{
    /// <summary>
    /// Opening a segment is charged as this many bytes, so that the rate also bounds the disk calls for many small
    /// segments.
    /// </summary>
    private const int SegmentOpenCostBytes = 64 << 10;

    private readonly Queue<ScrubTarget> _targets = new(targets);
    private SegmentVerifier? _segmentVerifier;
    private long _segmentEndOffset;

    /// <summary>The log in progress; null once the pass is complete.</summary>
    public ScrubTarget? CurrentTarget => _targets.TryPeek(out var target) ? target : null;

    /// <summary>The offset up to which the current log has been checked.</summary>
    public long NextOffset { get; private set; }

    public long BytesRead { get; private set; }

    /// <summary>Segments that could not be checked, because of a full disk or a lack of file descriptors.</summary>
    public int SkippedSegmentCount { get; private set; }

    /// <summary>Checks segments and returns the budget used, which can exceed the given one by a batch.</summary>
    public long VerifyWithinBudget(long budgetBytes)
    {
        var usedBytes = 0L;
        while (usedBytes < budgetBytes && directory.IsOnline && CurrentTarget is { } target)
        {
            try
            {
                usedBytes += _segmentVerifier is null
                    ? BeginSegmentCheck(target)
                    : ContinueSegmentCheck(_segmentVerifier, budgetBytes - usedBytes);
            }
            catch (IOException fault)
            {
                // A missing file is handled as damage to the log by the report below, so it does not count as skipped.
                if (!target.Log.IsClosed && fault is not FileNotFoundException)
                    SkippedSegmentCount++;

                // A closed log was deleted or moved meanwhile, so its error is no fault of the disk.
                if (!target.Log.IsClosed)
                    directory.Report(fault, $"scrubbing {target.Log.Partition}", target.Log);
                usedBytes += SegmentOpenCostBytes;
                EndSegmentCheck();
            }
        }

        return usedBytes;
    }

    public void Dispose() => _segmentVerifier?.Dispose();

    /// <summary>
    /// Opens the target's next segment, or dequeues the target if it has none left. Returns the budget used.
    /// </summary>
    private int BeginSegmentCheck(ScrubTarget target)
    {
        var log = target.Log.State;
        var segments = log.Segments;
        NextOffset = Math.Max(NextOffset, Math.Max(target.From, log.LocalLogStartOffset));
        var segment = segments[LogState.FloorSegmentIndex(segments, NextOffset)];
        _segmentEndOffset = segment.End.NextOffset;
        if (target.Log.IsClosed || NextOffset >= Math.Min(target.To, _segmentEndOffset))
        {
            _targets.Dequeue();
            NextOffset = 0;
            return 0;
        }

        _segmentVerifier = new SegmentVerifier(target.Hosted, log, segment, fromDisk);
        return SegmentOpenCostBytes;
    }

    private int ContinueSegmentCheck(SegmentVerifier check, long budgetBytes)
    {
        var before = check.BytesRead;
        var isComplete = check.Step(budgetBytes);
        var read = check.BytesRead - before;
        BytesRead += read;
        if (isComplete)
            EndSegmentCheck();
        return read;
    }

    private void EndSegmentCheck()
    {
        Invariant.That(_segmentEndOffset > NextOffset);
        _segmentVerifier?.Dispose();
        _segmentVerifier = null;
        NextOffset = _segmentEndOffset;
    }
}
