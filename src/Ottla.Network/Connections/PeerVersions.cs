using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Network.Connections;

/// <summary>The versions of each API that a peer reported in its ApiVersions response.</summary>
public sealed class PeerVersions
{
    /// <summary>The placeholder of a connection that has not negotiated its versions yet.</summary>
    internal static readonly PeerVersions Unknown = new([], []);

    /// <summary>The last version of ApiVersions without the expected cluster and node IDs.</summary>
    private const short VersionWithoutIdentityCheck = 4;

    private readonly Dictionary<ApiKey, VersionRange> _ranges;
    private readonly Dictionary<string, short> _featureLevels;

    private PeerVersions(Dictionary<ApiKey, VersionRange> ranges, Dictionary<string, short> features) =>
        (_ranges, _featureLevels) = (ranges, features);

    /// <summary>Null for an API that the peer does not serve.</summary>
    public VersionRange? Of(ApiKey key) => _ranges.TryGetValue(key, out var range) ? range : null;

    /// <summary>Whether the peer's listener is a controller listener: it supports Vote but not Produce.</summary>
    internal bool IsControllerListener => _ranges.ContainsKey(ApiKey.Vote) && !_ranges.ContainsKey(ApiKey.Produce);

    /// <summary>
    /// The level of one of the cluster's features when the connection was opened; 0 where it has none (KIP-584).
    /// </summary>
    public short LevelOf(string feature) => _featureLevels.GetValueOrDefault(feature);

    /// <summary>Returns the highest version that both sides support, or -1 if there is none.</summary>
    public short Common(ApiKey key, VersionRange ours)
    {
        if (!_ranges.TryGetValue(key, out var peerRange))
            return -1;
        var version = Math.Min(ours.Max, peerRange.Max);
        return version >= Math.Max(ours.Min, peerRange.Min) ? version : (short)-1;
    }

    /// <summary>
    /// Sends ApiVersions, with the expected cluster and node IDs if they are known. A peer that does not support that
    /// version returns UNSUPPORTED_VERSION and its own range in version 0, and the request is retried within that range
    /// (KIP-511).
    /// </summary>
    internal static async ValueTask<(PeerVersions? Versions, LinkError? Error)> Negotiate(
        Connection connection,
        LinkOptions options,
        Deadline deadline,
        CancellationToken cancellation
    )
    {
        var api = ApiVersionsApi.Instance;
        var request = new ApiVersionsRequest
        {
            ClientSoftwareName = options.SoftwareName,
            ClientSoftwareVersion = Software.Version,
            ClusterId = options.ClusterId,
            NodeId = options.NodeId,
        };
        var hasExpectedIdentity = options.ClusterId is not null || options.NodeId >= 0;
        var version = hasExpectedIdentity ? api.Versions.Max : VersionWithoutIdentityCheck;
        using var firstReply = await connection
            .Send(api, version, request, deadline, cancellation)
            .ConfigureAwait(false);
        if (!firstReply.HasMessage)
            return (null, firstReply.Error);
        if (firstReply.Message.ErrorCode != ErrorCode.UnsupportedVersion)
            return FromResponse(connection, firstReply.Message);
        var fallbackVersion = FallbackVersionOf(firstReply.Message);
        using var fallbackReply = await connection
            .Send(api, fallbackVersion, request, deadline, cancellation)
            .ConfigureAwait(false);
        return fallbackReply.HasMessage ? FromResponse(connection, fallbackReply.Message) : (null, fallbackReply.Error);
    }

    /// <summary>The version for the second attempt: the peer's highest, or 0 if its response lists none.</summary>
    private static short FallbackVersionOf(ApiVersionsResponse rejection)
    {
        var peerRange = rejection.ApiKeys.Find(served => served.ApiKey == (short)ApiKey.ApiVersions);
        var peerMaxVersion = peerRange?.MaxVersion ?? 0;
        return Math.Clamp(peerMaxVersion, (short)0, VersionWithoutIdentityCheck);
    }

    private static (PeerVersions? Versions, LinkError? Error) FromResponse(
        Connection connection,
        ApiVersionsResponse response
    )
    {
        var address = connection.Address;
        if (response.ErrorCode == ErrorCode.RebootstrapRequired)
        {
            var text = $"{address} is now a different node, or belongs to a different cluster";
            return (null, new LinkError(LinkFailure.OtherNode, address, text));
        }

        if (response.ErrorCode != ErrorCode.None)
        {
            var text = $"{address} did not return its API versions: {response.ErrorCode.ProtocolName()}";
            return (null, new LinkError(LinkFailure.UnsupportedVersion, address, text));
        }

        var ranges = new Dictionary<ApiKey, VersionRange>(response.ApiKeys.Count);
        foreach (var api in response.ApiKeys)
            ranges[(ApiKey)api.ApiKey] = new VersionRange(api.MinVersion, api.MaxVersion);
        var features = new Dictionary<string, short>(response.FinalizedFeatures.Count);
        foreach (var feature in response.FinalizedFeatures)
            features[feature.Name] = feature.MaxVersionLevel;
        return (new PeerVersions(ranges, features), null);
    }
}
