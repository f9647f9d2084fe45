using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.ClusterCopy.Completeness;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.ClusterCopy.Mirroring.Copying;

/// <summary>
/// Fetches a mirror's partitions from one broker of the cluster that is mirrored (the source). It acts as a
/// read_uncommitted consumer, and so also receives the transaction markers.
/// </summary>
/// <remarks>One loop with one request in flight. Batches are appended from the response's pooled memory.</remarks>
/// <param name="sourceBrokerId">The broker's ID in the source cluster.</param>
/// <param name="source">The connections.</param>
/// <param name="partitions">All partitions of the mirror that this broker leads.</param>
/// <param name="throttle">Shared with the mirror's other fetchers.</param>
/// <param name="refreshMetadata">Called after an error that a new leader may explain.</param>
/// <param name="host">The local broker.</param>
internal sealed class SourceFetcher(
    int sourceBrokerId,
    SourceCluster source,
    Func<MirrorLeaderPartition[]> partitions,
    CopyThrottle throttle,
    Action refreshMetadata,
    MirrorHost host
)
{
    /// <summary>Version 12 is the first in which the source checks the last fetched epoch.</summary>
    public static readonly Api<FetchRequest, FetchResponse> FetchByTopicName = new(max: 12, min: 12);

    /// <summary>
    /// The longest time that the source may hold a fetch, and also the longest single sleep while throttled.
    /// </summary>
    private const int FetchMaxWaitMs = 500;
    private const int IdlePollMs = 100;

    /// <summary>
    /// How long a fetch waits for the previous one's batches to be replicated. This keeps the leader from outrunning
    /// its followers, and bounds the delay that a follower that is down causes for other partitions.
    /// </summary>
    private static readonly TimeSpan _replicationWaitMax = TimeSpan.FromMilliseconds(250);

    private static readonly Api<FetchRequest, FetchResponse> _fetchByTopicIdOrName = new(max: 17, min: 12);

    private readonly TombstoneRetention _tombstoneRetention = new(source, host.Time);
    private readonly SourceFetchSession _fetchSession = new();
    private Task _lastReplication = Task.CompletedTask;
    private bool _isSourceKafkaBefore4;

    /// <summary>Fetches repeatedly, until the source broker leads none of the partitions.</summary>
    public async Task Run(CancellationToken cancellation)
    {
        host.FetcherMemory.AddFetcher();
        try
        {
            await FetchWhileLeading(cancellation).ConfigureAwait(false);
        }
        finally
        {
            host.FetcherMemory.RemoveFetcher();
        }
    }

    private async Task FetchWhileLeading(CancellationToken cancellation)
    {
        while (Array.Exists(partitions(), partition => partition.LeaderAtSource?.Broker == sourceBrokerId))
        {
            await AwaitThrottle(cancellation).ConfigureAwait(false);
            FetchPosition[] positions =
            [
                .. partitions().Select(partition => partition.NextFetchFrom(sourceBrokerId)).OfType<FetchPosition>(),
            ];
            try
            {
                if (positions.Length > 0)
                    await Fetch(positions, cancellation).ConfigureAwait(false);
                else
                    await host.Delay(IdlePollMs, cancellation).ConfigureAwait(false);
            }
            catch (Exception failure) when (MirrorHost.IsNonFatal(failure))
            {
                foreach (var position in positions)
                    RetryLater(position, $"Cannot fetch from broker {sourceBrokerId} of the source: {failure.Message}");
            }
        }
    }

    private static Dictionary<TopicPartition, FetchResponse.PartitionData> IndexByPartition(
        FetchResponse response,
        FetchPosition[] positions
    )
    {
        var topicNamesById = positions.ToLookup(
            position => position.Leader.TopicId,
            position => position.Partition.Name.Topic
        );
        Dictionary<TopicPartition, FetchResponse.PartitionData> dataByPartition = [];
        foreach (var topic in response.Responses)
        {
            var name = topic.TopicId.IsZero ? topic.Topic : topicNamesById[topic.TopicId].FirstOrDefault("");
            foreach (var data in topic.Partitions)
                dataByPartition.TryAdd(new TopicPartition(name, data.PartitionIndex), data);
        }

        return dataByPartition;
    }

    /// <summary>
    /// Waits for the throttle delay that applies at the time of the call. Bytes that other fetchers receive meanwhile
    /// do not extend the wait, so their backlog cannot starve this fetcher.
    /// </summary>
    private async Task AwaitThrottle(CancellationToken cancellation)
    {
        // Recording 0 bytes only reads the current throttle delay.
        var leftMs = throttle.Record(0);
        while (leftMs > 0)
        {
            await host.Delay(Math.Min(leftMs, FetchMaxWaitMs), cancellation).ConfigureAwait(false);
            // The wait can only get shorter, for example because the throttle rate was raised.
            leftMs = Math.Min(leftMs - FetchMaxWaitMs, throttle.Record(0));
        }
    }

    /// <summary>
    /// Builds the fetch request, with the least recently served partitions first. While any partition has a backlog,
    /// the request uses no fetch session, because in a session the source decides the order. Otherwise, this also
    /// records the request in the session.
    /// </summary>
    private FetchRequest BuildFetchRequest(FetchPosition[] positions)
    {
        var request = new FetchRequest
        {
            MaxWaitMs = FetchMaxWaitMs,
            MinBytes = 1,
            MaxBytes = Math.Min(throttle.ResponseBytes, host.FetcherMemory.RecordBytes),
        };
        EmptyResponses.RequestConfirmedGaps(request);
        var hasBacklog = Array.Exists(positions, position => position.HasBacklog);
        var positionsToSend = hasBacklog ? positions : _fetchSession.PrepareRequest(request, positions);
        foreach (var position in positionsToSend.OrderBy(position => position.Partition.LastBatchesReceivedAt))
            AddPartition(request, position);

        return request;
    }

    /// <summary>
    /// Adds a partition at the end of the request, so a topic may be listed several times. Grouping by topic would let
    /// an idle partition pull its topic's busy partitions to the front.
    /// </summary>
    private static void AddPartition(FetchRequest request, FetchPosition position)
    {
        var (topic, number) = position.Partition.Name;
        if (request.Topics.Count == 0 || request.Topics[^1].Topic != topic)
            request.Topics.Add(new() { Topic = topic, TopicId = position.Leader.TopicId });

        var lastTopic = request.Topics[^1];
        lastTopic.Partitions.Add(
            new()
            {
                Partition = number,
                CurrentLeaderEpoch = position.Leader.Epoch.Value,
                FetchOffset = position.Offset.Value,
                LastFetchedEpoch = position.LastEpoch.Value,
                PartitionMaxBytes = request.MaxBytes,
            }
        );
    }

    private async Task Fetch(FetchPosition[] positions, CancellationToken cancellation)
    {
        var connection = await source
            .Cluster.ConnectToNode(sourceBrokerId, ConnectionPurpose.Data, cancellation)
            .ConfigureAwait(false);
        _isSourceKafkaBefore4 = EmptyResponses.IsKafkaBefore4(connection.Versions);

        // A zero topic ID means that the source has none, and versions after 12 require one.
        var api = Array.Exists(positions, position => position.Leader.TopicId.IsZero)
            ? FetchByTopicName
            : _fetchByTopicIdOrName;
        var request = BuildFetchRequest(positions);
        var sent = new FetchTime(host.NowMs, host.MonotonicMs);
        var previousReplication = _lastReplication;
        int throttleTimeMs;
        using (
            var borrowedResponse = await connection.SendRequestPooled(api, request, cancellation).ConfigureAwait(false)
        )
        {
            var response = borrowedResponse.Message;
            var dataByPartition = IndexByPartition(response, positions);
            // The session epoch is -1 without a session, 0 for a session's first fetch, and positive for an incremental
            // fetch.
            var isInSession = request.SessionEpoch >= 0;
            var isIncremental = request.SessionEpoch > 0;
            if (isInSession)
                _fetchSession.OnResponse(request, response, dataByPartition);

            // The source has evicted the session. The next fetch starts a new one.
            if (isIncremental && response.ErrorCode == ErrorCode.FetchSessionIdNotFound)
                return;
            BrokerException.ThrowIf(response.ErrorCode);
            throttleTimeMs = response.ThrottleTimeMs;
            await HandleResponse(
                    positions,
                    dataByPartition,
                    sent,
                    isSessionlessAndUnthrottled: !isInSession && throttleTimeMs == 0,
                    cancellation
                )
                .ConfigureAwait(false);
        }

        // Wait for the previous fetch's batches, not for this one's, so that fetching and replication overlap.
        await previousReplication
            .WaitAsync(_replicationWaitMax, host.Time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (throttleTimeMs > 0)
            await host.Delay(throttleTimeMs, cancellation).ConfigureAwait(false);
    }

    /// <summary>Appends each partition's batches, or handles its error.</summary>
    /// <param name="isSessionlessAndUnthrottled">
    /// Whether the source had to give the first partition with records a batch of any size. That is certain only
    /// without a fetch session and without throttling.
    /// </param>
    private async Task HandleResponse(
        FetchPosition[] positions,
        Dictionary<TopicPartition, FetchResponse.PartitionData> dataByPartition,
        FetchTime sent,
        bool isSessionlessAndUnthrottled,
        CancellationToken cancellation
    )
    {
        var requested = positions.ToDictionary(position => position.Partition.Name);
        List<Task> replications = [];
        List<FetchPosition> outOfRange = [];
        var bytesSoFar = 0;
        foreach (var (name, data) in dataByPartition)
        {
            if (!requested.TryGetValue(name, out var position))
                continue;
            bytesSoFar += data.Records.Length;
            if (data.ErrorCode == ErrorCode.OffsetOutOfRange)
                outOfRange.Add(position);
            else if (data.ErrorCode != ErrorCode.None)
                RetryLater(position, $"The source returns {data.ErrorCode.ProtocolName()}.");
            else
            {
                // If the source had to return a first batch, and has returned none up to and including this partition,
                // no size limit or quota has held the records back.
                var wasUnlimited = isSessionlessAndUnthrottled && bytesSoFar == 0;
                var replicated = await Append(position, data, sent, wasUnlimited, cancellation).ConfigureAwait(false);
                replications.Add(replicated);
            }
        }

        throttle.Record(bytesSoFar);
        _lastReplication = Task.WhenAll(replications);
        if (outOfRange.Count > 0)
            await HandleOutOfRange(outOfRange, cancellation).ConfigureAwait(false);
    }

    /// <summary>Appends one partition's batches to the local log.</summary>
    /// <returns>
    /// An inner task that completes when the batches are replicated. The outer task covers only the append.
    /// </returns>
    private async ValueTask<Task> Append(
        FetchPosition position,
        FetchResponse.PartitionData data,
        FetchTime sent,
        bool wasUnlimited,
        CancellationToken cancellation
    )
    {
        var partition = position.Partition;
        var response = new SourceResponse(
            sent,
            new Offset(data.HighWatermark),
            FetchedBatches.Of(data.Records.Memory, position.Offset)
        )
        {
            DivergesAt = data.DivergingEpoch.EndOffset >= 0 ? new Offset(data.DivergingEpoch.EndOffset) : null,
            WasUnlimited = wasUnlimited,
            ConfirmedGapEnd = EmptyResponses.ConfirmedGapEnd(data),
            IsFromKafkaBefore4 = _isSourceKafkaBefore4,
            LogStart = new Offset(data.LogStartOffset),
        };
        try
        {
            // Offsets without records suggest compaction. The partition needs the source's delete.retention.ms to
            // decide whether it may have missed a tombstone.
            if (partition.HasMissingOffsets(response))
                response = response with
                {
                    TombstoneRetentionMs = await _tombstoneRetention
                        .Find(partition.Topic, cancellation)
                        .ConfigureAwait(false),
                };
        }
        catch (BrokerException failure) when (!failure.IsRetriable)
        {
            RetryLater(position, failure.Message);
            return Task.CompletedTask;
        }

        return partition.OnFetched(position, response);
    }

    private async Task HandleOutOfRange(List<FetchPosition> positions, CancellationToken cancellation)
    {
        refreshMetadata();
        var names = positions.ConvertAll(position => position.Partition.Name);
        var offsets = source.CreateFailFastOffsetReader(cancellation);
        var starts = await offsets.ReadLogStartOffsets(names).ConfigureAwait(false);
        var ends = await offsets.ReadHighWatermarks(names).ConfigureAwait(false);
        foreach (var (position, name) in positions.Zip(names))
        {
            // The reader skips a partition once it has failed, so a partition with an end offset also has a start
            // offset.
            if (ends.TryGetValue(name, out var end))
                position.Partition.OnOutOfRange(position, new Offset(starts[name]), new Offset(end));
            else
                RetryLater(position, $"The source returns {offsets.Failures[name].ProtocolName()}.");
        }
    }

    /// <summary>
    /// Makes the partition back off, unless its source leader has changed since the fetch, and requests new metadata.
    /// </summary>
    private void RetryLater(FetchPosition position, string reason)
    {
        if (position.Partition.LeaderAtSource == position.Leader)
            position.Partition.SetWaiting(reason);
        refreshMetadata();
    }
}
