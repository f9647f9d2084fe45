using Ottla.Client.Admin;
using Ottla.Client.Producing;

namespace Ottla.Cli.Tests.Tools;

/// <summary>`ottla rebalance` on real brokers.</summary>
public sealed class RebalanceTests : IAsyncDisposable
{
    private const string OperatorsRate = "1 follower.replication.throttled.rate=99000000";

    /// <summary>A throttled follower fetches one record per quota window.</summary>
    private readonly GrowingCluster _cluster = new(("replica.fetch.max.bytes", "20000"), ("replication.quota.window.num", "1"));

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("--drain takes broker ids such as 4 or 4,5, not 'x'.", "--drain", "4,x")]
    [InlineData("--throttle must be at least 1 byte per second.", "--throttle", "0")]
    [InlineData("--byte-tolerance must be a percentage from 1 to 100.", "--byte-tolerance", "0")]
    [InlineData("Option \"[cancel]\" can't be used with option \"[execute]\"", "--cancel", "--execute")]
    [InlineData("--output json prints a plan", "--execute", "--output", "json")]
    public async Task Invalid_options_are_rejected_before_connecting(string message, params string[] args)
    {
        var run = await ToolRun.Of("rebalance", ["--bootstrap-server", "127.0.0.1:1", .. args]);
        Assert.Equal(1, run.Status);
        Assert.StartsWith(message, run.Error);
    }

    [Fact, Long]
    public async Task An_interrupted_run_can_be_cancelled_or_resumed_and_leaves_only_the_operators_throttles()
    {
        await StartWithTopicOnBrokerOne();
        await _cluster.Configure(ConfigResourceType.Broker, "1", "follower.replication.throttled.rate", "99000000");
        Assert.Contains("2 replica moves", (await Succeeds()).Out);
        await _cluster.HasLoad("4/4 0/0");

        await InterruptWhileCopying();
        await Patience.Until(_cluster.Throttles, found => found.Contains("2 follower.replication.throttled.rate=1"));
        Assert.StartsWith("Cancelled ", (await Succeeds("--cancel")).Out);
        await _cluster.HasLoad("4/4 0/0");
        await _cluster.HasThrottles(OperatorsRate);

        await InterruptWhileCopying();
        Assert.StartsWith("Waiting for ", (await Succeeds("--execute")).Out);
        await _cluster.HasLoad("2/2 2/2");
        await _cluster.HasThrottles(OperatorsRate);
        Assert.Contains("No moves are needed.", (await Succeeds()).Lines);
    }

    [Fact]
    public async Task A_cordoned_log_directory_is_emptied()
    {
        await StartWithTopicOnBrokerOne(brokers: 1);
        await _cluster.Configure(ConfigResourceType.Broker, "1", "cordoned.log.dirs", "/a");
        await Patience.Until(() => _cluster.Admin.Replicas.DescribeLogDirs([1]), described => described[1].Any(directory => directory.IsCordoned));
        Assert.Contains("2 log directory moves", (await Succeeds("--execute")).Out);
        var directories = (await _cluster.Admin.Replicas.DescribeLogDirs([1]))[1];
        Assert.Equal([("/a", 0), ("/b", 4)], directories.Select(directory => (directory.Path, directory.Replicas.Count)).Order());
        await _cluster.HasThrottles();
    }

    [Fact]
    public async Task An_unsafe_plan_is_refused_and_an_offline_broker_can_be_drained()
    {
        await _cluster.GrowTo(3);
        (await _cluster.Admin.CreateTopics([new NewTopic("t") { Assignment = [[1, 3], [3, 2]] }]))[0].ThrowIfFailed();
        await _cluster.HasLoad("1/1 1/0 2/1");
        await Fails("There is no broker 7. The online brokers are 1, 2, 3.", "--drain", "7");
        await Fails("Cannot drain 2 partitions. t-0 has more replicas than brokers would remain.", "--drain", "2,3");
        await Patience.Until(() => _cluster.Admin.Replicas.DescribeLogDirs([2]), described => described[2].Any(directory => directory.Replicas.Count > 0));
        await _cluster.StopLast();
        await Fails("Broker 3 has replicas and is offline.");
        Assert.Contains("Broker 3 has no replicas.", (await Succeeds("--execute", "--drain", "3")).Lines);
        await _cluster.HasLoad("2/1 2/1");
    }

    private async Task StartWithTopicOnBrokerOne(int brokers = 2)
    {
        await _cluster.GrowTo(brokers);
        (await _cluster.Admin.CreateTopics([new NewTopic("t") { Assignment = [[1], [1], [1], [1]] }]))[0].ThrowIfFailed();
        await using var producer = new Producer(_cluster.Client, new ProducerOptions(), _cluster.Platform);
        await Task.WhenAll(Enumerable.Range(0, 400).Select(number => producer.Send(new ProducerRecord("t") { Partition = number % 4, Value = new byte[15_000] })));
    }

    /// <summary>At one byte per second, the moves take longer than any wait of this test.</summary>
    private async Task InterruptWhileCopying()
    {
        using var interrupt = new CancellationTokenSource();
        var running = new ToolRunner { Interrupt = interrupt.Token }.Run("rebalance", "--bootstrap-server", _cluster.Address, "--execute", "--throttle", "1");
        await Patience.Until(() => _cluster.Admin.ListReassignments(), active => active.Count == 2);
        await interrupt.CancelAsync();
        var run = await running;
        Assert.Equal(1, run.Status);
        Assert.StartsWith("Interrupted.", run.Error);
    }

    private async Task<ToolRun> Succeeds(params string[] args)
    {
        var run = await ToolRun.Of("rebalance", ["--bootstrap-server", _cluster.Address, .. args]);
        Assert.True(run.Status == 0, run.Out + run.Error);
        return run;
    }

    private async Task Fails(string message, params string[] args)
    {
        var run = await ToolRun.Of("rebalance", ["--bootstrap-server", _cluster.Address, "--execute", .. args]);
        Assert.StartsWith(message, run.Error);
        Assert.Equal(1, run.Status);
        Assert.Empty(await _cluster.Admin.ListReassignments());
    }
}
