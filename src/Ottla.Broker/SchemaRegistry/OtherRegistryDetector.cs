using Ottla.Broker.Cluster;
using Ottla.Coordination;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Registry.Store;

namespace Ottla.Broker.SchemaRegistry;

/// <summary>
/// Finds out whether an external schema registry uses this cluster besides Ottla's built-in registry. The instances of
/// such a registry join a Kafka group while they run, so this checks whether that group has members.
/// </summary>
/// <remarks>
/// Each registry assigns schema IDs from its own copy of `_schemas`, so two writing registries could give the same ID
/// to different schemas.
/// </remarks>
internal sealed class OtherRegistryDetector(
    string groupId,
    PublishedMetadata cluster,
    GroupCoordinator groups,
    BrokerLinks links
)
{
    private const int TimeoutMs = 5_000;

    /// <summary>Returns an error message for the user if another registry is running, otherwise null.</summary>
    /// <exception cref="StoreException">The group's coordinator is not available.</exception>
    public async Task<string?> DescribeIfActive(CancellationToken cancellation)
    {
        // Without the offsets topic, no group can exist.
        if (cluster.Image.Topics.Find(TopicNames.ConsumerOffsets) is not { } offsets)
            return null;
        var coordinator = new BrokerId(offsets.Partition(groups.PartitionOf(groupId))?.Leader ?? -1);
        var response = await Describe(coordinator, cancellation).ConfigureAwait(false);
        var group = response?.Groups.FirstOrDefault();
        var error = group?.ErrorCode ?? ErrorCode.CoordinatorNotAvailable;
        if (error is not (ErrorCode.None or ErrorCode.GroupIdNotFound))
            throw new StoreException(
                $"cannot check whether another registry is running: the group {groupId} reports {error.ProtocolName()}"
            );
        return group!.Members.Count == 0
            ? null
            : $"Another schema registry is running: the group {groupId} has {group.Members.Count} member(s). Send changes to that registry, or stop it.";
    }

    private async Task<DescribeGroupsResponse?> Describe(BrokerId coordinator, CancellationToken cancellation)
    {
        var request = new DescribeGroupsRequest { Groups = [groupId] };
        if (coordinator == cluster.Self)
        {
            var caller = new Caller("ottla-registry", "", NodeApis.DescribeGroups.Versions.Max, ApiKey.DescribeGroups);
            return await groups.Admin.DescribeGroups(request, caller).WaitAsync(cancellation).ConfigureAwait(false);
        }

        if (links.GetLink(coordinator) is not { } link)
            return null;
        using var response = await link.Send(NodeApis.DescribeGroups, request, TimeoutMs, cancellation)
            .ConfigureAwait(false);
        return response.HasMessage ? response.Message : null;
    }
}
