using Ottla.Log.Directories;

namespace Ottla.Log.Scrubbing;

/// <summary>
/// Schedules the periodic scrub of a log directory: once per interval, a pass reads and verifies every segment, to find
/// disk corruption early. The pass saves its position, and resumes from it after a restart. Used by the directory's
/// <see cref="DirectoryScrubber"/>.
/// </summary>
/// <param name="intervalMs">0 for no passes.</param>
internal sealed class PeriodicScrub(LogDirectory directory, Func<IEnumerable<HostedLog>> getLogs, long intervalMs)
    : IDisposable
{
    /// <summary>
    /// No pass runs for this long after startup, because the node needs its disk to catch up with the leaders.
    /// </summary>
    private const long StartDelayMs = 5 * 60_000;

    private const long SaveIntervalMs = 10_000;

    private readonly long _openedMs = directory.Context.ElapsedMs;

    /// <summary>
    /// The progress of the current or last pass; null until it is loaded. Its partition name is empty between passes.
    /// </summary>
    private volatile ScrubPosition? _position;
    private ScrubPass? _pass;
    private long _positionSavedMs;

    /// <summary>When the last pass that skipped nothing ended, in Unix milliseconds; null if none is known.</summary>
    public long? CompletedMs => _position is { CompletedMs: > 0 } position ? position.CompletedMs : null;

    public bool IsDue
    {
        get
        {
            if (intervalMs == 0)
                return false;

            var isStartingUp = directory.Context.ElapsedMs - _openedMs < Math.Min(intervalMs, StartDelayMs);
            if (isStartingUp)
                return false;

            // The stored position still has to be loaded, or a pass is in progress.
            var position = _position;
            if (position is null || IsInsidePass(position))
                return true;

            // A clock that was set back by more than an interval must not postpone the pass.
            return Math.Abs(directory.Context.NowMs - position.StartedMs) >= intervalMs;
        }
    }

    /// <summary>
    /// Continues or starts a pass if one is due. It verifies about <paramref name="budgetBytes"/> bytes, which limits
    /// the read rate, and returns the amount used.
    /// </summary>
    public long ContinueIfDue(long budgetBytes)
    {
        if (!IsDue)
            return 0;
        if (_position is null)
            LoadPosition();
        // The loaded position may show that the last pass was recent.
        if (!IsDue)
            return 0;
        _pass ??= BeginOrResumePass(_position!);
        var used = _pass.VerifyWithinBudget(budgetBytes);
        if (_pass.CurrentTarget is { } current)
            RecordProgress(_pass, current);
        else
            EndPass(_pass);
        return used;
    }

    private void RecordProgress(ScrubPass pass, ScrubTarget current)
    {
        _position = _position! with
        {
            Partition = NameOf(current.Hosted),
            Offset = Math.Max(current.From, pass.NextOffset),
        };
        if (directory.Context.ElapsedMs - _positionSavedMs >= SaveIntervalMs)
            SavePosition();
    }

    /// <summary>A pass that has ended counts as completed only if it skipped no segment.</summary>
    private void EndPass(ScrubPass pass)
    {
        var lastPosition = _position!;
        var completedMs = pass.SkippedSegmentCount == 0 ? directory.Context.NowMs : lastPosition.CompletedMs;
        _position = new ScrubPosition(lastPosition.StartedMs, completedMs);
        _pass = null;
        SavePosition();
    }

    public void Dispose()
    {
        if (_pass is null)
            return;
        _pass.Dispose();
        SavePosition();
    }

    private static bool IsInsidePass(ScrubPosition position) => position.Partition != "";

    private static string NameOf(HostedLog hosted) => DirectoryName.Current(hosted.Partition);

    private void LoadPosition()
    {
        ScrubPosition? stored = null;
        HostedDirectories.TryRun(directory, "reading the scrubber's position", _ =>
            stored = ScrubPosition.Read(directory)
        );
        // Without a stored position, pretend that a pass began one interval ago, so that the first is due now. An
        // interval that reaches back before 1970 stands for never.
        var assumedStartMs = Math.Max(0, directory.Context.NowMs - intervalMs);
        _position = stored ?? new ScrubPosition(assumedStartMs, CompletedMs: 0);
    }

    private ScrubPass BeginOrResumePass(ScrubPosition position)
    {
        var isNewPass = !IsInsidePass(position);
        if (isNewPass)
            _position = position with { StartedMs = directory.Context.NowMs };
        // Logs are checked in name order, so a resumed pass skips those before the stored name.
        var targets = getLogs()
            .Where(hosted => string.CompareOrdinal(NameOf(hosted), position.Partition) >= 0)
            .OrderBy(NameOf, StringComparer.Ordinal)
            .Select(UncheckedPartOf);
        // Bypass the page cache, which could hide corruption on the disk.
        return new ScrubPass(targets, directory, fromDisk: true);

        ScrubTarget UncheckedPartOf(HostedLog hosted)
        {
            var wasInterruptedHere = NameOf(hosted) == position.Partition;
            return ScrubTarget.Whole(hosted) with { From = wasInterruptedHere ? position.Offset : 0 };
        }
    }

    private void SavePosition()
    {
        _positionSavedMs = directory.Context.ElapsedMs;
        HostedDirectories.TryRun(directory, "writing the scrubber's position", _position!.Write);
    }
}
