using Ottla.Broker.Coordination.Shards;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination;

public sealed partial class GroupCoordinator
{
    /// <summary>TxnOffsetCommit, versions 0 to 6: the offsets count once the transaction is committed.</summary>
    /// <param name="request">What the client commits.</param>
    /// <param name="verification">That its transaction is open; null where it was open in the partition already.</param>
    /// <param name="context">Who asks.</param>
    public Task<TxnOffsetCommitResponse> CommitInTransaction(TxnOffsetCommitRequest request, TransactionVerification? verification, Caller context) =>
        OfGroup<TxnOffsetCommitResponse>(request.GroupId, context, error => Refused(request, error),
            (shard, reply, decision) => shard.Offsets.CommitInTransaction(request, context.ApiVersion, verification, reply, decision));

    /// <summary>The answer that says of each partition the same.</summary>
    public static TxnOffsetCommitResponse Refused(TxnOffsetCommitRequest request, ErrorCode error) => new()
    {
        Topics =
        [
            .. request.Topics.Select(topic => new TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                Partitions = [.. topic.Partitions.Select(partition => new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = error,
                })],
            }),
        ],
    };

    /// <summary>A producer's transaction ends: its marker goes into a partition of `__consumer_offsets`, and what it committed there becomes
    /// visible, or is forgotten. Completes when the marker is on all replicas that count, with an error as of any partition.</summary>
    public async Task<ErrorCode> EndTransaction(int partition, TransactionalWrite marker)
    {
        if (!_shards.TryGetValue(partition, out var host)) return ErrorCode.NotLeaderOrFollower;
        var written = await host.Submit<Written>(Subject.All, default, static error => new(error), (_, reply, decision) =>
        {
            decision.Transaction = marker;
            decision.Answer(reply, Written.WithoutError);
        }).ConfigureAwait(false);
        return written.Error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable
            ? ErrorCode.NotLeaderOrFollower
            : written.Error;
    }

    private sealed record Written(ErrorCode Error)
    {
        public static readonly Written WithoutError = new(ErrorCode.None);
    }
}
