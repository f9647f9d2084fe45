using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Consumer;

/// <summary>A partition by the id of its topic.</summary>
internal readonly record struct TopicIdPartition(Uuid Topic, int Partition) : IComparable<TopicIdPartition>
{
    public int CompareTo(TopicIdPartition other) =>
        Topic.High != other.Topic.High ? Topic.High.CompareTo(other.Topic.High)
        : Topic.Low != other.Topic.Low ? Topic.Low.CompareTo(other.Topic.Low)
        : Partition.CompareTo(other.Partition);
}
