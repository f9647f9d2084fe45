using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Client.Consuming;
using static Ottla.Extensions.Hosting.HostingLog;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Copies a job that a stopping queue worker holds in its last delivery, because the broker would drop it. Thread-safe.
/// </summary>
/// <remarks>
/// The copy goes to the worker's dead-letter topic. Without one, it goes to the end of the job's own partition, as a
/// redriven dead letter does. If no copy can be written, the process gets exit code 1.
/// </remarks>
internal sealed class LastDeliverySaver(
    IKafkaClient client,
    string groupId,
    string? deadLetterTopic,
    TimeProvider time,
    ILogger log
)
{
    private readonly Lock _lock = new();

    /// <summary>A worker stops only once, so all its jobs share one request for the config.</summary>
    private Task<ShareGroupConfig>? _config;

    /// <summary>Returns false if the job needs no copy, or if none could be written.</summary>
    public async Task<bool> TrySave(ConsumedRecord source, CancellationToken cancellation)
    {
        if (!await WouldBeDropped(source.DeliveryCount ?? 1, cancellation).ConfigureAwait(false))
            return false;

        var job = new KafkaRecord<object?, object?>(source, key: null, value: null);
        var topic = deadLetterTopic ?? job.Topic;
        try
        {
            await Write(job, topic, cancellation).ConfigureAwait(false);
            LogJobSaved(log, groupId, job.ToString(), topic);
            return true;
        }
        catch (Exception failed)
            when (failed is BrokerException or OperationCanceledException or InvalidOperationException)
        {
            LogJobNotSaved(log, groupId, job.ToString(), topic, failed.Message);
            if (Environment.ExitCode == 0)
                Environment.ExitCode = 1;
            return false;
        }
    }

    private async Task<bool> WouldBeDropped(int deliveryCount, CancellationToken cancellation)
    {
        // An unknown config has the lowest limit, so most stops need no request.
        if (!FailedJobRules.IsLastDelivery(ShareGroupConfig.Unknown, deliveryCount))
            return false;

        Task<ShareGroupConfig> reading;
        lock (_lock)
            reading = _config ??= ReadConfig(cancellation);
        var config = await reading.ConfigureAwait(false);
        return !config.HasDeadLetterTopic && FailedJobRules.IsLastDelivery(config, deliveryCount);
    }

    private async Task<ShareGroupConfig> ReadConfig(CancellationToken cancellation)
    {
        if (client is not KafkaClient kafka)
            return ShareGroupConfig.Unknown;
        try
        {
            return await kafka.ReadShareGroupConfig(groupId, cancellation).ConfigureAwait(false);
        }
        catch (Exception failed)
            when (failed is BrokerException or OperationCanceledException or ObjectDisposedException)
        {
            return ShareGroupConfig.Unknown;
        }
    }

    private async Task Write(KafkaRecord<object?, object?> job, string topic, CancellationToken cancellation)
    {
        var isDeadLetter = deadLetterTopic is not null;
        if (!isDeadLetter && await IsCompacted(topic, cancellation).ConfigureAwait(false))
            throw new InvalidOperationException("The topic is compacted, so the copy could replace a newer value.");

        var cause = new OperationCanceledException("The worker has stopped during the job's last delivery.");
        var writer = new FailedRecordWriter(client, groupId, time, log);
        await using (writer.ConfigureAwait(false))
        {
            var write = writer.Write(topic, job, isFromRetryTopic: false, cause, isDeadLetter, cancellation);
            if (!await write.ConfigureAwait(false))
                throw new InvalidOperationException("The copy is too large for the topic.");
        }
    }

    private async Task<bool> IsCompacted(string topic, CancellationToken cancellation)
    {
        var config = await client.Admin.GetTopicConfigAsync(topic, cancellation).ConfigureAwait(false);
        return config.GetValueOrDefault("cleanup.policy")?.Contains("compact", StringComparison.Ordinal) == true;
    }
}
