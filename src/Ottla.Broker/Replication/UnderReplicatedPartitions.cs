namespace Ottla.Broker.Replication;

/// <summary>
/// Summarizes the under-replicated partitions that this node leads. Each check builds a new instance.
/// </summary>
internal sealed class UnderReplicatedPartitions
{
    private readonly SortedSet<int> _outOfSyncNodes = [];

    /// <summary>The number of partitions with several replicas that this node leads.</summary>
    public int LeaderCount { get; private set; }

    public int UnderReplicated { get; private set; }

    public int UnderMinIsr { get; private set; }

    /// <summary>An affected partition, preferably one below the minimum ISR.</summary>
    public string Example { get; private set; } = "";

    /// <summary>The nodes that are missing from at least one ISR.</summary>
    public string OutOfSyncNodes => string.Join(", ", _outOfSyncNodes.Select(node => $"node {node}"));

    public void Add(Partition partition)
    {
        if (!partition.IsLeader || partition.Registration is not { Replicas.Length: > 1 } registration)
            return;
        LeaderCount++;
        var isr = partition.Leader.Isr;
        var isUnderMinIsr = isr.Length < registration.MinIsrCap.Apply(partition.Topic.Policy.MinInsyncReplicas);
        // As in the metrics, a replica that a reassignment is still copying is not missing (KIP-352).
        var expectedIsrSize = registration.Replicas.Length - registration.AddingReplicas.Length;
        if (!isUnderMinIsr && isr.Length >= expectedIsrSize)
            return;
        // The example is the first affected partition, until the first one below the minimum ISR replaces it.
        var isBestExample = UnderReplicated == 0 || (isUnderMinIsr && UnderMinIsr == 0);
        if (isBestExample)
            Example = partition.Name.ToString();
        UnderReplicated++;
        if (isUnderMinIsr)
            UnderMinIsr++;
        foreach (var replica in registration.Replicas)
        {
            if (Array.IndexOf(isr, replica) < 0)
                _outOfSyncNodes.Add(replica);
        }
    }

    /// <summary>Whether the counts and the out-of-sync nodes are equal, so that there is nothing new to log.</summary>
    public bool IsSameAs(UnderReplicatedPartitions other) =>
        UnderReplicated == other.UnderReplicated
        && UnderMinIsr == other.UnderMinIsr
        && _outOfSyncNodes.SetEquals(other._outOfSyncNodes);
}
