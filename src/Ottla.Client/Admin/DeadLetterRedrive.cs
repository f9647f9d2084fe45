using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>
/// One run of <see cref="DeadLetterAdmin.Redrive"/>, which appends the records that a group failed to process to their
/// original partitions again.
/// </summary>
/// <remarks>
/// A dead letter is a record in the group's dead-letter topic. Its headers name the partition and offset of the
/// original record. For each letter, the run:
/// <list type="number">
/// <item>takes the record from the letter's copy, or reads it from its original offset;</item>
/// <item>produces it to its original partition ("sends it back");</item>
/// <item>commits its progress as the offsets of a separate consumer group, from which the next run continues.</item>
/// </list>
/// It reads only up to the end offsets that it found when it started, so a record that fails again meanwhile is not
/// sent back twice. Any writer of the dead-letter topic can forge a letter, so originals are read and written only in
/// topics that the group consumes.
/// <para>
/// A record may fit into its topic only when compressed. Records are first sent uncompressed, and one that is too large
/// for that is sent with zstd by a second producer. If it is still too large, it is skipped.
/// </para>
/// </remarks>
internal sealed class DeadLetterRedrive(
    AdminClient admin,
    ClientOptions clientOptions,
    NetworkPlatform platform,
    string group,
    RedriveOptions options
) : IAsyncDisposable
{
    private const long LatestTimestamp = -1;
    private const long EarliestTimestamp = -2;
    private const int PollMs = 200;
    private const int SkipReasonsMax = 10;

    /// <summary>
    /// A record above this size may have to be resent with compression. The run waits for its delivery before it sends
    /// the next record, so that such a resend does not change the order.
    /// </summary>
    private const int PipelinedBytesMax = 64 << 10;

    private static readonly ConsumerOptions _consumerOptions = new()
    {
        AutoCommit = false,
        AllowAutoCreateTopics = false,
        AutoOffsetReset = AutoOffsetReset.Earliest,
    };

    private readonly Consumer _letterConsumer = new(clientOptions, _consumerOptions, platform);

    /// <summary>
    /// Reads the original records. It skips a batch that cannot be decoded, so that one such record does not block the
    /// later letters.
    /// </summary>
    private readonly Consumer _originalConsumer = new(
        clientOptions,
        _consumerOptions with
        {
            OnUnreadableBatch = static _ => { },
        },
        platform
    );
    private readonly Producer _producer = new(
        clientOptions,
        new ProducerOptions { MaxRequestSizeBytes = HostedDeadLetters.UncompressedBytesMax },
        platform
    );
    private readonly List<string> _skipReasons = [];

    /// <summary>The partitions that the group consumes, with their end offsets at the start of the run.</summary>
    private Dictionary<TopicPartition, FoundOffset> _consumedEndOffsets = [];

    /// <summary>Kept because consecutive letters usually refer to the same topic.</summary>
    private TopicDescription? _lastDescribedOrigin;

    /// <summary>
    /// The records of the last read from an original partition. They are kept because consecutive letters usually refer
    /// to neighboring records.
    /// </summary>
    private IReadOnlyList<ConsumedRecord> _cachedOriginals = [];
    private Producer? _compressingProducer;
    private long _sentCount;
    private long _skippedCount;

    private bool HasReachedMaxRecords => _sentCount + _skippedCount >= options.MaxRecords;

    public async Task<RedriveResult> Run(
        string topic,
        IEnumerable<TopicPartition> consumedPartitions,
        CancellationToken cancellation
    )
    {
        _consumedEndOffsets = await ListOffsetsOrThrow(consumedPartitions, LatestTimestamp, cancellation)
            .ConfigureAwait(false);
        var described = (await admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false))[0];
        BrokerException.ThrowIf(
            described.Error,
            $"Cannot read the dead-letter topic {topic}: {described.Error.UsualMessageOrName()}"
        );
        var partitions = described.Partitions.Select(partition => new TopicPartition(topic, partition.Index)).ToList();
        var starts = await ListOffsetsOrThrow(partitions, EarliestTimestamp, cancellation).ConfigureAwait(false);
        var ends = await ListOffsetsOrThrow(partitions, LatestTimestamp, cancellation).ConfigureAwait(false);
        var progress = await admin
            .Groups.Offsets(DeadLetterAdmin.ProgressGroupOf(group), cancellation)
            .ConfigureAwait(false);
        foreach (var partition in partitions)
        {
            var from = Offset.Zero;
            if (!options.FromBeginning && progress.TryGetValue(partition, out var committed))
                from = committed.Offset;
            await RedrivePartition(
                    partition,
                    Offset.Max(from, starts[partition].Offset),
                    ends[partition].Offset,
                    cancellation
                )
                .ConfigureAwait(false);
        }

        return new RedriveResult(_sentCount, _skippedCount, _skipReasons);
    }

    public async ValueTask DisposeAsync()
    {
        await _producer.DisposeAsync().ConfigureAwait(false);
        if (_compressingProducer is not null)
            await _compressingProducer.DisposeAsync().ConfigureAwait(false);
        await _originalConsumer.DisposeAsync().ConfigureAwait(false);
        await _letterConsumer.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<Dictionary<TopicPartition, FoundOffset>> ListOffsetsOrThrow(
        IEnumerable<TopicPartition> partitions,
        long timestamp,
        CancellationToken cancellation
    )
    {
        var found = await admin
            .ListOffsets(
                partitions.ToDictionary(static topicPartition => topicPartition, _ => timestamp),
                cancellation: cancellation
            )
            .ConfigureAwait(false);
        foreach (var (partition, offset) in found)
            BrokerException.ThrowIf(offset.Error, $"Cannot read {partition}: {offset.Error.UsualMessageOrName()}");
        return found.ToDictionary();
    }

    /// <summary>
    /// Sends back the letters of one dead-letter partition from <paramref name="next"/> up to <paramref name="end"/>,
    /// and commits the progress after each poll.
    /// </summary>
    private async Task RedrivePartition(
        TopicPartition partition,
        Offset next,
        Offset end,
        CancellationToken cancellation
    )
    {
        _letterConsumer.Assign(new Dictionary<TopicPartition, StartAt?> { [partition] = StartAt.At(next) });
        while (next < end && !HasReachedMaxRecords)
        {
            List<PendingSend> pendingSends = [];
            var letters = await Poll(_letterConsumer, partition, end, cancellation).ConfigureAwait(false);
            // The remaining offsets hold no records, for example because they are transaction markers.
            if (letters.Count == 0)
                next = end;
            foreach (var letter in letters)
            {
                if (HasReachedMaxRecords)
                    break;
                next = Offset.Min(end, letter.Offset + 1);
                // Skip letters that were written after this run began, and those of other groups.
                var deadLetter = letter.Offset < end ? DeadLetter.Of(letter, group) : null;
                if (deadLetter is null)
                    continue;
                var record = await BuildRecordOrStop(deadLetter, pendingSends).ConfigureAwait(false);
                if (record is null)
                    continue;
                _sentCount++;
                if (!options.IsDryRun)
                    await SendBack(letter, record, pendingSends, cancellation).ConfigureAwait(false);
            }

            await Commit(next, pendingSends).ConfigureAwait(false);
        }

        // Progress up to a letter that stops the run is kept, so that the next run does not repeat the earlier ones.
        async Task<ProducerRecord?> BuildRecordOrStop(DeadLetter letter, List<PendingSend> pendingSends)
        {
            try
            {
                return await BuildRecordToResend(letter, cancellation).ConfigureAwait(false);
            }
            catch (BrokerException)
            {
                await Commit(letter.Record.Offset, pendingSends).ConfigureAwait(false);
                throw;
            }
        }

        async Task Commit(Offset progress, List<PendingSend> pendingSends)
        {
            if (options.IsDryRun)
                return;

            // Commit only after the deliveries, so that an interrupted run may repeat records but loses none.
            await AwaitDeliveries(pendingSends, cancellation).ConfigureAwait(false);
            await admin
                .Groups.AlterOffsets(
                    DeadLetterAdmin.ProgressGroupOf(group),
                    new Dictionary<TopicPartition, Offset> { [partition] = progress },
                    cancellation
                )
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Queues a record in the producer and adds it to the pending sends. A record that needs compression is left for
    /// <see cref="AwaitDeliveries"/> to send.
    /// </summary>
    private async Task SendBack(
        ConsumedRecord letter,
        ProducerRecord record,
        List<PendingSend> pendingSends,
        CancellationToken cancellation
    )
    {
        var fitsUncompressed = record.SizeBytes <= HostedDeadLetters.UncompressedBytesMax;
        Task? delivery = null;
        if (fitsUncompressed)
            delivery = await _producer.Enqueue(record, cancellation).ConfigureAwait(false);

        pendingSends.Add(new PendingSend(letter, record, delivery));
        if (record.SizeBytes > PipelinedBytesMax)
            await AwaitDeliveries(pendingSends, cancellation).ConfigureAwait(false);
    }

    /// <summary>Waits for the deliveries, compresses the records that were too large, and empties the list.</summary>
    private async Task AwaitDeliveries(List<PendingSend> pendingSends, CancellationToken cancellation)
    {
        foreach (var (letter, record, delivery) in pendingSends)
        {
            if (delivery is not null && await WasDelivered(delivery).ConfigureAwait(false))
                continue;
            _compressingProducer ??= new Producer(
                clientOptions,
                new ProducerOptions { MaxRequestSizeBytes = int.MaxValue, Compression = CompressionType.Zstd },
                platform
            );
            var compressedDelivery = await _compressingProducer.Enqueue(record, cancellation).ConfigureAwait(false);
            if (await WasDelivered(compressedDelivery).ConfigureAwait(false))
                continue;
            // It was counted as sent when it was queued.
            _sentCount--;
            Skip(letter, $"the record exceeds the max.message.bytes of {record.Topic}");
        }

        pendingSends.Clear();

        // Returns true if the record was delivered, and false if it was rejected as too large.
        async Task<bool> WasDelivered(Task delivery)
        {
            try
            {
                await delivery.WaitAsync(cancellation).ConfigureAwait(false);
                return true;
            }
            catch (BrokerException refused) when (refused.IsTooLarge)
            {
                return false;
            }
        }
    }

    /// <summary>The next records of a partition; none if there are no more before <paramref name="end"/>.</summary>
    private async Task<IReadOnlyList<ConsumedRecord>> Poll(
        Consumer consumer,
        TopicPartition partition,
        Offset end,
        CancellationToken cancellation
    )
    {
        var deadline = Deadline.In(platform.Time, clientOptions.ApiTimeoutMs);
        while (!HasReachedEnd())
        {
            if (deadline.Passed)
                throw new BrokerException(
                    ErrorCode.RequestTimedOut,
                    $"Cannot read {partition} within {clientOptions.ApiTimeoutMs} ms."
                );
            if (await consumer.Poll(PollMs, cancellation).ConfigureAwait(false) is { Count: > 0 } records)
                return [.. records];
        }

        return [];

        // The position is null until the consumer has resolved it.
        bool HasReachedEnd() => consumer.Position(partition) is { } position && position >= end;
    }

    /// <summary>The record to send back for a letter; null if it is skipped.</summary>
    private async Task<ProducerRecord?> BuildRecordToResend(DeadLetter letter, CancellationToken cancellation)
    {
        if (letter.Origin() is not { } origin)
            return Skip(letter.Record, "its headers do not name a record");

        var (originPartition, offset) = origin;
        if (await FindConsumedEnd(letter.Record, originPartition, cancellation).ConfigureAwait(false) is not { } end)
            return Skip(letter.Record, $"the group does not consume {originPartition}");
        // A complete letter has the original's key, value and headers, so the original is not needed.
        var shouldReadOriginal = !letter.HasCompleteCopy && offset < end;
        var found = shouldReadOriginal
            ? await ReadOriginal(originPartition, offset, cancellation).ConfigureAwait(false)
            : null;
        return letter.BuildRecordToResend(originPartition, found)
            ?? Skip(
                letter.Record,
                $"offset {offset} of {originPartition} was deleted or cannot be decoded, and the letter has no copy of it"
            );
    }

    /// <summary>Returns the end offset of a letter's partition, or null if the group does not consume it.</summary>
    /// <exception cref="BrokerException">The user may not describe the topic, so that is unknown.</exception>
    private async Task<Offset?> FindConsumedEnd(
        ConsumedRecord letter,
        TopicPartition origin,
        CancellationToken cancellation
    )
    {
        if (_consumedEndOffsets.TryGetValue(origin, out var known))
            return known.Offset;

        // A group's offsets omit the topics that the user may not describe. A request by name reveals those.
        if (_lastDescribedOrigin?.Name != origin.Topic)
        {
            var topics = await admin.DescribeTopics([origin.Topic], cancellation: cancellation).ConfigureAwait(false);
            _lastDescribedOrigin = topics[0];
        }

        var topic = _lastDescribedOrigin;
        if (topic.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException)
            return null;
        BrokerException.ThrowIf(
            topic.Error,
            $"Cannot describe topic {topic.Name} ({topic.Error.ProtocolName()}), so the redrive stopped at offset "
                + $"{letter.Offset} of {letter.Topic}-{letter.Partition}. To skip that letter, reset group "
                + $"{DeadLetterAdmin.ProgressGroupOf(group)} to offset {letter.Offset + 1} in that partition."
        );

        // A consumer may have written a letter before its first commit in that partition.
        var isConsumedTopic = _consumedEndOffsets.Keys.Any(partition => partition.Topic == origin.Topic);
        if (!isConsumedTopic || !topic.Partitions.Any(partition => partition.Index == origin.Partition))
            return null;
        var ends = await ListOffsetsOrThrow([origin], LatestTimestamp, cancellation).ConfigureAwait(false);
        _consumedEndOffsets[origin] = ends[origin];
        return ends[origin].Offset;
    }

    /// <summary>Returns the record at an offset, or null if it was deleted or cannot be decoded.</summary>
    private async Task<ConsumedRecord?> ReadOriginal(
        TopicPartition originPartition,
        Offset offset,
        CancellationToken cancellation
    )
    {
        if (FindCachedOriginal() is { } known)
            return known;
        _originalConsumer.Assign(new Dictionary<TopicPartition, StartAt?> { [originPartition] = StartAt.At(offset) });
        _originalConsumer.Seek(originPartition, StartAt.At(offset));
        _cachedOriginals = await Poll(_originalConsumer, originPartition, offset + 1, cancellation)
            .ConfigureAwait(false);
        return FindCachedOriginal();

        ConsumedRecord? FindCachedOriginal() =>
            _cachedOriginals.FirstOrDefault(record =>
                record.Offset == offset
                && record.Partition == originPartition.Partition
                && record.Topic == originPartition.Topic
            );
    }

    /// <summary>Counts a skipped letter and records the reason. Always returns null.</summary>
    private ProducerRecord? Skip(ConsumedRecord letter, string reason)
    {
        if (_skippedCount < SkipReasonsMax)
            _skipReasons.Add($"{letter.Topic}-{letter.Partition} offset {letter.Offset}: {reason}");
        _skippedCount++;
        return null;
    }

    /// <summary>A record that was sent back, or still has to be, and whose delivery has not been awaited yet.</summary>
    /// <param name="Delivery">Null if the record is too large to be sent without compression.</param>
    private sealed record PendingSend(ConsumedRecord Letter, ProducerRecord Record, Task? Delivery);
}
