using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using HarmonyLib;
using Ottla.Broker.Cluster.Suspicions;
using Ottla.Broker.Wiring;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Simulator.Nodes.Planting;

/// <summary>What planted faults in `Broker/Cluster` do. The names of the parameters are Harmony's rules.</summary>
[SuppressMessage("Naming", "SA1313", Justification = "Harmony finds the instance by this name.")]
internal static class MemberFaults
{
    private const int PutOffOneOf = 4;

    private static readonly ConditionalWeakTable<MetadataApplier, Late> _late = [];

    public static void TakeForDead(Coroner __instance)
    {
        var brain = Traverse.Create(__instance).Field("_brain");
        if (!brain.Field("_presides").GetValue<bool>()) return;
        var fence = Traverse.Create(__instance).Field("_fence").GetValue<Func<BrokerId, BrokerEpoch, Task>>();
        foreach (var known in (IEnumerable)brain.Field("_cases").GetValue())
        {
            var broker = Traverse.Create(known);
            if (broker.Property("Line").GetValue<CancellationToken?>() is { IsCancellationRequested: true })
                _ = fence(broker.Property("Id").GetValue<BrokerId>(), broker.Property("Epoch").GetValue<BrokerEpoch>());
        }
    }

    public static bool PutOff(MetadataApplier __instance, MetadataImage old, MetadataImage image, MetadataDelta delta)
    {
        var late = _late.GetOrCreateValue(__instance);
        if (late.IsBusy) return true;
        if (late.Publish is null && ++late.Count % PutOffOneOf == 0)
        {
            late.Publish = () => __instance.Publish(old, image, delta);
            return false;
        }

        if (late.Publish is not { } before) return true;
        late.IsBusy = true;
        __instance.Publish(old, image, delta);
        before();
        (late.IsBusy, late.Publish) = (false, null);
        return false;
    }

    private sealed class Late
    {
        public int Count { get; set; }

        public Action? Publish { get; set; }

        public bool IsBusy { get; set; }
    }
}
