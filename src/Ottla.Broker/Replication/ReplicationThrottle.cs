using Ottla.Log;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>
/// Limits the replication rate of throttled replicas, on the leader side or the follower side (KIP-73).
/// </summary>
/// <remarks>
/// A response can exceed the remaining budget, which delays the next ones accordingly. A replica that clients wait for
/// is not throttled, but its bytes count against the rate. Thread-safe.
/// </remarks>
/// <param name="budget">Shared by all throttled replicas on this side.</param>
/// <param name="bytesPerSecond">Returns the current rate limit, or <see cref="ByteBudget.Unlimited"/>.</param>
/// <param name="throttledReplicasOf">Selects the topic's list of throttled replicas for this side.</param>
internal sealed class ReplicationThrottle(
    ByteBudget budget,
    Func<long> bytesPerSecond,
    Func<TopicPolicy, ThrottledReplicas> throttledReplicasOf
)
{
    /// <summary>
    /// Keeps a throttled follower from polling in a tight loop. The budget saves up a second's worth, so this does not
    /// lower the rate.
    /// </summary>
    private const int PauseMsMin = 20;

    /// <summary>
    /// A throttle can stop applying at any time, for example when the replica joins the ISR, and clients then wait for
    /// that replica.
    /// </summary>
    private const int PauseMsMax = 500;

    /// <summary>How long to wait before a throttled partition is checked again.</summary>
    public static long PauseMs(long throttleMs) => Math.Clamp(throttleMs, PauseMsMin, PauseMsMax);

    /// <summary>Counts replicated bytes against the rate, if the replica is throttled.</summary>
    /// <param name="partition">The replicated partition.</param>
    /// <param name="owner">The broker to look up in the list: this node, as leader or as follower.</param>
    /// <param name="bytes">The record bytes.</param>
    public void Record(Partition partition, BrokerId owner, int bytes)
    {
        var rate = bytesPerSecond();
        if (rate != ByteBudget.Unlimited && IsListed(partition, owner))
            budget.Spend(bytes, rate);
    }

    /// <summary>Returns how long a replica is throttled, or 0.</summary>
    /// <param name="partition">Its partition.</param>
    /// <param name="owner">The broker to look up in the list.</param>
    /// <param name="follower">The broker that fetches.</param>
    public long GetThrottleMs(Partition partition, BrokerId owner, BrokerId follower)
    {
        var rate = bytesPerSecond();
        var isThrottled = rate != ByteBudget.Unlimited && IsListed(partition, owner) && !IsExempt(partition, follower);
        return isThrottled ? budget.HeldForMs(rate) : 0;
    }

    private bool IsListed(Partition partition, BrokerId owner) =>
        throttledReplicasOf(partition.Topic.Policy).Contains(partition.Name.Partition, owner.Value);

    /// <summary>
    /// An in-sync replica must keep up. Below the minimum ISR, nothing is committed until another replica has caught
    /// up, so only the replicas that a reassignment is adding stay throttled.
    /// </summary>
    private static bool IsExempt(Partition partition, BrokerId follower)
    {
        if (partition.Registration is not { } registration)
            return false;

        // A leader uses its own ISR, which can be ahead of the metadata that a follower uses.
        var isr = partition.IsLeader ? partition.Leader.Isr : registration.Isr;
        if (isr.Contains(follower.Value))
            return true;

        var minIsr = registration.MinIsrCap.Apply(partition.Topic.Policy.MinInsyncReplicas);
        return isr.Length < minIsr && !partition.IsAddingReplica(follower.Value);
    }
}

/// <summary>Both sides' throttles.</summary>
internal sealed record ReplicationThrottles(ReplicationThrottle Leader, ReplicationThrottle Follower);
