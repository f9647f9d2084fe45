using Ottla.Broker.Cluster;
using Ottla.Broker.Importing;
using Ottla.Broker.Net;
using Ottla.Broker.Transactions;
using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// TxnOffsetCommit, key 28, versions 0 to 6: commits a group's offsets as part of a transaction (KIP-98).
/// </summary>
/// <remarks>
/// v2: leader epochs. v3: flexible, and the member with its generation or epoch, which fences it (KIP-447). v4:
/// TRANSACTION_ABORTABLE. v5: the broker adds the group to the transaction (KIP-890). v6: topics by id.
/// </remarks>
internal sealed class TxnOffsetCommit(TransactionalOffsets offsets, PublishedMetadata cluster, TimeProvider time)
    : IHandler<TxnOffsetCommitRequest, TxnOffsetCommitResponse>
{
    private readonly ResetDetector _resets = new(time);

    public static VersionRange Versions => new(0, 6);

    public async ValueTask<TxnOffsetCommitResponse?> Handle(TxnOffsetCommitRequest request, RequestContext context)
    {
        if (request.GroupId.Length == 0)
            return TransactionalOffsetRequests.Refused(request, ErrorCode.InvalidGroupId);
        // For a topic that is mirrored from another cluster, a leader epoch marks an offset as committed by a local
        // client. The mirror commits without an epoch.
        LocalCommits.AddLeaderEpochs(request, cluster.Image);
        var caller = context.ToCoordinatorCaller() with { MayBeReset = _resets.IsReset(context) };
        return await offsets.Commit(request, caller, context.RequestAborted).ConfigureAwait(false);
    }
}
