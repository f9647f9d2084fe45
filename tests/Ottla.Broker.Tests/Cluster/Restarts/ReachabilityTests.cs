using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Cluster.Restarts;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Tests.Cluster.Restarts;

public sealed class ReachabilityTests
{
    private readonly ManualTime _time = new();
    private readonly ReachabilityWait _wait;
    private volatile Reachability _resultOfNode2 = Reachability.Failure;

    public ReachabilityTests() =>
        _wait = new(
            new BrokerId(1),
            (peer, _) => Task.FromResult(peer.Value == 2 ? _resultOfNode2 : Reachability.NoFailure),
            _time,
            NullLogger.Instance
        );

    [Fact]
    public async Task A_node_waits_until_its_last_peer_can_connect()
    {
        var running = Start();
        Assert.StartsWith("Node(s) 2 cannot connect to node 1", _wait.WaitReason);
        _resultOfNode2 = Reachability.NoFailure;
        _time.Advance(1_000);
        await running.WaitAsync(TestWait.Timeout);
        Assert.Null(_wait.WaitReason);
    }

    [Fact]
    public async Task The_wait_ends_after_a_minute()
    {
        var running = Start();
        _time.Advance(59_000);
        await TestWait.Until(() => _time.PendingTimers == 1);
        Assert.NotNull(_wait.WaitReason);
        _time.Advance(2_000);
        await running.WaitAsync(TestWait.Timeout);
        Assert.Null(_wait.WaitReason);
    }

    [Fact]
    public async Task A_silent_peer_holds_nothing_back_until_it_reports_a_failure()
    {
        _resultOfNode2 = Reachability.NoResponse;
        _ = Start();
        Assert.Null(_wait.WaitReason);
        _resultOfNode2 = Reachability.Failure;
        _time.Advance(1_000);
        await TestWait.Until(() => _wait.WaitReason is not null);
    }

    [Fact, Long]
    public async Task A_peer_reports_whether_it_can_connect_to_a_registered_node()
    {
        await using var kafka = await InProcessCluster.Start(3);
        using var transport = new OsTransport();
        var (peer, node) = (kafka.Brokers[0], kafka.Brokers[2]);
        var address = BootstrapServers.Parse(peer.Address)[0];
        var platform = new NetworkPlatform(transport, TimeProvider.System, new Random(1));

        await Expect(node.Id, Reachability.NoFailure);
        await node.KillAsync();
        await Expect(node.Id, Reachability.Failure);
        await Expect(self: 99, Reachability.NoFailure);
        await peer.KillAsync();
        await Expect(node.Id, Reachability.NoResponse);

        Task Expect(int self, Reachability expected)
        {
            var probes = new ReachabilityProbes(new BrokerId(self), kafka.ClusterId, _ => (address, platform));
            return TestWait.Until(
                () => probes.RequestProbeFrom(new BrokerId(peer.Id), CancellationToken.None),
                result => result == expected
            );
        }
    }

    private Task Start() => _wait.Run(() => [new(1), new(2), new(3)], CancellationToken.None);
}
