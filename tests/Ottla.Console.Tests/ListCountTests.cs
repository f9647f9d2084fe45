using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.Console.Tests.Connectors;
using Ottla.Protocol.Primitives;
using Ottla.Testing;
using Ottla.Web;

namespace Ottla.Console.Tests;

/// <summary>What the numbers in the overview and the lists include.</summary>
public sealed class ListCountTests : IAsyncLifetime
{
    private EmbeddedKafka _kafka = null!;
    private AdminClient _admin = null!;
    private WebServer _web = null!;

    private JsonCaller Console => field ??= new JsonCaller(_web.Port);

    public async ValueTask InitializeAsync()
    {
        _kafka = await InProcessCluster.Start(3);
        var platform = AdministeredCluster.Platform;
        var servers = BootstrapServers.Parse(_kafka.BootstrapServers);
        _admin = new AdminClient(new ClientOptions { BootstrapServers = servers }, platform);
        _web = WebServer.Listen(platform.Transport, "127.0.0.1", 0, platform.Time, NullLoggerFactory.Instance);
        _web.Begin(() => new Routes().AddConsole(new(() => servers, platform), NullLoggerFactory.Instance));
    }

    public async ValueTask DisposeAsync()
    {
        _admin.Dispose();
        await _web.DisposeAsync();
        await _kafka.DisposeAsync();
    }

    [Fact]
    public async Task A_replica_that_a_move_is_adding_is_not_out_of_sync()
    {
        await Create("moved", [1]);
        await Create("short", [1, 3]);
        await _kafka.GetBroker(3).StopAsync();
        var targets = new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("moved", 0)] = [3] };
        await _admin.Replicas.Reassign(targets, mayChangeFactor: true);

        const string counts = "\"internal\":false,\"partitions\":1,\"replicas\":2,\"outOfSync\"";
        await Console.WaitFor("/api/topics", $"\"moved\",{counts}:0");
        await Console.WaitFor("/api/topics", $"\"short\",{counts}:1");
        await Console.WaitFor("/api/overview", "\"replicas\":2,\"outOfSync\":1");
        await Console.WaitFor("/api/overview", "\"underReplicated\":1,");
    }

    [Fact]
    public async Task The_list_of_groups_counts_the_partitions_that_its_lag_leaves_out()
    {
        await Create("orders", [1], [1], [1]);
        await _admin.Groups.AlterOffsets("g", new Dictionary<TopicPartition, Offset> { [new("orders", 0)] = default });

        await Console.WaitFor("/api/groups", "\"uncommittedPartitions\":2");
    }

    private async Task Create(string topic, params int[][] replicas) =>
        (await _admin.CreateTopics([new NewTopic(topic) { Assignment = replicas }]))[0].ThrowIfFailed();
}
