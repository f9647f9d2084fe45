using System.Globalization;
using System.Text;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>One run of <see cref="DeadLetterAdmin.Redrive"/>, with its two consumers and its producer.</summary>
/// <remarks>
/// It reads up to the end offsets from its start, so a record that fails again meanwhile is not sent back twice. Anyone who can write to
/// the dead-letter topic can forge a letter, so only partitions that the group consumes are read and written.
/// </remarks>
internal sealed class DeadLetterRedrive(AdminClient admin, ClientOptions client, NetworkPlatform platform, string group, RedriveOptions options)
    : IAsyncDisposable
{
    private const long Latest = -1;
    private const long Earliest = -2;
    private const int PollMs = 200;
    private const int SkipReasonsMax = 10;

    private static readonly ConsumerOptions _reading = new()
    {
        AutoCommit = false,
        AllowAutoCreateTopics = false,
        AutoOffsetReset = AutoOffsetReset.Earliest,
    };

    private readonly Consumer _letters = new(client, _reading, platform);
    private readonly Consumer _originals = new(client, _reading, platform);
    private readonly Producer _producer = new(client, new ProducerOptions(), platform);
    private readonly List<string> _skipReasons = [];
    private IReadOnlyDictionary<TopicPartition, FoundOffset> _queueEnds = new Dictionary<TopicPartition, FoundOffset>();

    /// <summary>The records of the last read from a queue: letters of neighboring records are usually neighbors too.</summary>
    private IReadOnlyList<ConsumedRecord> _lastRead = [];
    private long _sent;
    private long _skipped;

    public async Task<RedriveResult> Run(string topic, CancellationToken cancellation)
    {
        var queues = await admin.ShareGroups.Offsets(group, cancellation).ConfigureAwait(false);
        _queueEnds = await Offsets(queues.Keys, Latest, cancellation).ConfigureAwait(false);
        var described = (await admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false))[0];
        BrokerException.ThrowIf(described.Error, $"Cannot read the dead-letter topic {topic}: {described.Error.UsualMessage()}");
        var partitions = described.Partitions.Select(partition => new TopicPartition(topic, partition.Index)).ToList();
        var starts = await Offsets(partitions, Earliest, cancellation).ConfigureAwait(false);
        var ends = await Offsets(partitions, Latest, cancellation).ConfigureAwait(false);
        var progress = await admin.Groups.Offsets(DeadLetterAdmin.ProgressGroupOf(group), cancellation).ConfigureAwait(false);
        foreach (var partition in partitions)
        {
            var from = !options.FromBeginning && progress.TryGetValue(partition, out var done) ? done.Offset : Offset.Zero;
            await Run(partition, Offset.Max(from, starts[partition].Offset), ends[partition].Offset, cancellation).ConfigureAwait(false);
        }

        return new(_sent, _skipped, _skipReasons);
    }

    public async ValueTask DisposeAsync()
    {
        await _producer.DisposeAsync().ConfigureAwait(false);
        await _originals.DisposeAsync().ConfigureAwait(false);
        await _letters.DisposeAsync().ConfigureAwait(false);
    }

    private static string? Header(ConsumedRecord letter, string name) =>
        Array.FindLast(letter.Headers, header => header.Key == name).Value is { } value ? Encoding.UTF8.GetString(value) : null;

    private static bool AreEqual(ReadOnlyMemory<byte>? left, ReadOnlyMemory<byte>? right) =>
        left is { } bytes ? right is { } others && bytes.Span.SequenceEqual(others.Span) : right is null;

    private async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> Offsets(
        IEnumerable<TopicPartition> partitions, long timestamp, CancellationToken cancellation)
    {
        var found = await admin.ListOffsets(partitions.ToDictionary(static at => at, _ => timestamp), cancellation: cancellation).ConfigureAwait(false);
        foreach (var (partition, offset) in found) BrokerException.ThrowIf(offset.Error, $"{partition}: {offset.Error.UsualMessage()}");
        return found;
    }

    private async Task Run(TopicPartition partition, Offset next, Offset end, CancellationToken cancellation)
    {
        _letters.Assign(new Dictionary<TopicPartition, StartAt?> { [partition] = StartAt.At(next) });
        while (next < end && _sent + _skipped < options.MaxRecords)
        {
            List<Task<Delivery>> deliveries = [];
            var letters = await Poll(_letters, partition, end, cancellation).ConfigureAwait(false);
            next = letters.Count == 0 ? end : next;
            foreach (var letter in letters)
            {
                if (_sent + _skipped >= options.MaxRecords) break;
                next = Offset.Min(end, letter.Offset + 1);
                if (letter.Offset >= end || Header(letter, DeadLetters.GroupHeader) != group) continue;
                if (await Restore(letter, cancellation).ConfigureAwait(false) is not { } record) continue;
                _sent++;
                if (!options.IsDryRun) deliveries.Add(await _producer.Enqueue(record, cancellation).ConfigureAwait(false));
            }

            if (options.IsDryRun) continue;
            await Task.WhenAll(deliveries).WaitAsync(cancellation).ConfigureAwait(false);
            await admin.Groups.AlterOffsets(
                DeadLetterAdmin.ProgressGroupOf(group), new Dictionary<TopicPartition, Offset> { [partition] = next }, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The next records of a partition; none if there are no more before <paramref name="end"/>.</summary>
    private async Task<IReadOnlyList<ConsumedRecord>> Poll(Consumer consumer, TopicPartition partition, Offset end, CancellationToken cancellation)
    {
        var deadline = Deadline.In(platform.Time, client.ApiTimeoutMs);
        while (!(consumer.Position(partition) >= end))
        {
            if (deadline.Passed) throw new BrokerException(ErrorCode.RequestTimedOut, $"Cannot read {partition} within {client.ApiTimeoutMs} ms.");
            if (await consumer.Poll(PollMs, cancellation).ConfigureAwait(false) is { Count: > 0 } records) return [.. records];
        }

        return [];
    }

    /// <summary>The record to send back for a letter; null if it is skipped.</summary>
    private async Task<ProducerRecord?> Restore(ConsumedRecord letter, CancellationToken cancellation)
    {
        if (Header(letter, DeadLetters.TopicHeader) is not { } topic
            || !int.TryParse(Header(letter, DeadLetters.PartitionHeader), CultureInfo.InvariantCulture, out var index)
            || !long.TryParse(Header(letter, DeadLetters.OffsetHeader), NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
            return Skip(letter, "its headers do not name a record");
        var queue = new TopicPartition(topic, index);
        if (!_queueEnds.TryGetValue(queue, out var end)) return Skip(letter, $"the group does not consume {queue}");
        var original = offset < end.Offset.Value ? await Read(queue, new(offset), cancellation).ConfigureAwait(false) : null;

        // If the copy differs, the topic was created again and the offset belongs to another record.
        var hasCopy = letter.Key is not null || letter.Value is not null;
        if (hasCopy && (original is null || !AreEqual(original.Key, letter.Key) || !AreEqual(original.Value, letter.Value))) original = letter;
        if (original is null) return Skip(letter, $"offset {offset} of {queue} was deleted, and the letter has no copy of it");
        return new ProducerRecord(topic)
        {
            Partition = index,
            Key = original.Key,
            Value = original.Value,
            Headers = Array.FindAll(original.Headers, static header => !header.Key.StartsWith(DeadLetters.HeaderPrefix, StringComparison.Ordinal)),
        };
    }

    private async Task<ConsumedRecord?> Read(TopicPartition queue, Offset offset, CancellationToken cancellation)
    {
        if (Find() is { } known) return known;
        _originals.Assign(new Dictionary<TopicPartition, StartAt?> { [queue] = StartAt.At(offset) });
        _originals.Seek(queue, StartAt.At(offset));
        _lastRead = await Poll(_originals, queue, offset + 1, cancellation).ConfigureAwait(false);
        return Find();

        ConsumedRecord? Find() =>
            _lastRead.FirstOrDefault(record => record.Offset == offset && record.Partition == queue.Partition && record.Topic == queue.Topic);
    }

    private ProducerRecord? Skip(ConsumedRecord letter, string reason)
    {
        if (_skipped++ < SkipReasonsMax) _skipReasons.Add($"{letter.Topic}-{letter.Partition} offset {letter.Offset}: {reason}");
        return null;
    }
}
