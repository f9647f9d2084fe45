using Ottla.Metadata.Control.Balancer;
using Ottla.Metadata.Image;
using Ottla.Metadata.Records;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control;

/// <summary>Carries out the failure detector's decisions about brokers that may be alive.</summary>
/// <remarks>
/// Owned by the metadata loop; see <see cref="Controller"/>. A decision can be wrong, so it never leaves a partition without a leader,
/// never elects outside the ISR, and never ends a broker's session.
/// </remarks>
internal sealed class DemotionControl(ControlState state, ElectionControl elections)
{
    /// <summary>Stores a demotion, and moves what a sick broker can give up. A repeated call moves what has become possible.</summary>
    /// <param name="shrinksIsr">Whether a broker with a slow disk also leaves the ISRs.</param>
    public MetadataDecision<Done> Apply(Demotion demotion, bool shrinksIsr)
    {
        if (state.Image.Cluster.Broker(demotion.Broker) is not { } broker || broker.Epoch != demotion.Epoch)
            return MetadataDecision.Nothing(new Done(ErrorCode.StaleBrokerEpoch));

        var records = new List<VersionedRecord>();
        var isNew = state.Demotions.Of(broker.Id.Value)?.Text != demotion.Text;
        if (isNew) records.Add(RecordOf(demotion));
        if (!demotion.IsSick || !broker.IsActive) return MetadataDecision.InParts(records, Done.Instance);

        var id = broker.Id.Value;
        var held = elections.Partitions()
            .Where(found => found.Partition.HasLeader && found.Partition.Isr.Contains(id))
            .Where(found => demotion.Covers(found.Partition.DirectoryOf(id)))
            .ToList();
        var isUnreachable = demotion.State == DemotionState.Unreachable;
        var fences = isUnreachable && held.TrueForAll(found => found.Partition.Leader != id || HealthyMembers(found.Partition, id) > 0);
        foreach (var (topic, number, partition) in held)
        {
            var healthy = HealthyMembers(partition, id);
            if (partition.Leader == id && healthy == 0) continue;

            // An unfenced broker that has rejoined a small ISR is replicating, so a repeated call leaves it there.
            var leavesIsr = fences || (isUnreachable && isNew) || (shrinksIsr && healthy >= Demotions.IsrFloor(state.MinIsrOf(topic)));
            if (leavesIsr || partition.Leader == id) HandOver(topic, number, partition, id, leavesIsr, records);
        }

        if (fences) records.Add(HeartbeatControl.Change(broker, fenced: 1, inShutdown: 0));
        return MetadataDecision.InParts(records, Done.Instance);
    }

    public static MetadataDecision<Done> Delete(BrokerId broker) => MetadataDecision.Of([RecordOf(broker, null)], Done.Instance);

    public static VersionedRecord RecordOf(Demotion demotion) => RecordOf(demotion.Broker, demotion.Text);

    private static VersionedRecord RecordOf(BrokerId broker, string? text) =>
        BalancerState.RecordOf(ConfigResource.DefaultBroker, Demotions.ConfigNameOf(broker), text);

    private int HealthyMembers(PartitionRegistration partition, int except) => partition.Isr.Count(id =>
        id != except && state.Image.Cluster.CanServe(partition, id) && !state.Demotions.Covers(partition, id));

    private void HandOver(
        TopicImage topic, int number, PartitionRegistration partition, int broker, bool leavesIsr, List<VersionedRecord> records)
    {
        var change = new PartitionChange(state, topic, number, partition)
        {
            MayLead = id => id != broker && (id == partition.Leader || state.Image.Cluster.CanServe(partition, id)),
        };
        if (leavesIsr) change.Isr = [.. partition.Isr.Where(id => id != broker)];
        var after = change.AddTo(records, out _);
        Invariant.That(after.Leader != broker && partition.Isr.Contains(after.Leader));
    }
}
