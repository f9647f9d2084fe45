using Ottla.Coordination.Shards;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination;

/// <summary>Sends transactional offset commits and their markers to the shards. Thread-safe.</summary>
public sealed class TransactionalOffsetRequests(GroupShards shards)
{
    /// <summary>TxnOffsetCommit, versions 0 to 6. The offsets become visible when the transaction commits.</summary>
    /// <param name="request">The offsets to commit.</param>
    /// <param name="verification">
    /// The proof that the transaction is open, or null if it was already open in this partition.
    /// </param>
    /// <param name="context">The request context.</param>
    public Task<TxnOffsetCommitResponse> Commit(
        TxnOffsetCommitRequest request,
        TransactionVerification? verification,
        Caller context
    ) =>
        shards.Run<TxnOffsetCommitResponse>(
            request.GroupId,
            context,
            error => Refused(request, error),
            (shard, reply, decision) =>
                shard.Offsets.CommitInTransaction(request, context.ApiVersion, verification, reply, decision)
        );

    /// <summary>Returns a response with the same error for every partition.</summary>
    public static TxnOffsetCommitResponse Refused(TxnOffsetCommitRequest request, ErrorCode error) =>
        new()
        {
            Topics =
            [
                .. request.Topics.Select(topic => new TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic
                {
                    Name = topic.Name,
                    TopicId = topic.TopicId,
                    Partitions =
                    [
                        .. topic.Partitions.Select(
                            partition => new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition
                            {
                                PartitionIndex = partition.PartitionIndex,
                                ErrorCode = error,
                            }
                        ),
                    ],
                }),
            ],
        };

    /// <summary>
    /// Writes a transaction marker to a <c>__consumer_offsets</c> partition, which makes the transaction's offsets
    /// visible or discards them. It completes when the marker is replicated, and returns the error codes of an ordinary
    /// partition.
    /// </summary>
    public async Task<ErrorCode> End(int partition, TransactionalWrite marker)
    {
        if (!shards.TryGet(partition, out var host))
            return ErrorCode.NotLeaderOrFollower;
        // A transaction can have offsets of several groups, so the operation is for the whole shard (StepScope.All).
        var result = await host.Submit<MarkerResult>(
                StepScope.All,
                caller: default,
                static error => new(error),
                (_, reply, decision) =>
                {
                    // The decision has no records of its own. The shard appends the marker, and then responds.
                    decision.Transaction = marker;
                    decision.Respond(reply, MarkerResult.Success);
                }
            )
            .ConfigureAwait(false);
        // The sender of WriteTxnMarkers addresses a partition leader, and does not expect coordinator errors.
        var isCoordinatorError =
            result.Error
            is ErrorCode.NotCoordinator
                or ErrorCode.CoordinatorLoadInProgress
                or ErrorCode.CoordinatorNotAvailable;
        return isCoordinatorError ? ErrorCode.NotLeaderOrFollower : result.Error;
    }

    /// <summary>Wraps the error code, because the response of a shard's operation must be a reference type.</summary>
    private sealed record MarkerResult(ErrorCode Error)
    {
        public static readonly MarkerResult Success = new(ErrorCode.None);
    }
}
