using Ottla.Network.Connections;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Clusters;

/// <summary>The result of one partition. <paramref name="Value"/> is only meaningful without an error.</summary>
internal readonly record struct PartitionResult<T>(
    TopicPartition Partition,
    ErrorCode Error,
    T? Value = default,
    string? Message = null
);

/// <summary>Sends one request to a leader for some of its partitions.</summary>
internal delegate Task<IEnumerable<PartitionResult<T>>> LeaderRequest<T>(
    Connection leader,
    IReadOnlyList<TopicPartition> partitions,
    ClusterMetadata metadata,
    CancellationToken cancellation
);

/// <summary>Sends requests to the leaders of partitions.</summary>
/// <remarks>
/// The methods are thread-safe. Every requested partition gets a result; a failure of its leader is that partition's
/// error.
/// </remarks>
internal static class LeaderCalls
{
    /// <summary>Sends one request to each leader, concurrently, without retries.</summary>
    public static async Task<List<PartitionResult<T>>> SendOnce<T>(
        Cluster cluster,
        ClusterMetadata metadata,
        IEnumerable<TopicPartition> partitions,
        LeaderRequest<T> request,
        CancellationToken cancellation
    )
    {
        var byLeader = partitions.GroupBy(partition => metadata.Partition(partition)?.Leader ?? -1);
        var results = await Task.WhenAll(byLeader.Select(group => SendToLeader(group.Key, [.. group])))
            .ConfigureAwait(false);
        return [.. results.SelectMany(result => result)];

        async Task<IEnumerable<PartitionResult<T>>> SendToLeader(int leader, List<TopicPartition> leaderPartitions)
        {
            if (leader < 0)
                return leaderPartitions.Select(partition => new PartitionResult<T>(
                    partition,
                    NoLeaderError(partition, metadata)
                ));

            try
            {
                var connection = await cluster
                    .ConnectToNode(leader, ConnectionPurpose.Control, cancellation)
                    .ConfigureAwait(false);
                var leaderResults = await request(connection, leaderPartitions, metadata, cancellation)
                    .ConfigureAwait(false);
                var returned = leaderResults.ToLookup(r => r.Partition);
                // A partition that the response omits gets UNKNOWN_SERVER_ERROR.
                return leaderPartitions.Select(partition =>
                    returned[partition].FirstOrDefault(new PartitionResult<T>(partition, ErrorCode.UnknownServerError))
                );
            }
            catch (BrokerException failed)
            {
                return leaderPartitions.Select(partition => new PartitionResult<T>(
                    partition,
                    failed.Code,
                    Message: failed.Message
                ));
            }
        }
    }

    /// <summary>
    /// Retries each partition that has a retriable error, with new metadata, until <c>default.api.timeout.ms</c>.
    /// </summary>
    /// <remarks>
    /// A partition that does not exist is not retried. After the timeout a partition has its last error.
    /// </remarks>
    /// <param name="waitsForLeaders">
    /// Whether a partition is retried while it has no leader, or its leader is unreachable.
    /// </param>
    /// <exception cref="BrokerException">No broker returned metadata.</exception>
    public static async Task<Dictionary<TopicPartition, PartitionResult<T>>> SendWithRetries<T>(
        Cluster cluster,
        string operationName,
        IEnumerable<TopicPartition> partitions,
        LeaderRequest<T> request,
        bool waitsForLeaders,
        CancellationToken cancellation
    )
    {
        var pending = partitions.ToList();
        var results = new Dictionary<TopicPartition, PartitionResult<T>>();
        var isFirstAttempt = true;
        var hasMetadata = false;
        try
        {
            return await cluster
                .Retry(operationName, cluster.Options.ApiTimeoutMs, Attempt, cancellation)
                .ConfigureAwait(false);
        }
        catch (BrokerException timedOut) when (timedOut.Code == ErrorCode.RequestTimedOut && hasMetadata)
        {
            // The cluster is reachable, so the timeout fails only the pending partitions. Those with an earlier error
            // keep it.
            foreach (var partition in pending)
                results.TryAdd(partition, new PartitionResult<T>(partition, timedOut.Code, Message: timedOut.Message));
            return results;
        }

        async Task<Dictionary<TopicPartition, PartitionResult<T>>> Attempt(CancellationToken token)
        {
            if (pending.Count == 0)
                return results;

            // Only the first attempt may use the cached metadata, and only if that has a leader for every partition.
            var metadata = cluster.Metadata;
            var usesCachedMetadata =
                isFirstAttempt
                && !cluster.IsMetadataStale
                && pending.TrueForAll(p => metadata.Partition(p) is { HasLeader: true });
            isFirstAttempt = false;
            if (!usesCachedMetadata)
                metadata = await cluster
                    .Refresh([.. pending.Select(p => p.Topic).Distinct()], autoCreate: false, token)
                    .ConfigureAwait(false);
            hasMetadata = true;

            // Use one task per leader, so that the other leaders' results are kept if one of them times out.
            var byLeader = pending.GroupBy(partition => metadata.Partition(partition)?.Leader);
            await Task.WhenAll(byLeader.Select(group => SendAndStoreResults(group, metadata, token)))
                .ConfigureAwait(false);

            // A cached leader may be stale, so its failure is retried with fresh metadata even if the caller does not
            // wait for leaders.
            var retriesUnreachableLeaders = waitsForLeaders || usesCachedMetadata;
            pending.RemoveAll(partition => !ShouldRetry(results[partition], metadata, retriesUnreachableLeaders));
            if (pending.Count == 0)
                return results;
            throw CreateRetriableError(results[pending[0]]);
        }

        async Task SendAndStoreResults(
            IEnumerable<TopicPartition> leaderPartitions,
            ClusterMetadata metadata,
            CancellationToken token
        )
        {
            var returned = await SendOnce(cluster, metadata, leaderPartitions, request, token).ConfigureAwait(false);
            lock (results)
            {
                foreach (var result in returned)
                    results[result.Partition] = result;
            }
        }
    }

    /// <summary>
    /// Sends a request for one partition to its leader, with retries, and returns the result's value.
    /// </summary>
    /// <exception cref="BrokerException">It failed, or was still without a leader after the timeout.</exception>
    public static async Task<T> SendForPartition<T>(
        Cluster cluster,
        string operationName,
        TopicPartition partition,
        LeaderRequest<T> request,
        CancellationToken cancellation
    )
    {
        var results = await SendWithRetries(
                cluster,
                operationName,
                [partition],
                request,
                waitsForLeaders: true,
                cancellation
            )
            .ConfigureAwait(false);
        var result = results[partition];
        BrokerException.ThrowIf(
            result.Error,
            result.Message ?? $"Partition {partition}: {result.Error.ProtocolName()}"
        );
        return result.Value!;
    }

    /// <summary>An error that makes <see cref="Cluster.Retry"/> back off and start the next attempt.</summary>
    private static BrokerException CreateRetriableError<T>(PartitionResult<T> failed)
    {
        var (partition, error, _, message) = failed;
        var reason = message ?? (error == ErrorCode.LeaderNotAvailable ? "it has no leader" : error.ProtocolName());
        return new BrokerException(ErrorCode.LeaderNotAvailable, $"Partition {partition} is not available: {reason}");
    }

    private static ErrorCode NoLeaderError(TopicPartition partition, ClusterMetadata metadata)
    {
        if (metadata.Partition(partition) is not null)
            return ErrorCode.LeaderNotAvailable;
        if (metadata.Topics.GetValueOrDefault(partition.Topic) is { Error: not ErrorCode.None } topic)
            return topic.Error;
        return ErrorCode.UnknownTopicOrPartition;
    }

    private static bool ShouldRetry<T>(PartitionResult<T> result, ClusterMetadata metadata, bool waitsForLeaders) =>
        result.Error switch
        {
            // If the metadata has the partition, it exists, and the leader's own metadata is lagging.
            ErrorCode.UnknownTopicOrPartition => metadata.Partition(result.Partition) is not null,
            ErrorCode.LeaderNotAvailable
            or ErrorCode.BrokerNotAvailable
            or ErrorCode.NetworkException
            or ErrorCode.RequestTimedOut => waitsForLeaders,
            var error => error.IsRetriable(),
        };
}
