using System.Globalization;

namespace Ottla.Cli;

/// <summary>Says how far long work is, on a terminal's standard error alone: after a second, then once a second, each time in place of the last.</summary>
/// <param name="work">What is done, as `moving replicas`.</param>
/// <param name="unit">What is counted.</param>
internal sealed class Progress(string work, string unit, long total, CliContext context) : IDisposable
{
    public const string Clear = "\r\e[K";

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private long _toldAt = context.Time.GetTimestamp();
    private bool _isShown;

    public void At(long done)
    {
        if (!context.IsErrorTerminal || context.Time.GetElapsedTime(_toldAt) < _pause) return;
        _toldAt = context.Time.GetTimestamp();
        _isShown = true;
        context.Error.Write(string.Create(CultureInfo.InvariantCulture, $"{Clear}ottla: {work}: {done:N0} of {total:N0} {unit}"));
    }

    /// <summary>Takes the line away again.</summary>
    public void Dispose()
    {
        if (_isShown) context.Error.Write(Clear);
    }
}
