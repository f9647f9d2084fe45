using Ottla.Broker.Coordination.Classic;
using Ottla.Broker.Coordination.Consumer;
using Ottla.Broker.Coordination.Groups;
using Ottla.Broker.Coordination.Shards;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Coordination;

/// <summary>
/// Decides whether a JoinGroup request fits into the node's memory limits for groups and members.
/// </summary>
internal sealed class JoinAdmission(GroupTable table)
{
    /// <summary>
    /// Checks the memory limits for a join. A member that rejoins or replaces a static member is checked only if its
    /// metadata grows significantly.
    /// </summary>
    /// <remarks>The <c>Admit</c> methods return an error message, or null if there is enough memory.</remarks>
    public bool HasCapacityFor(JoinGroupRequest request, Decision decision)
    {
        var group = table.All.GetValueOrDefault(request.GroupId);
        if (group is ClassicGroup pendingGroup && pendingGroup.PendingMemberIds.Contains(request.MemberId))
            return table.MemoryUsage.AdmitPendingMember(request.GroupId, decision) is null;
        var isNewMember = (group, request.GroupInstanceId) switch
        {
            (ConsumerGroup consumer, { } instance) => consumer.FindStaticMember(instance) is null,
            (ConsumerGroup consumer, null) => consumer.FindMember(request.MemberId) is null,
            (ClassicGroup classic, { } instance) => request.MemberId.Length == 0
                && classic.StaticMemberId(instance) is null,
            _ => request.MemberId.Length == 0,
        };
        if (isNewMember)
            return table.MemoryUsage.AdmitMember(request.GroupId, decision) is null;
        return group is not ClassicGroup rejoined || HasCapacityToRejoin(rejoined, request, decision);
    }

    private bool HasCapacityToRejoin(ClassicGroup group, JoinGroupRequest request, Decision decision)
    {
        var memberId = request.GroupInstanceId is { } instance ? group.StaticMemberId(instance) : request.MemberId;
        if (memberId is null || !group.Members.TryGetValue(memberId, out var member))
            return true;
        var oldBytes = member.Protocols.Sum(protocol => protocol.Metadata.Length);
        var newBytes = request.Protocols.Sum(protocol => protocol.Metadata.Length);
        return table.MemoryUsage.AdmitMemberGrowth(group.Id, GroupMemoryUsage.GrowthOf(oldBytes, newBytes), decision)
            is null;
    }
}
