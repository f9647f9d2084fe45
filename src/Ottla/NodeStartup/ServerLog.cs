using Microsoft.Extensions.Logging;
using Ottla.Configuration.Sources;
using Ottla.Runtime.Files;
using Ottla.Runtime.Logging;
using Ottla.Runtime.Platform;

namespace Ottla.NodeStartup;

/// <summary>A node's `server.log`, in `ottla.log.dir` or else in LOG_DIR, where Kafka's scripts put it.</summary>
/// <remarks>A file that cannot be opened never stops a start. The node then logs only to standard output.</remarks>
internal sealed partial class ServerLog
{
    public const string FolderVariable = "LOG_DIR";

    private const string FolderConfig = "ottla.log.dir";

    private static readonly TimeSpan _warningInterval = TimeSpan.FromMinutes(10);

    private readonly RollingFile? _file;
    private readonly RollingFile? _overflow;
    private readonly string? _problem;

    public ServerLog(StaticConfig config, IReadOnlyDictionary<string, string> variables, IFileSystem files)
    {
        var configured = config[FolderConfig];
        var folder = configured ?? variables.GetValueOrDefault(FolderVariable);
        if (string.IsNullOrWhiteSpace(folder))
            return;

        try
        {
            _file = new RollingFile(files, folder);
            _overflow = new RollingFile(files, folder, FloodSeparator.OverflowFileName, oldFilesMax: 1);
        }
        catch (IOException fault)
        {
            _problem = $"{(configured is null ? FolderVariable : FolderConfig)}={folder}: {fault.Message.TrimEnd('.')}";
        }
    }

    public ILogOutput[] Outputs =>
        _file is null
            ? [new StandardOutput()]
            : [new StandardOutput(), new FloodSeparator(_file, _overflow!, TimeProvider.System)];

    /// <summary>Warns if the file could not be opened, and from now on whenever it cannot be written.</summary>
    public void WarnIfUnusable(ILogger log)
    {
        if (_problem is not null)
            LogWithoutFile(log, _problem);

        // The warning fails to be written too, so without a limit it would cause the next one.
        var warnings = new SparseLog(TimeProvider.System, _warningInterval);
        _file?.Failed = Warn;
        _overflow?.Failed = Warn;

        void Warn(string path, IOException failure)
        {
            if (warnings.MaySay(out _))
                LogNotWritten(log, path, failure.Message.TrimEnd('.'));
        }
    }

    /// <summary>Copies lines of standard error to the file, because some service units discard that stream.</summary>
    public void RecordErrors(IEnumerable<string> lines)
    {
        if (_file is null)
            return;

        using var sink = new LogSink(TimeProvider.System, LogLevel.Error, _file);
        var log = sink.CreateLogger("Start");
        foreach (var line in lines)
            LogError(log, line);
    }

    [LoggerMessage(EventId = 17, Level = LogLevel.Warning, Message = "Logging to standard output only, not to {Why}")]
    private static partial void LogWithoutFile(ILogger logger, string why);

    [LoggerMessage(EventId = 18, Level = LogLevel.Error, Message = "{Line}")]
    private static partial void LogError(ILogger logger, string line);

    [LoggerMessage(
        EventId = 19,
        Level = LogLevel.Warning,
        Message = "Cannot write to {Path}: {Reason}. Until that is fixed, only standard output has all lines"
    )]
    private static partial void LogNotWritten(ILogger logger, string path, string reason);
}
