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

    /// <summary>For a client, a replica is also offline if its broker lacks the client's listener.</summary>
    public static bool IsOffline(ClusterImage cluster, PartitionRegistration partition, int replica, string listener) =>
        !cluster.CanServe(partition, replica) || !HasListener(cluster, replica, listener);

    public static bool HasListener(ClusterImage cluster, int broker, string listener) =>
        cluster.Broker(new BrokerId(broker))?.Endpoint(listener) is not null;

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
            if (IsOffline(cluster, partition, replica, listener))
                description.OfflineReplicas.Add(replica);
        }

        foreach (var replica in partition.Isr)
            description.IsrNodes.Add(replica);
        if (version == 0)
            RemoveUnlistedBrokers(description);
    }

    /// <summary>A client of version 0 expects to find every replica among the response's brokers.</summary>
    private void RemoveUnlistedBrokers(Description description)
    {
        var removedCount = description.ReplicaNodes.RemoveAll(IsUnlisted) + description.IsrNodes.RemoveAll(IsUnlisted);
        if (removedCount > 0 && description.ErrorCode == ErrorCode.None)
            description.ErrorCode = ErrorCode.ReplicaNotAvailable;
    }

    private bool IsUnlisted(int broker) =>
        cluster.Broker(new BrokerId(broker)) is not { Fenced: false } registration
        || registration.Endpoint(listener) is null;

    private ErrorCode ErrorOf(PartitionRegistration partition)
    {
        if (!partition.HasLeader)
            return ErrorCode.LeaderNotAvailable;
        if (HasListener(cluster, partition.Leader, listener))
            return ErrorCode.None;

        return version >= FirstVersionWithListenerNotFound ? ErrorCode.ListenerNotFound : ErrorCode.LeaderNotAvailable;
    }
}
