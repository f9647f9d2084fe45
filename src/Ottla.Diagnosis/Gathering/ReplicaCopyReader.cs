using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Gathering;

/// <summary>
/// Samples the sizes of the replicas outside the ISR, so that a diagnosis (`ottla doctor`) sees whether they catch up.
/// </summary>
/// <remarks>The brokers' log directories must have been read.</remarks>
internal sealed class ReplicaCopyReader(ReadScope scope)
{
    private ClusterSnapshot Cluster => scope.Cluster;

    /// <summary>Takes the first sample from the sizes that the snapshot has. It sends no request.</summary>
    public void Sample()
    {
        var sizesByBroker = Cluster
            .Brokers.Values.Where(broker => broker.Directories is not null)
            .ToDictionary(broker => broker.Id, broker => broker.ReplicaBytes);
        var replicas =
            from partition in Cluster.Partitions
            where partition.State.InSyncReplicas.Count < partition.State.Replicas.Count
            from broker in partition.State.Replicas.Except(partition.State.InSyncReplicas)
            select new PlacedReplica(partition.Name, broker);
        foreach (var replica in replicas)
            Store(replica, sizesByBroker, Cluster.Offsets);
    }

    /// <summary>Reads the sizes of the first sample's replicas again, and notes those that no longer copy.</summary>
    public Task Resample(OffsetSample sample) =>
        scope.RunOptionalRead(SkippedCheck.ReplicaProgress, RequiredPermission.DescribeCluster, async () =>
        {
            var replicas = Cluster.Offsets.Copies.Keys.ToList();
            if (replicas.Count == 0)
                return;

            var partitions = replicas.Select(replica => replica.Partition).ToHashSet();
            var brokers = replicas.Select(replica => replica.Broker).Union(partitions.Select(LeaderOf));
            var sizes = await Task.WhenAll(brokers.Select(broker => ReadSizes(broker, partitions)));
            var sizesByBroker = sizes.ToDictionary();

            // The metadata comes last. A replica that was deleted with its cancelled move would otherwise seem stuck.
            var metadata = await scope.RefreshTopicsOf(partitions);
            foreach (var replica in replicas)
            {
                if (HasEnded(replica, metadata))
                    Cluster.EndedCopies.Add(replica);
                else
                    Store(replica, sizesByBroker, sample);
            }
        });

    private int LeaderOf(TopicPartition partition) => Cluster.Metadata.Partition(partition)?.Leader ?? -1;

    private async Task<(int Broker, IReadOnlyDictionary<TopicPartition, long> Sizes)> ReadSizes(
        int broker,
        HashSet<TopicPartition> partitions
    )
    {
        var directories = await scope.Admin.Replicas.DescribeLogDirs([broker], partitions, scope.Deadline);
        return (broker, BrokerReader.SizesOf(directories[broker]));
    }

    private bool HasEnded(PlacedReplica replica, ClusterMetadata metadata)
    {
        if (Cluster.IsDeletedIn(metadata, replica.Partition.Topic))
            return true;

        return metadata.Partition(replica.Partition) is { } state
            && !state.Replicas.Except(state.InSyncReplicas).Contains(replica.Broker);
    }

    private void Store(
        PlacedReplica replica,
        Dictionary<int, IReadOnlyDictionary<TopicPartition, long>> sizesByBroker,
        OffsetSample sample
    )
    {
        var (partition, broker) = replica;
        var leaderSizes = sizesByBroker.GetValueOrDefault(LeaderOf(partition));
        if (leaderSizes is null || !leaderSizes.TryGetValue(partition, out var leaderBytes))
            return;

        if (sizesByBroker.TryGetValue(broker, out var sizes))
            sample.Copies[replica] = new ReplicaCopy(sizes.GetValueOrDefault(partition), leaderBytes, scope.NowMs);
    }
}
