using Microsoft.Extensions.Logging;
using Ottla.Client;
using static Ottla.Extensions.Hosting.HostingLog;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Passes records to a handler, and decides where a failed record goes. Thread-safe.
/// </summary>
/// <remarks>
/// A record that fails all its attempts is written to the next retry topic, or else to the dead-letter topic. When a
/// Process method returns, its records are finished and may be committed, except for records whose partition a
/// rebalance has revoked. When the method throws, the records must not be committed.
/// </remarks>
/// <param name="failedRecordWriter">Null if there is no topic for failed records.</param>
/// <param name="stopping">
/// Cancelled when the application begins to shut down. The current attempt may finish, but no other starts.
/// </param>
/// <param name="handlerCancellation">
/// The handler's token. It is cancelled when the shutdown timeout has expired.
/// </param>
/// <param name="retryWaiter">
/// Waits between attempts while the consumer stays in its group, and reports which records it still owns afterwards.
/// </param>
internal sealed class RecordProcessor<TKey, TValue>(
    HandlerRunner<TKey, TValue> runner,
    HostedHandler<TKey, TValue> handler,
    FailedRecordWriter? failedRecordWriter,
    RetryWaiter<TKey, TValue> retryWaiter,
    ILogger log,
    CancellationToken stopping,
    CancellationToken handlerCancellation
)
{
    private readonly KafkaHandlerOptions<TKey, TValue> _options = handler.Options;

    public HandlerRunner<TKey, TValue> Runner => runner;

    public async Task Process(KafkaRecord<TKey, TValue> record)
    {
        if (await runner.HandleRecord(record).ConfigureAwait(false) is { } failure)
            await WriteToRetryOrDeadLetterTopic(record, failure).ConfigureAwait(false);
    }

    /// <summary>
    /// Processes one record for a consumer that runs several handlers concurrently. It differs from
    /// <see cref="Process"/> only at shutdown.
    /// </summary>
    public async Task ProcessInParallel(KafkaRecord<TKey, TValue> record)
    {
        try
        {
            await Process(record).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // An exception would stop the handlers of all partitions before they have finished their pending records.
            // So mark only this record as not to be committed, if the consumer supports that.
            var isLeftUncommitted = retryWaiter.TryLeaveUncommitted(record);
            if (!isLeftUncommitted)
                throw;
        }
    }

    public async Task ProcessBatch(IReadOnlyList<KafkaRecord<TKey, TValue>> batch)
    {
        // A record has an Error if it could not be deserialized. Such records never reach the handler.
        var records = batch.Where(record => record.Error is null).ToList();
        var hasInvalidRecords = records.Count < batch.Count;
        if (hasInvalidRecords)
        {
            await DeadLetterInvalidRecords(batch).ConfigureAwait(false);

            // A rebalance may have revoked partitions meanwhile.
            if (records.Count > 0)
                records = await KeepOwnedRecords(records).ConfigureAwait(false);
        }
        if (records.Count == 0)
            return;

        var failure = await runner.HandleWithRetries(records, _options.MaxAttempts).ConfigureAwait(false);
        if (failure is null)
            return;
        // Without a topic for failed records, finding the bad record would not help: it could not be skipped.
        if (failedRecordWriter is null)
            throw CannotProcessException(records, failure.Error);

        // A batch of one record has already had its own attempts, so it gets no further one.
        var failureOfOnlyRecord = records.Count == 1 ? failure : null;
        await ProcessIndividually(batch, failureOfOnlyRecord).ConfigureAwait(false);
    }

    /// <summary>
    /// Gives each record of a failed batch one attempt of its own, so that one bad record does not fail the others.
    /// </summary>
    /// <param name="failureOfOnlyRecord">
    /// Set if the handler got only one record. That record is then known to be the bad one, and is not tried again.
    /// </param>
    private async Task ProcessIndividually(
        IReadOnlyList<KafkaRecord<TKey, TValue>> batch,
        HandlerFailure? failureOfOnlyRecord
    )
    {
        foreach (var record in batch)
        {
            var isValidAndOwned = record.Error is null && await retryWaiter.IsStillOwned(record).ConfigureAwait(false);
            if (isValidAndOwned)
            {
                var recordFailure = failureOfOnlyRecord
                    ?? await runner.HandleWithRetries([record], maxAttempts: 1).ConfigureAwait(false);
                if (recordFailure is not null)
                    await WriteToRetryOrDeadLetterTopic(record, recordFailure).ConfigureAwait(false);
            }

            // Let the record be committed now, so that it is not repeated if the rest of the batch is interrupted.
            retryWaiter.MarkFinished(record);
        }
    }

    private InvalidOperationException CannotProcessException(
        List<KafkaRecord<TKey, TValue>> records,
        Exception error
    ) =>
        new(
            $"Group {handler.GroupId} cannot process {HandlerRunner<TKey, TValue>.Describe(records)}, which was not committed. "
                + $"Fix the cause, or set DeadLetterTopic to skip such records. {error.Message}",
            error
        );

    /// <summary>
    /// Writes the records that could not be deserialized to the dead-letter topic, or throws if there is none.
    /// </summary>
    private async Task DeadLetterInvalidRecords(IReadOnlyList<KafkaRecord<TKey, TValue>> batch)
    {
        foreach (var invalid in batch.Where(record => record.Error is not null))
        {
            if (await retryWaiter.IsStillOwned(invalid).ConfigureAwait(false))
                await Process(invalid).ConfigureAwait(false);
        }
    }

    /// <summary>Filters out the records of revoked partitions.</summary>
    private Task<List<KafkaRecord<TKey, TValue>>> KeepOwnedRecords(List<KafkaRecord<TKey, TValue>> records) =>
        retryWaiter.DelayAndKeepOwned(TimeSpan.Zero, records);

    private async Task WriteToRetryOrDeadLetterTopic(KafkaRecord<TKey, TValue> record, HandlerFailure failure)
    {
        // The index is -1 for a record of the original topic. Without a next retry topic, the dead-letter topic is
        // used.
        var retryIndex = _options.RetryIndexOf(record.Topic);
        var nextRetry = failure.IsRetriable ? _options.RetryTopics.ElementAtOrDefault(retryIndex + 1) : null;
        // The loop repeats after a retriable write error, and when it falls back to the dead-letter topic.
        while (true)
        {
            var topic = nextRetry?.Topic
                ?? _options.DeadLetterTopic
                ?? throw CannotProcessException([record], failure.Error);
            try
            {
                // Only a dead letter may omit the contents of a record that is too large, because a retry needs them.
                var write = failedRecordWriter!.Write(
                    topic,
                    record,
                    isFromRetryTopic: retryIndex >= 0,
                    failure.Error,
                    isDeadLetter: nextRetry is null,
                    handlerCancellation
                );
                var wasWritten = await retryWaiter.AwaitWrite(write).ConfigureAwait(false);
                if (!wasWritten)
                {
                    // The record is too large for the retry topic, so it goes to the dead-letter topic instead.
                    LogTooLarge(log, handler.GroupId, record.ToString(), topic, "it is not retried");
                    nextRetry = null;
                    continue;
                }

                LogWritten(record, failure, topic, isDeadLetter: nextRetry is null);
                return;
            }
            catch (BrokerException failed) when (failed.IsRetriable)
            {
                // Like consuming, the write is retried for as long as the cluster is unavailable.
                LogDeadLetterFailed(log, handler.GroupId, record.ToString(), topic, failed.Message);
                // This call also waits for MaxRetryDelay. If the partition is revoked meanwhile, its new owner gets the
                // record.
                var isOwnedAfterDelay = await retryWaiter
                    .IsStillOwned(record, _options.MaxRetryDelay)
                    .ConfigureAwait(false);
                if (!isOwnedAfterDelay)
                    return;
            }
        }
    }

    private void LogWritten(KafkaRecord<TKey, TValue> record, HandlerFailure failure, string topic, bool isDeadLetter)
    {
        if (isDeadLetter)
            LogDeadLetter(log, failure.Error, handler.GroupId, record.ToString(), topic);
        else
            LogRetryTopic(log, failure.Error, handler.GroupId, record.ToString(), topic);
    }
}
