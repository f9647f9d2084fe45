using Ottla.Protocol.Primitives;

namespace Ottla.Log.Directories;

/// <summary>The directories that AlterReplicaLogDirs has requested for logs that do not exist yet.</summary>
/// <remarks>
/// Thread-safe. Some requests are never used, because their partition is never assigned to this node. There are
/// therefore two generations of requests, and the older one is dropped when the newer one is full.
/// </remarks>
internal sealed class PreferredDirectories
{
    /// <summary>Holds about 40,000 requests, which is more than one reassignment adds to a node.</summary>
    private const int GenerationBytesMax = 4 << 20;

    /// <summary>The memory of one request, without the characters of its topic's name.</summary>
    private const int RequestBytes = 64;

    private readonly Lock _lock = new();
    private Dictionary<TopicPartition, LogDirectory> _newer = [];
    private Dictionary<TopicPartition, LogDirectory> _older = [];
    private int _newerBytes;

    public void Set(TopicPartition partition, LogDirectory directory)
    {
        lock (_lock)
        {
            if (_newerBytes >= GenerationBytesMax)
                (_older, _newer, _newerBytes) = (_newer, [], 0);

            _older.Remove(partition);
            if (!_newer.ContainsKey(partition))
                _newerBytes += BytesOf(partition);
            _newer[partition] = directory;
        }
    }

    /// <summary>Removes and returns the directory that was requested for a partition, if any.</summary>
    public LogDirectory? Take(TopicPartition partition)
    {
        lock (_lock)
        {
            if (_newer.Remove(partition, out var directory))
                _newerBytes -= BytesOf(partition);
            else
                _older.Remove(partition, out directory);
            return directory;
        }
    }

    private static int BytesOf(TopicPartition partition) => RequestBytes + sizeof(char) * partition.Topic.Length;
}
