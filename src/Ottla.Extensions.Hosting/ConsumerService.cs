using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Runs a consumer for the lifetime of the host, and passes its records to a handler one at a time.</summary>
/// <remarks>
/// A record is finished once the handler has succeeded or the dead-letter topic has it. Anything else ends the service without committing it.
/// Stopping lets the current attempt finish. Its token is cancelled only when the host stops waiting.
/// </remarks>
internal sealed partial class ConsumerService<TKey, TValue>(
    IServiceProvider services, string groupId, KafkaHandlerOptions<TKey, TValue> options, IKafkaDeserializer<TValue>? values,
    Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handle) : BackgroundService
{
    private readonly CancellationTokenSource _aborted = new();
    private readonly ILogger _log = services.GetRequiredService<ILoggerFactory>().CreateLogger("Ottla.Extensions.Hosting");
    private readonly TimeProvider _time = services.GetService<TimeProvider>() ?? TimeProvider.System;
    private IKafkaConsumer<TKey, TValue>? _consumer;
    private DeadLetterWriter? _deadLetters;

    /// <summary>Creates the clients here, so that invalid options fail the host's start.</summary>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        var client = services.GetRequiredService<IKafkaClient>();
        _consumer = client.CreateConsumer<TKey, TValue>(groupId, consumer =>
        {
            consumer.ValueDeserializer = values;
            options.ConfigureConsumer?.Invoke(consumer);
            consumer.AutoCommit = true;
        });
        if (options.DeadLetterTopic is { } topic) _deadLetters = new DeadLetterWriter(client, topic, groupId);
        return base.StartAsync(cancellationToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
        await _aborted.CancelAsync().ConfigureAwait(false);
    }

    public override void Dispose()
    {
        base.Dispose();
        _aborted.Cancel();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await foreach (var record in _consumer!.ConsumeAsync(options.Topics, stoppingToken).ConfigureAwait(false))
                await Process(record, stoppingToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // the host is stopping
        }
        catch (Exception failed)
        {
            services.GetRequiredService<ConsumerFailures>().Add(groupId, failed);
            throw;
        }
        finally
        {
            await Close().ConfigureAwait(false);
        }
    }

    private async Task Close()
    {
        // the client has logged a failed commit, and those records are delivered again
        await _consumer!.CloseAsync(_aborted.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_deadLetters is not null) await _deadLetters.DisposeAsync().ConfigureAwait(false);
    }

    private async Task Process(KafkaRecord<TKey, TValue> record, CancellationToken stoppingToken)
    {
        if ((record.Error ?? await HandleWithRetries(record, stoppingToken).ConfigureAwait(false)) is not { } error) return;
        Activity.Current?.SetTag("error.type", error.GetType().FullName).SetStatus(ActivityStatusCode.Error, error.Message);
        if (_deadLetters is null)
        {
            throw new InvalidOperationException(
                $"Group {groupId} cannot process {record}, which was not committed. Fix the cause, or set DeadLetterTopic to skip such records. "
                + error.Message, error);
        }

        while (true)
        {
            try
            {
                await _deadLetters.Write(record, error, _aborted.Token).ConfigureAwait(false);
                LogDeadLetter(_log, error, groupId, record.ToString(), _deadLetters.Topic);
                return;
            }
            catch (BrokerException failed) when (failed.IsRetriable)
            {
                // like consuming, this waits out an outage of the cluster
                LogDeadLetterFailed(_log, groupId, record.ToString(), _deadLetters.Topic, failed.Message);
                await Task.Delay(options.MaxRetryDelay, _time, stoppingToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns the last attempt's exception, or null after a success.</summary>
    private async Task<Exception?> HandleWithRetries(KafkaRecord<TKey, TValue> record, CancellationToken stoppingToken)
    {
        var delay = options.RetryDelay;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var scope = services.CreateAsyncScope();
                await using (scope.ConfigureAwait(false)) await handle(record, scope.ServiceProvider, _aborted.Token).ConfigureAwait(false);
                return null;
            }
            catch (Exception failed)
            {
                // the shutdown may be the cause, so the record is left for the next start
                stoppingToken.ThrowIfCancellationRequested();
                if (attempt >= options.MaxAttempts || options.ShouldRetry?.Invoke(failed) == false) return failed;
                delay = delay < options.MaxRetryDelay ? delay : options.MaxRetryDelay;
                LogRetry(_log, failed, groupId, record.ToString(), attempt, options.MaxAttempts, delay);
                await Task.Delay(delay, _time, stoppingToken).ConfigureAwait(false);
                delay *= 2;
            }
        }
    }

    [LoggerMessage(EventId = 1, Level = LogLevel.Warning, Message = "Group {Group}: attempt {Attempt} of {MaxAttempts} at {Record} failed; retrying in {Delay}")]
    private static partial void LogRetry(ILogger logger, Exception error, string group, string record, int attempt, int maxAttempts, TimeSpan delay);

    [LoggerMessage(EventId = 2, Level = LogLevel.Error, Message = "Group {Group}: {Record} could not be processed and was written to {DeadLetterTopic}")]
    private static partial void LogDeadLetter(ILogger logger, Exception error, string group, string record, string deadLetterTopic);

    [LoggerMessage(EventId = 3, Level = LogLevel.Warning, Message = "Group {Group}: cannot write {Record} to {DeadLetterTopic}; retrying: {Reason}")]
    private static partial void LogDeadLetterFailed(ILogger logger, string group, string record, string deadLetterTopic, string reason);
}
