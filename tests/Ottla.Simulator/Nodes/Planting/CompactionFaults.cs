using Ottla.Broker.Replication;

namespace Ottla.Simulator.Nodes.Planting;

/// <summary>The planted faults of the removal of tombstones and markers.</summary>
internal static class CompactionFaults
{
    public static bool Remove(ref bool __result)
    {
        __result = true;
        return false;
    }

    public static void Append(ref FollowerAppendDecision __result) => __result = FollowerAppendDecision.Append;
}
