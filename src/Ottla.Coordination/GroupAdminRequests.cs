using Ottla.Coordination.Share;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination;

/// <summary>Lists, describes and deletes groups on their shards. Thread-safe.</summary>
public sealed class GroupAdminRequests(GroupShards shards, ShareOffsets shareOffsets)
{
    /// <summary>
    /// ListGroups, versions 0 to 5: the groups that this node coordinates. The whole request fails if any partition is
    /// still loading.
    /// </summary>
    public async Task<ListGroupsResponse> ListGroups(ListGroupsRequest request, Caller context) =>
        (await ListGroupsAndPartitions(request, context).ConfigureAwait(false)).Response;

    /// <summary>Also returns the partitions of `__consumer_offsets` whose groups are in the response.</summary>
    public async Task<(ListGroupsResponse Response, List<int> Partitions)> ListGroupsAndPartitions(
        ListGroupsRequest request,
        Caller context
    )
    {
        var shardResponses = await shards
            .RunOnAll(
                context,
                (shard, _) =>
                    new ListGroupsResponse
                    {
                        Groups = shard.Administration.List(request.StatesFilter, request.TypesFilter),
                    },
                static error => new ListGroupsResponse { ErrorCode = error }
            )
            .ConfigureAwait(false);
        var response = new ListGroupsResponse();
        List<int> partitions = [];
        foreach (var (partition, listed) in shardResponses)
        {
            // A partition that this node has just given up contributes no groups, which is not an error.
            if (listed.ErrorCode == ErrorCode.NotCoordinator)
                continue;
            if (listed.ErrorCode != ErrorCode.None)
                return (listed, []);

            response.Groups.AddRange(listed.Groups);
            partitions.Add(partition);
        }

        return (response, partitions);
    }

    /// <summary>DescribeGroups, versions 0 to 6. The handler fills in the authorized operations.</summary>
    public async Task<DescribeGroupsResponse> DescribeGroups(DescribeGroupsRequest request, Caller context) =>
        new()
        {
            Groups =
            [
                .. await Task.WhenAll(request.Groups.Select(id => DescribeSingleGroup(id, context)))
                    .ConfigureAwait(false),
            ],
        };

    /// <summary>DeleteGroups, versions 0 to 3.</summary>
    public async Task<DeleteGroupsResponse> DeleteGroups(DeleteGroupsRequest request, Caller context) =>
        new()
        {
            Results =
            [
                .. await Task.WhenAll(request.GroupsNames.Distinct().Select(id => DeleteSingleGroup(id, context)))
                    .ConfigureAwait(false),
            ],
        };

    private Task<DescribeGroupsResponse.DescribedGroup> DescribeSingleGroup(string groupId, Caller context) =>
        shards.Run<DescribeGroupsResponse.DescribedGroup>(
            groupId,
            context,
            error => new() { GroupId = groupId, ErrorCode = error },
            (shard, reply, decision) =>
                decision.Respond(reply, shard.Administration.Describe(groupId, context.ApiVersion))
        );

    private async Task<DeleteGroupsResponse.DeletableGroupResult> DeleteSingleGroup(string groupId, Caller context)
    {
        var result = await DeleteUnlessShareStateExists(groupId, context).ConfigureAwait(false);
        // A share group is deleted only after its state in the share coordinator has been deleted.
        if (result.ErrorCode == ShareGroup.MustDeleteStateFirst)
            result.ErrorCode = await DeleteShareGroup(groupId, context).ConfigureAwait(false);
        return result;
    }

    /// <summary>
    /// Deletes a group, unless it is a share group that still has state in the share coordinator. The error code is
    /// then <see cref="ShareGroup.MustDeleteStateFirst"/>.
    /// </summary>
    private Task<DeleteGroupsResponse.DeletableGroupResult> DeleteUnlessShareStateExists(
        string groupId,
        Caller context
    ) =>
        shards.Run<DeleteGroupsResponse.DeletableGroupResult>(
            groupId,
            context,
            error => new() { GroupId = groupId, ErrorCode = error },
            (shard, reply, decision) =>
                decision.Respond(
                    reply,
                    new() { GroupId = groupId, ErrorCode = shard.Administration.Delete(groupId, decision) }
                )
        );

    /// <summary>
    /// Deletes a share group whose partitions still have delivery state in the share coordinator: first that state,
    /// then the group.
    /// </summary>
    private async Task<ErrorCode> DeleteShareGroup(string groupId, Caller caller)
    {
        // Null selects all of the group's topics.
        var deleted = await shareOffsets.Delete(groupId, null, caller).ConfigureAwait(false);
        if (deleted.Error is not null)
            return deleted.Error.Code;
        var result = await DeleteUnlessShareStateExists(groupId, caller).ConfigureAwait(false);

        // If the group still has state, the internal error code must not reach the client, which gets a retriable error
        // instead.
        return result.ErrorCode == ShareGroup.MustDeleteStateFirst
            ? ErrorCode.CoordinatorNotAvailable
            : result.ErrorCode;
    }
}
