using System.Runtime.CompilerServices;
using Ottla.Broker.Net;
using Ottla.Runtime.Awaiting;

namespace Ottla.Broker.Replication;

/// <summary>
/// Limits the memory and the connections that Produce requests hold while they wait for a log that hangs.
/// </summary>
/// <remarks>
/// A request is dropped by closing its connection. With an error response instead, the producer's later in-flight
/// requests could be written before the retry. After a disconnect, the producer sends all its requests again in order.
/// A request with acks=0 is never dropped, because the producer would not resend it.
/// </remarks>
/// <param name="queuedBytesMax">
/// The most that waiting requests may hold while a log hangs. It is only a part of the broker's request memory, so that
/// requests for healthy logs keep the rest.
/// </param>
/// <param name="time">For the pauses between checks.</param>
internal sealed class AppendBackPressure(long queuedBytesMax, TimeProvider time)
{
    /// <summary>
    /// A request up to this size takes none of the shared request memory, so dropping it would free nothing.
    /// </summary>
    private const int SmallFrameBytes = 4 << 10;

    private static readonly TimeSpan _checkInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The requests that wait for a slow log. Those that wait for a busy log do not count, so that they write no counter
    /// that all threads share.
    /// </summary>
    private long _queuedBytes;

    /// <summary>
    /// Whether the waiting requests have used up their memory, and dropping this request would free some. The caller
    /// drops the request only if one of its logs hangs: either before its batches are queued
    /// (<see cref="CloseConnectionWhenQueuesHaveRoom{T}"/>), or while they wait in the queue.
    /// </summary>
    public bool IsOverBudget(RequestContext context) =>
        context.FrameBytes > SmallFrameBytes && Volatile.Read(ref _queuedBytes) >= queuedBytesMax;

    /// <summary>
    /// Completes when the queued batch has been appended or dropped. A dropped batch has an <see cref="IOException"/>
    /// as its outcome, which closes the connection.
    /// </summary>
    public ValueTask WaitFor(Partition partition, QueuedAppend append, bool mayDrop, RequestContext context) =>
        append.WhenDone() is { IsCompleted: false } done
            ? WaitOrDrop(done, partition, append, mayDrop, context)
            : default;

    /// <summary>
    /// Drops a request that was not queued. It waits until the waiting requests are below their limit, so that the
    /// producer does not retry at once, and then throws to close the connection. The caller has released the request's
    /// memory.
    /// </summary>
    public async ValueTask<T> CloseConnectionWhenQueuesHaveRoom<T>(RequestContext context)
    {
        do
        {
            await Task.Delay(_checkInterval, time, context.RequestAborted).ConfigureAwait(false);
        } while (Volatile.Read(ref _queuedBytes) >= queuedBytesMax);
        throw CreateDropException();
    }

    private static IOException CreateDropException() => new("The request waited for a log directory that hangs");

    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder))]
    private async ValueTask WaitOrDrop(
        Task done,
        Partition partition,
        QueuedAppend append,
        bool mayDrop,
        RequestContext context
    )
    {
        var isCounted = false;
        while (!done.IsCompleted)
        {
            if (!isCounted && partition.WriteMonitor.IsSlow)
            {
                Interlocked.Add(ref _queuedBytes, context.FrameBytes);
                isCounted = true;
            }

            await done.WaitAsync(_checkInterval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            if (done.IsCompleted || !mayDrop || !partition.WriteMonitor.IsHung)
                continue;

            // Drop the request if the memory is used up, or if its producer has disconnected. A producer reconnects and
            // resends after each timeout, so its abandoned requests would otherwise use up the connection limit.
            if (IsOverBudget(context) || context.RequestAborted.IsCancellationRequested)
                partition.AppendQueue.FailIfNotStarted(append, CreateDropException());
        }

        if (isCounted)
            Interlocked.Add(ref _queuedBytes, -context.FrameBytes);
    }
}
