using System.Runtime.InteropServices;
using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Health;
using Ottla.Log.Directories;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Replication;

/// <summary>Samples this broker's disks and followers for the failure detector, and applies its verdicts. Runs on its loop.</summary>
internal sealed class ReplicaHealth(Partitions partitions, LogDirectories logs, IsrChecks isrChecks, ReplicaContext context)
    : IReplicaHealth
{
    /// <summary>A replica outside the ISR that stands still for longer has failed, and says nothing about its broker's others.</summary>
    private const int FailedAfterMs = 30_000;

    private readonly Dictionary<(ReplicaGroup Group, bool IsInSync), LatencySample> _merged = [];

    public IReadOnlyList<DirectorySample> SampleDirectories() =>
    [
        .. from directory in logs.All
           where directory.IsOnline
           select new DirectorySample(directory.Id, directory.Path, directory.Writes.TakeSample().Merge(directory.Flushes.TakeSample())),
    ];

    public IReadOnlyList<FollowerSample> SampleFollowers()
    {
        _merged.Clear();
        var nowMs = context.NowMs;
        foreach (var partition in partitions.All)
        {
            if (partition.Leader.InSync is not { HasFetchActivity: true } replicas) continue;
            lock (replicas) Sample(partition, replicas, nowMs);
        }

        return [.. _merged.Select(entry => new FollowerSample(entry.Key.Group, entry.Key.IsInSync, entry.Value))];
    }

    public void StandingsChanged() => isrChecks.Wake();

    public void Supersede(LeaderUpdate update)
    {
        foreach (var record in update.Partitions)
            partitions.Find(record.TopicId)?.Find(record.PartitionId)?.Supersede(new(record.LeaderEpoch));
    }

    public void SupersedeAll()
    {
        foreach (var partition in partitions.All)
        {
            if (partition.Leader.InSync is { } replicas) partition.Supersede(new(replicas.LeaderEpoch.Value + 1));
        }
    }

    private void Sample(Partition partition, InSyncReplicas replicas, long nowMs)
    {
        if (partition.Registration is not { } registration) return;
        var canShrink = replicas.ReplicaCount > partition.Leader.IsrFloor;
        foreach (var (broker, sample) in replicas.TakeFetchSamples(nowMs))
        {
            var isInSync = replicas.Isr.Contains(broker);
            var isEvidence = canShrink && !IsThrottled(partition, broker) && (isInSync || sample.LongestMs < FailedAfterMs);
            var key = (new ReplicaGroup(broker, registration.DirectoryOf(broker)), isInSync);
            ref var merged = ref CollectionsMarshal.GetValueRefOrAddDefault(_merged, key, out _);
            merged = merged.Merge(isEvidence ? sample : new(null, 0, sample.Bytes));
        }
    }

    private bool IsThrottled(Partition partition, int follower)
    {
        var (policy, number) = (partition.Topic.Policy, partition.Name.Partition);
        return policy.ThrottledFollowers.Contains(number, follower) || policy.ThrottledLeaders.Contains(number, context.Self.Value);
    }
}
