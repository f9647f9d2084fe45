using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using HelperCall = Ottla.Testing.ClusterHealth.HelperCall;

namespace Ottla.Testing;

/// <summary>Writes and reads records for a test. Reading sees what a <c>read_committed</c> consumer sees.</summary>
internal sealed class RecordOperations(EmbeddedCluster cluster, HelperClients clients, TopicOperations topics)
{
    private const long LatestTimestamp = -1;
    private const long EarliestTimestamp = -2;
    private const int PollMs = 20;

    /// <summary>How many records a timeout message shows, and how many characters of each.</summary>
    private const int ShownRecords = 5,
        ShownChars = 200;

    public async Task<List<EmbeddedRecord>> Produce(HelperCall call, IReadOnlyList<EmbeddedRecord> records)
    {
        foreach (var topic in records.Select(record => record.Topic).Distinct())
            await topics.CreateIfMissing(call, topic).ConfigureAwait(false);
        var written = new List<EmbeddedRecord>();
        call.DescribeLastState = () =>
            $"{written.Count} of {records.Count} record(s) acknowledged, and {cluster.DescribeNodes()}";
        var deliveries = new List<Task<Delivery>>();
        foreach (var record in records)
            deliveries.Add(await clients.Producer.Enqueue(ToProducerRecord(record), call.Token).ConfigureAwait(false));
        for (var i = 0; i < records.Count; i++)
        {
            var delivery = await deliveries[i].WaitAsync(call.Token).ConfigureAwait(false);
            written.Add(
                records[i] with
                {
                    Partition = delivery.Partition,
                    Offset = delivery.Offset.Value,
                    Timestamp = RecordTime.From(delivery.TimestampMs),
                }
            );
        }

        return written;
    }

    public async Task<List<EmbeddedRecord>> ReadAll(HelperCall call, string topic)
    {
        var records = new List<EmbeddedRecord>();
        var ranges = await ReadableRanges(call, topic).ConfigureAwait(false);
        await Read(call, ranges, records, int.MaxValue).ConfigureAwait(false);
        return Sorted(records);
    }

    public async Task<List<EmbeddedRecord>> WaitForRecords(HelperCall call, string topic, int count)
    {
        var records = new List<EmbeddedRecord>();
        var readUpTo = new Dictionary<TopicPartition, Offset>();
        await call.Until(async ValueTask<string?> () =>
            {
                var existingTopics = (await topics.NewestImage(call).ConfigureAwait(false)).Topics;
                if (existingTopics.Find(topic) is null)
                    return $"the topic does not exist. {TopicOperations.Describe(existingTopics)}";
                var ranges = await ReadableRanges(call, topic, readUpTo).ConfigureAwait(false);
                await Read(call, ranges, records, int.MaxValue).ConfigureAwait(false);
                foreach (var range in ranges)
                    readUpTo[range.Partition] = range.End;
                // Null ends the wait. Any text describes the state for the timeout message.
                return records.Count >= count ? null : DescribeLastRecords(records);
            })
            .ConfigureAwait(false);
        return Sorted(records);
    }

    private static string DescribeLastRecords(List<EmbeddedRecord> records)
    {
        var last = records
            .TakeLast(ShownRecords)
            .Select(record => record.ToString())
            .Select(text => text[..Math.Min(text.Length, ShownChars)]);
        return $"{records.Count} record(s), ending with [{string.Join(", ", last)}]";
    }

    /// <summary>The readable offsets of each partition of a topic.</summary>
    /// <param name="from">Offsets to start at instead of the partitions' oldest.</param>
    public async Task<List<OffsetRange>> ReadableRanges(
        HelperCall call,
        string topic,
        IReadOnlyDictionary<TopicPartition, Offset>? from = null
    )
    {
        var count = (await topics.RequireTopic(call, topic).ConfigureAwait(false)).PartitionCount;
        var partitions = Enumerable.Range(0, count).Select(number => new TopicPartition(topic, number)).ToList();
        var starts = await ListOffsets(call, partitions, EarliestTimestamp).ConfigureAwait(false);
        var ends = await ListOffsets(call, partitions, LatestTimestamp).ConfigureAwait(false);
        return partitions.ConvertAll(partition =>
        {
            var requestedStart = from?.GetValueOrDefault(partition) ?? Offset.Zero;
            return new OffsetRange(partition, Offset.Max(starts[partition], requestedStart), ends[partition]);
        });
    }

    /// <summary>
    /// Adds the records of the ranges to a list, and stops early once it has <paramref name="stopAtCount"/>.
    /// </summary>
    public async Task Read(HelperCall call, List<OffsetRange> ranges, List<EmbeddedRecord> records, int stopAtCount)
    {
        var ends = ranges.Where(range => range.Length > 0).ToDictionary(range => range.Partition, range => range.End);
        if (ends.Count == 0)
            return;
        var consumer = clients.NewConsumer();
        await using var disposing = consumer.ConfigureAwait(false);
        consumer.Assign(
            ranges
                .Where(range => range.Length > 0)
                .ToDictionary(range => range.Partition, range => (StartAt?)StartAt.At(range.Start))
        );
        bool HasReachedAllEnds() => ends.All(end => consumer.Position(end.Key) >= end.Value);
        while (records.Count < stopAtCount && !HasReachedAllEnds())
        {
            foreach (var record in await consumer.Poll(PollMs, call.Token).ConfigureAwait(false))
            {
                if (record.Offset < ends[new TopicPartition(record.Topic, record.Partition)])
                    records.Add(FromConsumedRecord(record));
            }
        }
    }

    /// <summary>The sort is stable, so the records of each partition stay in offset order.</summary>
    private static List<EmbeddedRecord> Sorted(List<EmbeddedRecord> records) =>
        [.. records.OrderBy(record => record.Partition)];

    private static EmbeddedRecord FromConsumedRecord(ConsumedRecord record) =>
        new(record.Topic)
        {
            Partition = record.Partition,
            Offset = record.Offset.Value,
            Timestamp = RecordTime.From(record.TimestampMs),
            KeyBytes = record.Key?.ToArray(),
            ValueBytes = record.Value?.ToArray(),
            HeaderBytes = [.. record.Headers.Select(header => KeyValuePair.Create(header.Key, header.Value))],
        };

    private ProducerRecord ToProducerRecord(EmbeddedRecord record)
    {
        var timestamp = record.Timestamp == default ? cluster.Clock.GetUtcNow() : record.Timestamp;
        return new(record.Topic)
        {
            Partition = record.Partition < 0 ? null : record.Partition,
            Key = record.KeyBytes,
            Value = record.ValueBytes,
            Headers = [.. record.HeaderBytes.Select(header => new RecordHeader(header.Key, header.Value))],
            TimestampMs = timestamp.ToUnixTimeMilliseconds(),
        };
    }

    private async Task<Dictionary<TopicPartition, Offset>> ListOffsets(
        HelperCall call,
        List<TopicPartition> partitions,
        long timestamp
    )
    {
        var timestamps = partitions.ToDictionary(partition => partition, _ => timestamp);
        var found = await clients
            .Admin.ListOffsets(timestamps, IsolationLevel.ReadCommitted, call.Token)
            .ConfigureAwait(false);
        foreach (var (partition, offset) in found)
            BrokerException.ThrowIf(offset.Error, $"{partition}: {offset.Error.ProtocolName()}");
        return found.ToDictionary(entry => entry.Key, entry => entry.Value.Offset);
    }
}

/// <summary>
/// Offsets of a partition from <paramref name="Start"/> up to, but not including, <paramref name="End"/>.
/// </summary>
internal sealed record OffsetRange(TopicPartition Partition, Offset Start, Offset End)
{
    public long Length => Math.Max(0, End - Start);
}
