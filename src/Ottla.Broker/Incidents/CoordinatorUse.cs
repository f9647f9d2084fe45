using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Incidents;

/// <summary>
/// The group member and the transactional ID for which a connection last sent a request. It shows `ottla doctor`
/// whether their owner is still connected. Client IDs cannot show that, because many clients have the default one.
/// </summary>
/// <remarks>Only the connection writes it. Another thread may read a mix of two requests, which is harmless.</remarks>
internal sealed class CoordinatorUse
{
    private const sbyte GroupKeyType = 0;

    public string? LookedUpGroup { get; private set; }

    public string? Group { get; private set; }

    public string? MemberId { get; private set; }

    /// <summary>How often the connection has left that group.</summary>
    public int Departures { get; private set; }

    /// <summary>The poll interval with which the connection last joined a group; 0 if it is unknown.</summary>
    public int PollIntervalMs { get; private set; }

    public string? TransactionalId { get; private set; }

    public void Observe(IMessage? request)
    {
        switch (request)
        {
            case ProduceRequest produce:
                TransactionalId = produce.TransactionalId ?? TransactionalId;
                break;
            case InitProducerIdRequest initialize:
                TransactionalId = initialize.TransactionalId;
                break;
            case FindCoordinatorRequest { KeyType: GroupKeyType } find:
                LookedUpGroup = find.CoordinatorKeys.FirstOrDefault(find.Key);
                break;
            case OffsetCommitRequest commit:
                SetMember(commit.GroupId, commit.MemberId);
                break;
            case JoinGroupRequest join:
                PollIntervalMs = Math.Max(0, join.RebalanceTimeoutMs);
                break;
            case SyncGroupRequest sync:
                SetMember(sync.GroupId, sync.MemberId);
                break;
            case HeartbeatRequest heartbeat:
                SetMember(heartbeat.GroupId, heartbeat.MemberId);
                break;
            case LeaveGroupRequest leave when leave.GroupId == Group:
                Departures++;
                break;
            case ConsumerGroupHeartbeatRequest heartbeat:
                if (heartbeat.RebalanceTimeoutMs > 0)
                    PollIntervalMs = heartbeat.RebalanceTimeoutMs;
                SetMember(heartbeat.GroupId, heartbeat.MemberId, isLeaving: heartbeat.MemberEpoch < 0);
                break;
            case ShareGroupHeartbeatRequest heartbeat:
                SetMember(heartbeat.GroupId, heartbeat.MemberId, isLeaving: heartbeat.MemberEpoch < 0);
                break;
            case StreamsGroupHeartbeatRequest heartbeat:
                SetMember(heartbeat.GroupId, heartbeat.MemberId, isLeaving: heartbeat.MemberEpoch < 0);
                break;
        }
    }

    /// <summary>Equal strings are not stored again, so that those of each request can be collected young.</summary>
    private void SetMember(string group, string memberId, bool isLeaving = false)
    {
        if (group != Group)
        {
            Group = group;
            Departures = 0;
        }

        if (memberId != MemberId)
            MemberId = memberId;
        if (isLeaving)
            Departures++;
    }
}
