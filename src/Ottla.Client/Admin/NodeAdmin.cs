using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>A broker, or a controller if the client is connected to controllers.</summary>
public sealed record NodeDescription(int Id, string Host, int Port, string? Rack, bool IsFenced);

/// <summary>The nodes of the cluster and its ID.</summary>
public sealed record ClusterDescription(string ClusterId, int ControllerId, IReadOnlyList<NodeDescription> Nodes);

/// <summary>The supported versions of an API. An API key that this client does not know has no name.</summary>
public readonly record struct ApiVersionRange(short Key, VersionRange Versions);

/// <summary>Manages the cluster's nodes.</summary>
/// <remarks>It is thread-safe, and reports errors like <see cref="AdminClient"/>.</remarks>
public sealed class NodeAdmin
{
    private const sbyte BrokerEndpointType = 1;
    private const sbyte ControllerEndpointType = 2;

    private readonly AdminCalls _calls;

    internal NodeAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Describes the cluster's nodes.</summary>
    /// <param name="includeFenced">Whether to include fenced brokers.</param>
    public async Task<ClusterDescription> Describe(bool includeFenced = false, CancellationToken cancellation = default)
    {
        var request = new DescribeClusterRequest
        {
            EndpointType = _calls.Options.ToControllers ? ControllerEndpointType : BrokerEndpointType,
            IncludeFencedBrokers = includeFenced,
        };
        var response = await _calls
            .Call("describeCluster", Apis.DescribeCluster, request, reply => reply.ErrorCode, cancellation)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        return new ClusterDescription(
            response.ClusterId,
            response.ControllerId,
            [
                .. response
                    .Brokers.OrderBy(b => b.BrokerId)
                    .Select(b => new NodeDescription(b.BrokerId, b.Host, b.Port, b.Rack, b.IsFenced)),
            ]
        );
    }

    /// <summary>Returns the brokers, including fenced ones if the cluster can list them (Kafka 4.0).</summary>
    internal async Task<IReadOnlyList<NodeDescription>> ListKnown(CancellationToken cancellation)
    {
        try
        {
            return (await Describe(includeFenced: true, cancellation).ConfigureAwait(false)).Nodes;
        }
        catch (BrokerException unsupported) when (unsupported.Code == ErrorCode.UnsupportedVersion)
        {
            return (await Describe(includeFenced: false, cancellation).ConfigureAwait(false)).Nodes;
        }
    }

    /// <summary>Returns the IDs of the fenced brokers. Clusters before Kafka 4.0 do not list them.</summary>
    internal async Task<IReadOnlyList<int>> ListFenced(CancellationToken cancellation)
    {
        try
        {
            var cluster = await Describe(includeFenced: true, cancellation).ConfigureAwait(false);
            return [.. cluster.Nodes.Where(node => node.IsFenced).Select(node => node.Id)];
        }
        catch (BrokerException unsupported) when (unsupported.Code == ErrorCode.UnsupportedVersion)
        {
            return [];
        }
    }

    /// <summary>Returns the API versions that a node supports.</summary>
    public async Task<IReadOnlyList<ApiVersionRange>> Versions(int nodeId, CancellationToken cancellation = default)
    {
        var response = await _calls
            .Call(
                "apiVersions",
                Apis.ApiVersions,
                new ApiVersionsRequest { ClientSoftwareName = "ottla-dotnet", ClientSoftwareVersion = "1" },
                reply => reply.ErrorCode,
                cancellation,
                nodeId
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        return
        [
            .. response
                .ApiKeys.DistinctBy(api => api.ApiKey)
                .Select(api => new ApiVersionRange(api.ApiKey, new VersionRange(api.MinVersion, api.MaxVersion))),
        ];
    }

    /// <summary>Unregisters a broker that was removed permanently.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task Unregister(int brokerId, CancellationToken cancellation = default)
    {
        var response = await _calls
            .Call(
                "unregisterBroker",
                Apis.UnregisterBroker,
                new UnregisterBrokerRequest { BrokerId = brokerId },
                reply => reply.ErrorCode,
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
    }

    /// <summary>Unregisters a controller that was removed permanently.</summary>
    /// <exception cref="BrokerException">The controller is not registered, or is the leader.</exception>
    public async Task UnregisterController(int controllerId, CancellationToken cancellation = default)
    {
        var response = await _calls
            .Call(
                "unregisterController",
                Apis.UnregisterController,
                new UnregisterControllerRequest { ControllerId = controllerId },
                reply => reply.ErrorCode,
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
    }
}
