using Ottla.Protocol.Primitives;

namespace Ottla.OlderKafka.Tests;

[Trait("Category", "OlderKafka")]
public sealed class ControllerFailoverTests(ZooKeeper28Cluster cluster) : IClassFixture<ZooKeeper28Cluster>
{
    [Fact]
    public async Task An_admin_client_follows_the_controller_of_a_cluster_with_ZooKeeper()
    {
        cluster.SkipIfMissing();
        var cancellation = TestContext.Current.CancellationToken;
        await cluster.CreateTopic("before");
        await cluster.Kill((await cluster.Admin.DescribeCluster(cancellation)).ControllerId);

        var created = await cluster.Admin.CreateTopics([new("after")], cancellation: cancellation);

        Assert.Equal(ErrorCode.None, created[0].Error);
    }
}
