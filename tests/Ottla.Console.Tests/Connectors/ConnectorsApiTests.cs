using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.Diagnosis.Connectors;
using Ottla.Protocol.Primitives;
using Ottla.Testing;
using Ottla.Web;

namespace Ottla.Console.Tests.Connectors;

public sealed class ConnectorsApiTests : IAsyncLifetime
{
    private const string Archive = "/api/connector?name=archive";

    private readonly MockWorker _worker = new();
    private EmbeddedKafka _kafka = null!;
    private WebServer? _web;

    public async ValueTask InitializeAsync()
    {
        _kafka = await InProcessCluster.Start(1, options =>
        {
            options.Security = EmbeddedSecurity.SaslPlaintext;
            options.EnforceAcls = true;
            options.Users["alice"] = "secret-of-alice";
        });
        await _kafka.ProduceAsync("orders", ["a", "b", "c"]);
        await _kafka.ProduceAsync("payroll", ["d", "e"]);
    }

    public async ValueTask DisposeAsync()
    {
        _worker.Dispose();
        if (_web is not null)
            await _web.DisposeAsync();
        await _kafka.DisposeAsync();
    }

    [Fact]
    public async Task A_sink_has_the_lag_of_its_own_group_and_no_config()
    {
        var console = Serve("admin");
        await console.WaitFor("/api/connectors", "\"lag\":5,\"hasGroup\":false");
        using var admin = new AdminClient(OptionsOf("admin"), AdministeredCluster.Platform);
        await admin.Groups.AlterOffsets(
            "billing",
            new Dictionary<TopicPartition, Offset> { [new("orders", 0)] = new(1) }
        );
        var described = await console.WaitFor(Archive, "\"lag\":4,\"hasGroup\":true");
        Assert.Contains("Driver.open", described.Text);
        Assert.DoesNotContain(MockWorker.Password, described.Text);
        Assert.DoesNotContain("private-table", described.Text);
    }

    [Fact]
    public async Task States_traces_and_actions_each_need_a_right_on_the_cluster()
    {
        var console = Serve("alice");
        Assert.Equal(403, (await console.Get("/api/connectors")).Status);
        Assert.Equal(403, (await console.Get(Archive)).Status);
        Assert.DoesNotContain("archive", (await console.Get("/api/overview")).Text);
        Assert.Empty(_worker.Requests);

        await Grant(AclOperation.Describe);
        var described = await console.WaitFor(Archive, "FAILED");
        var overview = await console.WaitFor("/api/overview", "connector-failed");
        Assert.DoesNotMatch("SQLException|payroll|billing", described.Text + overview.Text);

        await Grant(AclOperation.DescribeConfigs);
        await console.WaitFor(Archive, "SQLException");
        Assert.Equal(403, (await console.Change("restart")).Status);
        Assert.Empty(_worker.Changes);

        await Grant(AclOperation.Alter);
        await TestWait.Until(() => console.Change("restart"), response => response.Status == 200);
        Assert.Equal(["POST /connectors/archive/restart?includeTasks=true"], _worker.Changes);
    }

    [Fact]
    public async Task A_read_only_console_changes_no_connector()
    {
        Assert.Contains("read-only", (await Serve("admin", isReadOnly: true).Change("pause")).Text);
        Assert.Empty(_worker.Changes);
    }

    [Fact]
    public async Task An_action_for_an_unknown_connector_or_task_is_not_sent()
    {
        var console = Serve("admin");
        Assert.Equal(404, (await console.Change("pause", "../admin")).Status);
        Assert.Equal(404, (await console.Change("restart", task: 7)).Status);
        Assert.Equal(400, (await console.Change("pause", task: 0)).Status);
        Assert.Empty(_worker.Changes);
    }

    [Theory]
    [InlineData(409, 409, "rebalancing")]
    [InlineData(401, 502, "credentials")]
    [InlineData(500, 502, "may still take effect")]
    public async Task A_refused_action_is_explained_and_not_repeated(int workerStatus, int status, string explanation)
    {
        _worker.Override = request => request.StartsWith("POST") ? new(workerStatus) : null;
        var response = await Serve("admin").Change("restart");
        Assert.Equal(status, response.Status);
        Assert.Contains(explanation, response.Text);
        Assert.Single(_worker.Changes);
    }

    [Fact]
    public async Task The_overview_does_not_wait_for_a_hung_worker()
    {
        _worker.Hangs = true;
        await Serve("admin").WaitFor("/api/overview", "\"isComplete\":true");
        await TestWait.Until(() => _worker.Requests.Count == 1);
    }

    private ClientOptions OptionsOf(string user) =>
        ClientOptions.From(new ClientSettings(AdministeredCluster.PropertiesOf(_kafka, user, usesScram: false)));

    private async Task Grant(AclOperation operation)
    {
        using var admin = new AdminClient(OptionsOf("admin"), AdministeredCluster.Platform);
        var cluster = new AclResource(AclResourceType.Cluster, "kafka-cluster", AclPatternType.Literal);
        await admin.Acls.Create([new Acl(cluster, new AclEntry("User:alice", "*", operation, AclPermission.Allow))]);
    }

    /// <summary>The clock for Connect is stopped, so no wait for the worker ends by a timeout.</summary>
    private JsonCaller Serve(string user, bool isReadOnly = false)
    {
        var platform = AdministeredCluster.Platform;
        var connection = OptionsOf(user);
        var options = new ConsoleOptions(() => connection.BootstrapServers, platform)
        {
            Connection = connection,
            IsReadOnly = isReadOnly,
            Connect = new ConnectMonitor(new(_worker.Url), platform with { Time = new FakeTimeProvider() }),
        };
        _web = WebServer.Listen(platform.Transport, "127.0.0.1", 0, platform.Time, NullLoggerFactory.Instance);
        _web.Begin(() => new Routes().AddConsole(options, NullLoggerFactory.Instance));
        return new JsonCaller(_web.Port);
    }
}
