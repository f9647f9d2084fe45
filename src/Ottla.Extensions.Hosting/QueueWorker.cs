using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using static Ottla.Extensions.Hosting.HostingLog;

namespace Ottla.Extensions.Hosting;

/// <summary>The share consumers of one hosted handler, and what they do with a failed job. Thread-safe.</summary>
/// <remarks>
/// A stop releases all jobs that the consumers hold, which would drop those in their last delivery. The worker
/// therefore stops by itself only while it holds no such job. Otherwise it keeps the failed job, and retries it. If the
/// application stops it, <see cref="LastDeliverySaver"/> stores a copy.
/// </remarks>
/// <param name="time">The application's clock, which times the retries.</param>
internal sealed class QueueWorker<TKey, TValue>(
    IServiceProvider services,
    IKafkaClient client,
    HostedHandler<TKey, TValue> handler,
    TimeProvider time,
    ILogger log
) : IShareConsumerOwner
{
    private readonly KafkaHandlerOptions<TKey, TValue> _options = handler.Options;
    private readonly PausedGroups _pausedGroups = services.GetClientService<PausedGroups>(handler.ClientKey);
    private readonly ConsumerOutages _outages = services.GetClientService<ConsumerOutages>(handler.ClientKey);

    private readonly LastDeliverySaver _saver = new(
        client,
        handler.GroupId,
        handler.Options.DeadLetterTopic,
        time,
        log
    );

    /// <summary>It is complete before any consumer runs. An application's own consumer types are not in it.</summary>
    private readonly List<KafkaShareConsumer<TKey, TValue>> _consumers = [];

    /// <summary>How many consumers have decided to stop, or are checking whether they may.</summary>
    private int _stoppingCount;

    public bool IsPaused => Volatile.Read(ref _stoppingCount) > 0 || _pausedGroups.IsPaused(handler.GroupId);

    public IKafkaShareConsumer<TKey, TValue> AddConsumer(Action<KafkaConsumerOptions<TKey, TValue>> configure)
    {
        var consumer = client.CreateShareConsumer(handler.GroupId, configure);
        if (consumer is KafkaShareConsumer<TKey, TValue> own)
        {
            own.Owner = this;
            _consumers.Add(own);
        }

        return consumer;
    }

    public Task WaitUntilNoneFetches(CancellationToken cancellation) =>
        Task.WhenAll(_consumers.Select(consumer => consumer.WaitForFetches(cancellation)));

    public Task<bool> TrySave(ConsumedRecord record, CancellationToken cancellation) =>
        _saver.TrySave(record, cancellation);

    public async Task Run(
        IKafkaShareConsumer<TKey, TValue> consumer,
        RecordProcessor<TKey, TValue> processor,
        CancellationToken stopping
    )
    {
        await foreach (var job in consumer.ConsumeAsync(_options.Topics, stopping).ConfigureAwait(false))
        {
            if (_options.DeadLetterTopic is not null)
                await processor.Process(job).ConfigureAwait(false);
            else
                await Process(job, consumer, processor.Runner, stopping).ConfigureAwait(false);
        }
    }

    private async Task Process(
        KafkaRecord<TKey, TValue> job,
        IKafkaShareConsumer<TKey, TValue> consumer,
        HandlerRunner<TKey, TValue> runner,
        CancellationToken stopping
    )
    {
        IDisposable? outage = null;
        try
        {
            for (var round = 1; await runner.HandleRecord(job).ConfigureAwait(false) is { } failure; round++)
            {
                switch (await Decide(job, failure, stopping).ConfigureAwait(false))
                {
                    case FailedJobAction.Release:
                        consumer.Release(job);
                        Log("released for another delivery or for the group's dead-letter topic");
                        return;
                    case FailedJobAction.Reject:
                        consumer.Reject(job);
                        Log("rejected");
                        return;
                    case FailedJobAction.Stop:
                        throw CannotProcessException(job, failure.Error);
                    default:
                        outage ??= _outages.Begin(new(handler.GroupId, job.ToString(), failure.Error));
                        Log(
                            "kept and retried, because a stop could use up a job's last delivery. "
                                + $"Fix the cause, or set the group's config {ShareGroupConfig.DeadLetterTopicName}"
                        );
                        await Task.Delay(_options.OutageDelayAfter(round), time, stopping).ConfigureAwait(false);
                        break;
                }

                void Log(string outcome) =>
                    LogJobFailed(log, failure.Error, handler.GroupId, job.DeliveryCount, job.ToString(), outcome);
            }
        }
        finally
        {
            outage?.Dispose();
        }
    }

    private async Task<FailedJobAction> Decide(
        KafkaRecord<TKey, TValue> job,
        HandlerFailure failure,
        CancellationToken stopping
    )
    {
        var isValid = job.Error is null;
        var isRefusedByApplication = isValid
            ? !failure.IsRetriable
            : _options.ShouldRetry?.Invoke(failure.Error) == false;
        if (isRefusedByApplication)
            return FailedJobAction.Reject;
        if (await TryReadConfig(stopping).ConfigureAwait(false) is not { } config)
            return FailedJobAction.Keep;

        var deliveryCount = job.DeliveryCount ?? 1;
        var action = FailedJobRules.Decide(config, deliveryCount, isValid);
        if (action != FailedJobAction.Stop)
            return action;
        var mayStop =
            !FailedJobRules.IsLastDelivery(config, deliveryCount)
            && await TryBeginStop(config, stopping).ConfigureAwait(false);
        return mayStop ? FailedJobAction.Stop : FailedJobAction.Keep;
    }

    /// <summary>
    /// The config is read for each failure, because it can change. Returns null if no broker responds.
    /// </summary>
    private async Task<ShareGroupConfig?> TryReadConfig(CancellationToken stopping)
    {
        if (client is not KafkaClient kafka)
            return ShareGroupConfig.Unknown;
        try
        {
            return await kafka.ReadShareGroupConfig(handler.GroupId, stopping).ConfigureAwait(false);
        }
        catch (BrokerException)
        {
            return null;
        }
    }

    /// <summary>Ends all fetching, unless a consumer holds a job in its last delivery.</summary>
    private async Task<bool> TryBeginStop(ShareGroupConfig config, CancellationToken stopping)
    {
        Interlocked.Increment(ref _stoppingCount);
        await WaitUntilNoneFetches(stopping).ConfigureAwait(false);
        var counts = await Task.WhenAll(_consumers.Select(consumer => consumer.FindHighestDeliveryCount()))
            .ConfigureAwait(false);
        if (!counts.Any(count => FailedJobRules.IsLastDelivery(config, count)))
            return true;

        var stoppingCount = Interlocked.Decrement(ref _stoppingCount);
        Invariant.That(stoppingCount >= 0);
        return false;
    }

    private InvalidOperationException CannotProcessException(KafkaRecord<TKey, TValue> job, Exception error) =>
        new(
            $"Group {handler.GroupId} cannot process {job} in delivery {job.DeliveryCount}, and stops so that the job is kept. "
                + $"Fix the cause, or set DeadLetterTopic. The group's config {ShareGroupConfig.DeadLetterTopicName} "
                + $"counts too, if the client has the right DescribeConfigs on the group. {error.Message}",
            error
        );
}
