using System.Runtime.InteropServices;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Shares;
using Ottla.Broker.Shares.Sessions;
using Ottla.Configuration.Settings;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// ShareAcknowledge, key 79, versions 1 to 2: accepts, releases or rejects acquired records, or renews their locks.
/// </summary>
/// <remarks>
/// KIP-932. v2: lock renewal (KIP-1222). Epoch -1 also closes the session. Runs on the connection's thread; the
/// response waits until the share coordinator has committed the changes.
/// </remarks>
internal sealed class ShareAcknowledge(
    ShareSessions sessions,
    PartitionFinder finder,
    GroupProtocols protocols,
    Func<string, ShareGroupSettings> settingsOf
) : IHandler<ShareAcknowledgeRequest, ShareAcknowledgeResponse>
{
    public static VersionRange Versions => new(1, 2);

    public async ValueTask<ShareAcknowledgeResponse?> Handle(ShareAcknowledgeRequest request, RequestContext context)
    {
        if (protocols.ShareGroupsDisabledReason is { } disabled)
            return Failed(ErrorCode.UnsupportedVersion, disabled);
        if (ShareSessions.ValidateIds(request.GroupId, request.MemberId) is { } invalid)
            return Failed(ErrorCode.InvalidRequest, invalid);
        if (request.ShareSessionEpoch == ShareSessions.OpenEpoch)
            return Failed(ErrorCode.InvalidShareSessionEpoch, "Only a ShareFetch request can open a share session.");
        var (error, session) = sessions.FindAndAdvanceEpoch(
            request.GroupId!,
            request.MemberId!,
            request.ShareSessionEpoch
        );
        if (session is null)
            return Failed(error, error.UsualMessage());

        var settings = settingsOf(session.Group);
        var acknowledge = CollectAcknowledgements(request, session, settings, context);
        await acknowledge.ApplyAndStore().ConfigureAwait(false);
        // Wake the fetches that wait for the records that these acknowledgements have made available.
        acknowledge.WakeWaiters();
        if (request.ShareSessionEpoch == ShareSessions.CloseEpoch)
            await sessions.Close(session).ConfigureAwait(false);
        var response = new ShareAcknowledgeResponse { AcquisitionLockTimeoutMs = settings.RecordLockDurationMs };
        foreach (var result in acknowledge.Partitions)
            AddPartitionResult(response, result, context);
        return response;
    }

    /// <summary>Returns the request's acknowledgements, which are not applied yet.</summary>
    private AcknowledgeOperation CollectAcknowledgements(
        ShareAcknowledgeRequest request,
        ShareSession session,
        ShareGroupSettings settings,
        RequestContext context
    )
    {
        var acknowledge = new AcknowledgeOperation(session, settings, request.IsRenewAck);
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                // A partition that the client may not read is added with that error, and its acknowledgements are not
                // applied.
                var readError = context.CheckRead(finder, topic.TopicId);
                var added = acknowledge.AddPartition(new(topic.TopicId, partition.PartitionIndex), readError);
                foreach (var batch in partition.AcknowledgementBatches)
                {
                    var types = CollectionsMarshal.AsSpan(batch.AcknowledgeTypes);
                    added.Acknowledgements.Add(batch.FirstOffset, batch.LastOffset, types);
                }
            }
        }

        return acknowledge;
    }

    private static ShareAcknowledgeResponse Failed(ErrorCode error, string? message) =>
        new() { ErrorCode = error, ErrorMessage = message };

    private void AddPartitionResult(
        ShareAcknowledgeResponse response,
        PartitionAcknowledgement result,
        RequestContext context
    )
    {
        var (topic, index) = result.Id;
        // Consecutive partitions of the same topic share one topic entry.
        if (response.Responses.Count == 0 || response.Responses[^1].TopicId != topic)
            response.Responses.Add(new() { TopicId = topic });
        var partition = new ShareAcknowledgeResponse.PartitionData
        {
            PartitionIndex = index,
            ErrorCode = result.Error,
            ErrorMessage = result.Message,
        };
        response.Responses[^1].Partitions.Add(partition);
        if (result.Error == ErrorCode.NotLeaderOrFollower)
            AddLeaderHint(response, topic, partition, context.ListenerName);
    }

    /// <summary>Adds the current leader and its endpoint to a leadership error (KIP-951).</summary>
    private void AddLeaderHint(
        ShareAcknowledgeResponse response,
        Uuid topicId,
        ShareAcknowledgeResponse.PartitionData partition,
        string listener
    )
    {
        var found = finder.LeaderOf(name: "", topicId, byId: true, partition.PartitionIndex, listener);
        partition.CurrentLeader = new() { LeaderId = found?.Leader ?? -1, LeaderEpoch = found?.Epoch.Value ?? -1 };
        if (found is not { Endpoint: { } endpoint } leader)
            return;

        if (response.NodeEndpoints.Exists(node => node.NodeId == leader.Leader))
            return;

        response.NodeEndpoints.Add(
            new()
            {
                NodeId = leader.Leader,
                Host = endpoint.Host,
                Port = endpoint.Port,
                Rack = leader.Rack,
            }
        );
    }
}
