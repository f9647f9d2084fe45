namespace Ottla.Runtime.Capacity;

/// <summary>
/// The part of a coordinator topic, such as `__consumer_offsets`, that one broker leads. It decides how much of the
/// default limits the broker may use, because the rest is reserved for a failover.
/// </summary>
internal struct CoordinatorShare
{
    private int _hostedPartitions;
    private int _ledPartitions;
    private int _replicas;

    /// <summary>
    /// A broker that leads few partitions still gets the even share, 1 / replication factor, because a single partition
    /// can hold a large group.
    /// </summary>
    public readonly double Fraction
    {
        get
        {
            if (_hostedPartitions == 0)
                return 1;

            var ledShare = (double)_ledPartitions / _hostedPartitions;
            var evenShare = (double)_hostedPartitions / _replicas;
            return Math.Max(ledShare, evenShare);
        }
    }

    /// <summary>Counts a partition of which the broker has a replica.</summary>
    public void Add(int replicationFactor, bool isLeader)
    {
        _hostedPartitions++;
        _replicas += replicationFactor;
        if (isLeader)
            _ledPartitions++;
    }
}
