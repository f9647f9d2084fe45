using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Log.State;

/// <summary>Coalesces the flush requests of one log: all callers that arrive before a flush begins share it.</summary>
internal sealed class FlushSequence(Func<ErrorCode> flush, EventLoop loop)
{
    /// <summary>The result of the flush that is posted but has not begun; null if there is none.</summary>
    private TaskCompletionSource<ErrorCode>? _next;

    /// <summary>Returns the result of a flush that begins after this call. Any thread.</summary>
    public Task<ErrorCode> Next()
    {
        // The barrier orders the caller's append before the read of _next. So a pending flush that this caller joins is
        // certain to include that append.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _next) is { } shared)
            return shared.Task;
        var own = new TaskCompletionSource<ErrorCode>();
        if (Interlocked.CompareExchange(ref _next, own, null) is { } other)
            return other.Task;

        loop.Post(RunPendingFlush);
        return own.Task;
    }

    private void RunPendingFlush()
    {
        // Clear the field before flushing: later callers have records that this flush may miss.
        var pending = Interlocked.Exchange(ref _next, null)!;
        pending.SetResult(flush());
    }
}
