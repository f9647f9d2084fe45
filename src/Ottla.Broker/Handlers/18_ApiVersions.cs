using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Forwarding;
using Ottla.Broker.Cluster.Restarts;
using Ottla.Broker.Net;
using Ottla.Broker.Telemetry;
using Ottla.Metadata.Features;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Handlers;

/// <summary>ApiVersions, key 18, versions 0 to 5: what this listener serves, and the features of the cluster.</summary>
/// <remarks>
/// <para>
/// Forwarded APIs are advertised only in versions that the active controller also supports: a request that it cannot
/// parse would close the client's connection.
/// </para>
/// <para>
/// Telemetry (KIP-714) is advertised only while a client-metrics subscription exists, because librdkafka logs a line
/// whenever it is offered.
/// </para>
/// <para>
/// A request with a version that is too high never gets here: <see cref="Connection"/> responds to it in the v0 format.
/// </para>
/// <para>
/// A restarted Ottla node can add a <see cref="ReachabilityTag"/> with its node ID, to learn whether this node can
/// connect to it. This node then makes a connection attempt (a probe), and returns the result in the response.
/// </para>
/// <para>
/// v3: the client's software name and version, which must be valid (KIP-511), and the supported and finalized features
/// (KIP-584).
/// </para>
/// <para>
/// v5: the client may send the cluster ID and node ID that it expects. A mismatch gets REBOOTSTRAP_REQUIRED, and one
/// without the other is invalid.
/// </para>
/// </remarks>
internal sealed class ApiVersions(
    PublishedMetadata cluster,
    Func<ApiKey, VersionRange?>? controllerVersionsOf = null,
    ClientTelemetry? telemetry = null
) : IHandler<ApiVersionsRequest, ApiVersionsResponse>
{
    private Endpoints? _endpoints;

    public static VersionRange Versions => new(0, 5);

    public ReachabilityProbes? Probes { get; init; }

    /// <summary>
    /// Sets the APIs to advertise. They cannot be passed to the constructor, because this handler is one of the
    /// endpoints.
    /// </summary>
    public void SetEndpoints(Endpoints endpoints) => _endpoints = endpoints;

    public ValueTask<ApiVersionsResponse?> Handle(ApiVersionsRequest request, RequestContext context)
    {
        if (context.ApiVersion >= 3 && !HasValidSoftware(request))
            return new(new ApiVersionsResponse { ErrorCode = ErrorCode.InvalidRequest });
        context.Software = (request.ClientSoftwareName, request.ClientSoftwareVersion);

        var hasClusterId = request.ClusterId is not null;
        var hasNodeId = request.NodeId != -1;
        if (context.ApiVersion >= 5 && hasClusterId != hasNodeId)
            return new(new ApiVersionsResponse { ErrorCode = ErrorCode.InvalidRequest });
        if (context.ApiVersion >= 5 && IsForOtherNode(request))
            return new(new ApiVersionsResponse { ErrorCode = ErrorCode.RebootstrapRequired });

        var response = new ApiVersionsResponse();
        AddApiKeys(response);
        if (context.ApiVersion >= 3)
            AddFeatures(response);

        return StartRequestedProbe(request, context) is { } probe ? AddProbeResult(response, probe) : new(response);
    }

    private static bool HasValidSoftware(ApiVersionsRequest request) =>
        IsValidSoftwareNameOrVersion(request.ClientSoftwareName)
        && IsValidSoftwareNameOrVersion(request.ClientSoftwareVersion);

    private void AddApiKeys(ApiVersionsResponse response)
    {
        foreach (var (key, servedVersions) in _endpoints!.Advertised)
        {
            var isTelemetryApi = key is ApiKey.GetTelemetrySubscriptions or ApiKey.PushTelemetry;
            if (isTelemetryApi && telemetry?.HasSubscriptions != true)
                continue;
            // For an API that is forwarded to the controller, the result is null if the two nodes share no version. The
            // API is then omitted.
            var versions = ForwardedApis.Contains(key)
                ? ForwardedApis.IntersectVersions(servedVersions, controllerVersionsOf?.Invoke(key))
                : servedVersions;
            if (versions is { } common)
                response.ApiKeys.Add(
                    new()
                    {
                        ApiKey = (short)key,
                        MinVersion = common.Min,
                        MaxVersion = common.Max,
                    }
                );
        }
    }

    /// <summary>
    /// Returns null if the request contains no probe request, the sender is not authorized as a cluster node, or no
    /// probe is possible.
    /// </summary>
    private Task<bool>? StartRequestedProbe(ApiVersionsRequest request, RequestContext context)
    {
        if (ReachabilityTag.ReadRequest(request.UnknownTags) is not { } node)
            return null;

        return context.Allows(Operation.ClusterAction, ResourceType.Cluster) ? Probes?.Probe(node) : null;
    }

    private static async ValueTask<ApiVersionsResponse?> AddProbeResult(ApiVersionsResponse response, Task<bool> probe)
    {
        response.UnknownTags = [ReachabilityTag.Response(await probe.ConfigureAwait(false))];
        return response;
    }

    private void AddFeatures(ApiVersionsResponse response)
    {
        foreach (var (feature, levels) in FeatureCatalog.Supported)
            response.SupportedFeatures.Add(
                new()
                {
                    Name = feature,
                    MinVersion = levels.Min,
                    MaxVersion = levels.Max,
                }
            );
        var image = cluster.Image;
        foreach (var (name, level) in image.Features.Finalized())
            response.FinalizedFeatures.Add(
                new()
                {
                    Name = name,
                    MinVersionLevel = level,
                    MaxVersionLevel = level,
                }
            );
        // The epoch only has to grow when the features change, so the metadata offset serves as the epoch.
        response.FinalizedFeaturesEpoch = image.Provenance.EndOffset.Value;
    }

    private bool IsForOtherNode(ApiVersionsRequest request) =>
        (request.ClusterId is { } id && id != cluster.ClusterId)
        || (request.NodeId != -1 && request.NodeId != cluster.Self.Value);

    /// <summary>KIP-511: letters, digits, dots and dashes; neither the first nor the last is a dot or dash.</summary>
    private static bool IsValidSoftwareNameOrVersion(string name)
    {
        if (name.Length == 0 || !char.IsAsciiLetterOrDigit(name[0]) || !char.IsAsciiLetterOrDigit(name[^1]))
            return false;
        foreach (var character in name)
        {
            if (!char.IsAsciiLetterOrDigit(character) && character is not ('.' or '-'))
                return false;
        }

        return true;
    }
}
