using System.Globalization;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Platform;

namespace Ottla.NodeStartup;

/// <summary>
/// Simulates a slow disk for a node of `ottla lab`, which runs a local cluster for experiments with failures. The lab
/// writes a number of milliseconds into a control file. This class polls that file and delays each write of
/// <see cref="Files"/> by that time.
/// </summary>
internal sealed class LabDisk : IDisposable
{
    private const int FileBytesMax = 32;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(200);

    private readonly ITimer _timer;

    private LabDisk(string file) =>
        _timer = TimeProvider.System.CreateTimer(
            _ => Files.Delay!.PerWrite = Read(file),
            null,
            _pollInterval,
            _pollInterval
        );

    public OsFileSystem Files { get; } = new() { Delay = new() };

    /// <summary>Returns null if no control file is configured, which is the case outside `ottla lab`.</summary>
    public static LabDisk? Of(BrokerSettings settings) =>
        settings.Config.Static["ottla.lab.disk.delay.file"] is { Length: > 0 } file ? new(file) : null;

    public void Dispose() => _timer.Dispose();

    private TimeSpan Read(string file)
    {
        try
        {
            var text = Files.FileExists(file) ? Files.ReadAll(file, FileBytesMax) : [];
            return int.TryParse(text, CultureInfo.InvariantCulture, out var ms)
                ? TimeSpan.FromMilliseconds(ms)
                : TimeSpan.Zero;
        }
        catch (IOException)
        {
            // The lab deleted the control file after the existence check.
            return TimeSpan.Zero;
        }
    }
}
