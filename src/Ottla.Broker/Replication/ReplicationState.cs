namespace Ottla.Broker.Replication;

/// <summary>The replica and ISR counts of a partition.</summary>
/// <param name="Replicas">The assigned replicas, without those being added. 0 if this broker is not the leader.</param>
/// <param name="InSync">The ISR size.</param>
/// <param name="MinIsr">The topic's `min.insync.replicas`, capped for this partition.</param>
internal readonly record struct ReplicationState(int Replicas, int InSync, int MinIsr)
{
    public bool IsUnderReplicated => InSync < Replicas;

    public bool IsUnderMinIsr => InSync < MinIsr;

    public bool IsAtMinIsr => Replicas > 0 && InSync == MinIsr;
}
