using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>What a client sends first: versions, logins and the description of the cluster.</summary>
internal sealed class ClusterScenario : Scenario
{
    public override async Task Run()
    {
        await Compare("a valid request", ApiVersions());
        await Compare(
            "an invalid software name",
            ApiVersions().With(request => request.ClientSoftwareName = "a b"),
            since: 3
        );
        await Compare("the expected node", ApiVersions(NodeProcess.ClusterId, 1), since: 5);
        await Compare("another node", ApiVersions(NodeProcess.ClusterId, 9), since: 5);
        await Compare("another cluster", ApiVersions("another", 1), since: 5);
        await Compare("a node without a cluster", ApiVersions(null, 1), since: 5);

        await Compare("brokers", new DescribeClusterRequest { IncludeClusterAuthorizedOperations = true });
        await Compare(
            "controllers",
            new DescribeClusterRequest { EndpointType = 2, IncludeClusterAuthorizedOperations = true },
            since: 1
        );
        await Compare("an unknown endpoint type", new DescribeClusterRequest { EndpointType = 9 }, since: 1);
        await Compare("an unknown broker", new UnregisterBrokerRequest { BrokerId = 9 });
        await Compare("an unknown controller", new UnregisterControllerRequest { ControllerId = 9 });

        await Compare("a login that is over or not needed", new SaslHandshakeRequest { Mechanism = "PLAIN" });
        await Compare(
            "a login that is over or not needed",
            AnyVersionClient.PlainLogin(User.Admin, ComparedCluster.Password)
        );
        await CompareLogins();
    }

    public static ApiVersionsRequest ApiVersions(string? clusterId = null, int nodeId = -1) =>
        new()
        {
            ClientSoftwareName = "test",
            ClientSoftwareVersion = "1",
            ClusterId = clusterId,
            NodeId = nodeId,
        };

    private async Task CompareLogins()
    {
        var plain = new SaslHandshakeRequest { Mechanism = "PLAIN" };
        foreach (var version in Versions(ApiKey.ApiVersions))
            await CompareBeforeLogin("before the login", (ApiVersions(), version));
        foreach (var version in Versions(ApiKey.SaslHandshake))
        {
            await CompareBeforeLogin("an enabled mechanism", (plain, version));
            await CompareBeforeLogin(
                "an unknown mechanism",
                (new SaslHandshakeRequest { Mechanism = "NONE" }, version)
            );
        }

        foreach (var version in Versions(ApiKey.SaslAuthenticate))
        {
            await CompareBeforeLogin(
                "the right password",
                (plain, 1),
                (AnyVersionClient.PlainLogin(User.Admin, ComparedCluster.Password), version)
            );
            await CompareBeforeLogin(
                "a wrong password",
                (plain, 1),
                (AnyVersionClient.PlainLogin(User.Admin, "wrong"), version)
            );
        }
    }

    /// <summary>Sends the requests on a new connection, and compares the last response.</summary>
    private async Task CompareBeforeLogin(string situation, params (IRequest Request, short Version)[] requests)
    {
        var route = new Route(Listener, User.Admin);
        using var connection = await WireClient.Connect(Session.Cluster.PortOf(route));
        IResponse? response = null;
        foreach (var (request, version) in requests)
            response = await AnyVersionClient.Send(connection, request, version);
        var last = requests[^1];
        Session.Record(new Exchange(MessageFields.KeyOf(last.Request), last.Version, situation, route), response);
    }
}
