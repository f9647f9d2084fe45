using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Shares;

/// <summary>The acquired records of one partition in a ShareFetch response.</summary>
/// <param name="Lock">The client's estimate of how long the broker keeps these records locked for this member.</param>
internal sealed record ShareFetchedRecords(
    ShareSession Session,
    Uuid TopicId,
    TopicPartition Partition,
    IReadOnlyList<ConsumedRecord> Records,
    AcquisitionLock Lock
)
{
    private readonly int _restartsAtFetch = Session.RestartCount;

    /// <summary>Whether the records are still this member's. The end of a session releases them.</summary>
    public bool IsStillAcquired => Lock.IsHeld && _restartsAtFetch == Session.RestartCount;

    public void Acknowledge(long offset, AcknowledgeType type) =>
        Session.Acknowledge(TopicId, Partition.Partition, offset, offset, type);

    public void ReleaseAll()
    {
        foreach (var record in Records)
            Acknowledge(record.Offset.Value, AcknowledgeType.Release);
    }
}

/// <summary>The share session with one broker, which fetches and acknowledges records.</summary>
/// <remarks>
/// Only one request may be in flight, because the broker checks the session epoch (<see cref="_sessionEpoch"/>). The
/// polling thread owns the state except during that request. Acknowledgements are sent with the next fetch. After a
/// failure a new session starts, and the broker redelivers unacknowledged records.
/// </remarks>
internal sealed class ShareSession(Cluster cluster, ShareConsumerOptions options, string memberId, int brokerId)
{
    private const int InitialEpoch = 0;
    private const int FinalEpoch = -1;
    private const sbyte BatchOptimizedAcquireMode = 0;
    private const sbyte RecordLimitAcquireMode = 1;
    private const short FirstVersionWithRenewal = 2;

    /// <summary>The protocol's RENEW acknowledge type (KIP-1222).</summary>
    private const AcknowledgeType Renewal = (AcknowledgeType)4;

    private static readonly Task<IReadOnlyList<ShareFetchedRecords>> _noFetch = Task.FromResult<
        IReadOnlyList<ShareFetchedRecords>
    >([]);

    private readonly Dictionary<(Uuid Topic, int Partition), Acknowledgements> _pendingAcknowledgements = [];
    private readonly RecordMemory _memory = new();
    private HashSet<(Uuid Topic, int Partition)> _sessionPartitions = [];
    private int _sessionEpoch = InitialEpoch;

    /// <summary>The acquisition lock timeout in the last ShareAcknowledge response.</summary>
    private int _renewedLockTimeoutMs;

    /// <summary>
    /// How often the session has failed and started over. A restart releases all records that were acquired before it.
    /// </summary>
    public int RestartCount { get; private set; }

    /// <summary>
    /// The fetch that is in flight, or has completed but was not taken yet. Otherwise it is a completed task without
    /// records.
    /// </summary>
    public Task<IReadOnlyList<ShareFetchedRecords>> PendingFetch { get; private set; } = _noFetch;

    /// <summary>No fetch is in flight, and the result of the last one was taken.</summary>
    public bool IsIdle => PendingFetch == _noFetch;

    /// <summary>The partitions of the last fetch that has succeeded.</summary>
    public IReadOnlySet<(Uuid Topic, int Partition)> Partitions => _sessionPartitions;

    /// <summary>A fetch failed in a way that a leader change explains.</summary>
    public bool NeedsMetadataRefresh { get; set; }

    /// <summary>Takes the result of the last fetch so that the next one can start.</summary>
    /// <exception cref="BrokerException">The fetch failed.</exception>
    public async Task<IReadOnlyList<ShareFetchedRecords>> TakeFetched()
    {
        var fetched = PendingFetch;
        PendingFetch = _noFetch;
        return await fetched.ConfigureAwait(false);
    }

    public bool HasPendingAcknowledgements => _pendingAcknowledgements.Values.Any(a => !a.IsEmpty);

    /// <summary>
    /// Queues an acknowledgement of an inclusive offset range for the next request. An empty range is ignored.
    /// </summary>
    public void Acknowledge(Uuid topic, int partition, long first, long last, AcknowledgeType type)
    {
        if (!_pendingAcknowledgements.TryGetValue((topic, partition), out var acknowledgements))
            _pendingAcknowledgements[(topic, partition)] = acknowledgements = new Acknowledgements();
        acknowledgements.Add(first, last, type);
    }

    /// <summary>Starts a fetch for the partitions. <see cref="PendingFetch"/> delivers the result.</summary>
    public void StartFetch(
        IReadOnlyCollection<(Uuid Topic, int Partition)> partitions,
        int recordsMax,
        CancellationToken cancellation
    ) => PendingFetch = SendFetch([.. partitions], recordsMax, cancellation);

    /// <summary>Sends the pending acknowledgements without a fetch.</summary>
    /// <param name="closesSession">Whether this request closes the session.</param>
    /// <returns>The error code for each partition.</returns>
    public Task<IReadOnlyDictionary<TopicPartition, ErrorCode>> CommitAcknowledgements(
        bool closesSession,
        CancellationToken cancellation
    ) => SendAcknowledgements(closesSession, isRenewal: false, cancellation);

    /// <summary>Renews the lock of records (KIP-1222), and returns the broker's result.</summary>
    /// <remarks>
    /// A renewal is sent in its own request, because a broker that rejects it also rejects the partition's other
    /// acknowledgements.
    /// </remarks>
    public async Task<ErrorCode> Renew(
        ShareFetchedRecords source,
        IEnumerable<long> offsets,
        CancellationToken cancellation
    )
    {
        if (_sessionEpoch == InitialEpoch)
            return ErrorCode.ShareSessionNotFound;
        Invariant.That(PendingFetch.IsCompleted && !HasPendingAcknowledgements);
        var connection = await cluster
            .ConnectToNode(brokerId, ConnectionPurpose.Data, cancellation)
            .ConfigureAwait(false);

        // ShareRenew is not a separate API key: it is ShareAcknowledge in a version that supports renewal.
        if (connection.VersionOf(Apis.ShareRenew) < FirstVersionWithRenewal)
            return ErrorCode.UnsupportedVersion;
        foreach (var offset in offsets)
            source.Acknowledge(offset, Renewal);
        var sentAt = cluster.Platform.Time.GetTimestamp();
        var results = await SendAcknowledgements(closesSession: false, isRenewal: true, cancellation)
            .ConfigureAwait(false);
        // The request had exactly one partition.
        var error = results.Values.FirstOrDefault(ErrorCode.UnknownServerError);
        if (error == ErrorCode.None)
            source.Lock.Renew(sentAt, _renewedLockTimeoutMs);
        return error;
    }

    private async Task<IReadOnlyDictionary<TopicPartition, ErrorCode>> SendAcknowledgements(
        bool closesSession,
        bool isRenewal,
        CancellationToken cancellation
    )
    {
        var results = new Dictionary<TopicPartition, ErrorCode>();
        // At the initial epoch, the broker has no session to acknowledge in or to close.
        if (_sessionEpoch == InitialEpoch)
            return results;

        if (!closesSession && !HasPendingAcknowledgements)
            return results;
        var request = new ShareAcknowledgeRequest
        {
            GroupId = options.GroupId,
            MemberId = memberId,
            ShareSessionEpoch = closesSession ? FinalEpoch : _sessionEpoch,
            IsRenewAck = isRenewal,
            Topics = DrainIntoAcknowledgeTopics(),
        };
        try
        {
            var connection = await cluster
                .ConnectToNode(brokerId, ConnectionPurpose.Data, cancellation)
                .ConfigureAwait(false);
            var api = isRenewal ? Apis.ShareRenew : Apis.ShareAcknowledge;
            var response = await connection.SendRequest(api, request, cancellation).ConfigureAwait(false);
            BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
            _sessionEpoch = NextEpoch(_sessionEpoch);
            _renewedLockTimeoutMs = response.AcquisitionLockTimeoutMs;
            foreach (var topic in response.Responses)
            {
                var name = cluster.Metadata.Topic(topic.TopicId)?.Name ?? $"{topic.TopicId}";
                foreach (var p in topic.Partitions)
                    results[new TopicPartition(name, p.PartitionIndex)] = p.ErrorCode;
            }

            return results;
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            Restart();
            throw;
        }
    }

    /// <summary>Removes the pending acknowledgements, and returns them in the form of a ShareAcknowledge.</summary>
    private List<ShareAcknowledgeRequest.AcknowledgeTopic> DrainIntoAcknowledgeTopics()
    {
        var topics = new List<ShareAcknowledgeRequest.AcknowledgeTopic>();
        foreach (var topic in DrainAcknowledgements().GroupBy(drained => drained.Topic))
        {
            var partitions = topic.Select(drained => ToAcknowledgePartition(drained.Partition, drained.Ranges));
            topics.Add(new() { TopicId = topic.Key, Partitions = [.. partitions] });
        }

        return topics;
    }

    private static ShareAcknowledgeRequest.AcknowledgePartition ToAcknowledgePartition(
        int partition,
        List<AcknowledgedRange> ranges
    )
    {
        var batches = ranges.Select(range => new ShareAcknowledgeRequest.AcknowledgementBatch
        {
            FirstOffset = range.First,
            LastOffset = range.Last,
            AcknowledgeTypes = [(sbyte)range.Type],
        });
        return new() { PartitionIndex = partition, AcknowledgementBatches = [.. batches] };
    }

    /// <summary>
    /// Returns the next session epoch. It wraps around to 1, because epoch 0 would open a new session.
    /// </summary>
    private static int NextEpoch(int epoch) => epoch == int.MaxValue ? 1 : epoch + 1;

    private async Task<IReadOnlyList<ShareFetchedRecords>> SendFetch(
        HashSet<(Uuid Topic, int Partition)> partitions,
        int recordsMax,
        CancellationToken cancellation
    )
    {
        // The first request of a session cannot carry acknowledgements. Their records are redelivered.
        if (_sessionEpoch == InitialEpoch)
            _pendingAcknowledgements.Clear();
        var request = BuildFetchRequest(partitions, recordsMax);
        var (time, waitMs) = (cluster.Platform.Time, options.FetchMaxWaitMs);
        try
        {
            var connection = await cluster
                .ConnectToNode(brokerId, ConnectionPurpose.Data, cancellation)
                .ConfigureAwait(false);
            var api = options.LimitsRecords ? Apis.ShareFetchWithLimit : Apis.ShareFetch;
            var waitEnd = Deadline.In(time, waitMs).EndTimestamp;
            using var pooledResponse = await connection
                .SendRequestPooled(api, request, cancellation, waitMs + cluster.Options.RequestTimeoutMs)
                .ConfigureAwait(false);
            var response = pooledResponse.Message;
            BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
            _sessionEpoch = NextEpoch(_sessionEpoch);
            _sessionPartitions = partitions;

            // The broker took the locks no later than the end of the fetch's maximum wait. If the response was delayed
            // beyond that, count the lock time from there.
            var lockedAt = Math.Min(time.GetTimestamp(), waitEnd);
            return ReadResponse(response, lockedAt);
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            Restart();
            throw;
        }
    }

    private List<ShareFetchedRecords> ReadResponse(ShareFetchResponse response, long lockedAt)
    {
        var acquiredByPartition = new List<ShareFetchedRecords>();
        foreach (var topic in response.Responses)
        {
            foreach (var partitionData in topic.Partitions)
            {
                var partitionLock = new AcquisitionLock(
                    cluster.Platform.Time,
                    lockedAt,
                    response.AcquisitionLockTimeoutMs
                );
                var acquired = ReadAcquiredRecords(topic.TopicId, partitionData, partitionLock);
                if (acquired.Records.Count > 0)
                    acquiredByPartition.Add(acquired);
            }
        }

        return acquiredByPartition;
    }

    private ShareFetchRequest BuildFetchRequest(HashSet<(Uuid Topic, int Partition)> partitions, int recordsMax)
    {
        var acknowledgements = DrainAcknowledgements().ToDictionary(p => (p.Topic, p.Partition), p => p.Ranges);
        var opensSession = _sessionEpoch == InitialEpoch;

        // An incremental request lists only new partitions and those with acknowledgements.
        var included = partitions
            .Where(partition => opensSession || !_sessionPartitions.Contains(partition))
            .Union(acknowledgements.Keys);
        // Listing a partition for its acknowledgements also adds it to the session.
        var forgotten = _sessionPartitions.Union(acknowledgements.Keys).Except(partitions);
        return new ShareFetchRequest
        {
            GroupId = options.GroupId,
            MemberId = memberId,
            ShareSessionEpoch = _sessionEpoch,
            MaxWaitMs = options.FetchMaxWaitMs,
            MinBytes = options.FetchMinBytes,
            MaxBytes = options.FetchMaxBytes,
            MaxRecords = recordsMax,
            BatchSize = recordsMax,
            ShareAcquireMode = options.LimitsRecords ? RecordLimitAcquireMode : BatchOptimizedAcquireMode,
            Topics = ToFetchTopics(included, acknowledgements),
            ForgottenTopicsData = opensSession ? [] : [.. ToForgottenTopics(forgotten)],
        };
    }

    private static List<ShareFetchRequest.FetchTopic> ToFetchTopics(
        IEnumerable<(Uuid Topic, int Partition)> included,
        Dictionary<(Uuid Topic, int Partition), List<AcknowledgedRange>> acknowledgements
    )
    {
        var topics = new List<ShareFetchRequest.FetchTopic>();
        foreach (var topic in included.GroupBy(key => key.Topic))
        {
            var partitions = topic.Select(key =>
                ToFetchPartition(key.Partition, acknowledgements.GetValueOrDefault(key, []))
            );
            topics.Add(new() { TopicId = topic.Key, Partitions = [.. partitions] });
        }

        return topics;
    }

    private static ShareFetchRequest.FetchPartition ToFetchPartition(int partition, List<AcknowledgedRange> ranges)
    {
        var batches = ranges.Select(range => new ShareFetchRequest.AcknowledgementBatch
        {
            FirstOffset = range.First,
            LastOffset = range.Last,
            AcknowledgeTypes = [(sbyte)range.Type],
        });
        return new() { PartitionIndex = partition, AcknowledgementBatches = [.. batches] };
    }

    private static IEnumerable<ShareFetchRequest.ForgottenTopic> ToForgottenTopics(
        IEnumerable<(Uuid Topic, int Partition)> removed
    ) =>
        removed
            .GroupBy(p => p.Topic)
            .Select(topic => new ShareFetchRequest.ForgottenTopic
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(p => p.Partition)],
            });

    /// <summary>Handles the errors in one partition's response, and returns its acquired records.</summary>
    private ShareFetchedRecords ReadAcquiredRecords(
        Uuid topic,
        ShareFetchResponse.PartitionData partitionData,
        AcquisitionLock acquisitionLock
    )
    {
        var partition = new TopicPartition(
            cluster.Metadata.Topic(topic)?.Name ?? $"{topic}",
            partitionData.PartitionIndex
        );
        if (!partitionData.ErrorCode.IsRetriable())
            BrokerException.ThrowIf(
                partitionData.ErrorCode,
                $"{partition}: {partitionData.ErrorMessage ?? partitionData.ErrorCode.ProtocolName()}"
            );
        if (partitionData.ErrorCode != ErrorCode.None)
            NeedsMetadataRefresh = true;
        if (partitionData.AcknowledgeErrorCode != ErrorCode.None)
        {
            // Waiting is the application's callback for warnings.
            cluster.Options.Waiting?.Invoke(
                $"Group {options.GroupId}: acknowledgements for {partition} were refused "
                    + $"({partitionData.AcknowledgeErrorCode.ProtocolName()}), so their records may be delivered again."
            );
        }

        var records = new List<ConsumedRecord>();
        if (partitionData.ErrorCode == ErrorCode.None && partitionData.AcquiredRecords.Count > 0)
            DecodeAcquiredRanges(topic, partition, partitionData, records);
        return new ShareFetchedRecords(this, topic, partition, records, acquisitionLock);
    }

    /// <summary>
    /// Adds the acquired records to <paramref name="records"/>, and acknowledges the acquired offsets that have no
    /// record. For example, if offsets 5 to 8 are acquired and the batch has 4, 5 and 8, it adds 5 and 8 and
    /// acknowledges 6 and 7 as a gap.
    /// </summary>
    private void DecodeAcquiredRanges(
        Uuid topic,
        TopicPartition partition,
        ShareFetchResponse.PartitionData partitionData,
        List<ConsumedRecord> records
    )
    {
        var firstAcquiredOffset = new Offset(partitionData.AcquiredRecords[0].FirstOffset);
        List<UnreadableBatch> unreadableBatches = [];
        var fetched = new FetchedRecords(
            partition,
            firstAcquiredOffset,
            partitionData.Records.Memory,
            aborted: null,
            options.CheckCrcs,
            _memory
        )
        {
            OnUnreadableBatch = unreadableBatches.Add,
        };
        // Walk the records and the acquired ranges together. The response has whole batches, so records outside the
        // ranges are skipped.
        var nextRecord = fetched.Next();
        foreach (var range in partitionData.AcquiredRecords)
        {
            var firstUnhandledOffset = range.FirstOffset;
            while (nextRecord is not null && nextRecord.Offset.Value <= range.LastOffset)
            {
                if (nextRecord.Offset.Value >= firstUnhandledOffset)
                {
                    // Acknowledge any offsets without a record before this one. That range is usually empty, and is
                    // then ignored.
                    AcknowledgeOffsetsWithoutRecord(
                        topic,
                        partition.Partition,
                        firstUnhandledOffset,
                        nextRecord.Offset.Value - 1,
                        unreadableBatches
                    );
                    firstUnhandledOffset = nextRecord.Offset.Value + 1;
                    records.Add(nextRecord with { DeliveryCount = range.DeliveryCount });
                }

                nextRecord = fetched.Next();
            }

            AcknowledgeOffsetsWithoutRecord(
                topic,
                partition.Partition,
                firstUnhandledOffset,
                range.LastOffset,
                unreadableBatches
            );
        }

        if (unreadableBatches is [var batch, ..])
            cluster.Options.Waiting?.Invoke($"Group {options.GroupId}: {batch.Message}");
    }

    /// <summary>
    /// Acknowledges acquired offsets for which no record was decoded. Those of an unreadable batch are released, so
    /// that another member or the dead-letter topic gets them. The others are gaps in the log.
    /// </summary>
    private void AcknowledgeOffsetsWithoutRecord(
        Uuid topic,
        int partition,
        long first,
        long last,
        List<UnreadableBatch> unreadableBatches
    )
    {
        foreach (var batch in unreadableBatches)
        {
            var releasedFirst = Math.Max(first, batch.FirstOffset);
            var releasedLast = Math.Min(last, batch.LastOffset);
            if (releasedFirst > releasedLast)
                continue;
            Acknowledge(topic, partition, first, releasedFirst - 1, AcknowledgeType.Gap);
            Acknowledge(topic, partition, releasedFirst, releasedLast, AcknowledgeType.Release);
            first = releasedLast + 1;
        }

        Acknowledge(topic, partition, first, last, AcknowledgeType.Gap);
    }

    private List<(Uuid Topic, int Partition, List<AcknowledgedRange> Ranges)> DrainAcknowledgements() =>
        [
            .. _pendingAcknowledgements
                .Where(p => !p.Value.IsEmpty)
                .Select(p => (p.Key.Topic, p.Key.Partition, p.Value.Drain())),
        ];

    private void Restart()
    {
        _sessionEpoch = InitialEpoch;
        _sessionPartitions = [];
        RestartCount++;
        NeedsMetadataRefresh = true;
        _pendingAcknowledgements.Clear();
    }
}
