using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Admin;

/// <summary>A controller quorum that has lost its majority.</summary>
/// <param name="Summary">How many voters are up, and which ones to start.</param>
/// <param name="Details">Why each voter is unreachable, and what does not work without a quorum.</param>
/// <param name="DownNodes">The IDs of the voters that are down, as far as they are known.</param>
public sealed record QuorumOutage(string Summary, string Details, IReadOnlyList<int> DownNodes);

/// <summary>Finds out within seconds whether a majority of the controller quorum is down.</summary>
/// <remarks>
/// <para>
/// Only the quorum's leader describes the quorum, so the check takes the voters from the configuration of any node that
/// responds, and probes each one by connecting to it. If too few are up, that is an outage, unless a leader still
/// responds after it should have resigned.
/// </para>
/// <para>
/// Every request has its own connection, because a request that waits for the controller blocks all later ones on its
/// connection.
/// </para>
/// </remarks>
public sealed class QuorumCheck(NetworkPlatform platform, CancellationToken cancellation)
{
    private const int TimeoutMs = 2_000;
    private const sbyte BrokerEndpoints = 1;
    private const sbyte ControllerEndpoints = 2;
    private const string StaticVotersConfig = "controller.quorum.voters";
    private const string BootstrapServersConfig = "controller.quorum.bootstrap.servers";

    /// <summary>
    /// A leader that has lost its majority resigns after 1.5 times <c>controller.quorum.fetch.timeout.ms</c>: 3 s by
    /// default.
    /// </summary>
    private static readonly TimeSpan _resignationDelay = TimeSpan.FromSeconds(3.5);

    private static readonly LinkOptions _linkOptions = new()
    {
        ClientId = "ottla-doctor",
        ConnectTimeoutMs = TimeoutMs,
        RequestTimeoutMs = TimeoutMs,
    };
    private static readonly Api<DescribeClusterRequest, DescribeClusterResponse> _describeCluster = new();
    private static readonly Api<DescribeConfigsRequest, DescribeConfigsResponse> _describeConfigs = new();
    private static readonly Api<DescribeQuorumRequest, DescribeQuorumResponse> _describeQuorum = new();

    /// <summary>Checks whether the quorum has lost its majority.</summary>
    /// <param name="servers">Bootstrap servers: brokers or controllers.</param>
    /// <param name="trustsLeader">
    /// Skips the voters while a leader responds. That is cheaper for repeated checks, but finds an outage seconds
    /// later.
    /// </param>
    /// <returns>Null if the quorum has a leader, or if its state cannot be determined from this machine.</returns>
    public async Task<QuorumOutage?> FindOutage(IReadOnlyList<NodeAddress> servers, bool trustsLeader = false)
    {
        var cluster = await FirstSuccessfulListing(servers.Select(ListNodes)).ConfigureAwait(false);
        if (cluster is null)
            return null;
        var quorumAtLeader = await DescribeQuorumAtLeader(cluster.Address).ConfigureAwait(false);

        // A leader keeps responding for a few seconds after it has lost its majority, so the voters are normally probed
        // anyway. A secured cluster is an exception, because its controllers would log each probe as a failed
        // authentication.
        if (quorumAtLeader is not null)
        {
            var isSecured = platform.Security is not null;
            var isOnlyVoter = quorumAtLeader.CurrentVoters.Count == 1;
            if (trustsLeader || isSecured || isOnlyVoter)
                return null;
        }

        var (respondingNodeId, voters) = await FindVoters(cluster).ConfigureAwait(false);
        var down = await FindDownVoters(voters, respondingNodeId, cluster).ConfigureAwait(false);
        if (!DoProbesShowLostMajority(voters.Count, down))
            return null;
        if (quorumAtLeader is not null)
        {
            // The leader has just responded. If its probe failed too, the probes are unreliable.
            if (down.Exists(failed => failed.Voter.Id == quorumAtLeader.LeaderId))
                return null;
            // A leader that has really lost its majority resigns within this time.
            await Task.Delay(_resignationDelay, platform.Time, cancellation).ConfigureAwait(false);
            if (await DescribeQuorumAtLeader(cluster.Address).ConfigureAwait(false) is not null)
                return null;
        }

        return DescribeOutage(voters.Count, down);
    }

    private static bool DoProbesShowLostMajority(int voterCount, List<(Node Voter, LinkError Error)> down)
    {
        var upCount = voterCount - down.Count;
        var areVotersUnknown = voterCount == 0;
        var hasMajority = upCount > voterCount / 2;
        if (areVotersUnknown || hasMajority)
            return false;

        // Clients often have no route to dedicated controllers. If no voter responds, that proves an outage only if all
        // of them refused the connection.
        var mayHaveNoRoute = upCount == 0 && down.Exists(failed => failed.Error.Failure != LinkFailure.Refused);
        return !mayHaveNoRoute;
    }

    private static QuorumOutage DescribeOutage(int voterCount, List<(Node Voter, LinkError Error)> down)
    {
        var summary = BuildSummary(voterCount, [.. down.Select(failed => failed.Voter.Name)]);
        var details =
            string.Concat(down.Select(failed => $"Node {failed.Voter.Name}: {failed.Error.Text.TrimEnd('.')}. "))
            + "Without a quorum, no partition gets a new leader and no topic or config can be changed.";
        return new QuorumOutage(summary, details, DownNodes: [.. down.Select(failed => failed.Voter.Id).OfType<int>()]);
    }

    /// <summary>Probes the voters concurrently, and returns those that are unreachable.</summary>
    private async Task<List<(Node Voter, LinkError Error)>> FindDownVoters(
        IReadOnlyList<Node> voters,
        int respondingNodeId,
        NodeListing cluster
    )
    {
        // The responding node is known to be up, so it is not probed.
        var probes = voters.Select(voter =>
            voter.Id == respondingNodeId ? Task.FromResult<LinkError?>(null) : Probe(voter, cluster)
        );
        var errors = await Task.WhenAll(probes).ConfigureAwait(false);

        var down = new List<(Node Voter, LinkError Error)>();
        foreach (var (voter, error) in voters.Zip(errors))
        {
            if (error is not null)
                down.Add((voter, error));
        }

        return down;
    }

    /// <summary>Builds the summary, such as "No controller quorum: 1 of 3 voters is up. Start node 2 or 3."</summary>
    /// <param name="down">The voters that are down; too many for a majority.</param>
    private static string BuildSummary(int voterCount, IReadOnlyList<string> down)
    {
        var upCount = voterCount - down.Count;
        var missingForMajority = (voterCount / 2) + 1 - upCount;
        var conjunction = missingForMajority == 1 ? "or" : "and";
        var nodes = down.Count == 1 ? down[0] : $"{string.Join(", ", down.SkipLast(1))} {conjunction} {down[^1]}";
        var which = "node";
        if (missingForMajority != 1)
            which = missingForMajority == down.Count ? "nodes" : $"{missingForMajority} of nodes";
        return $"No controller quorum: {upCount} of {voterCount} voters {(upCount == 1 ? "is" : "are")} up. Start {which} {nodes}.";
    }

    /// <summary>Returns the first non-null result in order of completion, or null if there is none.</summary>
    private static async Task<NodeListing?> FirstSuccessfulListing(IEnumerable<Task<NodeListing?>> attempts)
    {
        await foreach (var attempt in Task.WhenEach(attempts).ConfigureAwait(false))
        {
            if (await attempt.ConfigureAwait(false) is { } cluster)
                return cluster;
        }

        return null;
    }

    /// <summary>
    /// Lists the brokers if the address is a broker's listener, or the controllers if it is a controller's. Returns
    /// null if the request fails.
    /// </summary>
    private async Task<NodeListing?> ListNodes(NodeAddress address)
    {
        var response = await SendOnNewConnection(
                address,
                _describeCluster,
                new DescribeClusterRequest { EndpointType = BrokerEndpoints }
            )
            .ConfigureAwait(false);
        if (response is { ErrorCode: ErrorCode.MismatchedEndpointType })
            response = await SendOnNewConnection(
                    address,
                    _describeCluster,
                    new DescribeClusterRequest { EndpointType = ControllerEndpoints }
                )
                .ConfigureAwait(false);
        if (response is not { ErrorCode: ErrorCode.None })
            return null;

        var nodes = response
            .Brokers.OrderBy(node => node.BrokerId)
            .Select(node => new Node(node.BrokerId, new NodeAddress(node.Host, node.Port)));
        return new NodeListing(address, [.. nodes]);
    }

    /// <summary>The quorum as its leader describes it; null if no leader responds.</summary>
    private async Task<DescribeQuorumResponse.PartitionData?> DescribeQuorumAtLeader(NodeAddress address)
    {
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }],
        };
        var response = await SendOnNewConnection(address, _describeQuorum, request).ConfigureAwait(false);
        return response
            ?.Topics.SelectMany(topic => topic.Partitions)
            .FirstOrDefault(p => p is { ErrorCode: ErrorCode.None, LeaderId: >= 0 });
    }

    /// <summary>
    /// The ID of the responding node, and the voters; -1 and none if they cannot be read. For a dynamic quorum, the
    /// registered controllers are used as the voters.
    /// </summary>
    private async Task<(int RespondingNodeId, IReadOnlyList<Node> Voters)> FindVoters(NodeListing cluster)
    {
        // A node describes only its own configs, and its ID is not known yet. Request those of all nodes: the one
        // result without an error identifies it.
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. cluster.Nodes.Select(node => new DescribeConfigsRequest.DescribeConfigsResource
                {
                    ResourceType = (sbyte)ConfigResourceType.Broker,
                    ResourceName = node.Name,
                    ConfigurationKeys = [StaticVotersConfig, BootstrapServersConfig],
                }),
            ],
        };
        var response = await SendOnNewConnection(cluster.Address, _describeConfigs, request).ConfigureAwait(false);
        var respondingNodeResult = response?.Results.Find(result => result.ErrorCode == ErrorCode.None);
        if (respondingNodeResult is null || !int.TryParse(respondingNodeResult.ResourceName, out var respondingNodeId))
            return (-1, []);

        var staticVoters = ParseNodeList(
            respondingNodeResult.Configs.Find(config => config.Name == StaticVotersConfig)?.Value
        );
        if (staticVoters.Count > 0)
            return (respondingNodeId, staticVoters);

        var controllers = ParseNodeList(
            respondingNodeResult.Configs.Find(config => config.Name == BootstrapServersConfig)?.Value
        );
        var registered = await FirstSuccessfulListing(controllers.Select(controller => ListNodes(controller.Address)))
            .ConfigureAwait(false);
        return (respondingNodeId, registered?.Nodes ?? controllers);
    }

    /// <summary>Parses <c>[ID@]HOST:PORT,...</c>. Returns an empty list if any entry is malformed.</summary>
    private static List<Node> ParseNodeList(string? list)
    {
        var nodes = new List<Node>();
        var entries = (list ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        foreach (var entry in entries)
        {
            // Without an ID, "at" is -1, so the host begins at index 0.
            var at = entry.IndexOf('@', StringComparison.Ordinal);
            var portColon = entry.LastIndexOf(':');
            if (portColon <= at || !int.TryParse(entry.AsSpan(portColon + 1), out var port))
                return [];
            int? id = at > 0 && int.TryParse(entry.AsSpan(0, at), out var number) ? number : null;

            // An IPv6 address is enclosed in brackets.
            var host = entry[(at + 1)..portColon].Trim('[', ']');
            nodes.Add(new Node(id, new NodeAddress(host, port)));
        }

        return [.. nodes.OrderBy(node => node.Id)];
    }

    /// <summary>
    /// Connects to a voter, and returns null if it is up, or else the connection error. A combined node is also tried
    /// at its broker listener, which clients can reach.
    /// </summary>
    private async Task<LinkError?> Probe(Node voter, NodeListing cluster)
    {
        var addresses = cluster
            .Nodes.Where(node => node.Id == voter.Id)
            .Select(node => node.Address)
            .Prepend(voter.Address)
            .Distinct();
        var errors = await Task.WhenAll(
                addresses.Select(async address =>
                {
                    // A client's credentials are not for the controllers' listener.
                    var opened = await Connection
                        .Open(address, _linkOptions, platform with { Security = null }, cancellation)
                        .ConfigureAwait(false);
                    opened.Connection?.Dispose();
                    return opened.Error;
                })
            )
            .ConfigureAwait(false);
        // A TLS listener rejects the plaintext request (OtherProtocol), which still proves that its node is up.
        var isUp = Array.Exists(errors, error => error is null or { Failure: LinkFailure.OtherProtocol });
        return isUp ? null : errors[0];
    }

    private async Task<TResponse?> SendOnNewConnection<TRequest, TResponse>(
        NodeAddress address,
        Api<TRequest, TResponse> api,
        TRequest request
    )
        where TRequest : IRequest<TRequest>
        where TResponse : class, IResponse<TResponse>
    {
        var opened = await Connection.Open(address, _linkOptions, platform, cancellation).ConfigureAwait(false);
        using var connection = opened.Connection;
        if (connection is null)
            return null;
        using var response = await connection.Send(api, request, cancellation: cancellation).ConfigureAwait(false);
        return response.HasMessage ? response.Message : null;
    }

    /// <param name="Id">
    /// Null for an entry of <c>controller.quorum.bootstrap.servers</c>, which has only an address.
    /// </param>
    private sealed record Node(int? Id, NodeAddress Address)
    {
        public string Name => Id is null ? $"{Address}" : $"{Id}";
    }

    /// <summary>The brokers or controllers that one node has listed.</summary>
    /// <param name="Address">The node that responded.</param>
    private sealed record NodeListing(NodeAddress Address, IReadOnlyList<Node> Nodes);
}
