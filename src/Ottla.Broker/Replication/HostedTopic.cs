using Ottla.Broker.Metrics.Recording;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>A topic of which this broker hosts partitions.</summary>
/// <remarks>
/// Changed by the loop that applies metadata; read from any thread.
/// </remarks>
internal sealed class HostedTopic(string name, Uuid id, TopicPolicy policy)
{
    private volatile TopicPolicy _policy = policy;
    private volatile Partition?[] _partitions = [];
    private volatile bool _wasTieringTurnedOff;
    private bool _hasFetchActivity;

    public string Name => name;

    public Uuid Id => id;

    public TopicPolicy Policy => _policy;

    /// <summary>
    /// Whether this broker has seen `remote.storage.enable` change to false, and not back. That change is accepted only
    /// with `remote.log.delete.on.disable`, so it requests the deletion of the remote segments.
    /// </summary>
    public bool WasTieringTurnedOff => _wasTieringTurnedOff;

    /// <summary>The traffic counters of the hosted partitions.</summary>
    public TopicTraffic Traffic { get; } = new();

    /// <summary>Indexed by partition number. An entry is null if this broker does not host that partition.</summary>
    public ReadOnlySpan<Partition?> Partitions => _partitions;

    public Partition? Find(int number)
    {
        var partitions = _partitions;
        return (uint)number < (uint)partitions.Length ? partitions[number] : null;
    }

    /// <summary>Records that a follower of one of the partitions has records to fetch. Any thread.</summary>
    public void NoteFetchActivity()
    {
        if (!Volatile.Read(ref _hasFetchActivity))
            Volatile.Write(ref _hasFetchActivity, true);
    }

    /// <summary>Whether there was fetch activity since the last call. The failure detector skips other topics.</summary>
    public bool TakeFetchActivity() => Interlocked.Exchange(ref _hasFetchActivity, false);

    internal void Add(Partition partition)
    {
        var number = partition.Name.Partition;
        var partitions = _partitions;

        // Copying the array for every partition would take quadratic time in a large topic.
        if (number >= partitions.Length)
            Array.Resize(ref partitions, Math.Max(number + 1, 2 * partitions.Length));

        Invariant.That(partitions[number] is null);
        Volatile.Write(ref partitions[number], partition);
        _partitions = partitions;
    }

    internal void Remove(Partition partition) => _partitions[partition.Name.Partition] = null;

    internal void Apply(TopicPolicy policy)
    {
        if (policy.Log.IsTiered != _policy.Log.IsTiered)
            _wasTieringTurnedOff = !policy.Log.IsTiered;
        _policy = policy;
        foreach (var partition in _partitions)
            partition?.Configure(policy);
    }
}
