using System.Globalization;

namespace Ottla.Cli;

/// <summary>
/// Shows a progress line on standard error if that is a terminal. The line appears after one second and is updated at
/// most once per second.
/// </summary>
/// <param name="work">The activity, such as `moving replicas`.</param>
/// <param name="unit">What is counted.</param>
/// <param name="total">Null if it is unknown.</param>
internal sealed class Progress(string work, string unit, long? total, CliContext context) : IDisposable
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
        var ofTotal = total is null ? "" : string.Create(CultureInfo.InvariantCulture, $" of {total:N0}");
        context.ReplaceStatusLine(
            string.Create(CultureInfo.InvariantCulture, $"ottla: {work}: {done:N0}{ofTotal} {unit}")
        );
    }

    /// <summary>Erases the progress line until the next update, so that other output can be printed.</summary>
    public void Hide()
    {
        if (_isShown)
            context.ReplaceStatusLine("");
        _isShown = false;
    }

    public void Dispose() => Hide();
}
