using System.Runtime.CompilerServices;
using Ottla.Client.Consuming;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;
using static Ottla.Client.ConsumerLifetime;

namespace Ottla.Client;

/// <summary>
/// Implements the four loops that pass a consumer's records to the application: one by one, in batches, up to the end
/// offsets, and to parallel handlers.
/// </summary>
/// <remarks>
/// <para>
/// The poller adds records to a queue in <see cref="ConsumerState"/>. A record is current while the application
/// processes it. The iterators mark it as finished when the application requests the next one, and only finished
/// records may be committed.
/// </para>
/// <para>
/// In each loop, <c>stop</c> is cancelled when the application cancels or the consumer closes. Only the application's
/// own cancellation is thrown. A close ends the loop normally.
/// </para>
/// </remarks>
internal sealed class ConsumeLoops<TKey, TValue>(
    IConsumerPoller poller,
    ConsumerState state,
    RecordDecoder<TKey, TValue> decoder,
    TimeProvider time,
    string clientId,
    string? groupId
)
{
    /// <summary>Keeps the consumer in its group while a current record waits for a deserializer or a retry.</summary>
    public CurrentRecords Current { get; } = new(poller, state, time);

    public async IAsyncEnumerable<KafkaRecord<TKey, TValue>> ReadRecords(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var stop = poller.BeginLoop(cancellationToken);
        try
        {
            ConsumedRecord? next = null;
            while (true)
            {
                var record = next
                    ?? BeginNextRecordWithoutPoll(stop)
                    ?? await WaitForRecord(stop.Token).ConfigureAwait(false);
                next = null;
                if (record is null)
                    break;

                // Custom deserializers may have to wait; the built-in ones are synchronous.
                var decoded = decoder.HasCustomDeserializer
                    ? await DecodeWhileKeepingAlive(record, stop.Token).ConfigureAwait(false)
                    : decoder.Decode(record);

                // Null means that the loop was stopped during decoding. The next iteration ends it.
                if (decoded is null)
                    continue;

                if (WasInvalidatedWhileDecoding(record))
                {
                    state.ClearCurrent();
                    continue;
                }
                yield return decoded;
                if (MustPollOrEnd(stop))
                    state.MarkFinished(record);
                else
                    next = state.FinishAndBeginNextRecord(record);
            }

            cancellationToken.ThrowIfCancellationRequested();
        }
        finally
        {
            await poller.EndLoop().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Yields batches. Their records stay in the <see cref="ConsumerState"/> queue while a batch fills, so a rebalance
    /// or a seek drops them like any others.
    /// </summary>
    public async IAsyncEnumerable<KafkaRecord<TKey, TValue>[]> ReadBatches(
        int maxSize,
        int maxWaitMs,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var stop = poller.BeginLoop(cancellationToken);
        try
        {
            while (await WaitForBatch(maxSize, maxWaitMs, stop.Token).ConfigureAwait(false))
            {
                var records = state.BeginNextBatch(maxSize);
                var batch = await DecodeBatch(records, stop.Token).ConfigureAwait(false);
                if (batch.Length == 0)
                    continue;

                if (WasInvalidatedWhileDecoding(records))
                {
                    state.ClearCurrent();
                    continue;
                }
                if (KafkaTelemetry.ConsumedCounter.Enabled)
                    Array.ForEach(batch, record => ProcessTelemetry.Count(record, groupId));
                yield return batch;
                foreach (var record in records)
                    state.MarkFinished(record);
            }

            cancellationToken.ThrowIfCancellationRequested();
        }
        finally
        {
            await poller.EndLoop().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Yields records up to the end offsets. It detects the end by positions, because the last offsets may be
    /// transaction markers, aborted or compacted.
    /// </summary>
    /// <param name="assignAndListEndOffsets">Assigns the partitions, and returns their end offsets.</param>
    public async IAsyncEnumerable<KafkaRecord<TKey, TValue>> ReadToEnd(
        Func<CancellationToken, Task<Dictionary<TopicPartition, Offset>>> assignAndListEndOffsets,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var stop = poller.BeginLoop(cancellationToken);
        var pausedAtEnd = new List<TopicPartition>();
        try
        {
            var endOffsets = await assignAndListEndOffsets(cancellationToken).ConfigureAwait(false);
            var seenRecreatedCount = state.RecreatedPartitionCount;
            while (await TryPollForRecord(stop.Token).ConfigureAwait(false))
            {
                if (seenRecreatedCount != state.RecreatedPartitionCount)
                {
                    // A topic was recreated, so its partitions and end offsets must be looked up again.
                    seenRecreatedCount = state.RecreatedPartitionCount;
                    state.SetPaused([.. pausedAtEnd], isPaused: false);
                    endOffsets = await assignAndListEndOffsets(cancellationToken).ConfigureAwait(false);
                }

                var record = state.BeginNextRecord();
                while (record is not null)
                {
                    var partition = new TopicPartition(record.Topic, record.Partition);
                    if (record.Offset < endOffsets.GetValueOrDefault(partition))
                    {
                        yield return await decoder.DecodeAsync(record, cancellationToken).ConfigureAwait(false);
                        state.MarkFinished(record);
                    }
                    else
                    {
                        PauseAtEnd(partition, pausedAtEnd);
                    }

                    record = BeginNextRecordWithoutPoll(stop);
                }

                var positions = await state.CollectPositionsExclusively(cancellationToken).ConfigureAwait(false);
                var hasReachedAllEnds = endOffsets.All(end =>
                    positions.GetValueOrDefault(end.Key, Offset.None) >= end.Value
                );
                if (hasReachedAllEnds)
                    break;
            }

            cancellationToken.ThrowIfCancellationRequested();
        }
        finally
        {
            state.SetPaused(pausedAtEnd, isPaused: false);
            await poller.EndLoop().ConfigureAwait(false);
        }
    }

    /// <summary>Pauses a partition whose current record is beyond the end. That record stays unfinished.</summary>
    private void PauseAtEnd(TopicPartition partition, List<TopicPartition> pausedAtEnd)
    {
        pausedAtEnd.Add(partition);
        state.ClearCurrent();
        state.SetPaused([partition], isPaused: true);
    }

    /// <summary>
    /// Passes records to concurrent handlers until the loop is stopped or a handler throws. It then drains the
    /// handlers, which means that it waits for the work in progress, so that the final commit covers that work.
    /// </summary>
    public async Task ProcessInParallel(
        Func<KafkaRecord<TKey, TValue>, CancellationToken, Task> handler,
        KafkaParallelOptions options,
        CancellationToken cancellationToken
    )
    {
        using var stop = poller.BeginLoop(cancellationToken);
        using var handlerCancellation = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        // When the loop stops, running handlers get the drain timeout before their own token is cancelled.
        using var cancelHandlersOnStop = stop.Token.Register(() =>
            handlerCancellation.CancelAfter(options.DrainTimeout)
        );
        var handlers = new ParallelHandlers(options, time);
        using var drainHandlersOnStop = stop.Token.Register(handlers.BeginStop);
        state.BeginParallel(handlers);
        try
        {
            await DispatchRecords(handlers, handler, stop, handlerCancellation).ConfigureAwait(false);
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            // Wait for the running handlers, and also run the records that a later one has overtaken. For example, if
            // offset 7 is finished and 6 never ran, no commit could cover 7.
            await handlers.Drain(handlers.Partitions(), runsOvertaken: true).ConfigureAwait(false);
            await state.EndParallel().ConfigureAwait(false);
            await poller.EndLoop().ConfigureAwait(false);
        }

        // A handler's own error takes precedence over the caller's cancellation.
        var hasHandlerError = handlers.Failure is { SourceException: not OperationCanceledException };
        if (!hasHandlerError)
            cancellationToken.ThrowIfCancellationRequested();
        handlers.Failure?.Throw();
    }

    private async Task DispatchRecords(
        ParallelHandlers handlers,
        Func<KafkaRecord<TKey, TValue>, CancellationToken, Task> handler,
        CancellationTokenSource stop,
        CancellationTokenSource handlerCancellation
    )
    {
        while (handlers.Failure is null && await TryPollForRecord(stop.Token).ConfigureAwait(false))
        {
            var record = state.BeginNextRecord();
            while (record is not null && handlers.Failure is null)
            {
                var decoded = await DecodeWhileKeepingAlive(record, stop.Token).ConfigureAwait(false);
                if (decoded is null)
                    break;

                state.Dispatch(record, () => RunHandlerWithTelemetry(handler, decoded, handlerCancellation.Token));
                record = BeginNextRecordWithoutPoll(stop);
            }
        }
    }

    private async Task RunHandlerWithTelemetry(
        Func<KafkaRecord<TKey, TValue>, CancellationToken, Task> handler,
        KafkaRecord<TKey, TValue> record,
        CancellationToken handlerCancellation
    )
    {
        var observation = KafkaTelemetry.HasProcessListeners ? ProcessTelemetry.Begin(record, clientId, groupId) : null;
        try
        {
            await handler(record, handlerCancellation).ConfigureAwait(false);
        }
        finally
        {
            observation?.End();
        }
    }

    /// <summary>
    /// Decodes a record, and keeps the group membership alive while a deserializer waits, for example for a schema
    /// registry. Returns null if the loop must end.
    /// </summary>
    private async ValueTask<KafkaRecord<TKey, TValue>?> DecodeWhileKeepingAlive(
        ConsumedRecord record,
        CancellationToken stop
    )
    {
        var decoding = decoder.DecodeAsync(record, stop);
        if (decoding.IsCompletedSuccessfully)
            return await decoding.ConfigureAwait(false);
        var decodeTask = decoding.AsTask();
        await Current.WaitInLoop(decodeTask, stop).ConfigureAwait(false);
        return stop.IsCancellationRequested ? null : await decodeTask.ConfigureAwait(false);
    }

    /// <summary>Decodes the records. Returns an empty array if the loop must end.</summary>
    private async ValueTask<KafkaRecord<TKey, TValue>[]> DecodeBatch(ConsumedRecord[] records, CancellationToken stop)
    {
        var batch = new KafkaRecord<TKey, TValue>[records.Length];
        for (var i = 0; i < batch.Length; i++)
        {
            if (await DecodeWhileKeepingAlive(records[i], stop).ConfigureAwait(false) is not { } decoded)
                return [];
            batch[i] = decoded;
        }

        return batch;
    }

    /// <summary>
    /// Whether a partition of these records was paused, revoked or moved by a seek while a deserializer waited. The
    /// application must not get the records then.
    /// </summary>
    private bool WasInvalidatedWhileDecoding(params ReadOnlySpan<ConsumedRecord> records) =>
        decoder.HasCustomDeserializer && !state.MayDeliver(records);

    /// <summary>
    /// Makes the next queued record current. Returns null if there is none, a poll is due first, or the loop must end.
    /// </summary>
    private ConsumedRecord? BeginNextRecordWithoutPoll(CancellationTokenSource stop) =>
        MustPollOrEnd(stop) ? null : state.BeginNextRecord();

    private bool MustPollOrEnd(CancellationTokenSource stop) => stop.IsCancellationRequested || poller.IsPollDue;

    /// <summary>Polls once, which may add no record to the queue. Returns false if the loop must end.</summary>
    private Task<bool> TryPollForRecord(CancellationToken stop) =>
        poller.TryPoll(minBufferedRecords: 1, PollTimeoutMs, stop);

    /// <summary>Polls until there is a record. Returns null if the loop must end.</summary>
    private async Task<ConsumedRecord?> WaitForRecord(CancellationToken stop)
    {
        while (await TryPollForRecord(stop).ConfigureAwait(false))
        {
            if (state.BeginNextRecord() is { } record)
                return record;
        }

        return null;
    }

    /// <summary>Polls until a batch is full or has waited long enough. Returns false if the loop must end.</summary>
    private async Task<bool> WaitForBatch(int maxSize, int maxWaitMs, CancellationToken stop)
    {
        // Between batches no record is current, so the unfinished records are those that wait for the next batch.
        if (state.UnfinishedCount >= maxSize && !poller.IsPollDue)
            return !stop.IsCancellationRequested;
        Deadline? batchDeadline = null;
        while (true)
        {
            var countBeforePoll = state.UnfinishedCount;

            // The wait starts with the batch's first record.
            if (countBeforePoll == 0)
                batchDeadline = null;
            else
                batchDeadline ??= Deadline.In(time, maxWaitMs);

            var timeoutMs = Math.Min(PollTimeoutMs, batchDeadline?.LeftMs ?? PollTimeoutMs);
            if (!await poller.TryPoll(maxSize, timeoutMs, stop).ConfigureAwait(false))
                return false;
            if (state.UnfinishedCount >= maxSize)
                return true;
            // Records that have already been fetched still join a batch whose time is up, so it ends only once a poll
            // adds none.
            var isOverdueAndNotGrowing = batchDeadline is { Passed: true } && state.UnfinishedCount <= countBeforePoll;
            if (isOverdueAndNotGrowing)
                return true;
        }
    }
}
