using Ottla.Broker.Net;
using Ottla.Broker.Shares;
using Ottla.Coordination;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>StreamsGroupDescribe, key 89, versions 0 to 1: the topology, members and tasks of streams groups.</summary>
/// <remarks>
/// KIP-1071. v1: the assignor's name, and the full topology description. Kafka needs a Java plugin to store that
/// description, and Ottla always reports it as not stored. Each group is described on the event loop of its
/// `__consumer_offsets` partition.
/// </remarks>
internal sealed class StreamsGroupDescribe(GroupCoordinator groups, GroupProtocols protocols)
    : IHandler<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>
{
    private const sbyte DescriptionNotStored = 1;

    public static VersionRange Versions => new(0, 1);

    public static StreamsGroupDescribeResponse Refuse(
        StreamsGroupDescribeRequest request,
        short version,
        ErrorCode error
    ) =>
        new()
        {
            Groups = request.GroupIds.ConvertAll(id => new StreamsGroupDescribeResponse.DescribedGroup
            {
                GroupId = id,
                ErrorCode = error,
            }),
        };

    public async ValueTask<StreamsGroupDescribeResponse?> Handle(
        StreamsGroupDescribeRequest request,
        RequestContext context
    )
    {
        if (protocols.StreamsGroupsDisabledReason is not null)
            return Refuse(request, context.ApiVersion, ErrorCode.UnsupportedVersion);
        var caller = context.ToCoordinatorCaller();
        var described = await Task.WhenAll(request.GroupIds.Select(id => groups.Streams.Describe(id, caller)))
            .ConfigureAwait(false);
        foreach (var group in described.Where(static group => group.ErrorCode == ErrorCode.None))
        {
            if (request.IncludeAuthorizedOperations)
                group.AuthorizedOperations = context.AuthorizedOperationsOn(ResourceType.Group, group.GroupId);
            if (request.IncludeTopologyDescription)
                group.TopologyDescriptionStatus = DescriptionNotStored;
        }

        return new() { Groups = [.. described] };
    }
}
