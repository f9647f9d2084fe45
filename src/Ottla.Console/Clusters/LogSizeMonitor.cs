using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Clusters;

/// <summary>Measures the size and growth rate of the leaders' logs with DescribeLogDirs.</summary>
/// <remarks>It is thread-safe. A rate covers the time since the previous sample.</remarks>
internal sealed class LogSizeMonitor(ConsoleCluster cluster)
{
    private static readonly TimeSpan MinSampleInterval = TimeSpan.FromSeconds(1);

    private readonly CachedRequest<Dictionary<string, long>?> _cachedSizes = new(cluster.Time);
    private readonly Lock _lock = new();
    private Dictionary<string, long> _previousSizes = [];
    private Dictionary<string, long>? _bytesPerSecond;
    private long? _sampledAt;

    /// <summary>Returns each partition's log size on its leader, or null if a broker did not respond.</summary>
    public async Task<Dictionary<TopicPartition, long>?> SizesByPartition(
        ILookup<int, TopicPartition> partitionsByLeader
    )
    {
        var requestPerLeader = partitionsByLeader.Select(leader =>
            cluster.Admin.Replicas.DescribeLogDirs([leader.Key], [.. leader])
        );
        var requests = Task.WhenAll(requestPerLeader);
        if (await cluster.AwaitOptionalData(requests).ConfigureAwait(false) is not { } responses)
            return null;
        var logDirs = responses.SelectMany(response => response.Values).SelectMany(brokerDirs => brokerDirs);
        var currentReplicas = logDirs.SelectMany(directory => directory.Replicas).Where(replica => !replica.IsFuture);
        return currentReplicas.ToDictionary(replica => replica.Partition, replica => replica.Bytes);
    }

    /// <summary>
    /// Returns each topic's log size on its leaders, or null if a broker did not respond, because a partial sum would
    /// mislead.
    /// </summary>
    public Task<Dictionary<string, long>?> SizesByTopic(ClusterMetadata metadata, CancellationToken cancellation) =>
        _cachedSizes.Get(() => FetchSizes(metadata), cancellation);

    /// <summary>
    /// Returns each topic's growth in bytes per second. It is null for the first sample, or if the sizes are
    /// unavailable.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, long>?> MeasureRates(ClusterMetadata metadata) =>
        await SizesByTopic(metadata, CancellationToken.None).ConfigureAwait(false) is { } sizes
            ? UpdateRates(sizes)
            : null;

    /// <summary>
    /// Stores a sample and returns the bytes per second since the previous one, or null for the first. A log that
    /// shrank has a rate of 0.
    /// </summary>
    public IReadOnlyDictionary<string, long>? UpdateRates(Dictionary<string, long> sizes)
    {
        lock (_lock)
        {
            var now = cluster.Time.GetTimestamp();
            if (_sampledAt is { } previousSampleAt)
            {
                var elapsed = cluster.Time.GetElapsedTime(previousSampleAt, now);
                if (elapsed < MinSampleInterval)
                    return _bytesPerSecond;
                _bytesPerSecond = sizes.ToDictionary(
                    topic => topic.Key,
                    topic =>
                    {
                        var addedBytes = topic.Value - _previousSizes.GetValueOrDefault(topic.Key);
                        return Math.Max(0, (long)(addedBytes / elapsed.TotalSeconds));
                    }
                );
            }

            (_previousSizes, _sampledAt) = (sizes, now);
            return _bytesPerSecond;
        }
    }

    private async Task<Dictionary<string, long>?> FetchSizes(ClusterMetadata metadata)
    {
        var requests = Task.WhenAll(metadata.Brokers.Keys.Select(id => cluster.Admin.Replicas.DescribeLogDirs([id])));
        if (await cluster.AwaitOptionalData(requests).ConfigureAwait(false) is not { } responses)
            return null;
        var sizes = new Dictionary<string, long>(metadata.Topics.Count);
        foreach (var name in metadata.Topics.Keys)
            sizes.Add(name, 0);
        foreach (var (broker, directories) in responses.SelectMany(response => response))
        {
            foreach (var directory in directories)
                AddLeaderSizes(sizes, metadata, broker, directory);
        }

        return sizes;
    }

    private static void AddLeaderSizes(
        Dictionary<string, long> sizes,
        ClusterMetadata metadata,
        int broker,
        LogDirDescription directory
    )
    {
        foreach (var replica in directory.Replicas)
        {
            if (!replica.IsFuture && metadata.Partition(replica.Partition)?.Leader == broker)
                sizes[replica.Partition.Topic] += replica.Bytes;
        }
    }
}
