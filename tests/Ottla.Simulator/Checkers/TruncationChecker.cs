using System.Runtime.CompilerServices;
using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Log.Checkpoints;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Checkers;

/// <summary>
/// Checks that a follower truncates only what diverges from its leader, and keeps their common prefix (KIP-101).
/// </summary>
internal sealed class TruncationChecker(IReadOnlyList<ClusterNode> nodes)
{
    private readonly ConditionalWeakTable<PartitionLog, KnownLog> _known = [];

    /// <summary>Returns a violation since the last check of this replica, or null.</summary>
    public string? Check(ClusterNode node, Partition partition, PartitionRegistration registration, PartitionLog log)
    {
        var end = log.LogEndOffset.Value;
        _known.TryGetValue(log, out var before);
        if (before is not null && before.End == end && ReferenceEquals(before.Epochs, log.EpochStarts))
            return null;
        _known.AddOrUpdate(log, new KnownLog(end, log.EpochStarts, HasUnfinishedCopy(log)));
        if (before is null || before.End <= end || partition.IsLeader || !registration.HasLeader)
            return null;
        var leader = nodes[registration.Leader - 1].Server?.Partitions.Find(partition.Name);
        if (leader is not { IsLeader: true, Log: { } leaderLog } || leader.LeaderEpoch != registration.LeaderEpoch)
            return null;

        // An incomplete replica copies the log again if the leader has removed tombstones that it might need.
        if (
            !registration.Isr.Contains(node.Id)
            && leaderLog.State.TombstoneRemovalsOrNull?.MayLackTombstonesFrom(before.End) == true
        )
            return null;
        // A new leader may lack the rest of a compacted copy, which then starts over (CompactedCopyGuard).
        if (before.HasUnfinishedCopy && !registration.ReliesOn(node.Id))
            return null;
        var common = CommonEndOffset(
            before.Epochs,
            leaderLog.EpochStarts,
            Math.Min(before.End, leaderLog.LogEndOffset.Value)
        );
        return common <= end
            ? null
            : $"{node.Process!.Name} truncated {partition.Name} to offset {end}, although it matched its leader, node {registration.Leader}, up to {common}";
    }

    private static bool HasUnfinishedCopy(PartitionLog log) =>
        log.State.TombstoneRemovalsOrNull?.Copy?.CompleteAt > log.LogEndOffset;

    /// <summary>The offset up to which two logs have the same leader epochs.</summary>
    private static long CommonEndOffset(IReadOnlyList<EpochStart> one, IReadOnlyList<EpochStart> other, long end)
    {
        if (one.Count == 0 || other.Count == 0)
            return 0;
        // One of the logs has deleted the earlier offsets.
        var from = Math.Max(one[0].StartOffset.Value, other[0].StartOffset.Value);
        foreach (
            var at in one.Concat(other).Select(start => Math.Max(from, start.StartOffset.Value)).Distinct().Order()
        )
        {
            if (EpochAt(one, at) != EpochAt(other, at))
                return Math.Min(at, end);
        }

        return end;
    }

    private static LeaderEpoch EpochAt(IReadOnlyList<EpochStart> epochs, long offset) =>
        epochs.Last(start => start.StartOffset.Value <= offset).Epoch;

    private sealed record KnownLog(long End, IReadOnlyList<EpochStart> Epochs, bool HasUnfinishedCopy);
}
