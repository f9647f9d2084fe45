using Ottla.Broker.Cluster;
using Ottla.Broker.Importing;
using Ottla.Broker.Net;
using Ottla.ClusterCopy.Mirroring;
using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>OffsetCommit, key 8, versions 2 to 10: commits a group's offsets.</summary>
/// <remarks>
/// v5: no retention time in the request. v6: leader epochs. v7: static members (KIP-345). v8: flexible. v9: members of
/// the consumer protocol (KIP-848). v10: topic IDs.
/// </remarks>
internal sealed class OffsetCommit(GroupCoordinator groups, PublishedMetadata cluster, TimeProvider time)
    : IHandler<OffsetCommitRequest, OffsetCommitResponse>
{
    private readonly ResetDetector _resets = new(time);

    public static VersionRange Versions => new(2, 10);

    public ValueTask<OffsetCommitResponse?> Handle(OffsetCommitRequest request, RequestContext context)
    {
        var isFromMirror = context.ClientId == MirrorHost.ClientId;
        if (isFromMirror && !MirrorCommits.AreAllowed(request.Topics.Select(topic => topic.Name), cluster.Image))
        {
            var refusal = ErrorResponses.ForRequest(request, context.ApiVersion, ErrorCode.PolicyViolation);
            return new((OffsetCommitResponse?)refusal);
        }

        // For mirrored topics, a leader epoch marks an offset as committed by a local client. The mirror commits
        // without an epoch.
        if (!isFromMirror)
            LocalCommits.AddLeaderEpochs(request, cluster.Image);
        var mayBeReset = groups.Events.OnJump is not null && _resets.IsReset(context);
        var caller = context.ToCoordinatorCaller() with { ResumesInPollRound = true, MayBeReset = mayBeReset };
        return new(groups.Offsets.Commit(request, caller)!);
    }
}
