using Ottla.Protocol.Primitives;
using Ottla.Protocol.StorageRecords;
using Ottla.Protocol.Wire;

namespace Ottla.Tiering.Segments;

/// <summary>All remote segments of the cluster: the result of replaying `__remote_log_metadata`. No I/O; thread-safe.</summary>
/// <remarks>A state change that is not allowed is ignored, as in Apache Kafka. So a copy that finishes after its deletion began stays deleted.</remarks>
internal sealed class SegmentCatalog
{
    private readonly Lock _gate = new();
    private readonly Dictionary<PartitionKey, Entry> _partitions = [];

    public int Count { get; private set; }

    public PartitionKey[] Partitions
    {
        get
        {
            lock (_gate) return [.. _partitions.Keys];
        }
    }

    public SegmentList Of(PartitionKey partition)
    {
        lock (_gate) return _partitions.TryGetValue(partition, out var entry) ? entry.Sorted ??= new(entry.Segments.Values) : SegmentList.Empty;
    }

    /// <exception cref="MalformedMessageException">The record is invalid; nothing was changed.</exception>
    /// <exception cref="UnsupportedVersionException">It is from a later version of Kafka.</exception>
    public void Replay(ReadOnlyMemory<byte> value)
    {
        var reader = new MessageReader(value);
        var (type, version) = StoredRecords.ReadMetadataFrame(ref reader);

        // Apache Kafka defines two more types, for partition deletion and for snapshots, and writes neither to the topic.
        if (type == 0) Add(SegmentRecords.Read(RemoteLogSegmentMetadataRecord.Read(ref reader, version)));
        else if (type == 1) Update(RemoteLogSegmentMetadataUpdateRecord.Read(ref reader, version));
        else if (type > 3) throw new MalformedMessageException($"The record type {type} is unknown.");
    }

    private void Add(RemoteSegment segment)
    {
        lock (_gate)
        {
            if (!_partitions.TryGetValue(segment.Partition, out var entry)) _partitions[segment.Partition] = entry = new(segment.Topic);
            if (!entry.Segments.TryAdd(segment.Id, segment.Topic == entry.Topic ? segment with { Topic = entry.Topic } : segment)) return;
            entry.Sorted = null;
            Count++;
        }
    }

    private void Update(RemoteLogSegmentMetadataUpdateRecord update)
    {
        var (id, state) = (update.RemoteLogSegmentId, (SegmentState)update.RemoteLogSegmentState);
        var key = new PartitionKey(id.TopicIdPartition.Id, id.TopicIdPartition.Partition);
        lock (_gate)
        {
            if (!_partitions.TryGetValue(key, out var entry) || !entry.Segments.TryGetValue(id.Id, out var segment)) return;
            switch (segment.State, state)
            {
                case (SegmentState.CopyStarted, SegmentState.CopyFinished):
                case (SegmentState.CopyStarted or SegmentState.CopyFinished, SegmentState.DeleteStarted):
                    entry.Segments[id.Id] = segment with { State = state, CustomMetadata = update.CustomMetadata?.ToArray() ?? segment.CustomMetadata };
                    break;
                case (SegmentState.DeleteStarted, SegmentState.DeleteFinished):
                    entry.Segments.Remove(id.Id);
                    Count--;
                    if (entry.Segments.Count == 0) _partitions.Remove(key);
                    break;
                default:
                    return;
            }

            entry.Sorted = null;
        }
    }

    private sealed class Entry(string topic)
    {
        /// <summary>Shared by the segments, which would otherwise each hold a copy.</summary>
        public string Topic => topic;

        public Dictionary<Uuid, RemoteSegment> Segments { get; } = [];

        /// <summary>Built on first use, so that a replay does not sort after every record.</summary>
        public SegmentList? Sorted { get; set; }
    }
}
