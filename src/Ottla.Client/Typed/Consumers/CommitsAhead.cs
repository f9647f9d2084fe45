using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// The offsets that the application has committed beyond its finished records. A commit of the positions leaves such a
/// partition out until its position has caught up, because it would undo the application's commit. Thread-safe.
/// </summary>
internal sealed class CommitsAhead
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TopicPartition, Offset> _offsets = [];

    public void Add(Dictionary<TopicPartition, Offset> committed, Dictionary<TopicPartition, Offset> positions)
    {
        lock (_lock)
        {
            foreach (var (partition, offset) in committed)
            {
                if (positions.TryGetValue(partition, out var position) && offset > position)
                    _offsets[partition] = offset;
                else
                    _offsets.Remove(partition);
            }
        }
    }

    /// <summary>Forgets partitions whose commit has failed, or that were moved by a seek or given up.</summary>
    public void Remove(IEnumerable<TopicPartition> partitions)
    {
        lock (_lock)
        {
            foreach (var partition in partitions)
                _offsets.Remove(partition);
        }
    }

    /// <summary>Removes the positions that are still behind the application's commit.</summary>
    public void ExcludeFrom(Dictionary<TopicPartition, Offset> positions)
    {
        lock (_lock)
        {
            foreach (var (partition, offset) in _offsets.ToList())
            {
                if (positions.TryGetValue(partition, out var position) && position < offset)
                    positions.Remove(partition);
                else
                    _offsets.Remove(partition);
            }
        }
    }
}
