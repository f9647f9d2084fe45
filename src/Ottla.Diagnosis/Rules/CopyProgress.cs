using Ottla.Client.Admin;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Diagnosis.Rules;

/// <summary>What two samples show about the bytes that replicas outside the ISR have yet to copy.</summary>
/// <remarks>From <see cref="Shrinking"/> on, a later value is worse.</remarks>
internal enum CopyTrend
{
    /// <summary>The sizes could not be read twice.</summary>
    Unknown,

    /// <summary>A repeated diagnosis has only just seen the replicas, and a later run will know their trend.</summary>
    New,
    Shrinking,

    /// <summary>A throttle allows more than producers write, but may pause copying for the whole interval.</summary>
    Throttled,
    Stalled,
}

/// <summary>Judges whether a broker catches up with the leaders of the replicas that it has outside the ISR.</summary>
/// <remarks>The replicas that it fetches from one leader take turns, so only their sum shows progress.</remarks>
internal sealed class CopyProgress(ClusterSnapshot cluster, int broker)
{
    /// <summary>
    /// Twice the default of replica.fetch.max.bytes. A throttle lets a whole fetch pass, and then pauses for its size.
    /// </summary>
    private const long BurstBytesPerReplica = 2 << 20;

    /// <summary>The same for replica.fetch.response.max.bytes.</summary>
    private const long BurstBytesPerFetcher = 20 << 20;

    private SharedTable<PlacedReplica, ReplicaCopy> Current => cluster.Offsets.Copies;

    private SharedTable<PlacedReplica, ReplicaCopy> Earlier => cluster.EarlierOffsets?.Copies ?? [];

    /// <summary>Returns the worst trend among the partitions' leaders.</summary>
    /// <param name="throttleBytesPerSecond">The lowest rate that applies to the replicas, or null.</param>
    public CopyTrend TrendOf(IEnumerable<TopicPartition> partitions, long? throttleBytesPerSecond)
    {
        var sampled = partitions.Select(partition => new PlacedReplica(partition, broker)).Where(Current.ContainsKey);
        var compared = sampled.Where(Earlier.ContainsKey).ToList();
        if (compared.Count == 0)
            return cluster.Options.IsRepeated && sampled.Any() ? CopyTrend.New : CopyTrend.Unknown;

        return compared.GroupBy(LeaderOf).Max(ofLeader => TrendOfLeader([.. ofLeader], throttleBytesPerSecond));
    }

    private CopyTrend TrendOfLeader(List<PlacedReplica> replicas, long? throttleBytesPerSecond)
    {
        var leader = LeaderOf(replicas[0]);
        var hasFinishedAnother = Earlier.Keys.Any(other =>
            other.Broker == broker && LeaderOf(other) == leader && !Current.ContainsKey(other)
        );
        var copiedBytes = replicas.Sum(replica => Current[replica].Bytes - Earlier[replica].Bytes);
        if (hasFinishedAnother || copiedBytes > replicas.Sum(ProducedBytes))
            return CopyTrend.Shrinking;

        // The followers in the ISR are not delayed by the leader's throttle, but they use it up.
        var seconds = (Current[replicas[0]].AtMs - Earlier[replicas[0]].AtMs) / 1000.0;
        var allowedBytes = throttleBytesPerSecond * seconds ?? 0;
        var neededBytes = replicas.Sum(replica => ProducedBytes(replica) * FollowerCountOf(replica));
        return neededBytes < allowedBytes && MayPause(allowedBytes) ? CopyTrend.Throttled : CopyTrend.Stalled;
    }

    /// <summary>Whether one burst can have used up what the throttle allows between the samples.</summary>
    private bool MayPause(double allowedBytes)
    {
        // A throttle lets the first fetch pass.
        if (!Current.Any(copy => copy.Key.Broker == broker && copy.Value.Bytes > 0))
            return false;

        // Apache Kafka, which has no activity report, spends the quota of 11 s at once, however high the rate is.
        if (cluster.Brokers[broker].Activity is null)
            return true;

        var burstBytes = Current
            .GroupBy(copy => (copy.Key.Broker, LeaderOf(copy.Key)), copy => copy.Value.LeaderBytes)
            .Sum(sizes => Math.Min(BurstBytesPerFetcher, sizes.Sum(size => Math.Min(size, BurstBytesPerReplica))));
        return allowedBytes < burstBytes;
    }

    /// <summary>Retention can hide the growth of the leader's log, so the new offsets count too.</summary>
    private long ProducedBytes(PlacedReplica replica)
    {
        var leaderBytes = Current[replica].LeaderBytes;
        var grownBytes = Math.Max(0, leaderBytes - Earlier[replica].LeaderBytes);
        var before = cluster.EarlierOffsets!.RangeOf(replica.Partition);
        var now = cluster.Offsets.RangeOf(replica.Partition);
        if (before is null || now is null || now.Start == before.Start || now.End == now.Start)
            return grownBytes;

        var bytesPerOffset = (double)leaderBytes / (now.End - now.Start);
        return Math.Max(grownBytes, (long)((now.End - before.End) * bytesPerOffset));
    }

    private int LeaderOf(PlacedReplica replica) => cluster.Metadata.Partition(replica.Partition)?.Leader ?? -1;

    private int FollowerCountOf(PlacedReplica replica) =>
        cluster.Metadata.Partition(replica.Partition)!.Replicas.Count - 1;
}
