using System.Collections;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Description = Ottla.Protocol.Messages.MetadataResponse.MetadataResponsePartition;

namespace Ottla.Broker.Handlers;

/// <summary>Describes a topic's partitions while a Metadata response is being written.</summary>
/// <remarks>
/// An enumeration returns the same object for every partition. A response for 40,000 partitions would otherwise hold
/// 200,000 objects, and they would survive the garbage collections that their own allocation causes.
/// </remarks>
internal sealed class PartitionDescriptions(TopicImage topic, ClusterImage cluster, string listener, short version)
    : IReadOnlyCollection<Description>
{
    private const short FirstVersionWithListenerNotFound = 6;

    public int Count
    {
        get
        {
            var count = 0;
            foreach (var partition in topic.Partitions)
                count += partition is null ? 0 : 1;
            return count;
        }
    }

    public IEnumerator<Description> GetEnumerator()
    {
        var description = new Description();
        for (var number = 0; number < topic.PartitionCount; number++)
        {
            if (topic.Partition(number) is not { } partition)
                continue;

            Fill(description, number, partition);
            yield return description;
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private void Fill(Description description, int number, PartitionRegistration partition)
    {
        var error = ErrorOf(partition);
        description.ErrorCode = error;
        description.PartitionIndex = number;
        description.LeaderId = error == ErrorCode.None ? partition.Leader : PartitionRegistration.NoLeader;
        description.LeaderEpoch = partition.LeaderEpoch.Value;
        description.ReplicaNodes.Clear();
        description.IsrNodes.Clear();
        description.OfflineReplicas.Clear();
        foreach (var replica in partition.Replicas)
        {
            description.ReplicaNodes.Add(replica);
            if (!cluster.CanServe(partition, replica))
                description.OfflineReplicas.Add(replica);
        }

        foreach (var replica in partition.Isr)
            description.IsrNodes.Add(replica);
    }

    private ErrorCode ErrorOf(PartitionRegistration partition)
    {
        if (!partition.HasLeader)
            return ErrorCode.LeaderNotAvailable;
        if (cluster.Broker(new BrokerId(partition.Leader))?.Endpoint(listener) is not null)
            return ErrorCode.None;

        return version >= FirstVersionWithListenerNotFound ? ErrorCode.ListenerNotFound : ErrorCode.LeaderNotAvailable;
    }
}
