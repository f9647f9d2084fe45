using Ottla.TestSupport.Processes;
using Ottla.TestSupport.Tools;

namespace Ottla.Console.Tests.Connectors;

/// <summary>A node in its own process, with `ottla.connect.url`.</summary>
[Long]
public sealed class ConnectNodeTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("connect-").FullName;
    private readonly string _servers = $"127.0.0.1:{ReservedPort.Next()}";
    private readonly int _httpPort = ReservedPort.Next();

    private JsonCaller Console => new(_httpPort);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_node_reports_failed_tasks_by_the_users_rights_audits_actions_and_keeps_its_credentials()
    {
        using var worker = new MockWorker();
        await using var node = await StartNode($"http://app:hush@127.0.0.1:{worker.Port}");
        var findings = await DoctorFinds("The root cause is java.sql.SQLException");
        await Console.WaitFor("/metrics", "rule=\"connector-failed\"");
        Assert.Contains("Authorization: Basic YXBwOmh1c2g=", worker.Headers);

        await Run("configs", $"--alter --broker 1 --add-config ottla.connect.url={worker.Url}/elsewhere");
        Assert.Equal(200, (await Console.Change("restart", task: 1)).Status);
        Assert.Equal(["POST /connectors/archive/tasks/1/restart"], worker.Changes);
        await Audits(node, "/api/connector/restart", "task 1 of connector archive");
        var configs = await Run("configs", "--describe --broker 1 --all");
        Assert.Contains("log.dirs", configs.Out);
        Assert.DoesNotMatch($"hush|{MockWorker.Password}", configs.Out + findings.Out + node.Running.Output);

        await Run("acls", "--add --cluster --allow-principal User:ANONYMOUS --operation All");
        await Run("acls", "--add --cluster --deny-principal User:ANONYMOUS --operation DescribeConfigs");
        Assert.DoesNotContain("SQLException", (await DoctorFinds("Showing it here needs DescribeConfigs")).Out);
        await Run("acls", "--add --cluster --deny-principal User:ANONYMOUS --operation Describe --operation Alter");
        await Console.WaitFor("/api/connectors", "You need the Describe permission");
        Assert.DoesNotContain("archive", (await DoctorFinds("lacks Describe on the cluster")).Out);
        Assert.Equal(403, (await Console.Change("pause")).Status);
        await Audits(node, "/api/connector/pause", "HTTP 403", "connector archive");
    }

    [Fact]
    [Trait("Needs", "Kafka")]
    public async Task A_real_worker_is_shown_and_controlled_and_its_outage_is_explained()
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        const string name = "my <b>sink.v1";
        var page = $"/api/connector?name={Uri.EscapeDataString(name)}";
        var port = ReservedPort.Next();
        await using var node = await StartNode($"http://127.0.0.1:{port}");
        await DoctorFinds("Kafka Connect could not be checked");
        var producer = new ToolRunner { Input = "{\"id\": 1}\n"u8.ToArray() };
        await producer.Run("console-producer", "--bootstrap-server", _servers, "--topic", "orders");

        await using (StartWorker(port))
        {
            await CreateSink(new JsonCaller(port), name);
            await Console.WaitFor(page, "JsonConverter");
            await Console.WaitFor(page, "\"lag\":1");
            var findings = await DoctorFinds($"connector {name} has 1 failed task");
            Assert.Contains("The root cause is org.apache.kafka.connect.errors.DataException", findings.Out);

            await Run("consumer-groups", "--group billing --topic orders --reset-offsets --to-latest --execute");
            await Change("restart");
            await Console.WaitFor(page, "\"task\":0,\"state\":\"RUNNING\"");
            await Change("pause");
            await DoctorFinds($"connector {name} is paused");
            await Change("resume");
            await Change("restart", task: 0);
            await Console.WaitFor(page, "\"task\":0,\"state\":\"RUNNING\"");
            await DoctorFinds("none has failed");
        }

        await Console.WaitFor("/api/connectors", "The request to Kafka Connect at");
        Assert.Equal(502, (await Console.Change("pause", name)).Status);
        Assert.Equal(200, (await Console.Get("/api/topics")).Status);
        await DoctorFinds("Kafka Connect could not be checked");

        Task Change(string verb, int? task = null) =>
            TestWait.Until(() => Console.Change(verb, name, task), response => response.Status == 200);
    }

    private static Task Audits(NodeProcess node, params string[] parts) =>
        TestWait.Until(() => node.Running.Output.Split('\n').Any(line => parts.All(line.Contains)));

    private Task<ToolRun> Run(string verb, string arguments) =>
        ToolRun.Of(verb, ["--bootstrap-server", _servers, .. arguments.Split(' ')]);

    private Task<ToolRun> DoctorFinds(string text) =>
        TestWait.Until(() => Run("doctor", "--verbose"), run => run.Out.Contains(text));

    private async Task<NodeProcess> StartNode(string connectUrl)
    {
        var controller = $"127.0.0.1:{ReservedPort.Next()}";
        Dictionary<string, string> configs = new()
        {
            ["process.roles"] = "broker,controller",
            ["node.id"] = "1",
            ["controller.quorum.voters"] = $"1@{controller}",
            ["listeners"] = $"PLAINTEXT://{_servers},CONTROLLER://{controller}",
            ["offsets.topic.replication.factor"] = "1",
            ["group.initial.rebalance.delay.ms"] = "0",
            ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ["allow.everyone.if.no.acl.found"] = "true",
            ["ottla.http.listener"] = $"127.0.0.1:{_httpPort}",
            ["ottla.doctor.interval.ms"] = "1000",
            ["ottla.connect.url"] = connectUrl,
        };
        var node = new NodeProcess(_directory, configs);
        await node.StartOttla(BuiltProgram.OttlaCommand);
        return node;
    }

    private ChildProcess StartWorker(int port) =>
        KafkaApplication.StartConnect(_directory, _servers, $"http://127.0.0.1:{port}");

    /// <summary>JsonConverter expects a schema in each record, so the task fails at the first one.</summary>
    private async Task CreateSink(JsonCaller worker, string name)
    {
        Dictionary<string, string> config = new()
        {
            ["connector.class"] = "FileStreamSink",
            ["file"] = Path.Combine(_directory, "orders.txt"),
            ["topics"] = "orders",
            ["value.converter"] = "org.apache.kafka.connect.json.JsonConverter",
            ["consumer.override.group.id"] = "billing",
        };
        await worker.WaitFor("/", "kafka_cluster_id");
        await TestWait.Until(
            () => worker.Send(HttpMethod.Put, $"/connectors/{Uri.EscapeDataString(name)}/config", config),
            response => response.Status is 200 or 201
        );
    }
}
