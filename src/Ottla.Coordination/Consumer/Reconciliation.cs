namespace Ottla.Broker.Coordination.Consumer;

/// <summary>The next step of a member towards its target: give up, wait, or have (KIP-848). Pure: from what is known to the member as it
/// shall be.</summary>
/// <param name="Member">The member as it is, with its newest subscription.</param>
/// <param name="TargetEpoch">Epoch of the target assignment.</param>
/// <param name="Target">What the member shall have.</param>
/// <param name="SubscribedTopics">Tells of a topic's id whether the member reads it; what it does not read any more it gives up at
/// once.</param>
/// <param name="SubscriptionChanged">The member has just changed what it reads.</param>
/// <param name="OwnerOf">Who has a partition or has yet to give it up; null for nobody.</param>
/// <param name="Owned">What the member says that it has; null when it did not say.</param>
internal sealed record Reconciliation(
    ConsumerMember Member, int TargetEpoch, PartitionSet Target, Func<TopicIdPartition, bool> SubscribedTopics,
    bool SubscriptionChanged, Func<TopicIdPartition, string?> OwnerOf, IEnumerable<TopicIdPartition>? Owned)
{
    /// <summary>Null: the member is in a state that nobody knows and has to join again.</summary>
    public ConsumerMember? Next() => Member.State switch
    {
        MemberState.Stable when Member.Epoch != TargetEpoch => HasItsTarget() ? At(TargetEpoch) : TowardsTarget(Member.Epoch),
        MemberState.Stable => SubscriptionChanged ? WithoutUnsubscribed() : Member,
        MemberState.UnrevokedPartitions when StillOwns(Member.PendingRevocation) => SubscriptionChanged ? WithoutUnsubscribed() : Member,
        MemberState.UnrevokedPartitions or MemberState.UnreleasedPartitions => TowardsTarget(Member.Epoch),
        _ => Owned?.Any() == false ? TowardsTarget(TargetEpoch) : null,
    };

    /// <summary>So it is for most members in most rebalances: their epoch alone changes.</summary>
    private bool HasItsTarget()
    {
        if (!Member.Assigned.Partitions.IsSameAs(Target) || Member.PendingRevocation.Count > 0) return false;
        foreach (var partition in Target)
        {
            if (!SubscribedTopics(partition)) return false;
        }
        return true;
    }

    private ConsumerMember TowardsTarget(int epochWhileRevoking)
    {
        var kept = Member.Assigned.Where(p => Target.Contains(p) && SubscribedTopics(p));
        var revoked = Member.Assigned.Where(p => !kept.Contains(p));
        if (revoked.Count > 0 && StillOwns(revoked)) return Revoking(epochWhileRevoking, kept, revoked);

        var waits = false;
        List<TopicIdPartition> taken = [];
        foreach (var partition in Target)
        {
            if (kept.Contains(partition) || !SubscribedTopics(partition)) continue;
            if (OwnerOf(partition) is { } owner && owner != Member.Id) waits = true;
            else taken.Add(partition);
        }
        return At(TargetEpoch) with
        {
            State = waits ? MemberState.UnreleasedPartitions : MemberState.Stable,
            Assigned = kept.And(Holdings.Of([.. taken], TargetEpoch)),
            PendingRevocation = Holdings.None,
        };
    }

    /// <summary>The target is not there yet, but partitions of topics that the member has left can go.</summary>
    private ConsumerMember WithoutUnsubscribed()
    {
        var left = Member.Assigned.Where(p => !SubscribedTopics(p));
        if (left.Count == 0) return Member;
        var kept = Member.Assigned.Where(SubscribedTopics);
        var revoked = Member.PendingRevocation.And(left);
        return StillOwns(revoked) ? Revoking(Member.Epoch, kept, revoked) : At(Member.Epoch) with { Assigned = kept };
    }

    private ConsumerMember Revoking(int epoch, Holdings kept, Holdings revoked) =>
        At(epoch) with { State = MemberState.UnrevokedPartitions, Assigned = kept, PendingRevocation = revoked };

    private ConsumerMember At(int epoch) => Member with { PreviousEpoch = Member.Epoch, Epoch = epoch };

    /// <summary>A member that does not say what it has, has everything.</summary>
    private bool StillOwns(Holdings partitions) => Owned is null || Owned.Any(partitions.Contains);
}
