using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Log.Directories;

/// <summary>Indexes a node's logs by topic name and topic id, and tracks those in offline directories.</summary>
/// <remarks>
/// Lookups take no lock. Changes hold <see cref="HostedDirectories.LogSetLock"/>, except for a directory failure, which
/// must not wait for a lock.
/// </remarks>
internal sealed class HostedLogs
{
    private readonly SharedTable<TopicPartition, HostedLog> _byName = new(new StablePartitionHash());
    private readonly SharedTable<(Uuid TopicId, int Partition), HostedLog> _byId = new();
    private readonly SharedTable<TopicPartition, LogDirectory> _offline = new();

    public int Count => _byName.Count;

    /// <summary>The current logs of all online directories. The order is deterministic across processes.</summary>
    public IEnumerable<HostedLog> All
    {
        get
        {
            foreach (var (_, hosted) in _byName)
                yield return hosted;
        }
    }

    public HostedLog? Find(TopicPartition partition) => _byName.GetValueOrDefault(partition);

    public HostedLog? Find(Uuid topicId, int partition) => _byId.GetValueOrDefault((topicId, partition));

    public bool IsOffline(TopicPartition partition) => _offline.ContainsKey(partition);

    public void ForgetOffline(TopicPartition partition) => _offline.TryRemove(partition, out _);

    public void Register(HostedLog hosted)
    {
        var partition = hosted.Partition;
        var added = _byName.TryAdd(partition, hosted);
        Invariant.That(added);
        IndexByTopicId(hosted);
        hosted.Directory.AdjustPartitionCount(+1);

        // The directory's high watermark checkpoint must be rewritten to include this log.
        hosted.Directory.NeedsHighWatermarkCheckpoint = true;
        // The directory can fail concurrently, and its failure handling may have missed this log.
        if (!hosted.Directory.IsOnline)
            MarkOffline(hosted);
    }

    public void Unregister(HostedLog hosted)
    {
        if (TryRemove(hosted))
            DetachFromDirectory(hosted);
    }

    /// <summary>
    /// Removes a log from the lookups, and returns false if it was not there. This first half of
    /// <see cref="Unregister"/> does not need the log's writer lock, so a deletion can take effect even while a stalled
    /// disk blocks that lock.
    /// </summary>
    public bool TryRemove(HostedLog hosted)
    {
        if (!_byName.TryRemove(KeyValuePair.Create(hosted.Partition, hosted)))
            return false;
        _byId.TryRemove((hosted.TopicId, hosted.Partition.Partition), out _);
        return true;
    }

    /// <summary>
    /// The second half of <see cref="Unregister"/>. The caller must hold the writer lock, so that the log stays in its
    /// directory.
    /// </summary>
    public static void DetachFromDirectory(HostedLog hosted)
    {
        hosted.Directory.AdjustPartitionCount(-1);
        hosted.Directory.MarkLogRemoved(hosted.Partition);
    }

    /// <summary>Adds a log to the lookup by topic ID, unless the log has no topic ID yet.</summary>
    public void IndexByTopicId(HostedLog hosted)
    {
        if (!hosted.TopicId.IsZero)
            _byId[(hosted.TopicId, hosted.Partition.Partition)] = hosted;
    }

    public void MarkOffline(HostedLog hosted)
    {
        _offline[hosted.Partition] = hosted.Directory;
        _byName.TryRemove(KeyValuePair.Create(hosted.Partition, hosted));
        _byId.TryRemove((hosted.TopicId, hosted.Partition.Partition), out _);
    }
}
