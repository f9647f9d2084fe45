using System.Diagnostics.CodeAnalysis;
using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Runs.Applications;

namespace Ottla.Simulator.Nodes.Planting;

/// <summary>The planted faults of the client. Parameters are matched by name.</summary>
[SuppressMessage("Naming", "SA1313", Justification = "A patch finds the result and the fields by these names.")]
internal static class ClientFaults
{
    public static bool Skip() => false;

    public static void No(ref bool __result) => __result = false;

    public static void WhenEmpty(RecordAccumulator __instance, ref Task __result) =>
        __result = Task.WhenAll(__result, __instance.WhenEmpty());

    public static bool TakeAll(DeliveryFailures __instance, ref BrokerException? __result)
    {
        __result = __instance.Take();
        return false;
    }

    public static void BulkFirst(
        LinkedList<PartitionQueue> ____drainOrder,
        Dictionary<TopicPartition, PartitionQueue> ____queues
    )
    {
        ____drainOrder.Clear();
        foreach (
            var queue in ____queues.Values.OrderBy(queue => queue.Partition.Topic != SharedProducerApplication.Bulk)
        )
            ____drainOrder.AddLast(queue);
    }

    public static void NeverServed(PartitionState state) => state.ServedNumber = 0;

    public static void LongWait(ref int __result) => __result = 2 * ClientMachine.ProgressMsMax;

    public static void PauseWithoutPosition(
        PartitionPositions ____positions,
        NetworkPlatform ____platform,
        ref Task __result
    )
    {
        if (!____positions.AreAllKnown)
            __result = Task.WhenAll(
                __result,
                Task.Delay(TimeSpan.FromMilliseconds(MetadataRefresher.BackoffMs), ____platform.Time)
            );
    }

    public static void AwaitCommits(CommitQueue? ____commits, ref Task __result) =>
        __result = Task.WhenAll(__result, ____commits?.Idle ?? Task.CompletedTask);

    public static void Coordination(ref ConnectionPurpose __result) => __result = ConnectionPurpose.Coordination;
}
