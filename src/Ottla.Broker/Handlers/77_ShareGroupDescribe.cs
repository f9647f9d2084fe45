using Ottla.Broker.Net;
using Ottla.Broker.Shares;
using Ottla.Coordination;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>ShareGroupDescribe, key 77, version 1: the members, assignments and epochs of share groups.</summary>
/// <remarks>KIP-932. Each group is described on the event loop of its `__consumer_offsets` partition.</remarks>
internal sealed class ShareGroupDescribe(GroupCoordinator groups, GroupProtocols protocols)
    : IHandler<ShareGroupDescribeRequest, ShareGroupDescribeResponse>
{
    public static VersionRange Versions => new(1, 1);

    public static ShareGroupDescribeResponse Refuse(
        ShareGroupDescribeRequest request,
        short version,
        ErrorCode error
    ) =>
        new()
        {
            Groups = request.GroupIds.ConvertAll(id => new ShareGroupDescribeResponse.DescribedGroup
            {
                GroupId = id,
                ErrorCode = error,
            }),
        };

    public async ValueTask<ShareGroupDescribeResponse?> Handle(
        ShareGroupDescribeRequest request,
        RequestContext context
    )
    {
        if (protocols.ShareGroupsDisabledReason is not null)
            return Refuse(request, context.ApiVersion, ErrorCode.UnsupportedVersion);
        var caller = context.ToCoordinatorCaller();
        var described = await Task.WhenAll(request.GroupIds.Select(id => groups.Share.Describe(id, caller)))
            .ConfigureAwait(false);
        foreach (var group in described)
        {
            if (request.IncludeAuthorizedOperations && group.ErrorCode == ErrorCode.None)
                group.AuthorizedOperations = context.AuthorizedOperationsOn(ResourceType.Group, group.GroupId);
        }

        return new() { Groups = [.. described] };
    }
}
