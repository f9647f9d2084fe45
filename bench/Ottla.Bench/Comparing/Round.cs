using Confluent.Kafka;
using static Ottla.Bench.Comparing.LoadGenerator;

namespace Ottla.Bench.Comparing;

/// <summary>Runs every workload once, on new processes of one of the two brokers.</summary>
internal sealed class Round(Broker broker, string ottla, Results results)
{
    private const int Clients = 50;
    private const int RequestsPerClient = 1_000;
    private const int FewClients = 8;
    private const int LatencyRecords = 3_000;
    private const int WarmUpRecords = RecordsPerGib / 16;
    private const long RecycledBytes = 1_100L << 20;

    private static readonly Measurement _withEviction = new(
        "Produce 1 MiB batches, `ottla.log.cache=unread`: broker CPU",
        "s/GiB"
    );

    private string? Program => broker == Broker.Ottla ? ottla : null;

    public async Task Run()
    {
        await OnOneNode();
        if (broker == Broker.Ottla)
            await WithEviction();
        await OnThreeNodes();
    }

    private static ProducerConfig SmallBatches() => new() { BatchSize = 16 << 10 };

    private static async Task<Cost> ProduceGib(
        MeasuredCluster cluster,
        LoadGenerator load,
        ProducerConfig config,
        RecycledMemory? memory = null
    )
    {
        var topic = await load.CreateTopic();
        return await cluster.Measure(() => load.Produce(topic, RecordsPerGib, config, memory));
    }

    private void Add(Measurement what, double value) => results.Add(broker, what, value);

    private void Add(string work, Cost cost, string? label = null)
    {
        Add(new($"{work}: broker CPU", "s/GiB", label), cost.BrokerCpu);
        Add(new($"{work}: machine CPU", "s/GiB"), cost.MachineCpu);
    }

    private async Task OnOneNode()
    {
        await using var node = new MeasuredCluster();
        await node.Start(Program, 1);
        Add(new("Startup", "ms", "Startup"), node.StartMs);
        await Task.Delay(TimeSpan.FromSeconds(5));
        Add(new("RSS when idle", "MiB"), node.RssMib);

        var load = new LoadGenerator(node);
        var warm = await load.CreateTopic();
        load.Produce(warm, RecordsPerGib, new());
        load.Produce(warm, RecordsPerGib / 2, SmallBatches());
        await WarmUp.Run(node, () =>
        {
            load.Produce(warm, WarmUpRecords, new());
            load.Produce(warm, WarmUpRecords, SmallBatches());
            load.ProduceSingly(warm, Clients, RequestsPerClient);
            load.Consume(warm, RecordsPerGib);
        });

        var large = await ProduceGib(node, load, new());
        Add("Produce 1 MiB batches", large, "CPU, large batches");
        using (var memory = new RecycledMemory(RecycledBytes))
            Add("Produce 1 MiB batches, recycled memory", await ProduceGib(node, load, new(), memory));
        if (broker == Broker.Kafka)
            Add(_withEviction, large.BrokerCpu);
        Add("Produce 16 KiB batches", await ProduceGib(node, load, SmallBatches()));
        var zstd = new ProducerConfig
        {
            CompressionType = CompressionType.Zstd,
            CompressionLevel = 1,
            EnableIdempotence = true,
        };
        Add("Produce with zstd", await ProduceGib(node, load, zstd));

        // The kernel may have reclaimed these records since the warm-up. Both brokers must find them in the page cache.
        load.Consume(warm, RecordsPerGib);
        Add(
            new("Fetch: broker CPU", "s/GiB", "CPU, fetch"),
            (await node.Measure(() => load.Consume(warm, RecordsPerGib))).BrokerCpu
        );
        var single = await node.Measure(() => load.ProduceSingly(warm, Clients, RequestsPerClient));
        var microseconds = single.BrokerCpu * 1e6 / (Clients * RequestsPerClient);
        Add(new("One record per request: broker CPU", "µs/request", "CPU, small requests"), microseconds);
        Add(new("RSS after these workloads", "MiB", "Memory after load"), node.RssMib);
        await BesideCatchUp(node, load, warm);
    }

    private async Task BesideCatchUp(MeasuredCluster node, LoadGenerator load, string oldTopic)
    {
        var topic = await load.CreateTopic();
        await node.Evict(oldTopic);
        Add(new("Eight producers on an idle node: p99", "ms"), P99());
        var reading = Task.Factory.StartNew(
            () => load.Consume(oldTopic, RecordsPerGib),
            TaskCreationOptions.LongRunning
        );
        Add(new("Eight producers while a consumer reads from the disk: p99", "ms"), P99());
        await reading;

        double P99() => Percentile(load.ProduceSingly(topic, FewClients, RequestsPerClient), 0.99);
    }

    private async Task WithEviction()
    {
        await using var node = new MeasuredCluster();
        await node.Start(Program, 1, ("ottla.log.cache", "unread"));
        var load = new LoadGenerator(node);
        load.Produce(await load.CreateTopic(), RecordsPerGib, new());
        Add(_withEviction, (await ProduceGib(node, load, new())).BrokerCpu);
    }

    private async Task OnThreeNodes()
    {
        await using var cluster = new MeasuredCluster();
        await cluster.Start(Program, 3);
        var load = new LoadGenerator(cluster);
        var topic = await load.CreateTopic();
        load.Produce(topic, RecordsPerGib, new());
        var latencyTopic = await load.CreateTopic();
        using var consumer = load.Consumer(latencyTopic);
        await WarmUp.Run(cluster, () => load.EndToEnd(latencyTopic, consumer, LatencyRecords));
        var latencies = load.EndToEnd(latencyTopic, consumer, LatencyRecords);
        consumer.Close();

        var rate = 0.0;
        Add("Three replicas", await cluster.Measure(() => rate = load.Produce(topic, RecordsPerGib, new())));
        Add(new("Three replicas: throughput", "records/s"), rate);
        Add(new("Three replicas: RSS of all nodes", "MiB"), cluster.RssMib);
        Add(new("Three replicas: end-to-end p99", "ms", "End-to-end latency, p99"), Percentile(latencies, 0.99));
        Add(new("Failover after `kill -9`", "s", "Failover after a crash"), await load.FailOver(topic));
    }
}
