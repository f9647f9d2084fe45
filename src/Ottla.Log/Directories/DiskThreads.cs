using Ottla.Runtime.Loops;

namespace Ottla.Log.Directories;

/// <summary>Each log directory's own threads, for flushes and for writes to logs that proved slow. A stalled disk occupies only its own.</summary>
/// <remarks>Any thread. Threads exist only while they are used. Each log has at most one write and one flush queued.</remarks>
public sealed class DiskThreads(Action<Exception> fault, ILoopScheduler loops)
{
    /// <summary>Concurrent fsyncs share a journal commit of the file system, and cloud volumes need parallel requests.</summary>
    private const int ThreadsPerDirectory = 16;

    /// <summary>Returns a new loop that runs on the directory's threads.</summary>
    public EventLoop NewLoop(LogDirectory directory, string name)
    {
        if (directory.Threads is null) Interlocked.CompareExchange(ref directory.Threads, loops.ForBlocking("log-directory", ThreadsPerDirectory), null);
        return new(name, fault, directory.Threads);
    }
}
