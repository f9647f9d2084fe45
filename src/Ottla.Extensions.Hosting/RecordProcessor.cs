using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Runtime;
using static Ottla.Extensions.Hosting.HostingLog;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Runs a handler with its middleware and retries, and decides where a failed record goes. Thread-safe.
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
    IServiceProvider services,
    HostedHandler<TKey, TValue> handler,
    FailedRecordWriter? failedRecordWriter,
    RetryWaiter<TKey, TValue> retryWaiter,
    ILogger log,
    CancellationToken stopping,
    CancellationToken handlerCancellation
)
{
    private readonly KafkaHandlerOptions<TKey, TValue> _options = handler.Options;

    private readonly MiddlewareStep[] _middleware =
    [
        .. services.GetServices<MiddlewareStep>().Where(step => step.ClientKey == handler.ClientKey),
    ];

    public async Task Process(KafkaRecord<TKey, TValue> record)
    {
        if (await HandleRecord(record).ConfigureAwait(false) is { } failure)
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

        var failure = await HandleWithRetries(records, _options.MaxAttempts).ConfigureAwait(false);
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
    private async Task ProcessIndividually(IReadOnlyList<KafkaRecord<TKey, TValue>> batch, Failure? failureOfOnlyRecord)
    {
        foreach (var record in batch)
        {
            var isValidAndOwned = record.Error is null && await retryWaiter.IsStillOwned(record).ConfigureAwait(false);
            if (isValidAndOwned)
            {
                var recordFailure = failureOfOnlyRecord
                    ?? await HandleWithRetries([record], maxAttempts: 1).ConfigureAwait(false);
                if (recordFailure is not null)
                    await WriteToRetryOrDeadLetterTopic(record, recordFailure).ConfigureAwait(false);
            }

            // Let the record be committed now, so that it is not repeated if the rest of the batch is interrupted.
            retryWaiter.MarkFinished(record);
        }
    }

    /// <summary>
    /// Processes a record of a share group. Without a dead-letter topic, a failed record is released or rejected.
    /// </summary>
    public async Task ProcessShareRecord(KafkaRecord<TKey, TValue> record, IKafkaShareConsumer<TKey, TValue> consumer)
    {
        if (await HandleRecord(record).ConfigureAwait(false) is not { } failure)
            return;
        if (failedRecordWriter is not null)
        {
            await WriteToRetryOrDeadLetterTopic(record, failure).ConfigureAwait(false);
            return;
        }

        if (failure.IsRetriable)
            consumer.Release(record);
        else
            consumer.Reject(record);
        var outcome = failure.IsRetriable
            ? "released, and is delivered again unless it has reached the delivery limit"
            : "rejected";
        LogJobFailed(log, failure.Error, handler.GroupId, record.DeliveryCount, record.ToString(), outcome);
    }

    private static string Describe(List<KafkaRecord<TKey, TValue>> records) =>
        records.Count == 1 ? records[0].ToString() : $"the batch of {records.Count} records from {records[0]}";

    private static KafkaRecord<object?, object?> Untyped(KafkaRecord<TKey, TValue> record) =>
        new(record.Source, record.Key, record.Value) { Headers = record.Headers };

    private InvalidOperationException CannotProcessException(
        List<KafkaRecord<TKey, TValue>> records,
        Exception error
    ) =>
        new(
            $"Group {handler.GroupId} cannot process {Describe(records)}, which was not committed. "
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

    private async Task WriteToRetryOrDeadLetterTopic(KafkaRecord<TKey, TValue> record, Failure failure)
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
                    mayOmitContents: nextRetry is null,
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

    private void LogWritten(KafkaRecord<TKey, TValue> record, Failure failure, string topic, bool isDeadLetter)
    {
        if (isDeadLetter)
            LogDeadLetter(log, failure.Error, handler.GroupId, record.ToString(), topic);
        else
            LogRetryTopic(log, failure.Error, handler.GroupId, record.ToString(), topic);
    }

    /// <summary>
    /// Runs the handler with retries, and returns the failure, if any. A record that could not be deserialized fails
    /// without an attempt.
    /// </summary>
    private async Task<Failure?> HandleRecord(KafkaRecord<TKey, TValue> record)
    {
        var failure = record.Error is { } invalid
            ? new Failure(invalid, IsRetriable: false)
            : await HandleWithRetries([record], _options.MaxAttempts).ConfigureAwait(false);
        if (failure?.Error is { } error)
            Activity
                .Current?.SetTag("error.type", error.GetType().FullName)
                .SetStatus(ActivityStatusCode.Error, error.Message);
        return failure;
    }

    /// <summary>
    /// Calls the handler until it succeeds or may not be retried. Returns the last failure, or null after a success or
    /// if the consumer no longer owns the records.
    /// </summary>
    private async Task<Failure?> HandleWithRetries(List<KafkaRecord<TKey, TValue>> records, int maxAttempts)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var scope = services.CreateAsyncScope();
                await using (scope.ConfigureAwait(false))
                    await InvokeMiddlewareAndHandler(records, attempt, scope.ServiceProvider).ConfigureAwait(false);
                return null;
            }
            catch (Exception failed)
            {
                // The shutdown may have caused the failure, so the record is left for the next start.
                stopping.ThrowIfCancellationRequested();
                var isRetriable = _options.ShouldRetry?.Invoke(failed) ?? true;
                if (attempt >= maxAttempts || !isRetriable)
                    return new Failure(failed, isRetriable);
                var delay = ExponentialDelay.After(attempt, _options.RetryDelay, _options.MaxRetryDelay);
                LogRetry(log, failed, handler.GroupId, Describe(records), attempt, maxAttempts, delay);
                records = await retryWaiter.DelayAndKeepOwned(delay, records).ConfigureAwait(false);
                if (records.Count == 0)
                    return null;
            }
        }
    }

    private Task InvokeMiddlewareAndHandler(
        List<KafkaRecord<TKey, TValue>> records,
        int attempt,
        IServiceProvider scope
    )
    {
        if (_middleware.Length == 0)
            return handler.Handle(records, scope, handlerCancellation);
        var context = new KafkaHandlerContext
        {
            GroupId = handler.GroupId,
            Records = records.ConvertAll(Untyped),
            Attempt = attempt,
            Services = scope,
            CancellationToken = handlerCancellation,
        };
        return InvokeFrom(0);

        Task InvokeFrom(int index) =>
            index < _middleware.Length
                ? _middleware[index].Invoke(context, () => InvokeFrom(index + 1))
                : handler.Handle(records, scope, handlerCancellation);
    }

    private sealed record Failure(Exception Error, bool IsRetriable);
}
