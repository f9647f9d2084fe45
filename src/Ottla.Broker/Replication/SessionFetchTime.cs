namespace Ottla.Broker.Replication;

/// <summary>
/// The time of the last fetch in a follower's fetch session, on the clock of <see cref="ReplicaContext.NowMs"/>. A
/// follower omits caught-up partitions from its incremental fetches, so the leader uses this as their last fetch time
/// when it checks for lagging replicas.
/// </summary>
internal sealed class SessionFetchTime
{
    private long _lastMs = FollowerState.NeverMs;

    public long LastMs
    {
        get => Volatile.Read(ref _lastMs);
        set => Volatile.Write(ref _lastMs, value);
    }
}
