using Ottla.Broker.Net;
using Ottla.Broker.ReplicaComparison;
using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>ListOffsets, key 2, versions 1 to 11: finds the offset for a timestamp in each partition.</summary>
/// <remarks>
/// <para>
/// A timestamp of 0 or more finds the first record that is not older. Special values: -1 latest, -2 earliest, -3 the
/// record with the largest timestamp (v7, KIP-734), -4 earliest local (v8, KIP-405), -5 latest tiered (v9, KIP-1005),
/// -6 earliest pending upload (v11, KIP-1023).
/// </para>
/// <para>
/// Only the leader serves it. A new leader returns OFFSET_NOT_AVAILABLE until its high watermark has caught up (v5,
/// KIP-207). With replica ID -2, a follower also responds, with its own offsets. An elected replica adds a tagged
/// field to get the summary of that follower's log (<see cref="LogSummaryTags"/>).
/// </para>
/// <para>
/// v2: isolation level; with read_committed, the latest offset is the last stable offset. v4: leader epochs (KIP-320).
/// v6: flexible. v10: a timeout for lookups in remote storage, which run concurrently for the partitions of a request.
/// </para>
/// </remarks>
internal sealed class ListOffsets(PartitionFinder finder, LogSummaryReader summaries)
    : IHandler<ListOffsetsRequest, ListOffsetsResponse>
{
    private const long Latest = -1;
    private const long Earliest = -2;
    private const long MaxTimestamp = -3;
    private const long EarliestLocal = -4;
    private const long LatestTiered = -5;
    private const long EarliestPendingUpload = -6;
    private const sbyte ReadCommitted = 1;
    private const int ConsumerReplicaId = -1;
    private const int DebuggingReplicaId = -2;

    public static VersionRange Versions => new(1, 11);

    public async ValueTask<ListOffsetsResponse?> Handle(ListOffsetsRequest request, RequestContext context)
    {
        var response = new ListOffsetsResponse();
        List<Task>? pending = null;
        foreach (var topic in request.Topics.GroupBy(static topic => topic.Name))
        {
            var topicResponse = new ListOffsetsResponse.ListOffsetsTopicResponse { Name = topic.Key };
            var partitions = topic.SelectMany(static entry => entry.Partitions);
            foreach (var entries in partitions.GroupBy(static partition => partition.PartitionIndex))
            {
                var partitionResponse = new ListOffsetsResponse.ListOffsetsPartitionResponse
                {
                    PartitionIndex = entries.Key,
                };
                topicResponse.Partitions.Add(partitionResponse);
                // The response could not show which result belongs to which entry.
                if (entries.Count() > 1)
                {
                    partitionResponse.ErrorCode = ErrorCode.InvalidRequest;
                    continue;
                }

                var lookup = FillResponse(partitionResponse, topic.Key, entries.First(), request, context);
                if (!lookup.IsCompletedSuccessfully)
                    (pending ??= []).Add(lookup);
            }

            response.Topics.Add(topicResponse);
        }

        if (pending is not null)
            await Task.WhenAll(pending).ConfigureAwait(false);
        return response;
    }

    private async Task FillResponse(
        ListOffsetsResponse.ListOffsetsPartitionResponse partitionResponse,
        string topic,
        ListOffsetsRequest.ListOffsetsPartition requested,
        ListOffsetsRequest request,
        RequestContext context
    )
    {
        var (error, found) = await FindOffset(topic, requested, request, context).ConfigureAwait(false);
        partitionResponse.ErrorCode = error;
        if (found is not { } result)
            return;
        (partitionResponse.Offset, partitionResponse.Timestamp) = (result.Offset.Value, result.TimestampMs);
        if (context.ApiVersion >= 4)
            partitionResponse.LeaderEpoch = result.LeaderEpoch.Value;
        if (request.ReplicaId == DebuggingReplicaId && LogSummaryTags.ReadRequest(requested.UnknownTags) is { } wanted)
            await AddLogSummary(partitionResponse, topic, wanted).ConfigureAwait(false);
    }

    private async Task AddLogSummary(
        ListOffsetsResponse.ListOffsetsPartitionResponse response,
        string topic,
        LogSummaryRequest request
    )
    {
        // One of the two brokers may still have an earlier topic of the same name.
        if (finder.Find(topic, response.PartitionIndex) is not { } partition || partition.Topic.Id != request.TopicId)
        {
            response.ErrorCode = ErrorCode.UnknownTopicOrPartition;
            return;
        }

        // If the sender hands over to this replica, the time that it has waited for others is not waited again.
        partition.JoinHandoverChain(partition.LeaderEpoch);
        var (error, log) = await summaries.Read(partition, summary => !request.Matches(summary)).ConfigureAwait(false);
        response.ErrorCode = error;
        if (log is not null)
            response.UnknownTags = LogSummaryTags.Write(log);
    }

    private async ValueTask<(ErrorCode Error, TimestampedOffset? Found)> FindOffset(
        string topic,
        ListOffsetsRequest.ListOffsetsPartition requested,
        ListOffsetsRequest request,
        RequestContext context
    )
    {
        if (finder.Find(topic, requested.PartitionIndex) is not { } partition)
            return (finder.GetNotHostedError(topic, requested.PartitionIndex), null);
        var replicaError = CheckMayServe(partition, request.ReplicaId, new LeaderEpoch(requested.CurrentLeaderEpoch));
        if (replicaError != ErrorCode.None)
            return (replicaError, null);
        // A partition has no log if it was closed meanwhile, or if its log directory is offline.
        if (partition.Log is not { } log)
            return (partition.ClosedErrorOr(ErrorCode.KafkaStorageError), null);
        if (!IsSupportedTimestamp(requested.Timestamp, context.ApiVersion))
            return (ErrorCode.UnsupportedVersion, null);

        var knownHighWatermark = partition.Leader.KnownHighWatermark;
        var readableEnd = ReadableEndOf(log, knownHighWatermark ?? partition.HighWatermark, request);

        var mayBeStale = request.ReplicaId == ConsumerReplicaId && knownHighWatermark is null;
        var staleHighWatermarkError = mayBeStale ? StaleHighWatermarkError(context) : ErrorCode.None;

        if (requested.Timestamp == Latest)
        {
            if (staleHighWatermarkError != ErrorCode.None)
                return (staleHighWatermarkError, null);
            return (ErrorCode.None, new TimestampedOffset(TimestampMs: -1, readableEnd, partition.LeaderEpoch));
        }

        // The remaining negative values request the earliest offset or a boundary of tiered storage, which needs no
        // search.
        var requestsBoundary = requested.Timestamp is < 0 and not MaxTimestamp;
        if (requestsBoundary)
            return FindBoundaryOffset(partition, log, requested.Timestamp);

        // A null timestamp makes the lookup find the record with the largest timestamp.
        long? timestamp = requested.Timestamp == MaxTimestamp ? null : requested.Timestamp;
        // Only a lookup in remote storage can take long enough to need cancellation.
        var cancellation = log.Settings.IsTiered ? context.RequestAborted : CancellationToken.None;
        var (error, found) = await TimeLookups
            .Find(partition, log, timestamp, request.TimeoutMs, cancellation)
            .ConfigureAwait(false);
        var isReadable = found?.Offset < readableEnd;
        if (isReadable)
            return (error, found);
        // No readable record matches. That is a valid empty result, unless the lookup failed or the high watermark may
        // be stale.
        return (error == ErrorCode.None ? staleHighWatermarkError : error, null);
    }

    /// <summary>Returns an error if this replica must not give offsets to the sender of the request.</summary>
    private static ErrorCode CheckMayServe(Partition partition, int senderReplicaId, LeaderEpoch epoch)
    {
        var error =
            senderReplicaId == DebuggingReplicaId ? partition.CheckReplica(epoch) : partition.CheckLeader(epoch);
        if (error != ErrorCode.None || senderReplicaId != ConsumerReplicaId)
            return error;

        // Consumers must not get offsets from a replica that no longer receives new records, or from a topic that is
        // still being restored from a backup. Both errors make a consumer refresh its metadata and retry.
        if (partition.IsCutOffFromNewRecords)
            return ErrorCode.NotLeaderOrFollower;

        return partition.Topic.Policy.Import.IsRestoring ? ErrorCode.LeaderNotAvailable : ErrorCode.None;
    }

    private static Offset ReadableEndOf(PartitionLog log, HighWatermark highWatermark, ListOffsetsRequest request)
    {
        // Followers and the debugging replica ID see the whole log.
        if (request.ReplicaId != ConsumerReplicaId)
            return log.LogEndOffset;
        return request.IsolationLevel == ReadCommitted
            ? log.LastStableOffset(highWatermark).Value
            : highWatermark.Value;
    }

    /// <summary>
    /// KIP-207: a new leader's high watermark can be below the previous leader's. Until it has caught up, a consumer
    /// gets this retriable error for any result that depends on it, so that offsets never go backwards.
    /// </summary>
    private static ErrorCode StaleHighWatermarkError(RequestContext context) =>
        context.ApiVersion >= 5 ? ErrorCode.OffsetNotAvailable : ErrorCode.LeaderNotAvailable;

    /// <summary>Finds where the log or one of its tiers begins or ends. The result has no timestamp (-1).</summary>
    private static (ErrorCode Error, TimestampedOffset? Found) FindBoundaryOffset(
        Partition partition,
        PartitionLog log,
        long specialTimestamp
    )
    {
        try
        {
            var offset = specialTimestamp switch
            {
                Earliest => log.LogStartOffset,
                EarliestLocal => log.LocalLogStartOffset,
                // The remaining values refer to remote storage, which only a tiered topic has.
                _ when !log.Settings.IsTiered => Offset.None,
                EarliestPendingUpload => partition.Remote!.CopiedEnd(log),
                _ => LatestTieredOffset(partition, log),
            };
            if (offset == Offset.None)
                return (ErrorCode.None, null);

            return (ErrorCode.None, new TimestampedOffset(TimestampMs: -1, offset, log.EpochAt(offset)));
        }
        catch (IOException fault)
        {
            return (partition.ReportStorageFailure(log, fault, "reading leader epochs"), null);
        }
    }

    private static Offset LatestTieredOffset(Partition partition, PartitionLog log)
    {
        var copiedEnd = partition.Remote!.CopiedEnd(log);
        return copiedEnd > log.LogStartOffset ? copiedEnd - 1 : Offset.None;
    }

    private static bool IsSupportedTimestamp(long timestamp, short version) =>
        timestamp switch
        {
            // Earliest (-2), Latest (-1) and real timestamps.
            >= Earliest => true,
            MaxTimestamp => version >= 7,
            EarliestLocal => version >= 8,
            LatestTiered => version >= 9,
            EarliestPendingUpload => version >= 11,
            _ => false,
        };
}
