using Ottla.Client.Consuming;

namespace Ottla.Client;

/// <summary>
/// Keeps a consumer in its group while the records being processed have to wait, for example for a schema registry or
/// for the next retry of a failed handler.
/// </summary>
/// <remarks>
/// <para>
/// Such a wait can exceed <c>max.poll.interval.ms</c>. Only resetting the poll timer would block a rebalance until the
/// group removes the member, so the consumer polls during the wait. A rebalance may then revoke a record's partition,
/// and the caller must check <see cref="Owns"/> afterwards.
/// </para>
/// <para>
/// A consumer runs in one of two modes. Sequentially, one loop both polls and calls the application's handler, so the
/// wait itself must poll. In parallel mode, handlers run on the thread pool while the loop keeps polling. This class
/// may be called from the loop or from a handler in either mode.
/// </para>
/// </remarks>
internal sealed class CurrentRecords(IConsumerPoller poller, ConsumerState state, TimeProvider time)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(ConsumerLifetime.PollTimeoutMs);

    /// <summary>Whether the record should still be processed. False if a rebalance or a seek has dropped it.</summary>
    public bool Owns(ConsumedRecord record) =>
        state.ParallelHandlers is { } handlers ? !handlers.ShouldAbandon(record) : state.IsUnfinished(record);

    /// <summary>
    /// Marks the oldest record of a batch as processed, so that it can be committed before the rest of the batch.
    /// </summary>
    public void Finish(ConsumedRecord record) => state.MarkFinished(record);

    /// <summary>
    /// Leaves a record uncommitted although its parallel handler returns normally. A handler calls this when it gives
    /// up, because it no longer owns the record or the consumer is stopping.
    /// </summary>
    public void Abandon(ConsumedRecord record) => state.ParallelHandlers?.Abandon(record);

    /// <summary>
    /// Waits on the consume loop until the task has completed, and polls meanwhile to stay in the group. It does not
    /// throw the task's exception.
    /// </summary>
    public Task WaitInLoop(Task task, CancellationToken stop) =>
        Wait(task, polls: true, isNeeded: static () => true, stop);

    /// <summary>
    /// Waits until the task has completed or is no longer needed. With parallel handlers it does not poll, because the
    /// consume loop keeps polling while they run.
    /// </summary>
    public Task WaitInHandler(Task task, Func<bool> isNeeded, CancellationToken stop)
    {
        if (state.ParallelHandlers is not { } handlers)
            return Wait(task, polls: true, isNeeded, stop);

        // A suspended handler does not count toward the concurrency limit, so another record can run meanwhile.
        var waiting = Wait(task, polls: false, isNeeded, stop);
        return handlers.ReleaseSlotDuring(waiting);
    }

    private async Task Wait(Task task, bool polls, Func<bool> isNeeded, CancellationToken stop)
    {
        while (true)
        {
            if (polls)
                await poller.KeepAliveIfDue(stop).ConfigureAwait(false);
            if (task.IsCompleted || !isNeeded())
                return;
            await task.WaitAsync(CheckInterval, time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
