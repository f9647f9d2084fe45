using Ottla.Runtime.Platform;

namespace Ottla.MemoryTuning;

/// <summary>
/// Releases the executable's pages that only startup needed, shortly after the node or its web server has started.
/// </summary>
internal sealed class StartupMemoryRelease : IDisposable
{
    /// <summary>The first clients have connected by then, and the first heartbeats have gone out.</summary>
    private static readonly TimeSpan _delay = TimeSpan.FromSeconds(3);

    private readonly ITimer _timer = TimeProvider.System.CreateTimer(
        static _ => ProcessMemory.GiveBackProgram(),
        null,
        Timeout.InfiniteTimeSpan,
        Timeout.InfiniteTimeSpan
    );

    public void Schedule() => _timer.Change(_delay, Timeout.InfiniteTimeSpan);

    public void Dispose() => _timer.Dispose();
}
