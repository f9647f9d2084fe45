using System.Runtime.InteropServices;
using Ottla.Broker.Coordination.Groups;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Coordination.Offsets;

/// <summary>One group's committed offsets.</summary>
/// <remarks>
/// A node can hold millions of offsets, so they are values without references, which a commit overwrites in place. The
/// topic's name is replaced by a number. Most commits have no metadata, so that is kept in a table of its own.
/// </remarks>
internal sealed class CommittedOffsets(TopicNumbers topics)
{
    private readonly ValueTable<PartitionKey, StoredOffset> _offsets = new();
    private Dictionary<PartitionKey, string>? _metadata;

    public int Count => _offsets.Count;

    public IEnumerable<((string Topic, int Partition) Key, OffsetAndMetadata Value)> Entries
    {
        get
        {
            for (var index = 0; index < Count; index++)
            {
                var key = _offsets.KeyAt(index);
                yield return ((topics.NameOf(key.TopicNumber), key.Partition), OffsetAt(index));
            }
        }
    }

    public OffsetAndMetadata? Find(string topic, int partition) =>
        TryFind(topic, partition, out var index) ? OffsetAt(index) : null;

    public void Put(string topic, int partition, in OffsetAndMetadata offset)
    {
        var key = TryFind(topic, partition, out var index)
            ? _offsets.KeyAt(index)
            : new PartitionKey(topics.Hold(topic), partition);
        _offsets.GetOrAdd(key, out _) = new StoredOffset(offset);

        if (offset.Metadata.Length > 0)
            (_metadata ??= [])[key] = offset.Metadata;
        else
            _metadata?.Remove(key);
    }

    /// <summary>Returns the removed offset, or null if there was none.</summary>
    public OffsetAndMetadata? Remove(string topic, int partition)
    {
        if (!TryFind(topic, partition, out var index))
            return null;

        var key = _offsets.KeyAt(index);
        var removed = OffsetAt(index);
        _offsets.RemoveAt(index);
        _metadata?.Remove(key);
        topics.Release(key.TopicNumber);
        return removed;
    }

    private bool TryFind(string topic, int partition, out int index)
    {
        index = -1;
        return topics.TryFind(topic, out var number) && _offsets.TryFind(new(number, partition), out index);
    }

    private OffsetAndMetadata OffsetAt(int index)
    {
        var metadata = _metadata?.GetValueOrDefault(_offsets.KeyAt(index)) ?? "";
        return _offsets.ValueAt(index).WithMetadata(metadata);
    }

    private readonly record struct PartitionKey(int TopicNumber, int Partition);

    /// <summary>An <see cref="OffsetAndMetadata"/> without its metadata. It is packed to leave no padding.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly struct StoredOffset(in OffsetAndMetadata source)
    {
        private readonly LeaderEpoch _leaderEpoch = source.LeaderEpoch;
        private readonly Offset _recordOffset = source.RecordOffset;
        private readonly Offset _offset = source.Offset;
        private readonly long _commitTimestampMs = source.CommitTimestampMs;
        private readonly long _expireTimestampMs = source.ExpireTimestampMs;
        private readonly Uuid _topicId = source.TopicId;
        private readonly OffsetChange _lastChange = source.LastChange;

        public OffsetAndMetadata WithMetadata(string metadata) =>
            new(_recordOffset, _offset, _leaderEpoch, metadata, _commitTimestampMs, _expireTimestampMs, _topicId)
            {
                LastChange = _lastChange,
            };
    }
}
