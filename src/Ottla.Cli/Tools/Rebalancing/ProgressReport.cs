using Ottla.Balancing.Admin;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Rebalancing;

/// <summary>
/// Shows the progress of the moves: as one updating line on a terminal, otherwise as a log line every few seconds.
/// </summary>
internal sealed class ProgressReport(CliContext context) : IDisposable
{
    private static readonly TimeSpan _linePause = TimeSpan.FromSeconds(5);

    private long _writtenAt = context.Time.GetTimestamp();

    public void Show(MoveProgress progress)
    {
        var line =
            $"Moved {progress.Completed:N0} of {Amounts.Count(progress.Total, "partition")}, "
            + $"{Amounts.Size(progress.CopiedBytes)} of {Amounts.Size(progress.TotalBytes)}.";
        var isComplete = progress.Completed == progress.Total;
        if (context.IsErrorTerminal)
            context.ReplaceStatusLine(isComplete ? "" : line);
        var isLogLineDue =
            isComplete || (!context.IsErrorTerminal && context.Time.GetElapsedTime(_writtenAt) >= _linePause);
        if (!isLogLineDue)
            return;
        _writtenAt = context.Time.GetTimestamp();
        context.Out.WriteLine(line);
        context.Flush();
    }

    public void Dispose()
    {
        if (context.IsErrorTerminal)
            context.ReplaceStatusLine("");
    }
}
