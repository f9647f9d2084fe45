using Microsoft.Extensions.Logging;
using Ottla.Runtime.Logging;
using Ottla.Runtime.Platform;

namespace Ottla.NodeStartup;

/// <summary>Logs once a minute while the operating system refuses threads to the node.</summary>
internal sealed partial class RefusedThreadLog : IDisposable
{
    private readonly SparseLog _limit = new(TimeProvider.System, TimeSpan.FromMinutes(1));
    private readonly ILogger _log;

    public RefusedThreadLog(ILogger log)
    {
        _log = log;
        WorkerThreads.StartFailed += OnStartFailed;
    }

    public void Dispose() => WorkerThreads.StartFailed -= OnStartFailed;

    private void OnStartFailed(string name)
    {
        if (_limit.MaySay(out _))
            LogThreadRefused(_log, name);
    }

    [LoggerMessage(
        EventId = 43,
        Level = LogLevel.Warning,
        Message = "Cannot start another thread ({Name}). The node continues with the threads that it has, and may be "
            + "slower. Raise the limit on processes (ulimit -u, TasksMax in systemd, or the container's pids limit)"
    )]
    private static partial void LogThreadRefused(ILogger logger, string name);
}
