using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Wiring;

/// <summary>Reports to a coordinator which partitions of its topic this broker has started or stopped leading.</summary>
internal static class CoordinatorLeadership
{
    public static void Apply(NodeParts node, MetadataDelta delta, string topic, Func<int, LeaderEpoch, Task> elected, Action<int> resigned)
    {
        foreach (var deleted in delta.Topics.Deleted)
        {
            if (deleted.Name != topic) continue;
            for (var number = 0; number < deleted.PartitionCount; number++) resigned(number);
        }

        foreach (var changed in delta.Topics.Changed)
        {
            if (changed.Name != topic) continue;
            foreach (var (number, registration) in changed.ChangedPartitions)
            {
                if (registration.Leader == node.Cluster.Self.Value) Unawaited.Watch(elected(number, registration.LeaderEpoch), node.Host.Fault);
                else resigned(number);
            }
        }
    }
}
