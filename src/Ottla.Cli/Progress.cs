using System.Globalization;

namespace Ottla.Cli;

/// <summary>
/// Shows a progress line on standard error if that is a terminal. The line appears after one second and is updated at
/// most once per second.
/// </summary>
/// <param name="work">The activity, such as `moving replicas`.</param>
/// <param name="unit">What is counted.</param>
internal sealed class Progress(string work, string unit, long total, CliContext context) : IDisposable
{
    private static readonly TimeSpan _updateInterval = TimeSpan.FromSeconds(1);

    private long _lastUpdateTimestamp = context.Time.GetTimestamp();
    private bool _isShown;

    public void Report(long done)
    {
        if (!context.IsErrorTerminal || context.Time.GetElapsedTime(_lastUpdateTimestamp) < _updateInterval)
            return;
        _lastUpdateTimestamp = context.Time.GetTimestamp();
        _isShown = true;
        context.ReplaceStatusLine(
            string.Create(CultureInfo.InvariantCulture, $"ottla: {work}: {done:N0} of {total:N0} {unit}")
        );
    }

    /// <summary>Erases the progress line.</summary>
    public void Dispose()
    {
        if (_isShown)
            context.ReplaceStatusLine("");
    }
}
