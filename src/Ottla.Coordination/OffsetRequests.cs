using Ottla.Coordination.Offsets;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination;

/// <summary>Sends the requests for committed offsets to the shards of their groups. Thread-safe.</summary>
/// <remarks>
/// A small, lone request can run on its connection's thread: it names few partitions, and the caller has no further
/// requests to handle right away (`IsOneOfMany` is false).
/// </remarks>
/// <param name="catchUpWithController">Returns whether the broker's metadata is now current.</param>
public sealed class OffsetRequests(
    GroupShards shards,
    GroupSettings settings,
    ICoordinatorLog log,
    ITopicCatalog topics,
    TimeProvider time,
    Func<Task<bool>> catchUpWithController
)
{
    /// <summary>
    /// OffsetCommit, versions 2 to 10. The coordinator reports the errors for unknown topics. The broker's request
    /// handler has already removed the topics that the client is not authorized to read.
    /// </summary>
    /// <remarks>
    /// A small, lone commit runs on its connection's thread. Under load, commits share appends on the shard's loop.
    /// </remarks>
    public Task<OffsetCommitResponse> Commit(OffsetCommitRequest request, Caller context)
    {
        var isSmallLoneRequest =
            !context.IsOneOfMany && HasFewPartitions(request.Topics, static topic => topic.Partitions.Count);
        return shards.Run<OffsetCommitResponse>(
            request.GroupId,
            context,
            error => OffsetMessages.ErrorResponse(request, error),
            (shard, reply, decision) => shard.Offsets.Commit(request, context.ApiVersion, reply, decision),
            canRunInline: isSmallLoneRequest ? static _ => true : null
        );
    }

    private static bool HasFewPartitions<TTopic>(IReadOnlyList<TTopic> topics, Func<TTopic, int> partitionCountOf) =>
        topics.Count <= Limits.PartitionsPerInlineRequestMax
        && topics.Sum(partitionCountOf) <= Limits.PartitionsPerInlineRequestMax;

    /// <summary>
    /// OffsetFetch, versions 1 to 10. From version 8, a request can name several groups, which may belong to different
    /// shards.
    /// </summary>
    public async Task<OffsetFetchResponse> Fetch(OffsetFetchRequest request, Caller context)
    {
        if (context.ApiVersion >= 8)
        {
            // With several groups, IsOneOfMany keeps the fetches from running inline on this thread. Each may be quick,
            // but many together would block it for too long.
            var caller = context with { IsOneOfMany = context.IsOneOfMany || request.Groups.Count > 1 };
            var groups = await Task.WhenAll(request.Groups.Select(g => FetchGroup(g, request.RequireStable, caller)))
                .ConfigureAwait(false);
            return new() { Groups = [.. groups] };
        }
        var singleGroup = OffsetMessages.FromSingleGroupRequest(request);
        var fetched = await FetchGroup(singleGroup, request.RequireStable, context).ConfigureAwait(false);
        return OffsetMessages.ToSingleGroupResponse(fetched, singleGroup, context.ApiVersion);
    }

    /// <summary>Returns one group's committed offsets, for handlers that filter topics before they respond.</summary>
    /// <remarks>
    /// A client that requires stable offsets resumes consuming from them. A coordinator that is cut off from the
    /// network may not know that it was replaced, and its old offsets would make the client reprocess records. So it
    /// confirms its leadership first.
    /// </remarks>
    public Task<OffsetFetchResponse.OffsetFetchResponseGroup> FetchGroup(
        OffsetFetchRequest.OffsetFetchRequestGroup group,
        bool requireStable,
        Caller context
    ) =>
        group.Topics?.Exists(NamesUnknownPartition) == true
            ? FetchWithCurrentMetadata(group, requireStable, context)
            : FetchKnownPartitions(group, requireStable, context);

    private Task<OffsetFetchResponse.OffsetFetchResponseGroup> FetchKnownPartitions(
        OffsetFetchRequest.OffsetFetchRequestGroup group,
        bool requireStable,
        Caller context
    ) => requireStable ? FetchAfterLeadershipCheck(group, context) : FetchFromShard(group, requireStable, context);

    private bool NamesUnknownPartition(OffsetFetchRequest.OffsetFetchRequestTopics requested)
    {
        var exists = requested.TopicId.IsZero
            ? topics.TryGet(requested.Name, out var topic)
            : topics.TryGet(requested.TopicId, out topic);
        return exists && requested.PartitionIndexes.Exists(partition => partition >= topic!.Partitions);
    }

    /// <summary>
    /// The client may know of a new partition before this broker does. Without an offset, it would skip that
    /// partition's first records.
    /// </summary>
    private async Task<OffsetFetchResponse.OffsetFetchResponseGroup> FetchWithCurrentMetadata(
        OffsetFetchRequest.OffsetFetchRequestGroup group,
        bool requireStable,
        Caller context
    )
    {
        if (!shards.TryGet(shards.PartitionOf(group.GroupId), out _))
            return new() { GroupId = group.GroupId, ErrorCode = ErrorCode.NotCoordinator };
        if (!await catchUpWithController().ConfigureAwait(false))
            return new() { GroupId = group.GroupId, ErrorCode = ErrorCode.CoordinatorLoadInProgress };

        return await FetchKnownPartitions(group, requireStable, context).ConfigureAwait(false);
    }

    private async Task<OffsetFetchResponse.OffsetFetchResponseGroup> FetchAfterLeadershipCheck(
        OffsetFetchRequest.OffsetFetchRequestGroup group,
        Caller context
    )
    {
        var error = await ConfirmLeadership(shards.PartitionOf(group.GroupId)).ConfigureAwait(false);
        // On any failure, the client must rediscover the coordinator.
        var response =
            error == ErrorCode.None
                ? await FetchFromShard(group, requireStable: true, context).ConfigureAwait(false)
                : new() { GroupId = group.GroupId, ErrorCode = ErrorCode.NotCoordinator };
        // With a coordinator error, also list every partition with UNSTABLE_OFFSET_COMMIT. librdkafka retries only the
        // partitions that have this error, and would never consume the others.
        var isCoordinatorError =
            response.ErrorCode
            is ErrorCode.NotCoordinator
                or ErrorCode.CoordinatorNotAvailable
                or ErrorCode.CoordinatorLoadInProgress;
        if (isCoordinatorError)
            response.Topics = [.. (group.Topics ?? []).Select(OffsetMessages.UnstableOffsetsResponse)];
        return response;
    }

    private async Task<ErrorCode> ConfirmLeadership(int partition)
    {
        var leadershipCheck = shards.TryGet(partition, out var host)
            ? log.ConfirmLeadership(partition, host.Epoch)
            : Task.FromResult(ErrorCode.NotCoordinator);
        // Wait without throwing on a timeout. SuppressThrowing requires the non-generic Task.
        await ((Task)leadershipCheck)
            .WaitAsync(TimeSpan.FromMilliseconds(settings.OffsetsCommitTimeoutMs), time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return leadershipCheck.IsCompleted ? await leadershipCheck.ConfigureAwait(false) : ErrorCode.RequestTimedOut;
    }

    private Task<OffsetFetchResponse.OffsetFetchResponseGroup> FetchFromShard(
        OffsetFetchRequest.OffsetFetchRequestGroup group,
        bool requireStable,
        Caller context
    )
    {
        var isSmallLoneRequest =
            !context.IsOneOfMany
            && group.Topics is { } requested
            && HasFewPartitions(requested, static topic => topic.PartitionIndexes.Count);
        return shards.Run<OffsetFetchResponse.OffsetFetchResponseGroup>(
            group.GroupId,
            context,
            error => new() { GroupId = group.GroupId, ErrorCode = error },
            (shard, reply, decision) =>
                decision.Respond(reply, shard.Offsets.Fetch(group, requireStable, context.ApiVersion)),
            canRunInline: isSmallLoneRequest ? static _ => true : null
        );
    }

    /// <summary>OffsetDelete, version 0.</summary>
    public Task<OffsetDeleteResponse> Delete(OffsetDeleteRequest request, Caller context) =>
        request.GroupId.Length == 0
            ? Task.FromResult(new OffsetDeleteResponse { ErrorCode = ErrorCode.InvalidGroupId })
            : shards.Run<OffsetDeleteResponse>(
                request.GroupId,
                context,
                static error => new() { ErrorCode = error },
                (shard, reply, decision) => shard.Offsets.Delete(request, reply, decision)
            );
}
