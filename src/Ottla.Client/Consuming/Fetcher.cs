using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Metrics;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// Fetches from leaders or preferred read replicas, with one request in flight per broker. A partition is fetched only
/// while it has at most one buffered response.
/// </summary>
/// <remarks>
/// It uses no fetch sessions: a consumer reads few partitions from each broker, so listing them in every request is
/// cheap. It also lets the consumer choose their order.
/// </remarks>
internal sealed class Fetcher(Cluster cluster, ConsumerOptions options, ConsumerMetrics metrics)
{
    private const int NoSession = 0;
    private const int NoSessionEpoch = -1;
    private const int FirstVersionWithLastFetchedEpoch = 12;
    private const int FirstVersionWithTopicIds = 13;

    /// <summary>
    /// The longest wait of a fetch that omits a partition which is not paused. A partition that stays blocked thus
    /// costs ten requests a second.
    /// </summary>
    private const int ShortWaitMsMax = 100;

    /// <summary>The same for a paused partition, which may be resumed at any time. It is Kafka's default wait.</summary>
    private const int PausedWaitMsMax = 500;

    private readonly Dictionary<int, Task<List<FetchOutcome>>> _inFlightByBroker = [];

    /// <summary>
    /// The requests in flight. Each task completes when its request succeeds or fails, and never faults.
    /// </summary>
    public IReadOnlyCollection<Task> InFlight => _inFlightByBroker.Values;

    /// <summary>
    /// Sends a fetch to every broker without a request in flight, for the partitions that have buffer space.
    /// </summary>
    /// <returns>True if a partition has no usable leader or is backing off after an error.</returns>
    public bool SendFetches(IReadOnlyCollection<PartitionState> assigned, CancellationToken closed)
    {
        var hasUnfetchablePartitions = false;
        var partitionsByBroker = new Dictionary<int, List<PartitionState>>();
        var metadata = cluster.Metadata;
        var now = cluster.Platform.Time.GetTimestamp();
        foreach (var state in assigned)
        {
            if (state.IsFetchInFlight)
                continue;
            // A partition buffers two responses: the one that is being read, and a prefetched one.
            var isBufferFull = state.Prefetched is not null;
            if (state.Position is null || state.Paused || isBufferFull)
            {
                state.OmittedSince ??= now;
                continue;
            }

            if (SelectBroker(state, metadata) is not { } broker)
            {
                state.OmittedSince ??= now;
                hasUnfetchablePartitions = true;
                continue;
            }

            state.OmittedSince = null;
            if (_inFlightByBroker.ContainsKey(broker))
                continue;
            if (partitionsByBroker.TryGetValue(broker, out var states))
                states.Add(state);
            else
                partitionsByBroker[broker] = [state];
        }

        foreach (var (broker, states) in partitionsByBroker)
        {
            foreach (var state in states)
                state.IsFetchInFlight = true;
            // A broker exceeds the size limits only for the first partition with records, and stops at the limit of the
            // response. The least recently served partitions therefore come first (KIP-74).
            List<PartitionState> ordered = [.. states.OrderBy(state => state.ServedNumber)];
            _inFlightByBroker[broker] = Fetch(broker, ordered, MaxWaitMs(broker, assigned, metadata), metadata, closed);
        }

        return hasUnfetchablePartitions;
    }

    /// <summary>Returns how long a broker may hold the next fetch if it has no records.</summary>
    /// <remarks>
    /// A partition that this fetch omits must wait for its response, for example a backlog whose buffer is full. The
    /// fetch therefore waits no longer than that partition has been omitted. It returns before a steady reader has
    /// emptied the second buffered response, and the waits double while a reader is stuck.
    /// </remarks>
    private int MaxWaitMs(int broker, IReadOnlyCollection<PartitionState> assigned, ClusterMetadata metadata)
    {
        double waitMs = options.FetchMaxWaitMs;
        foreach (var state in assigned)
        {
            if (state.OmittedSince is not { } omittedSince)
                continue;
            var source = state.PreferredReplica?.Node ?? metadata.Partition(state.Partition)?.Leader;
            if (source != broker)
                continue;
            waitMs = Math.Min(waitMs, cluster.Platform.Time.GetElapsedTime(omittedSince).TotalMilliseconds);
            waitMs = Math.Min(waitMs, state.Paused ? PausedWaitMsMax : ShortWaitMsMax);
        }

        return (int)waitMs;
    }

    /// <summary>Returns the preferred read replica or the leader, or null if the partition must wait.</summary>
    private static int? SelectBroker(PartitionState state, ClusterMetadata metadata)
    {
        if (state.Backoff is { Passed: false })
            return null;
        if (metadata.Partition(state.Partition) is not { HasLeader: true } partitionMetadata)
            return null;

        var isPreferenceObsolete =
            state.PreferredReplica is { } preferred
            && (preferred.Until.Passed || !metadata.Brokers.ContainsKey(preferred.Node));
        if (isPreferenceObsolete)
            state.PreferredReplica = null;
        var broker = state.PreferredReplica?.Node ?? partitionMetadata.Leader;
        // A leader without an address has just died, and fetches would fail in a tight loop.
        if (!metadata.Brokers.ContainsKey(broker))
            return null;
        // The position in a recreated topic is invalid, so wait until the consumer has reset it.
        var wasTopicRecreated = state.HasDifferentTopicId(metadata.Topic(state.Partition.Topic)!.Id);
        return wasTopicRecreated ? null : broker;
    }

    /// <summary>Returns the outcomes of the fetches that have completed since the last call.</summary>
    public List<FetchOutcome> CollectCompleted()
    {
        var outcomes = new List<FetchOutcome>();
        foreach (var (broker, fetch) in _inFlightByBroker.ToList())
        {
            if (!fetch.IsCompleted)
                continue;
            _inFlightByBroker.Remove(broker);
            // Result neither blocks nor throws: the task has completed and never faults.
            foreach (var received in fetch.Result)
            {
                var afterFallback = EndFetchAndUpdatePreferredReplica(received);
                outcomes.Add(MakeStaleLeaderErrorRetriable(afterFallback));
            }
        }

        foreach (var outcome in outcomes)
        {
            // A broker returns errors immediately, so retries need a backoff.
            var hasBrokerResponded = outcome.Data is not null;
            if (hasBrokerResponded && !outcome.HasNewLeader && outcome.Error.IsRetriable())
                outcome.State.Backoff = Deadline.In(cluster.Platform.Time, cluster.Options.RetryBackoffMs);
        }

        return outcomes;
    }

    /// <summary>
    /// Marks the partition's fetch as ended, and stores the preferred read replica that the response names. If a fetch
    /// from that replica has failed, drops the error and falls back to the leader.
    /// </summary>
    private FetchOutcome EndFetchAndUpdatePreferredReplica(FetchOutcome outcome)
    {
        var state = outcome.State;
        state.IsFetchInFlight = false;
        if (outcome.Data is { } data && data.PreferredReadReplica >= 0)
            state.PreferredReplica = (
                data.PreferredReadReplica,
                Deadline.In(cluster.Platform.Time, cluster.Options.MetadataMaxAgeMs)
            );

        var hasSucceeded = outcome is { Error: ErrorCode.None, IsTruncated: false };
        var hasUnexpectedException = outcome.Fault is not null;
        var readsFromLeader = state.PreferredReplica is null;
        if (hasSucceeded || hasUnexpectedException || readsFromLeader)
            return outcome;
        state.PreferredReplica = null;
        return outcome with { Error = ErrorCode.None, Data = null };
    }

    /// <summary>Makes OFFSET_OUT_OF_RANGE from a stale leader retriable (KIP-320).</summary>
    /// <remarks>
    /// A former leader that is cut off from the cluster lacks the records that the group has read from the new leader.
    /// Its error must therefore not reset the position. Retries end after <c>metadata.max.age.ms</c>, because the
    /// committed leader epoch may come from another cluster, and then even the current leader looks stale.
    /// </remarks>
    private FetchOutcome MakeStaleLeaderErrorRetriable(FetchOutcome outcome)
    {
        var state = outcome.State;

        // Only an outcome that was read from a response carries the metadata.
        if (outcome.MetadataAtRequest is not { } metadataAtRequest)
            return outcome;
        var leaderEpochAtRequest = metadataAtRequest.Partition(state.Partition)!.LeaderEpoch;
        if (outcome.Error == ErrorCode.None)
            state.StaleLeaderDeadline = null;
        // The leader is stale if the consumer has already read a record of a newer leader epoch.
        var isLeaderStale = leaderEpochAtRequest != LeaderEpoch.None && leaderEpochAtRequest < state.LastFetchedEpoch;
        if (outcome.Error != ErrorCode.OffsetOutOfRange || !isLeaderStale)
            return outcome;
        state.StaleLeaderDeadline ??= Deadline.In(cluster.Platform.Time, cluster.Options.MetadataMaxAgeMs);
        if (state.StaleLeaderDeadline.Value.Passed)
            return outcome;

        // This error is retriable: the consumer refreshes its metadata and keeps its position.
        return outcome with
        {
            Error = ErrorCode.UnknownLeaderEpoch,
        };
    }

    private async Task<List<FetchOutcome>> Fetch(
        int broker,
        List<PartitionState> states,
        int maxWaitMs,
        ClusterMetadata metadata,
        CancellationToken closed
    )
    {
        var awaitingOutcome = states.ToDictionary(
            state => state.Partition,
            state => (State: state, Position: state.NextFetchOffset!.Value)
        );
        try
        {
            // Build the request first, because a seek can change or clear a position while the connection opens.
            var request = BuildRequest(states, maxWaitMs, metadata);
            var connection = await cluster.ConnectToNode(broker, ConnectionPurpose.Data, closed).ConfigureAwait(false);
            var api = Apis.FetchOf(states.Select(state => metadata.Topic(state.Partition.Topic)!.Id));
            var version = connection.VersionOf(api);
            if (version < FirstVersionWithLastFetchedEpoch)
                RemoveLastFetchedEpochs(request);
            var startedAt = cluster.Platform.Time.GetTimestamp();
            var timeoutMs = maxWaitMs + cluster.Options.RequestTimeoutMs;
            var pooledResponse = await connection
                .SendRequestPooled(api, request, closed, timeoutMs)
                .ConfigureAwait(false);
            var response = pooledResponse.Message;
            var latency = cluster.Platform.Time.GetElapsedTime(startedAt);
            cluster.Traffic?.ForNode(broker).RecordLatency(latency);
            metrics.RecordFetch(latency, response.ThrottleTimeMs);
            if (response.ErrorCode != ErrorCode.None)
                return OutcomesForRemaining(response.ErrorCode);
            var partitionsWithRecords = response.Responses.Sum(topic =>
                topic.Partitions.Count(p => p.Records.Length > 0)
            );
            // The buffer returns to the pool when each partition's records have been read. Without any records, it must
            // be returned here.
            if (partitionsWithRecords == 0)
                pooledResponse.Dispose();
            var sharedBuffer = new SharedResponseBuffer(pooledResponse, partitionsWithRecords);
            var outcomes = ReadOutcomes(response, version, sharedBuffer, awaitingOutcome, metadata);
            outcomes.AddRange(OutcomesForRemaining(ErrorCode.None));
            return outcomes;
        }
        catch (BrokerException failed)
        {
            return OutcomesForRemaining(failed.Code);
        }
        catch (OperationCanceledException)
        {
            return OutcomesForRemaining(ErrorCode.NetworkException);
        }
#pragma warning disable CA1031 // The poll that collects these outcomes throws the fault.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            return OutcomesForRemaining(ErrorCode.UnknownServerError, fault);
        }

        // Returns an outcome without data for each requested partition that has none yet.
        List<FetchOutcome> OutcomesForRemaining(ErrorCode error, Exception? fault = null) =>
            [
                .. awaitingOutcome.Values.Select(entry => new FetchOutcome(
                    entry.State,
                    entry.Position,
                    error,
                    Data: null,
                    Fault: fault
                )),
            ];
    }

    /// <summary>
    /// Returns an outcome for each requested partition in the response, and removes those partitions from
    /// <paramref name="awaitingOutcome"/>.
    /// </summary>
    private List<FetchOutcome> ReadOutcomes(
        FetchResponse response,
        short version,
        SharedResponseBuffer sharedBuffer,
        Dictionary<TopicPartition, (PartitionState State, Offset Position)> awaitingOutcome,
        ClusterMetadata metadata
    )
    {
        var outcomes = new List<FetchOutcome>();
        foreach (var topic in response.Responses)
        {
            var name = version < FirstVersionWithTopicIds ? topic.Topic : metadata.Topic(topic.TopicId)?.Name;
            var bytes = topic.Partitions.Sum(p => p.Records.Length);
            if (bytes > 0 && name is not null)
                metrics.RecordBytesFetched(name, bytes);

            foreach (var data in topic.Partitions)
            {
                var partition = new TopicPartition(name ?? "", data.PartitionIndex);
                if (!awaitingOutcome.Remove(partition, out var entry))
                    continue;

                var hasNewLeader = ApplyLeaderHint(partition, data, response, metadata);
                outcomes.Add(
                    new FetchOutcome(
                        entry.State,
                        entry.Position,
                        data.ErrorCode,
                        data,
                        hasNewLeader,
                        ResponseBuffer: sharedBuffer
                    )
                    {
                        MetadataAtRequest = metadata,
                    }
                );
            }
        }

        return outcomes;
    }

    /// <summary>
    /// Applies the new leader from the response (KIP-951). Returns true only if the leader epoch has increased, so
    /// immediate retries cannot loop.
    /// </summary>
    private bool ApplyLeaderHint(
        TopicPartition partition,
        FetchResponse.PartitionData data,
        FetchResponse response,
        ClusterMetadata before
    )
    {
        if (data.ErrorCode is not (ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch))
            return false;
        var node = response.NodeEndpoints.Find(n => n.NodeId == data.CurrentLeader.LeaderId);
        var endpoint = node is null ? null : new BrokerNode(node.NodeId, node.Host, node.Port, node.Rack);
        cluster.UpdateLeader(
            partition,
            new NewLeader(data.CurrentLeader.LeaderId, new LeaderEpoch(data.CurrentLeader.LeaderEpoch), endpoint)
        );
        return cluster.Metadata.Partition(partition) is { HasLeader: true } current
            && before.Partition(partition) is { } previous
            && current.LeaderEpoch > previous.LeaderEpoch;
    }

    private FetchRequest BuildRequest(List<PartitionState> states, int maxWaitMs, ClusterMetadata metadata)
    {
        var request = new FetchRequest
        {
            MaxWaitMs = maxWaitMs,
            MinBytes = options.FetchMinBytes,
            MaxBytes = options.FetchMaxBytes,
            IsolationLevel = (sbyte)options.IsolationLevel,
            SessionId = NoSession,
            SessionEpoch = NoSessionEpoch,
            RackId = options.RackId,
        };
        // A topic may be listed several times, because grouping by topic would change the order.
        foreach (var state in states)
        {
            var topic = state.Partition.Topic;
            if (request.Topics.Count == 0 || request.Topics[^1].Topic != topic)
                request.Topics.Add(new FetchRequest.FetchTopic { Topic = topic, TopicId = metadata.Topic(topic)!.Id });
            request.Topics[^1].Partitions.Add(BuildFetchPartition(state, metadata));
        }

        return request;
    }

    private FetchRequest.FetchPartition BuildFetchPartition(PartitionState state, ClusterMetadata metadata) =>
        new()
        {
            Partition = state.Partition.Partition,
            FetchOffset = state.NextFetchOffset!.Value.Value,
            CurrentLeaderEpoch = metadata.Partition(state.Partition)!.LeaderEpoch.Value,
            LastFetchedEpoch = state.LastFetchedEpoch.Value,
            PartitionMaxBytes = options.MaxPartitionFetchBytes,
        };

    private static void RemoveLastFetchedEpochs(FetchRequest request)
    {
        foreach (var partition in request.Topics.SelectMany(topic => topic.Partitions))
            partition.LastFetchedEpoch = LeaderEpoch.None.Value;
    }
}
