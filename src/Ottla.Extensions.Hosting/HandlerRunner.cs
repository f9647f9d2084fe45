using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Runtime;
using static Ottla.Extensions.Hosting.HostingLog;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Calls a handler with its middleware and retries, and waits while its group is paused or a dependency is unavailable.
/// Thread-safe.
/// </summary>
/// <param name="stopping">
/// Cancelled when the application begins to shut down. The current attempt may finish, but no other starts.
/// </param>
/// <param name="handlerCancellation">
/// The handler's token. It is cancelled when the shutdown timeout has expired.
/// </param>
internal sealed class HandlerRunner<TKey, TValue>(
    IServiceProvider services,
    HostedHandler<TKey, TValue> handler,
    RetryWaiter<TKey, TValue> retryWaiter,
    ILogger log,
    CancellationToken stopping,
    CancellationToken handlerCancellation
)
{
    private readonly KafkaHandlerOptions<TKey, TValue> _options = handler.Options;
    private readonly PausedGroups _pausedGroups = services.GetClientService<PausedGroups>(handler.ClientKey);
    private readonly ConsumerOutages _outages = services.GetClientService<ConsumerOutages>(handler.ClientKey);

    private readonly MiddlewareStep[] _middleware =
    [
        .. services.GetServices<MiddlewareStep>().Where(step => step.ClientKey == handler.ClientKey),
    ];

    public static string Describe(List<KafkaRecord<TKey, TValue>> records) =>
        records.Count == 1 ? records[0].ToString() : $"the batch of {records.Count} records from {records[0]}";

    /// <summary>
    /// Runs the handler with retries, and returns the failure, if any. A record that could not be deserialized fails
    /// without an attempt.
    /// </summary>
    public async Task<HandlerFailure?> HandleRecord(KafkaRecord<TKey, TValue> record)
    {
        var failure = await HandleWithRetries([record], _options.MaxAttempts).ConfigureAwait(false);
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
    public async Task<HandlerFailure?> HandleWithRetries(List<KafkaRecord<TKey, TValue>> records, int maxAttempts)
    {
        IDisposable? outage = null;
        var (failedAttempts, outageAttempts) = (0, 0);
        try
        {
            while (true)
            {
                records = await WaitWhilePaused(records).ConfigureAwait(false);
                if (records.Count == 0)
                    return null;
                if (records[0].Error is { } invalid)
                    return new HandlerFailure(invalid, IsRetriable: false);
                var attempt = failedAttempts + outageAttempts + 1;
                if (await Attempt(records, attempt).ConfigureAwait(false) is not { } failed)
                    return null;

                // The shutdown may have caused the failure, so the record is left for the next start.
                stopping.ThrowIfCancellationRequested();
                TimeSpan delay;
                if (DependencyUnavailableException.IsCauseOf(failed))
                {
                    outage ??= _outages.Begin(new(handler.GroupId, Describe(records), failed));
                    delay = _options.OutageDelayAfter(++outageAttempts);
                    LogOutage(log, failed, handler.GroupId, Describe(records), delay);
                }
                else
                {
                    var isRetriable = _options.ShouldRetry?.Invoke(failed) ?? true;
                    if (++failedAttempts >= maxAttempts || !isRetriable)
                        return new HandlerFailure(failed, isRetriable);
                    delay = ExponentialDelay.After(failedAttempts, _options.RetryDelay, _options.MaxRetryDelay);
                    LogRetry(log, failed, handler.GroupId, Describe(records), failedAttempts, maxAttempts, delay);
                }

                records = await retryWaiter.DelayAndKeepOwned(delay, records).ConfigureAwait(false);
            }
        }
        finally
        {
            outage?.Dispose();
        }
    }

    private static KafkaRecord<object?, object?> Untyped(KafkaRecord<TKey, TValue> record) =>
        new(record.Source, record.Key, record.Value) { Headers = record.Headers };

    /// <summary>Returns the records that the consumer still owns afterwards.</summary>
    private async ValueTask<List<KafkaRecord<TKey, TValue>>> WaitWhilePaused(List<KafkaRecord<TKey, TValue>> records)
    {
        while (records.Count > 0 && _pausedGroups.WhenResumed(handler.GroupId) is { } resumed)
            records = await retryWaiter.WaitAndKeepOwned(resumed.WaitAsync, records).ConfigureAwait(false);
        return records;
    }

    /// <summary>Returns the exception of the handler or its middleware, or null.</summary>
    private async ValueTask<Exception?> Attempt(List<KafkaRecord<TKey, TValue>> records, int attempt)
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
            return failed;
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
}
