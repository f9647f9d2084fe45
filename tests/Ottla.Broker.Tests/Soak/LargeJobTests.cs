using System.Net;
using System.Text;
using System.Text.Json;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;
using Ottla.TestSupport.Tools;

namespace Ottla.Broker.Tests.Soak;

/// <summary>
/// Each test repeats one large job many times at once, on a node with the heap of a container of 256 MiB. The node must
/// finish all of them.
/// </summary>
[Trait("Category", "Soak")]
public sealed class LargeJobTests : IAsyncDisposable
{
    private const long HeapBytes = 192 << 20;
    private const int LargeRecordBytes = 45 << 20;

    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-heap-").FullName;
    private readonly int _port = ReservedPort.Next();
    private readonly List<NodeProcess> _nodes = [];
    private readonly List<WireClient> _clients = [];

    private NodeProcess Node => _nodes[0];

    [Fact]
    public async Task Many_cleaner_threads_compact_batches_that_expand()
    {
        using var client = await Start(("log.cleaner.threads", "8"), ("log.cleaner.backoff.ms", "2000"));
        (string, string)[] configs = [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1000")];
        var topic = await Fill(client, "table", partitions: 8, Expanding(records: 22), configs);

        for (var partition = 0; partition < 8; partition++)
            await TestWait.Until(() => client.Values(topic, partition: partition), values => values.Length == 1);
        AssertHeapNeverFilled();
    }

    [Fact]
    public async Task Many_clients_look_up_a_time_in_a_tiered_topic()
    {
        using var client = await Start(
            ("remote.log.storage.system.enable", "true"),
            ("rsm.config.storage.root", _folder)
        );
        await Fill(client, "tiered", partitions: 1, Expanding(records: 20), ("remote.storage.enable", "true"));
        var partition = new ListOffsetsRequest.ListOffsetsPartition { Timestamp = Batch.TimestampMs + 19 };
        var lookup = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = "tiered", Partitions = [partition] }],
        };

        var responses = await AtOnce<ListOffsetsResponse>(clients: 60, lookup, version: 7);

        Assert.All(responses, response => Assert.Equal(19, response.Topics[0].Partitions[0].Offset));
        AssertHeapNeverFilled();
    }

    [Fact]
    public async Task Many_partitions_make_dead_letters_of_batches_that_expand()
    {
        const int Partitions = 16;
        const int RecordsEach = 22;
        using var client = await Start();
        await client.CreateTopic("dlq.jobs", 1, ("errors.deadletterqueue.group.enable", "true"));
        await Fill(client, "jobs", Partitions, Expanding(RecordsEach));
        const string Configs = "errors.deadletterqueue.topic.name=dlq.jobs,share.auto.offset.reset=earliest";
        await WaitForOutput($"configs --alter --group workers --add-config {Configs}", "Completed");

        await RunTool(
            $"console-share-consumer --group workers --topic jobs --reject --max-messages {Partitions * RecordsEach} "
                + "--formatter-property print.value=false"
        );

        await WaitForOutput("get-offsets --topic dlq.jobs", $"dlq.jobs:0:{Partitions * RecordsEach}");
        AssertHeapNeverFilled();
    }

    [Fact]
    public async Task Many_consumers_wait_for_many_partitions()
    {
        const int Partitions = 2_000;
        using var client = await Start();
        var topic = await client.CreateTopic("wide", Partitions);
        await WaitForLeader(client, topic, Partitions - 1);
        var fetch = TopicClient.FetchOf(topic, offset: 0, waitMs: 10_000);
        for (var partition = 1; partition < Partitions; partition++)
            fetch.Topics[0].Partitions.Add(new() { Partition = partition, PartitionMaxBytes = 1 << 20 });

        var responses = await AtOnce<FetchResponse>(clients: 400, fetch, version: 13);

        Assert.All(responses, response => Assert.Equal(Partitions, response.Responses[0].Partitions.Count));
        Assert.Contains(responses, response => response.ThrottleTimeMs == 0);
        AssertHeapNeverFilled();
    }

    [Fact]
    public async Task Many_clients_describe_the_configs_of_many_topics()
    {
        const int Topics = 1_000;
        using var client = await Start();
        var describe = new DescribeConfigsRequest { IncludeSynonyms = true, IncludeDocumentation = true };
        for (var number = 0; number < Topics; number++)
        {
            await client.CreateTopic($"topic-{number}");
            describe.Resources.Add(new() { ResourceType = 2, ResourceName = $"topic-{number}" });
        }

        var responses = await AtOnce<DescribeConfigsResponse>(clients: 40, describe, version: 3);

        Assert.All(responses, response => Assert.Equal(Topics, response.Results.Count));
        AssertHeapNeverFilled();
    }

    [Fact]
    public async Task Many_clients_register_the_largest_schemas()
    {
        var address = $"127.0.0.1:{ReservedPort.Next()}";
        using var client = await Start(("ottla.registry.listener", address));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.BaseAddress = new($"http://{address}");
        await TestWait.Until(() => http.GetAsync("/subjects"), response => response.IsSuccessStatusCode);
        var schema = $$"""{"type":"record","name":"a","doc":"{{new string('x', 1_900_000)}}","fields":[]}""";
        var body = JsonSerializer.Serialize(new Dictionary<string, string> { ["schema"] = schema });

        var statuses = await Task.WhenAll(Enumerable.Range(0, 40).Select(Register));

        // The limit on schemas refuses all but the first few.
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.UnprocessableContent], statuses.Distinct().Order());
        AssertHeapNeverFilled();

        async Task<HttpStatusCode> Register(int number)
        {
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using var response = await http.PostAsync($"/subjects/s{number}/versions", content);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task Many_consumers_read_large_batches_from_remote_storage()
    {
        const int Partitions = 4;
        using var client = await Start(
            ("remote.log.storage.system.enable", "true"),
            ("rsm.config.storage.root", _folder),
            ("remote.log.manager.task.interval.ms", "200"),
            ("log.retention.check.interval.ms", "200"),
            ("log.initial.task.delay.ms", "0"),
            ("rlmm.config.remote.log.metadata.topic.replication.factor", "1")
        );
        (string, string)[] configs = [("remote.storage.enable", "true"), ("local.retention.ms", "500")];
        await Fill(client, "archive", Partitions, Batch.OfBytes(LargeRecordBytes), configs);
        for (var partition = 0; partition < Partitions; partition++)
            await WaitForOutput("get-offsets --topic archive --time earliest-local", $"archive:{partition}:1");

        var command =
            $"console-consumer --topic archive --from-beginning --max-messages {Partitions} "
            + "--formatter-property print.value=false";
        var outputs = await Task.WhenAll(
            Enumerable.Range(0, 4).Select(group => RunTool($"{command} --group g{group}"))
        );

        Assert.All(outputs, output => Assert.Contains($"Processed a total of {Partitions} messages", output));
        AssertHeapNeverFilled();
    }

    [Fact]
    public async Task Many_mirrors_copy_large_batches()
    {
        const int Mirrors = 5;
        using var client = await Start();
        var sourcePort = ReservedPort.Next();
        await Run(AddNode(sourcePort, []), heapBytes: 1 << 30);
        using var source = await WireClient.Connect(sourcePort);
        for (var number = 0; number < Mirrors; number++)
            await Fill(source, $"large-{number}", partitions: 2, Batch.OfBytes(LargeRecordBytes));

        var tools = new ToolRunner().WithFile("/source", $"bootstrap.servers=127.0.0.1:{sourcePort}");
        var creations = Enumerable
            .Range(0, Mirrors)
            .Select(number => $"mirror --create --name m{number} --source /source --topic large-{number}");
        await Task.WhenAll(creations.Select(command => RunTool(command, tools)));

        for (var number = 0; number < Mirrors; number++)
            await WaitForOutput($"get-offsets --topic large-{number}", $"large-{number}:0:1\nlarge-{number}:1:1");
        AssertHeapNeverFilled();
    }

    public async ValueTask DisposeAsync()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(Node.Running.Output);
        _clients.ForEach(client => client.Dispose());
        foreach (var node in _nodes)
            await node.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>A small batch whose records take a megabyte each.</summary>
    private static Records Expanding(int records) =>
        Batch.Of(
            new BatchOptions { Compression = CompressionType.Gzip },
            [.. Enumerable.Repeat(new string('x', 1_000_000), records)]
        );

    private static async Task<Topic> Fill(
        WireClient client,
        string name,
        int partitions,
        Records batch,
        params (string, string)[] configs
    )
    {
        var topic = await client.CreateTopic(name, partitions, configs);
        for (var partition = 0; partition < partitions; partition++)
        {
            await WaitForLeader(client, topic, partition);
            Assert.Equal(ErrorCode.None, (await client.Produce(topic, batch, partition: partition)).ErrorCode);
        }

        return topic;
    }

    private static Task<FetchResponse.PartitionData> WaitForLeader(WireClient client, Topic topic, int partition) =>
        TestWait.Until(() => client.Fetch(topic, offset: 0, partition), fetched => fetched.ErrorCode == ErrorCode.None);

    private static Task Run(NodeProcess node, long heapBytes) =>
        node.StartOttla(BuiltProgram.OttlaCommand, ("DOTNET_GCHeapHardLimit", $"{heapBytes:X}"));

    private async Task<WireClient> Start(params (string Name, string Value)[] configs)
    {
        await Run(AddNode(_port, configs), HeapBytes);
        return await WireClient.Connect(_port);
    }

    private NodeProcess AddNode(int port, (string Name, string Value)[] extraConfigs)
    {
        var id = _nodes.Count + 1;
        var controller = $"127.0.0.1:{ReservedPort.Next()}";
        var configs = new Dictionary<string, string>
        {
            ["process.roles"] = "broker,controller",
            ["node.id"] = $"{id}",
            ["listeners"] = $"PLAINTEXT://127.0.0.1:{port},CONTROLLER://{controller}",
            ["controller.quorum.voters"] = $"{id}@{controller}",
            ["message.max.bytes"] = $"{100 << 20}",
            ["offsets.topic.replication.factor"] = "1",
            ["share.coordinator.state.topic.replication.factor"] = "1",
            ["share.coordinator.state.topic.min.isr"] = "1",
        };
        foreach (var (name, value) in extraConfigs)
            configs[name] = value;
        _nodes.Add(new NodeProcess(Path.Combine(_folder, $"{id}"), configs));
        return _nodes[^1];
    }

    private async Task<TResponse[]> AtOnce<TResponse>(int clients, IRequest request, short version)
        where TResponse : IResponse<TResponse>
    {
        // Simultaneous connects would overflow the listener's backlog.
        while (_clients.Count < clients)
        {
            _clients.Add(await WireClient.Connect(_port));
            await _clients[^1].Call<ApiVersionsResponse>(new ApiVersionsRequest(), 0);
        }

        return await Task.WhenAll(_clients.Select(client => client.Call<TResponse>(request, version)));
    }

    private async Task<string> RunTool(string command, ToolRunner? tools = null)
    {
        Assert.False(Node.Running.Process.HasExited, Node.Running.Output);
        var words = command.Split(' ');
        var running = (tools ?? new()).Run(words[0], ["--bootstrap-server", $"127.0.0.1:{_port}", .. words[1..]]);
        var run = await running.WaitAsync(TestWait.Timeout);
        return run.Out + run.Error;
    }

    private Task<string> WaitForOutput(string command, string expected) =>
        TestWait.Until(() => RunTool(command), output => output.Contains(expected, StringComparison.Ordinal));

    private void AssertHeapNeverFilled()
    {
        Assert.False(Node.Running.Process.HasExited, Node.Running.Output);
        Assert.DoesNotContain("OutOfMemory", Node.Running.Output, StringComparison.Ordinal);
    }
}
