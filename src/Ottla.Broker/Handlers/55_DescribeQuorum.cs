using Ottla.Broker.Cluster.Forwarding;
using Ottla.Broker.Net;
using Ottla.Metadata.Service;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// DescribeQuorum, key 55, versions 0 to 2: returns the leader of the metadata quorum and the progress of its replicas
/// (KIP-595).
/// </summary>
/// <remarks>
/// Brokers forward it to the leader; the forwarder is null where the request is handled locally. A controller that is
/// not the leader returns NOT_LEADER_OR_FOLLOWER. It also sets NOT_CONTROLLER on the enclosing Envelope, because only
/// that error makes a Kafka broker try another controller. v1: last fetch times (KIP-836). v2: directory IDs and node
/// endpoints (KIP-853).
/// </remarks>
internal sealed class DescribeQuorum(ControllerService controller, Forwarder? forwarder = null)
    : IHandler<DescribeQuorumRequest, DescribeQuorumResponse>
{
    public static VersionRange Versions => new(0, 2);

    public async ValueTask<DescribeQuorumResponse?> Handle(DescribeQuorumRequest request, RequestContext context)
    {
        if (forwarder is not null)
        {
            var (reply, _) = await forwarder
                .Forward<DescribeQuorumRequest, DescribeQuorumResponse>(
                    request,
                    context.ApiVersion,
                    ForwardedClient.Of(context),
                    context.RequestAborted
                )
                .ConfigureAwait(false);
            return reply.Response
                ?? new DescribeQuorumResponse { ErrorCode = reply.Error, ErrorMessage = reply.ErrorMessage };
        }

        var response = await controller.DescribeQuorum(request).ConfigureAwait(false);
        var partitions = response.Topics.SelectMany(topic => topic.Partitions).ToList();
        if (partitions.Exists(partition => partition.ErrorCode == ErrorCode.NotLeaderOrFollower))
            context.ControllerError = ErrorCode.NotController;
        // Clear the fields that older versions cannot carry.
        if (context.ApiVersion < 2)
        {
            response.Nodes.Clear();
            var replicas = partitions.SelectMany(partition => partition.CurrentVoters.Concat(partition.Observers));
            foreach (var replica in replicas)
                replica.ReplicaDirectoryId = Uuid.Zero;
        }

        return response;
    }
}
