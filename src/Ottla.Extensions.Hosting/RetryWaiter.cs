using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Waits between a handler's attempts. The consumer keeps polling during a wait, so that it stays in its group. A
/// rebalance can therefore revoke a record's partition. The consumer then no longer owns that record, and must neither
/// retry nor commit it.
/// </summary>
/// <param name="current">
/// The consumer's tracker of the records that are being handled. It is null for a share consumer, which renews its
/// record locks by itself, and for an application's own consumer type. Waits are then plain delays.
/// </param>
/// <param name="time">The application's clock, which times the delays. A test may have stopped it.</param>
internal sealed class RetryWaiter<TKey, TValue>(
    CurrentRecords? current,
    TimeProvider time,
    TimeProvider clientTime,
    CancellationToken stopping
)
{
    /// <summary>Returns the records that the consumer still owns after a delay. The others are not committed.</summary>
    /// <exception cref="OperationCanceledException">The host is stopping.</exception>
    public Task<List<KafkaRecord<TKey, TValue>>> DelayAndKeepOwned(
        TimeSpan delay,
        List<KafkaRecord<TKey, TValue>> records
    ) => WaitAndKeepOwned(token => Task.Delay(delay, time, token), records);

    /// <summary>Returns the records that the consumer still owns after a wait. The others are not committed.</summary>
    /// <exception cref="OperationCanceledException">The host is stopping.</exception>
    public async Task<List<KafkaRecord<TKey, TValue>>> WaitAndKeepOwned(
        Func<CancellationToken, Task> wait,
        List<KafkaRecord<TKey, TValue>> records
    )
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var timer = wait(waiting.Token);
        if (current is null)
            await timer.ConfigureAwait(false);
        else
            await current.WaitInHandler(timer, isNeeded: () => records.Exists(Owns), stopping).ConfigureAwait(false);

        // The wait ends early if all records were revoked, so the timer may still be running.
        await waiting.CancelAsync().ConfigureAwait(false);
        stopping.ThrowIfCancellationRequested();
        var owned = new List<KafkaRecord<TKey, TValue>>();
        foreach (var record in records)
        {
            if (Owns(record))
                owned.Add(record);
            else
                TryLeaveUncommitted(record);
        }

        return owned;
    }

    /// <summary>Returns whether the consumer still owns a record after a delay.</summary>
    /// <exception cref="OperationCanceledException">The host is stopping.</exception>
    public async Task<bool> IsStillOwned(KafkaRecord<TKey, TValue> record, TimeSpan delay = default) =>
        (await DelayAndKeepOwned(delay, [record]).ConfigureAwait(false)).Count > 0;

    /// <summary>Waits until a failed record has been written to a retry or dead-letter topic.</summary>
    public async Task<T> AwaitWrite<T>(Task<T> write)
    {
        // First wait briefly without polling. A poll can start a rebalance, after which the partition's next owner
        // would write the same record again. Only if the write is slow does the consumer poll, to stay in its group.
        var grace = ((Task)write).WaitAsync(
            TimeSpan.FromMilliseconds(ConsumerLifetime.PollTimeoutMs),
            clientTime,
            CancellationToken.None
        );
        await grace.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!write.IsCompleted && current is not null)
            await current.WaitInHandler(write, isNeeded: () => true, stopping).ConfigureAwait(false);
        return await write.ConfigureAwait(false);
    }

    /// <summary>
    /// Marks the oldest record of a batch as processed, so that it can be committed before the rest of the batch.
    /// </summary>
    public void MarkFinished(KafkaRecord<TKey, TValue> record) => current?.Finish(record.Source);

    /// <summary>
    /// Marks a record as unfinished, so that it is not committed when its handler returns. Returns false if the
    /// consumer does not support that.
    /// </summary>
    public bool TryLeaveUncommitted(KafkaRecord<TKey, TValue> record)
    {
        current?.Abandon(record.Source);
        return current is not null;
    }

    private bool Owns(KafkaRecord<TKey, TValue> record) => current is null || current.Owns(record.Source);
}
