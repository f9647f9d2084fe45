using Ottla.Client.Admin;
using Ottla.Simulator.Network;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.Runs.Recovery;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>
/// Runs applications of the typed client and hosted consumers under skewed loads, while their responses are delayed
/// or lost. The brokers stay healthy, so that any stall is the client's.
/// </summary>
internal sealed class ApplicationRun
{
    private readonly RunOptions _options;
    private readonly Simulation _simulation;
    private readonly Cluster _cluster;
    private readonly List<ClientMachine> _machines = [];
    private readonly SharedProducerApplication _sharedProducer;
    private readonly TransactionApplication _transactions;
    private readonly GroupApplication _group;
    private readonly OrderApplication _orders;
    private readonly JobApplication _jobs;

    private ApplicationRun(RunOptions options)
    {
        _options = options;
        _simulation = new(options.Seed, TimeSpan.FromSeconds(options.FaultSeconds + 600));
        _simulation.Trace.IsVerbose = options.IsVerbose;
        // Some of the random configs make replication slow on purpose.
        var layout = Layout
            .Draw(_simulation.Random, options.Nodes)
            .With([("replica.fetch.max.bytes", $"{1 << 20}"), ("share.coordinator.state.topic.num.partitions", "2")]);
        _cluster = new(_simulation, new SimulatedNetwork(_simulation), layout, options.Plant, Pace.Calm);
        _sharedProducer = new(_simulation, NewMachine("producer"));
        _transactions = new(_simulation, NewMachine("transactions"));
        _group = new(_simulation, NewMachine);
        _orders = new(_simulation, NewMachine("shop"), NewMachine("orders"));
        _jobs = new(_simulation, NewMachine("jobs"));
    }

    /// <inheritdoc cref="Run.Of"/>
    public static RunOutcome Of(RunOptions options)
    {
        var run = new ApplicationRun(options);
        run._simulation.Run(run.RunScenario);
        return RunOutcome.Of(run._simulation, run._cluster) with
        {
            Acknowledged = run._sharedProducer.Acknowledged,
            Read = run._group.Read,
            Transactions = run._transactions.Count,
            Faults = run._machines.Sum(machine => machine.Faults.Count),
        };
    }

    private static NewTopic Topic(string name, int partitions, int[] replicas, string cleanupPolicy = "delete") =>
        new(name)
        {
            Assignment = [.. Enumerable.Repeat(replicas, partitions)],
            Configs = new Dictionary<string, string?> { ["cleanup.policy"] = cleanupPolicy },
        };

    private ClientMachine NewMachine(string name)
    {
        _machines.Add(new ClientMachine(_simulation, _cluster, name));
        return _machines[^1];
    }

    private async Task RunScenario()
    {
        _cluster.FormatAndStart(_cluster.Nodes.Count);
        while (_cluster.Nodes.Any(node => node.Server is null))
            await _simulation.Delay(ClientMachine.RoundTripMs);
        await CreateTopics();
        using var faultScope = _cluster.Nodes[^1].MarkFaulty();
        if (_options.Seed % 2 == 1)
            await _cluster.Nodes[^1].Stop();
        await _simulation.Delay(ClientMachine.ProgressMsMax);
        var end = _simulation.Delay(_options.FaultSeconds * 1_000L);
        List<Task> applications =
        [
            _sharedProducer.Run(end),
            _transactions.Run(end),
            _group.Run(end),
            _orders.Run(end),
            _jobs.Run(end),
        ];
        await foreach (var application in Task.WhenEach(applications))
            await application;
    }

    private async Task CreateTopics()
    {
        await new OperatorCommands(_cluster).Create([
            Topic(SharedProducerApplication.Bulk, SharedProducerApplication.BulkPartitions, [1, 2]),
            Topic(SharedProducerApplication.Quiet, 1, [1, 2]),
            Topic(SharedProducerApplication.Strict, 1, [1, 2], cleanupPolicy: "compact"),
            Topic(TransactionApplication.Topic, TransactionApplication.Partitions, [2, 1]),
            Topic(EventLog.Topic, EventLog.Partitions, [2, 1]),
            Topic(OrderApplication.Topic, OrderApplication.Partitions, [1, 2]),
            Topic(OrderApplication.DeadLetterTopic, 1, [1, 2]),
            Topic(JobApplication.Topic, JobApplication.Partitions, [2, 1]),
            Topic(GroupApplication.Spare, 1, [_cluster.Nodes[^1].Id]),
        ]);

        // The coordinators' topics can be created only while all brokers run.
        await using var client = NewMachine("setup").NewClient();
        await client.Admin.GetCommittedOffsetsAsync("setup");
        await client
            .CreateProducer<string, string>(options => options.TransactionalId = "setup")
            .BeginTransactionAsync();

        // A cluster with an older metadata version has no share groups by default.
        using var admin = client.CreateAdminClient();
        await admin.Features.Update(new Dictionary<string, short> { ["share.version"] = 2 }, FeatureUpgrade.Upgrade);
        foreach (var group in (string[])["setup-queue", JobApplication.Group])
            await client.Admin.SetGroupConfigAsync(group, "share.auto.offset.reset", "earliest");
        await client.CreateProducer<string, string>().SendAsync(JobApplication.Topic, "setup");
        await client.CreateShareConsumer<string, string>("setup-queue").ConsumeAsync(JobApplication.Topic).FirstAsync();
    }
}
