namespace Ottla.Broker.Coordination.Streams;

/// <summary>
/// Moves a streams group member one step towards its target: it revokes tasks first, then gets those that are free. It
/// has no side effects.
/// </summary>
internal static class TaskReconciliation
{
    /// <summary>Returns the member's next state, or the same instance if nothing changes.</summary>
    /// <param name="group">The group, which tracks the holders of each task.</param>
    /// <param name="member">The member with its current assignment.</param>
    /// <param name="storedMemberId">
    /// The ID under which the group has stored the member. It differs from the member's ID only if a static member
    /// rejoins.
    /// </param>
    /// <param name="targetEpoch">The epoch of the target assignment.</param>
    /// <param name="target">The member's tasks in the target assignment.</param>
    /// <param name="owned">
    /// The tasks that the member reports. Null if the request omits them, in which case it is assumed to still have
    /// all.
    /// </param>
    public static StreamsMember ComputeNextState(
        StreamsGroup group,
        StreamsMember member,
        string storedMemberId,
        int targetEpoch,
        TaskSet target,
        TaskSet? owned
    )
    {
        if (member.IsReconciledTo(targetEpoch))
            return member;
        if (member.State == StreamsMemberState.UnrevokedTasks && StillOwns(member.PendingRevocation))
            return member;
        var kept = member.Assigned.Tasks.Where(target.Contains).ToList();
        var revoked = new TaskSet(member.Assigned.Tasks.Where(task => !target.Contains(task)));
        if (!revoked.IsEmpty && StillOwns(revoked))
        {
            return member with
            {
                PreviousEpoch = member.Epoch,
                // The epoch advances only after the revocation, except that a joining member must not stay at epoch 0.
                Epoch = member.Epoch > 0 ? member.Epoch : targetEpoch,
                State = StreamsMemberState.UnrevokedTasks,
                Assigned = new(kept),
                PendingRevocation = revoked,
            };
        }

        // The member takes the new tasks that are free, and waits for those that another member still holds.
        // An active task remembers the epoch in which it was assigned, against which its offset commits are validated.
        var hasUnreleased = false;
        List<AssignedTask> acquired = [];
        foreach (var added in target.Tasks.Where(task => !member.Assigned.Contains(task)))
        {
            if (IsHeldByAnother(added))
                hasUnreleased = true;
            else
                acquired.Add(added.Role == TaskRole.Active ? added with { Epoch = targetEpoch } : added);
        }
        var next = member with
        {
            PreviousEpoch = member.Epoch,
            Epoch = targetEpoch,
            State = hasUnreleased ? StreamsMemberState.UnreleasedTasks : StreamsMemberState.Stable,
            Assigned = new([.. kept, .. acquired]),
            PendingRevocation = TaskSet.Empty,
        };
        return next.HasSameAssignmentAs(member) ? member : next;

        bool StillOwns(TaskSet tasks) => owned is null || tasks.Tasks.Any(owned.Contains);

        // A task can be active in only one member. Members of one process also share a state directory, so there a
        // holder in any role blocks the task.
        bool IsHeldByAnother(AssignedTask task)
        {
            foreach (var (holder, role) in group.HoldersOf(task.Id))
            {
                if (holder.Id == storedMemberId)
                    continue;

                var areBothActive = role == TaskRole.Active && task.Role == TaskRole.Active;
                if (areBothActive || holder.ProcessId == member.ProcessId)
                    return true;
            }

            return false;
        }
    }
}
