using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Client.Consuming;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// The background service that feeds one registered handler for the lifetime of the host. It runs either one consumer,
/// plus a second consumer if there are retry topics, or several share consumers (queue workers). If any of them fails,
/// the others are stopped.
/// </summary>
/// <remarks>
/// When the host stops, handler calls that are in progress may finish. Their cancellation token is cancelled only when
/// the host's shutdown timeout expires.
/// </remarks>
internal sealed class ConsumerService<TKey, TValue>(IServiceProvider services, HostedHandler<TKey, TValue> handler)
    : BackgroundService
{
    private const int DefaultBatchSize = 100;

    private static readonly TimeSpan DefaultBatchWait = TimeSpan.FromSeconds(1);

    /// <summary>The source of the handlers' token. It is cancelled when the host no longer waits for them.</summary>
    private readonly CancellationTokenSource _handlerCancellation = new();
    private readonly ILogger _log = services
        .GetRequiredService<ILoggerFactory>()
        .CreateLogger("Ottla.Extensions.Hosting");

    /// <summary>Collects the errors that have stopped consumers, for the health check.</summary>
    private readonly ConsumerFailures _failures = services.GetClientService<ConsumerFailures>(handler.ClientKey);
    private readonly IHostApplicationLifetime? _lifetime = services.GetService<IHostApplicationLifetime>();
    private readonly TimeProvider _clientTime = services.GetRequiredService<ClientPlatform>().Time;

    /// <summary>The clock of all retry delays, which a test can replace.</summary>
    private readonly TimeProvider _time = services.GetService<TimeProvider>()
        ?? services.GetRequiredService<ClientPlatform>().Time;
    private readonly KafkaHandlerOptions<TKey, TValue> _options = handler.Options;
    private readonly List<Member> _members = [];
    private FailedRecordWriter? _failedRecordWriter;

    /// <summary>
    /// Creates the consumers and starts them. They are created here and not in the background, so that invalid options
    /// fail the host's start.
    /// </summary>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        var client = services.GetClientService<IKafkaClient>(handler.ClientKey);
        CreateMembers(client);
        if (_options.DeadLetterTopic is not null || _options.RetryTopics.Count > 0)
            _failedRecordWriter = new FailedRecordWriter(client, handler.GroupId, _time, _log);
        await base.StartAsync(cancellationToken).ConfigureAwait(false);
        if (handler.Kind != HandlerKind.Queue || client is not KafkaClient kafka)
            return;

        // By default, a new share group skips the records that were produced before its first fetch. So delay the
        // host's start until the queue workers have fetched, or until this service has ended.
        var allFetched = Task.WhenAll(_members.Select(member => member.FirstFetch));
        var fetchedOrEnded = Task.WhenAny(allFetched, ExecuteTask!);
        var startup = services.GetClientService<ShareGroupStartupWaiter>(handler.ClientKey);
        await startup
            .WaitForFirstFetch(kafka, handler.GroupId, [.. _options.Topics], fetchedOrEnded, _log, cancellationToken)
            .ConfigureAwait(false);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
        // The handlers have finished, or the shutdown timeout has expired. Cancel any that still run.
        await _handlerCancellation.CancelAsync().ConfigureAwait(false);
    }

    public override void Dispose()
    {
        base.Dispose();
        _handlerCancellation.Cancel();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The host stops its services sequentially. Linking ApplicationStopping keeps a consumer from starting new
        // records while earlier services stop.
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(
            stoppingToken,
            _lifetime?.ApplicationStopping ?? default
        );
        try
        {
            await Task.WhenAll(_members.Select(member => RunMember(member, stopping))).ConfigureAwait(false);
        }
        finally
        {
            if (_failedRecordWriter is not null)
                await _failedRecordWriter.DisposeAsync().ConfigureAwait(false);
        }
    }

    private void CreateMembers(IKafkaClient client)
    {
        if (handler.Kind == HandlerKind.Queue)
            CreateQueueMembers(client);
        else
            _members.Add(CreateConsumer(client));
        if (_options.RetryTopics.Count > 0)
            _members.Add(CreateRetryConsumer(client));
    }

    /// <summary>Runs one member until the host stops. If it fails, it stops the other members too.</summary>
    private async Task RunMember(Member member, CancellationTokenSource stopping)
    {
        try
        {
            var processor = CreateProcessor(member, stopping.Token);
            await member.Read(processor, stopping.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The host is stopping.
        }
        catch (Exception failed)
        {
            _failures.Add(handler.GroupId, failed);
            // The host stops gracefully after a background service has failed. Set the exit code, because the process
            // would otherwise exit with 0 and look successful to its supervisor.
            if (Environment.ExitCode == 0)
                Environment.ExitCode = 1;
            await stopping.CancelAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            // A failed commit is ignored here: the client has logged it, and those records are redelivered.
            await member.Close(_handlerCancellation.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private RecordProcessor<TKey, TValue> CreateProcessor(Member member, CancellationToken stopping)
    {
        // A retry uses the records that are being handled to detect that a rebalance has revoked them. Share consumers
        // and custom consumer types do not track them, so the value is null there.
        var recordsInProgress = (member.Consumer as KafkaConsumer<TKey, TValue>)?.Current;
        var retryWaiter = new RetryWaiter<TKey, TValue>(recordsInProgress, _time, _clientTime, stopping);
        var runner = new HandlerRunner<TKey, TValue>(
            services,
            handler,
            retryWaiter,
            _log,
            stopping,
            _handlerCancellation.Token
        );
        return new(runner, handler, _failedRecordWriter, retryWaiter, _log, stopping, _handlerCancellation.Token);
    }

    private void Configure(KafkaConsumerOptions<TKey, TValue> consumer)
    {
        consumer.ValueDeserializer = handler.ValueDeserializer;
        _options.ConfigureConsumer?.Invoke(consumer);
    }

    private Member CreateConsumer(IKafkaClient client)
    {
        var consumer = client.CreateConsumer<TKey, TValue>(handler.GroupId, options =>
        {
            Configure(options);
            // A hosted consumer relies on automatic commits, whatever the application has configured.
            options.OverrideFinalOptions = effective =>
            {
                if (!effective.AutoCommit)
                    HostingLog.LogAutoCommitIgnored(_log, handler.GroupId);
                return effective with { AutoCommit = true };
            };
        });
        if (handler.Kind == HandlerKind.Batch)
            return new Member(consumer, ReadBatches, consumer.CloseAsync);
        return new Member(consumer, _options.MaxConcurrency > 1 ? ReadInParallel : ReadRecords, consumer.CloseAsync);

        async Task ReadRecords(RecordProcessor<TKey, TValue> processor, CancellationToken stopping)
        {
            await foreach (var record in consumer.ConsumeAsync(_options.Topics, stopping).ConfigureAwait(false))
                await processor.Process(record).ConfigureAwait(false);
        }

        Task ReadInParallel(RecordProcessor<TKey, TValue> processor, CancellationToken stopping)
        {
            consumer.Subscribe(_options.Topics);
            return consumer.ProcessAsync(
                (record, _) => processor.ProcessInParallel(record),
                _options.Parallelism,
                stopping
            );
        }

        async Task ReadBatches(RecordProcessor<TKey, TValue> processor, CancellationToken stopping)
        {
            consumer.Subscribe(_options.Topics);
            var size = _options.MaxBatchSize ?? DefaultBatchSize;
            var wait = _options.MaxBatchWait ?? DefaultBatchWait;
            await foreach (var batch in consumer.ConsumeBatchesAsync(size, wait, stopping).ConfigureAwait(false))
                await processor.ProcessBatch(batch).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Creates a further member of the group, which reads the retry topics. The application's rebalance callbacks are
    /// not called for it.
    /// </summary>
    private Member CreateRetryConsumer(IKafkaClient client)
    {
        var consumer = client.CreateConsumer<TKey, TValue>(handler.GroupId, options =>
        {
            Configure(options);
            options.OnPartitionsAssigned = options.OnPartitionsRevoked = options.OnPartitionsLost = null;
            // Start at the earliest offset, so that no retry is skipped. A static member needs its own instance ID, or
            // it would fence the main consumer.
            options.OverrideFinalOptions = effective =>
                effective with
                {
                    AutoCommit = true,
                    AutoOffsetReset = AutoOffsetReset.Earliest,
                    GroupInstanceId = effective.GroupInstanceId is { } id ? $"{id}-retry" : null,
                };
        });
        var reader = new RetryTopicReader<TKey, TValue>(consumer, handler, _time);
        return new Member(consumer, reader.Run, consumer.CloseAsync);
    }

    private void CreateQueueMembers(IKafkaClient client)
    {
        var worker = new QueueWorker<TKey, TValue>(services, client, handler, _time, _log);
        for (var count = 0; count < _options.MaxConcurrency; count++)
        {
            var consumer = worker.AddConsumer(Configure);
            _members.Add(
                new(consumer, (processor, stopping) => worker.Run(consumer, processor, stopping), consumer.CloseAsync)
            );
        }
    }

    /// <summary>
    /// One member of the group: a consumer, the loop that reads its records until the service stops, and the method
    /// that closes it.
    /// </summary>
    private sealed record Member(
        IAsyncDisposable Consumer,
        Func<RecordProcessor<TKey, TValue>, CancellationToken, Task> Read,
        Func<CancellationToken, Task> Close
    )
    {
        public Task FirstFetch => (Consumer as KafkaShareConsumer<TKey, TValue>)?.FirstFetch ?? Task.CompletedTask;
    }
}
