using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime;
using Ottla.Tiering;
using Ottla.Tiering.Segments;

namespace Ottla.Cli.Tools.RemoteStorage;

/// <summary>Reads and writes `__remote_log_metadata` as an ordinary client.</summary>
internal sealed class MetadataTopicClient(
    AdminClient admin,
    int partitionCount,
    Dictionary<string, string> properties,
    CliContext context
)
{
    private const string TopicName = TieringHost.MetadataTopicName;
    private const long LatestTimestamp = -1;
    private const long EarliestTimestamp = -2;
    private const int PollMs = 500;
    private const int IdleMsMax = 60_000;

    public static async Task<MetadataTopicClient> Open(
        AdminClient admin,
        Dictionary<string, string> properties,
        CliContext context
    )
    {
        var topic = (await admin.DescribeTopics([TopicName], cancellation: context.Cancelled))[0];
        if (topic.Error == ErrorCode.UnknownTopicOrPartition)
            throw new ToolException(
                $"{TopicName} does not exist. A broker creates it within remote.log.manager.task.interval.ms; retry then."
            );
        if (topic.Error != ErrorCode.None)
            throw new ToolException($"Cannot describe {TopicName}: {topic.Error.ProtocolName()}.");
        if (topic.Partitions.FirstOrDefault(static partition => partition.Leader < 0) is { } offline)
        {
            throw new ToolException(
                $"{TopicName}-{offline.Index} has no leader. "
                    + $"Start one of its brokers ({string.Join(", ", offline.Replicas)}), with an empty disk if the old one is lost. "
                    + "If it still has no leader then, run "
                    + "ottla leader-election --bootstrap-server HOST:PORT --election-type unclean for it."
            );
        }

        return new(admin, topic.Partitions.Count, properties, context);
    }

    /// <summary>
    /// Reads the topic up to its current end offsets, and returns the remote segments that its records describe.
    /// </summary>
    public async Task<SegmentCatalog> Read()
    {
        var starts = await ListOffsets(EarliestTimestamp);
        var ends = await ListOffsets(LatestTimestamp);
        var unread = ends.Keys.Where(partition => starts[partition].Offset < ends[partition].Offset).ToList();
        var settings = new Dictionary<string, string>(properties)
        {
            ["auto.offset.reset"] = "none",
            ["enable.auto.commit"] = "false",
        };
        await using var consumer = Clients.CreateConsumer(settings, context);
        consumer.Assign(
            unread.ToDictionary(
                static partition => partition,
                StartAt? (partition) => StartAt.At(starts[partition].Offset)
            )
        );
        var catalog = new SegmentCatalog();
        var lastRecordAtMs = context.Time.MonotonicMs();
        while (unread.Count > 0)
        {
            var records = await consumer.Poll(PollMs, context.Cancelled);
            foreach (var record in records)
                Replay(catalog, record);
            unread.RemoveAll(partition => consumer.Position(partition) >= ends[partition].Offset);
            if (records.Count > 0)
                lastRecordAtMs = context.Time.MonotonicMs();
            if (context.Time.MonotonicMs() - lastRecordAtMs > IdleMsMax)
                throw new ToolException($"Timed out while reading {TopicName}.");
        }

        return catalog;
    }

    /// <summary>
    /// Writes the two records that a broker writes when it copies a segment to remote storage: the segment's metadata,
    /// and its state change to COPY_SEGMENT_FINISHED.
    /// </summary>
    public async Task Write(IEnumerable<RemoteSegment> segments)
    {
        try
        {
            await Produce(segments);
        }
        catch (BrokerException failed) when (failed.Code.IsDenial())
        {
            throw new ToolException(
                $"Cannot write to {TopicName}: {failed.Code.ProtocolName()}. Run this as a user with Write on that topic."
            );
        }
    }

    private async Task Produce(IEnumerable<RemoteSegment> segments)
    {
        await using var producer = Clients.CreateProducer(
            new(properties) { ["acks"] = "all", ["enable.idempotence"] = "true" },
            context
        );
        var deliveries = new List<Task>();
        foreach (var segment in segments)
        {
            var partition = SegmentRecords.MetadataPartition(segment.Partition, partitionCount);
            var finished = SegmentRecords.EncodeStateChange(
                segment,
                SegmentState.CopyFinished,
                new(segment.BrokerId),
                segment.StartedMs
            );
            byte[][] values = [SegmentRecords.EncodeSegment(segment), finished];
            foreach (var value in values)
            {
                var record = new ProducerRecord(TopicName) { Partition = partition, Value = value };
                var delivery = await producer.Enqueue(record, context.Cancelled);
                deliveries.Add(delivery);
            }
        }

        await producer.Flush(context.Cancelled);
        await Task.WhenAll(deliveries);
    }

    private void Replay(SegmentCatalog catalog, ConsumedRecord record)
    {
        try
        {
            if (record.Value is { } value)
                catalog.Replay(value);
        }
        catch (MalformedMessageException)
        {
            context.Warn($"{TopicName} has invalid records, which brokers ignore too");
        }
        catch (UnsupportedVersionException unsupported)
        {
            throw new ToolException($"{TopicName} has a record of a later Kafka version: {unsupported.Message}");
        }
    }

    private async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> ListOffsets(long timestamp)
    {
        var requested = Enumerable
            .Range(0, partitionCount)
            .ToDictionary(static index => new TopicPartition(TopicName, index), _ => timestamp);
        var offsets = await admin.ListOffsets(requested, cancellation: context.Cancelled);
        foreach (var (partition, found) in offsets)
        {
            if (found.Error != ErrorCode.None)
                throw new ToolException($"Cannot read {partition}: {found.Error.ProtocolName()}.");
        }

        return offsets;
    }
}
