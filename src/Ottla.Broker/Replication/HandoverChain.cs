using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>What a replica remembers from an election through the hand-overs that follow it.</summary>
/// <remarks>
/// <see cref="LogStanding"/> drops it when a leader serves, or when the partition has none. Only the partition's
/// comparisons change it, and they never overlap.
/// </remarks>
/// <param name="startedMs">When this replica first took part in a comparison of this chain.</param>
internal sealed class HandoverChain(long startedMs)
{
    /// <summary>The leader epoch of the first hand-over to each replica.</summary>
    private Dictionary<int, LeaderEpoch>? _handovers;

    public long StartedMs => startedMs;

    public void RecordHandover(int successor, LeaderEpoch epoch) => (_handovers ??= []).TryAdd(successor, epoch);

    public void ForgetHandover(int successor) => _handovers?.Remove(successor);

    /// <summary>The replicas that have not kept the partition, since this replica has been elected again.</summary>
    public int[] SuccessorsBefore(LeaderEpoch epoch) =>
        _handovers is null ? [] : [.. _handovers.Where(entry => entry.Value < epoch).Select(entry => entry.Key)];
}
