using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Console.Clusters;

/// <summary>The operations that a user may do on one resource, as the bits of KIP-430.</summary>
internal readonly record struct Rights(int Bits)
{
    /// <summary>What a broker returns if it does not report rights. The console then tries everything.</summary>
    public static Rights Unknown => new(int.MinValue);

    public static Rights None => new(0);

    /// <summary>
    /// Whether the operation's bit is set. <see cref="Unknown"/>, which is negative, allows every operation.
    /// </summary>
    public bool Allows(AclOperation operation) => Bits < 0 || (Bits & (1 << (int)operation)) != 0;

    public Rights With(AclOperation operation) => new(Bits | (1 << (int)operation));
}

/// <summary>
/// Finds out which operations the ACLs allow the web console's Kafka principal. It reads the authorized operations that
/// brokers add to responses (KIP-430), because simply trying an operation would log a denial. It is thread-safe.
/// </summary>
/// <remarks>The rights only decide what the console requests and offers. The brokers enforce the ACLs.</remarks>
/// <param name="getAdmin">Returns the admin client that connects as that principal.</param>
/// <param name="time">The clock.</param>
internal sealed class UserRightsLookup(Func<AdminClient> getAdmin, TimeProvider time)
{
    /// <summary>Up to version 5, a broker reports the rights for every type of group.</summary>
    private static readonly Api<DescribeGroupsRequest, DescribeGroupsResponse> _describeGroups = new(max: 5, min: 3);

    private readonly CachedRequest<Rights> _clusterRightsCache = new(time, ageSeconds: 2);

    /// <summary>
    /// Whether <see cref="ProbeRequest"/> was allowed. The result is kept for an hour, because the broker logs each
    /// denied probe.
    /// </summary>
    private readonly CachedRequest<bool> _canDescribeConfigs = new(time, ageSeconds: 3_600);
    private volatile Task<Rights>? _lastClusterRights;

    /// <summary>
    /// The request that tests DescribeConfigs on the cluster. It must be sent whatever the known rights are.
    /// </summary>
    public DescribeConfigsRequest ProbeRequest { get; } =
        new() { Resources = [new() { ResourceType = (sbyte)ConfigResourceType.Broker }] };

    /// <summary>
    /// Returns the last known rights on the cluster, and refreshes them in the background. Only the first call waits
    /// for a broker, so that pages keep working during an outage.
    /// </summary>
    public Task<Rights> GetClusterRights()
    {
        var refreshTask = _clusterRightsCache.Get(FetchClusterRights, CancellationToken.None);
        return _lastClusterRights ?? refreshTask;
    }

    public async Task<Dictionary<string, Rights>> GetTopicRights(IEnumerable<string> names)
    {
        var rights = names.Distinct().ToDictionary(name => name, _ => Rights.Unknown);
        if (rights.Count == 0)
            return rights;
        var request = new MetadataRequest
        {
            Topics = [.. rights.Keys.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
            AllowAutoTopicCreation = false,
            IncludeTopicAuthorizedOperations = true,
        };
        var response = await SendIfSupported(Apis.Metadata, request).ConfigureAwait(false);
        foreach (var topic in response?.Topics ?? [])
            rights[topic.Name!] =
                topic.ErrorCode == ErrorCode.TopicAuthorizationFailed
                    ? Rights.None
                    : new Rights(topic.TopicAuthorizedOperations);
        return rights;
    }

    public async Task<Rights> GetGroupRights(string id)
    {
        var calls = getAdmin().Calls;
        var request = new DescribeGroupsRequest { Groups = [id], IncludeAuthorizedOperations = true };
        var response = await calls
            .Call(
                "describeGroups",
                _describeGroups,
                request,
                described => described.Groups[0].ErrorCode,
                new CoordinatorLocator(calls.Cluster, id, CoordinatorKind.Group),
                CancellationToken.None
            )
            .ConfigureAwait(false);
        return new Rights(response.Groups[0].AuthorizedOperations);
    }

    private async Task<Rights> FetchClusterRights()
    {
        var response = await SendIfSupported(Apis.DescribeCluster, new() { IncludeClusterAuthorizedOperations = true })
            .ConfigureAwait(false);
        var rights = response is null ? Rights.Unknown : new Rights(response.ClusterAuthorizedOperations);
        // If the user lacks Describe on the cluster, the broker reports no operations at all, even if others are
        // allowed. So send one DescribeConfigs request, which may be denied, to find out whether the user can access
        // configs.
        if (rights == Rights.None)
        {
            var canDescribeConfigs = await _canDescribeConfigs
                .Get(ProbeDescribeConfigs, CancellationToken.None)
                .ConfigureAwait(false);

            // AlterConfigs is assumed rather than probed. The broker still enforces it.
            if (canDescribeConfigs)
                rights = rights.With(AclOperation.DescribeConfigs).With(AclOperation.AlterConfigs);
        }
        _lastClusterRights = Task.FromResult(rights);
        return rights;
    }

    private async Task<bool> ProbeDescribeConfigs() =>
        await SendIfSupported(Apis.DescribeConfigs, ProbeRequest).ConfigureAwait(false)
            is { Results: [{ ErrorCode: ErrorCode.None }] };

    /// <summary>Null if the broker is too old for the request.</summary>
    private async Task<TResponse?> SendIfSupported<TRequest, TResponse>(Api<TRequest, TResponse> api, TRequest request)
        where TRequest : IRequest<TRequest>
        where TResponse : class, IResponse<TResponse>
    {
        try
        {
            return await getAdmin()
                .Calls.Call($"{api.Key}", api, request, _ => ErrorCode.None, CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (BrokerException failure) when (failure.Code == ErrorCode.UnsupportedVersion)
        {
            return null;
        }
    }
}
