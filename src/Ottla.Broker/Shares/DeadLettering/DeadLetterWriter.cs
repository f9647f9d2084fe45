using Microsoft.Extensions.Logging;
using Ottla.Broker.Cluster;
using Ottla.Broker.Configs;
using Ottla.Broker.Replication;
using Ottla.Broker.Shares.InFlight;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;
using Ottla.Coordination.ShareState;
using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Logging;

namespace Ottla.Broker.Shares.DeadLettering;

/// <summary>The outcome of one attempt to write dead letters.</summary>
/// <param name="LastOffset">The last offset that is done. Null if the attempt must be repeated.</param>
/// <param name="Problem">Why the dead-letter topic has not taken the letters, or null.</param>
internal readonly record struct DeadLetterAttempt(long? LastOffset, string? Problem = null);

/// <summary>
/// Writes records that were rejected or reached the delivery limit to their share group's dead-letter topic (KIP-1191),
/// at least once.
/// </summary>
/// <remarks>
/// Any thread that may read the disk. Every failure leaves the records waiting, and their share partition tries again.
/// Kafka skips them if the topic is misconfigured, which loses jobs that the group wanted to keep.
/// </remarks>
/// <param name="finder">Finds a dead-letter partition that this broker leads.</param>
/// <param name="cluster">Topics and their configs.</param>
/// <param name="settings">The broker's configs.</param>
/// <param name="links">Connections to the brokers that lead other dead-letter partitions.</param>
/// <param name="createTopic">Creates a topic.</param>
/// <param name="counters">Counts written letters, failed attempts and skipped records.</param>
/// <param name="time">Clock and timers.</param>
/// <param name="log">For skipped and delayed letters.</param>
internal sealed partial class DeadLetterWriter(
    PartitionFinder finder,
    PublishedMetadata cluster,
    DynamicSettings settings,
    BrokerLinks links,
    Func<CreateTopicsRequest.CreatableTopic, Task<CreateTopicsResponse.CreatableTopicResult>> createTopic,
    ShareCounters counters,
    TimeProvider time,
    ILogger log
)
{
    private const int ProduceTimeoutMs = 10_000;

    /// <summary>The maximum number of ranges in one attempt, so that a log line can name them all.</summary>
    private const int RangesMax = 200;

    private readonly SparseLog _delayWarningLimiter = new(time, TimeSpan.FromSeconds(30));

    /// <summary>Writes the records at the start of the ranges, as many as fit into one batch.</summary>
    public async Task<DeadLetterAttempt> Write(
        SharePartitionKey key,
        Partition source,
        List<InFlightRange> ranges,
        ShareGroupSettings groupSettings
    )
    {
        ranges = ranges[..Math.Min(ranges.Count, RangesMax)];
        var name = groupSettings.DeadLetterTopic;
        if (name.Length == 0)
            return SkipAndLog(key, source, ranges);

        var config = settings.Current.Config;
        var topic = cluster.Image.Topics.Find(name);
        var topicConfigs = cluster.Image.Configs.Of(new(ConfigResourceType.Topic, name));
        if (WhyUnusable(name, topicExists: topic is not null, topicConfigs, config) is { } unusableReason)
            return KeepAndLog(key, source, name, unusableReason);
        if (topic is null)
            return await CreateDeadLetterTopic(key, source, name).ConfigureAwait(false);

        var bytesMax = config.TopicValueOf("max.message.bytes", topicConfigs).AsInt();
        if (await Build(key, source, ranges, groupSettings, bytesMax).ConfigureAwait(false) is not { } built)
            return default;
        var (batch, count, lastOffset) = built;
        // There are no letters if the offsets have no records, as with transaction markers.
        var error = ErrorCode.None;
        if (count > 0)
            error = await Produce(topic, key.Partition % topic.PartitionCount, batch).ConfigureAwait(false);
        if (error == ErrorCode.None)
        {
            counters.AddDeadLetters(count);
            return new DeadLetterAttempt(lastOffset);
        }

        return KeepAndLog(key, source, name, DescribeRefusal(error));
    }

    private static string DescribeRefusal(ErrorCode error)
    {
        var remedy = error switch
        {
            ErrorCode.InvalidRecord => ". If it is compacted, set its cleanup.policy=delete",
            ErrorCode.MessageTooLarge => ". Raise its max.message.bytes",
            ErrorCode.InvalidTimestamp => ". Correct the brokers' clocks",
            ErrorCode.PolicyViolation => ". It is read-only while a mirror or a restore fills it",
            _ => "",
        };
        return $"the write fails with {error.ProtocolName()}{remedy}";
    }

    /// <summary>Returns why the configs do not allow this dead-letter topic, or null if they do.</summary>
    private static string? WhyUnusable(
        string name,
        bool topicExists,
        IReadOnlyDictionary<string, string> topicConfigs,
        EffectiveConfig config
    )
    {
        bool? isEnabledOnTopic = topicExists
            ? config.TopicValueOf(DeadLetters.EnableConfig, topicConfigs).AsBoolean()
            : null;
        var requiredPrefix = config.ValueOf(DeadLetters.PrefixConfig).AsText() ?? "";
        var mayAutoCreate = config.ValueOf(DeadLetters.AutoCreateConfig).AsBoolean();
        return DeadLetters.WhyUnusable(name, isEnabledOnTopic, requiredPrefix, mayAutoCreate);
    }

    /// <summary>
    /// Builds the next batch of letters, with the last source offset that it covers. Returns null if the source log
    /// cannot be read now, so that the write is retried.
    /// </summary>
    private async Task<(byte[] Batch, int Count, long LastSourceOffset)?> Build(
        SharePartitionKey key,
        Partition source,
        List<InFlightRange> ranges,
        ShareGroupSettings groupSettings,
        int bytesMax
    )
    {
        if (source.Log is not { } sourceLog)
            return null;
        var reader = new SourceBatchReader(source, sourceLog);
        using var memory = await sourceLog
            .BorrowForDecompression(reader.DecompressedBytesMax, MemoryUse.DeadLetters, CancellationToken.None)
            .ConfigureAwait(false);

        // The partition may have been deleted during the wait.
        if (source.Log != sourceLog)
            return null;
        using var letters = new DeadLetterBatch(
            key,
            reader,
            groupSettings,
            bytesMax,
            time.GetUtcNow().ToUnixTimeMilliseconds()
        );
        try
        {
            letters.Add(ranges);
            if (letters.LastProcessedOffset < ranges[0].First)
                return null;
            return (letters.Count == 0 ? [] : letters.Build(), letters.Count, letters.LastProcessedOffset);
        }
        catch (IOException fault)
        {
            source.ReportStorageFailure(sourceLog, fault, "reading dead letters");
            return null;
        }
    }

    /// <summary>Creates the dead-letter topic, but writes nothing yet.</summary>
    private async Task<DeadLetterAttempt> CreateDeadLetterTopic(SharePartitionKey key, Partition source, string name)
    {
        var created = await createTopic(
                new()
                {
                    Name = name,
                    NumPartitions = -1,
                    ReplicationFactor = -1,
                    Configs = [new() { Name = DeadLetters.EnableConfig, Value = "true" }],
                }
            )
            .ConfigureAwait(false);
        if (created.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists)
            return default;
        var why = created.ErrorMessage?.TrimEnd('.') ?? created.ErrorCode.ProtocolName();
        return KeepAndLog(key, source, name, $"it cannot be created: {why}");
    }

    private async Task<ErrorCode> Produce(TopicImage topic, int index, byte[] batch)
    {
        if (topic.Partition(index) is not { HasLeader: true, Leader: var leader })
            return ErrorCode.LeaderNotAvailable;
        if (leader == cluster.Self.Value)
            return await AppendLocally(topic.Name, index, batch).ConfigureAwait(false);
        if (links.GetLink(new BrokerId(leader)) is not { } link)
            return ErrorCode.LeaderNotAvailable;
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = ProduceTimeoutMs,
            TopicData =
            [
                new()
                {
                    Name = topic.Name,
                    TopicId = topic.Id,
                    PartitionData = [new() { Index = index, Records = new(batch) }],
                },
            ],
        };
        // Wait longer than the request's own timeout, so that the leader can report that timeout.
        using var response = await link.Send(NodeApis.Produce, request, 2 * ProduceTimeoutMs).ConfigureAwait(false);
        return response.HasMessage && response.Message.Responses is [{ PartitionResponses: [var result] }]
            ? result.ErrorCode
            : ErrorCode.NetworkException;
    }

    private async Task<ErrorCode> AppendLocally(string topic, int index, byte[] batch)
    {
        if (finder.Find(topic, index) is not { } partition)
            return ErrorCode.NotLeaderOrFollower;
        using var prepared = PreparedBatch.From(
            batch,
            partition.Topic.Policy,
            time.GetUtcNow().ToUnixTimeMilliseconds()
        );
        if (!prepared.Validation.IsValid)
            return prepared.Validation.Error;
        PendingBatch[] pending = [prepared.BatchToAppend];
        var appended = partition.Append(pending, wantsAllReplicas: true);
        if (appended.Error != ErrorCode.None)
            return appended.Error;
        if (pending[0].Error != ErrorCode.None)
            return pending[0].Error;

        // No timeout: the wait ends with the leadership, and writing again before that would only add duplicates.
        return await appended.Committed.ConfigureAwait(false);
    }

    private DeadLetterAttempt KeepAndLog(SharePartitionKey key, Partition source, string topic, string problem)
    {
        counters.AddDeadLetterFailure();
        if (_delayWarningLimiter.MaySay(out var suppressed))
            LogDelayed(log, Quote.Of(key.Group), source.Name, Quote.Of(topic), problem, suppressed);
        return new DeadLetterAttempt(LastOffset: null, problem);
    }

    /// <summary>Gives up the records that were still waiting when the group's dead-letter topic was unset.</summary>
    private DeadLetterAttempt SkipAndLog(SharePartitionKey key, Partition source, List<InFlightRange> ranges)
    {
        counters.AddSkippedDeadLetters(ranges.Sum(static range => range.Size));
        var offsets = string.Join(
            ", ",
            ranges.Select(static range => range.Size == 1 ? $"{range.First}" : $"{range.First}-{range.Last}")
        );
        LogSkipped(log, Quote.Of(key.Group), offsets, source.Name);
        return new DeadLetterAttempt(ranges[^1].Last);
    }

    [LoggerMessage(
        EventId = 1501,
        Level = LogLevel.Warning,
        Message = "Share group {Group} skipped offsets {Offsets} of {Partition} without writing dead letters, because it no longer has a "
            + "dead-letter topic. The records stay in that partition until its retention ends"
    )]
    private static partial void LogSkipped(ILogger logger, string? group, string offsets, TopicPartition partition);

    [LoggerMessage(
        EventId = 1502,
        Level = LogLevel.Warning,
        Message = "Share group {Group} cannot write dead letters of {Partition} to {Topic}: {Problem}. The write is retried while retention keeps the records; "
            + "delivery stops when the in-flight window is full ({Suppressed} similar messages suppressed)"
    )]
    private static partial void LogDelayed(
        ILogger logger,
        string? group,
        TopicPartition partition,
        string? topic,
        string problem,
        int suppressed
    );
}
