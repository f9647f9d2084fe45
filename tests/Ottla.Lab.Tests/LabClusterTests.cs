using Ottla.Client.Admin;
using Ottla.Runtime.Files;
using Ottla.Runtime.Processes;

namespace Ottla.Lab.Tests;

public sealed class LabClusterTests : IDisposable
{
    private readonly ScriptedProcesses _processes = new();
    private readonly LabCluster _lab;

    private readonly MemoryFileSystem _files = new();

    public LabClusterTests() =>
        _lab = new LabCluster(
            LabPlan.Create("/lab", [new(9092, 9093, 8080), new(9102, 9103, 8081), new(9112, 9113, 8082)]),
            _processes,
            _files,
            TimeProvider.System,
            new StubProbe(),
            plan => Task.FromResult(plan.WithBroker(new(9122, 9123, 8083)))
        );

    public void Dispose() => _lab.Dispose();

    [Fact]
    public async Task A_node_is_started_killed_and_started_again_as_another_process()
    {
        Assert.Equal("Node 2 is starting as process 100.", await _lab.Run("start 2"));
        Assert.Equal("Node 2 is already running.", await _lab.Run("start 2"));
        Assert.Equal("Node 2 was killed.", await _lab.Run("kill 2"));
        Assert.Equal("Node 2 is not running.", await _lab.Run("kill 2"));
        Assert.Equal("Node 2 is starting as process 101.", await _lab.Run("start 2"));
        Assert.Equal(["start", "/lab/node-2/server.properties"], _processes.Children[1].Arguments);
        Assert.Equal([ProcessSignal.Kill], _processes.Children[0].Signals);
    }

    [Fact]
    public async Task An_added_node_starts_and_accepts_commands_until_the_node_limit_is_reached()
    {
        Assert.StartsWith("Node 4 is starting as process 100. It listens on 127.0.0.1:9122", await _lab.Run("add"));
        Assert.Equal(["start", "/lab/node-4/server.properties"], _processes.Children[0].Arguments);
        Assert.Equal("Node 4 was killed.", await _lab.Run("kill 4"));
        for (var node = 5; node <= LabPlan.NodesMax; node++)
            await _lab.Run("add");
        Assert.Equal("A lab has at most 9 nodes.", await _lab.Run("add"));
    }

    [Fact]
    public void A_node_added_to_a_small_lab_remains_broker_only_when_the_lab_is_resumed()
    {
        var grown = LabPlan.Create("/lab", [new(9092, 9093, 8080)]).WithBroker(new(9102, 9103, 8081));
        var resumed = LabPlan.Parse("/lab", grown.ToText())!;
        Assert.Equal([true, false], resumed.Nodes.Select(node => node.IsController));
        Assert.Contains("controller.quorum.voters=1@127.0.0.1:9093\n", resumed.PropertiesOf(resumed.Nodes[1]));
    }

    [Fact]
    public async Task A_disk_stays_slow_until_it_is_healed_or_its_node_restarts()
    {
        var plan = _lab.Nodes[0].Plan;
        _files.CreateDirectory(plan.Directory);
        await _lab.Run("start 1");
        await _lab.Run("slow 1");
        Assert.Equal("300"u8, _files.ReadAll(plan.DiskDelayFile, 100));
        Assert.Contains("running with a slow disk", await _lab.Run("status"));
        await _lab.Run("heal 1");
        Assert.False(_files.FileExists(plan.DiskDelayFile));

        await _lab.Run("hang 1");
        await _lab.Run("kill 1");
        Assert.Equal("Node 1 is not running.", await _lab.Run("slow 1"));
        await _lab.Run("start 1");
        Assert.False(_files.FileExists(plan.DiskDelayFile));
    }

    [Fact]
    public async Task A_frozen_node_resumes_on_start_and_is_thawed_before_it_is_stopped()
    {
        await _lab.Run("start 1");
        Assert.Equal("Node 1 is frozen.", await _lab.Run("freeze 1"));
        Assert.Equal("Node 1 is already frozen.", await _lab.Run("freeze 1"));
        Assert.Equal("Node 1 resumed.", await _lab.Run("start 1"));
        await _lab.Run("freeze 1");
        Assert.Equal("Node 1 is stopped.", await _lab.Run("stop 1"));
        Assert.Equal(
            [
                ProcessSignal.Freeze,
                ProcessSignal.Thaw,
                ProcessSignal.Freeze,
                ProcessSignal.Thaw,
                ProcessSignal.Terminate,
            ],
            Assert.Single(_processes.Children).Signals
        );
    }

    [Fact]
    public async Task Status_reports_the_state_of_each_node_including_unexpected_exits()
    {
        await _lab.Run("start 1");
        await _lab.Run("start 2");
        await _lab.Run("start 3");
        await _lab.Run("freeze 2");
        _processes.Children[2].Exit(70);
        Assert.Equal(
            "node 1  127.0.0.1:9092  running, process 100\nnode 2  127.0.0.1:9102  frozen, process 101\n"
                + "node 3  127.0.0.1:9112  exited with status 70; see /lab/node-3/output.log\nasked 127.0.0.1:9092",
            await _lab.Run("status")
        );
    }

    [Fact]
    public async Task Quit_is_signaled_and_all_nodes_are_stopped_together()
    {
        await _lab.Run("start 1");
        await _lab.Run("start 3");
        Assert.False(_lab.QuitRequested.IsCompleted);
        Assert.Equal("Stopping the lab.", await _lab.Run("quit"));
        Assert.True(_lab.QuitRequested.IsCompletedSuccessfully);
        await _lab.StopAll();
        Assert.All(_processes.Children, child => Assert.Equal([ProcessSignal.Terminate], child.Signals));
        Assert.All(_lab.Nodes, node => Assert.Equal(NodeState.Stopped, node.State));
    }

    [Theory]
    [InlineData("kill", "kill needs a node number. Use kill N, with N from 1 to 3.")]
    [InlineData("kill 4", "There is no node '4': nodes are numbered from 1 to 3.")]
    [InlineData("kill two", "There is no node 'two': nodes are numbered from 1 to 3.")]
    [InlineData("status 1", "status takes no arguments.")]
    public async Task An_invalid_command_returns_usage_help(string line, string response)
    {
        Assert.Equal(response, await _lab.Run(line));
        Assert.Empty(_processes.Children);
    }

    [Fact]
    public void Partition_health_is_summarized_in_one_line()
    {
        Assert.Equal("There are no topics yet.", ClusterProbe.Summarize([]));
        PartitionDescription inSync = new(0, 1, [1, 2, 3], [1, 2, 3], null, null),
            underReplicated = new(1, 2, [1, 2, 3], [2], null, null);
        Assert.Equal(
            "1 partitions; led by 1: 1. All replicas are in sync.",
            ClusterProbe.Summarize([("orders", inSync)])
        );
        Assert.Equal(
            "3 partitions; without a leader: 1; led by 1: 1; led by 2: 1. Under-replicated: orders-1, orders-1.",
            ClusterProbe.Summarize([
                ("orders", inSync),
                ("orders", underReplicated),
                ("orders", underReplicated with { Leader = -1 }),
            ])
        );
    }

    [Fact]
    public void A_replica_that_is_being_added_is_not_reported_as_under_replicated()
    {
        PartitionDescription moving = new(0, 1, [1, 3, 2], [1, 2], null, null);
        var moves = new Dictionary<Protocol.Primitives.TopicPartition, Reassignment>
        {
            [new("orders", 0)] = new([1, 3, 2], Adding: [3], Removing: [2]),
        };
        Assert.EndsWith(
            "being reassigned: 1. All other replicas are in sync.",
            ClusterProbe.Summarize([("orders", moving)], moves)
        );
        Assert.EndsWith(
            "Under-replicated: orders-0.",
            ClusterProbe.Summarize([("orders", moving with { InSyncReplicas = [1] })], moves)
        );
    }

    private sealed class StubProbe : ILabProbe
    {
        public Task<int> CountNodes(IReadOnlyList<string> addresses, CancellationToken cancellation) =>
            Task.FromResult(0);

        public Task<string> Describe(IReadOnlyList<string> addresses) =>
            Task.FromResult($"asked {string.Join(' ', addresses)}");
    }
}
