using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>Confirms that a broker still leads a partition, without writing anything. Any thread.</summary>
/// <remarks>
/// A deposed leader may not know yet that it was replaced. To rule that out, the leader starts a numbered check: it
/// responds to its followers' waiting fetches at once, and waits for the next fetch of each ISR member. A new leader
/// would come from the ISR, and would no longer fetch from this broker. This needs no protocol change, so it also works
/// with Kafka's followers.
/// </remarks>
internal sealed class LeadershipChecks(Partition partition, ReplicaContext context)
{
    /// <summary>
    /// The callers that wait for a check. Check numbers only rise, so they take the place of offsets here.
    /// </summary>
    private readonly OffsetWaits _confirmations = new();

    /// <summary>
    /// Completes once it is certain that no other broker was leader at the time of the call, or with
    /// NOT_LEADER_OR_FOLLOWER. It waits for the same replicas as an append.
    /// </summary>
    public Task<ErrorCode> Confirm(LeaderEpoch expectedEpoch)
    {
        if (partition.Hosted is not { } hosted)
            return OffsetWaits.NotLeader;
        // Check before taking the writer lock too, so that a deposed leader does not wait for that lock.
        var error = partition.CheckLeader(expectedEpoch);
        if (error != ErrorCode.None)
            return Task.FromResult(error);
        Task<ErrorCode> confirmed;
        lock (hosted.Writer)
        {
            error = partition.CheckLeader(expectedEpoch);
            if (error != ErrorCode.None)
                return Task.FromResult(error);
            if (partition.Leader.IsSoleReplica)
                return OffsetWaits.Completed;
            if (partition.Leader.IsrState is not { } isrState)
                return OffsetWaits.NotLeader;
            if (partition.Leader.IsUnderMinIsr)
                return Task.FromResult(ErrorCode.NotEnoughReplicas);
            lock (isrState)
            {
                // Each leader epoch has its own ISR state, so a different instance means that this leadership has
                // ended.
                if (partition.Leader.IsrState != isrState)
                    return OffsetWaits.NotLeader;
                var checkNumber = isrState.BeginLeadershipCheck(context.NowMs);
                confirmed = _confirmations.WaitUntil(new Offset(checkNumber));
                // If the leader is the only ISR member, the check is confirmed already.
                CompleteConfirmed(isrState);
            }
        }

        // Make the followers' waiting fetches return, so that the followers send new ones.
        partition.WaitingFetches.Wake(FetchSignal.LogEnd);
        return confirmed;
    }

    /// <summary>
    /// Counts a follower's fetch toward the pending checks. Returns true if the fetch must get an immediate response,
    /// because a check waits for the follower's next fetch.
    /// </summary>
    /// <param name="isFirstRead">
    /// A waiting fetch is read again each time it wakes, and only its first read counts.
    /// </param>
    public bool RecordFetchForCheck(int broker, bool isFirstRead)
    {
        if (partition.Leader.IsrState is not { LeadershipCheckCount: > 0 } isrState)
            return false;
        lock (isrState)
        {
            if (partition.Leader.IsrState != isrState)
                return false;
            var isAwaited = isrState.RecordFetchForCheck(broker, isFirstRead, context.NowMs);
            CompleteConfirmed(isrState);
            return isAwaited;
        }
    }

    public void FailAll() => _confirmations.FailAll(ErrorCode.NotLeaderOrFollower);

    /// <summary>
    /// Completes the callers whose checks all ISR members have confirmed. The caller must hold the lock on
    /// <paramref name="isrState"/>.
    /// </summary>
    public void CompleteConfirmed(InSyncReplicas isrState)
    {
        if (_confirmations.IsEmpty)
            return;
        var lastConfirmedCheck = isrState.LastConfirmedCheck(partition.Topic.Policy.MinInsyncReplicas);
        _confirmations.CompleteUpTo(new Offset(lastConfirmedCheck), ErrorCode.None);
    }
}
