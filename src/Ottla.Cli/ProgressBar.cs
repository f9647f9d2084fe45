using Ottla.Runtime.Text;

namespace Ottla.Cli;

/// <summary>
/// Shows a transfer's progress, rate and remaining time on standard error, if that is a terminal. Not thread-safe.
/// </summary>
internal sealed class ProgressBar(CliContext context) : IDisposable
{
    private const int Cells = 20;

    /// <summary>Caps the remaining time, because an estimate from the first bytes can be arbitrarily large.</summary>
    private const int SecondsShownMax = 999 * 3600;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(250);

    private readonly long _started = context.Time.GetTimestamp();
    private TimeSpan _elapsedAtLastUpdate;

    public void Show(long bytes, double fraction)
    {
        var elapsed = context.Time.GetElapsedTime(_started);
        if (!context.IsErrorTerminal || elapsed - _elapsedAtLastUpdate < _interval)
            return;
        _elapsedAtLastUpdate = elapsed;
        fraction = Math.Clamp(fraction, 0, 1);
        var bar = new string('#', (int)(fraction * Cells)).PadRight(Cells, '-');
        var rate = Amounts.Size((long)(bytes / elapsed.TotalSeconds));
        var line = $"[{bar}] {(int)(fraction * 100), 3}%  {Amounts.Size(bytes)}  {rate}/s";
        if (fraction > 0)
        {
            var seconds = (int)Math.Min(elapsed.TotalSeconds * (1 - fraction) / fraction, SecondsShownMax);
            line += $"  {seconds / 3600}:{seconds / 60 % 60:00}:{seconds % 60:00} left";
        }

        // A line that wraps cannot be replaced.
        if (context.TerminalColumns is { } columns && line.Length >= columns)
            line = line[^(columns - 1)..];
        context.ReplaceStatusLine(line);
    }

    public void Dispose()
    {
        if (_elapsedAtLastUpdate > TimeSpan.Zero)
            context.ReplaceStatusLine("");
    }
}
