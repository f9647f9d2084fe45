using Ottla.Client.Admin;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Rules;

/// <summary>What two samples show about the bytes that replicas outside the ISR have yet to copy.</summary>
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
/// <remarks>The replicas of a broker take turns, so only their sum shows progress.</remarks>
internal sealed class CopyProgress(ClusterSnapshot cluster, int broker)
{
    /// <summary>
    /// Twice the default of replica.fetch.max.bytes. A throttle lets a whole fetch pass, and then pauses for its size.
    /// </summary>
    private const long BurstBytesPerReplica = 2 << 20;

    /// <param name="throttleBytesPerSecond">The lowest rate that applies to the replicas, or null.</param>
    public CopyTrend TrendOf(IEnumerable<TopicPartition> partitions, long? throttleBytesPerSecond)
    {
        var current = cluster.Offsets.Copies;
        var earlier = cluster.EarlierOffsets?.Copies ?? [];
        var sampled = partitions.Select(partition => new PlacedReplica(partition, broker)).Where(current.ContainsKey);
        var pairs = sampled
            .Where(earlier.ContainsKey)
            .Select(key => (Before: earlier[key], Now: current[key]))
            .ToList();
        if (pairs.Count == 0)
            return cluster.Options.IsRepeated && sampled.Any() ? CopyTrend.New : CopyTrend.Unknown;

        var hasFinishedAnother = earlier.Keys.Any(key => key.Broker == broker && !current.ContainsKey(key));
        if (hasFinishedAnother || pairs.Sum(pair => pair.Now.RemainingBytes - pair.Before.RemainingBytes) < 0)
            return CopyTrend.Shrinking;

        var seconds = (pairs[0].Now.AtMs - pairs[0].Before.AtMs) / 1000.0;
        var producedBytes = pairs.Sum(pair => pair.Now.LeaderBytes - pair.Before.LeaderBytes);
        var allowedBytes = throttleBytesPerSecond * seconds;

        // Apache Kafka, which has no activity report, spends the quota of 11 s at once, however high the rate is.
        var mayPause = allowedBytes < current.Count * BurstBytesPerReplica || cluster.Brokers[broker].Activity is null;
        return mayPause && producedBytes < allowedBytes ? CopyTrend.Throttled : CopyTrend.Stalled;
    }
}
