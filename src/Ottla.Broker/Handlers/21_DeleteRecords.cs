using Ottla.Broker.Cluster;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Log.Directories;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>DeleteRecords, key 21, versions 0 to 2: advances the log start offset of partitions (KIP-107).</summary>
/// <remarks>
/// Offset -1 means the high watermark. Internal topics reject the request, and so do compact-only topics and topics
/// with deletion protection (POLICY_VIOLATION). The response waits until every live replica has advanced its log start
/// offset, or fails with REQUEST_TIMED_OUT. v2: flexible.
/// </remarks>
internal sealed class DeleteRecords(PartitionFinder finder, LogDirectories logs, TimeProvider time)
    : IHandler<DeleteRecordsRequest, DeleteRecordsResponse>
{
    public static VersionRange Versions => new(0, 2);

    public ValueTask<DeleteRecordsResponse?> Handle(DeleteRecordsRequest request, RequestContext context)
    {
        var response = new DeleteRecordsResponse();
        var pending = new List<PendingDeletion>();
        foreach (var topic in request.Topics)
        {
            var topicResult = new DeleteRecordsResponse.DeleteRecordsTopicResult { Name = topic.Name };
            foreach (var requested in topic.Partitions)
                topicResult.Partitions.Add(DeleteOnLeader(topic.Name, requested, pending));
            response.Topics.Add(topicResult);
        }

        return CheckpointAndWaitForFollowers(
            response,
            pending,
            CommitDeadline.Of(request.TimeoutMs, time, context.RequestAborted)
        );
    }

    private async ValueTask<DeleteRecordsResponse?> CheckpointAndWaitForFollowers(
        DeleteRecordsResponse response,
        List<PendingDeletion> pending,
        CommitDeadline deadline
    )
    {
        using (deadline)
        {
            // Checkpoint the new log start offsets before responding, so that a restart does not bring the records
            // back.
            var directories = pending
                .Select(deletion => deletion.Partition.Directory)
                .OfType<LogDirectory>()
                .Distinct();
            await deadline.AwaitOrTimeOut(logs.StoreLogStarts(directories)).ConfigureAwait(false);
            foreach (var (partition, replicated, result) in pending)
            {
                if (replicated is null)
                    continue;
                result.ErrorCode = await deadline.AwaitOrTimeOut(replicated).ConfigureAwait(false);
                result.LowWatermark = result.ErrorCode == ErrorCode.None ? partition.Leader.LowWatermark.Value : -1;
            }
        }

        return response;
    }

    private DeleteRecordsResponse.DeleteRecordsPartitionResult DeleteOnLeader(
        string topic,
        DeleteRecordsRequest.DeleteRecordsPartition requested,
        List<PendingDeletion> pending
    )
    {
        var result = new DeleteRecordsResponse.DeleteRecordsPartitionResult
        {
            PartitionIndex = requested.PartitionIndex,
            LowWatermark = -1,
        };
        if (finder.Find(topic, requested.PartitionIndex) is not { } partition)
            result.ErrorCode = finder.GetNotHostedError(topic, requested.PartitionIndex);
        else if (TopicNames.IsInternal(topic))
            result.ErrorCode = ErrorCode.InvalidTopicException;
        else if (partition.Topic.Policy.HasDeletionProtection)
            result.ErrorCode = ErrorCode.PolicyViolation;
        else if (partition.Topic.Policy.IsCompactedOnly)
            result.ErrorCode = ErrorCode.PolicyViolation;
        else
        {
            result.ErrorCode = partition.Leader.DeleteRecords(requested.Offset, out var start, out var replicated);
            result.LowWatermark = start.Value;
            if (result.ErrorCode == ErrorCode.None)
                pending.Add(new(partition, replicated.IsCompleted ? null : replicated, result));
        }

        return result;
    }

    /// <param name="Replicated">Null if no follower has to be waited for.</param>
    private readonly record struct PendingDeletion(
        Partition Partition,
        Task<ErrorCode>? Replicated,
        DeleteRecordsResponse.DeleteRecordsPartitionResult Result
    );
}
