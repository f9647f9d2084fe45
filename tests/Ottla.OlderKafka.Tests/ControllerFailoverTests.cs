using Ottla.Client.Admin;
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
        var controller = (await cluster.Admin.DescribeCluster(cancellation)).ControllerId;
        await cluster.Kill(controller);

        // Left to itself, a new controller can still place the replica on the dead broker, and then waits for it.
        var survivor = controller == 1 ? 2 : 1;
        var topic = new NewTopic("after")
        {
            Assignment =
            [
                [survivor],
            ],
        };
        var created = await cluster.Admin.CreateTopics([topic], cancellation: cancellation);

        Assert.Equal(ErrorCode.None, created[0].Error);
    }
}
