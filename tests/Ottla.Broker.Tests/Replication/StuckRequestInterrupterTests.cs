using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Tests.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Replication;

public sealed class StuckRequestInterrupterTests : IHostedTopics
{
    [Fact]
    public async Task A_deposed_coordinator_interrupts_a_stuck_heartbeat_but_not_a_waiting_fetch()
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem());
        using var fetch = new ScriptedStream(WireClient.Frame(ApiKey.Fetch, new FetchRequest(), 12, 0));
        using var heartbeat = new ScriptedStream(ServedConnection.Heartbeat(0));
        var interrupter = new StuckRequestInterrupter(this, fixture.Time, fault => Assert.Fail(fault.Message))
        {
            Connections = [ServeWithoutResponding(fetch), ServeWithoutResponding(heartbeat)],
        };

        interrupter.OnLeadershipLost(fixture.Host("__consumer_offsets", [1, 2], leader: 2));
        await fixture.Time.SkipBackoffsUntil(() => heartbeat.IsClosed);
        Assert.Equal([0, (byte)ErrorCode.NotCoordinator], heartbeat.Sent.ToArray()[^2..]);
        Assert.False(fetch.IsClosed);
    }

    HostedTopic? IHostedTopics.Find(string topic) => null;

    HostedTopic? IHostedTopics.Find(Uuid topicId) => null;

    private static Connection ServeWithoutResponding(ScriptedStream stream)
    {
        var connection = ServedConnection.CreateConnection(
            stream,
            ServedConnection.UnusedProduceHandler,
            new(() => new(new TaskCompletionSource<HeartbeatResponse?>().Task)),
            otherEndpoints: [Endpoint.Of<FetchRequest, FetchResponse, WaitingFetch>(ApiKey.Fetch, new())]
        );
        _ = connection.Serve();
        return connection;
    }

    private sealed class WaitingFetch : IHandler<FetchRequest, FetchResponse>
    {
        public static VersionRange Versions => new(4, 18);

        public ValueTask<FetchResponse?> Handle(FetchRequest request, RequestContext context) =>
            new(new TaskCompletionSource<FetchResponse?>().Task);
    }
}
