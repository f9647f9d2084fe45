using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Processes;
using Ottla.Tiering.Tests.Processes;
using static Ottla.Tiering.Tests.TieredTopic;

namespace Ottla.Tiering.Tests.Buckets;

/// <summary>Nodes and tools as processes, with Azurite. `OTTLA_PROGRAM` selects a published executable.</summary>
[Long]
public sealed class AzureClusterTests(AzuriteServer azurite) : IClassFixture<AzuriteServer>, IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("azure-").FullName;
    private readonly List<NodeProcess> _nodes = [];

    public async ValueTask DisposeAsync()
    {
        await KillNodes();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Three_nodes_serve_a_tiered_topic_after_a_leader_change_and_its_backup_is_restored_with_offsets()
    {
        var source = await StartCluster("source", size: 3);
        using var topic = new TieredTopic(source);
        await topic.Create([1, 2, 3]);
        await topic.Write(40);
        await topic.Admin.Groups.AlterOffsets("app", new Dictionary<TopicPartition, Offset> { [Partition] = new(17) });
        await topic.WaitUntilTiered();
        Assert.NotEmpty(await azurite.Keys("source/events-"));

        var described = await RunTool("configs", "--bootstrap-server", source, "--describe", "--all", "--broker", "1");
        Assert.Contains("azure.connection.string=null sensitive=true", described);
        Assert.DoesNotContain(AzuriteServer.Key, described + _nodes[0].Running.Output);

        var before = await TestWait.Until(
            async () => (await topic.Admin.DescribeTopics([Name]))[0].Partitions[0],
            state => state.InSyncReplicas.Count == 3
        );
        await _nodes[before.Leader - 1].Kill();
        await topic.Write(20);
        await topic.WaitUntilTiered();
        await topic.AssertReadable();

        var store = azurite.StoreArguments("daily");
        await RunTool(["backup", "--bootstrap-server", source, "--to", .. store]);
        await KillNodes();
        foreach (var key in await azurite.Keys("daily/"))
        {
            var saved = await azurite.Client.GetBlobClient(key).DownloadContentAsync();
            Assert.DoesNotContain(AzuriteServer.Key.TrimEnd('='), saved.Value.Content.ToString());
        }

        var target = await StartCluster("target", size: 1);
        await RunTool(["restore", "--bootstrap-server", target, "--from", .. store]);
        using var restored = new TieredTopic(target);
        restored.Committed.AddRange(topic.Committed);
        await restored.AssertReadable();
        Assert.Equal(17, (await restored.Admin.Groups.Offsets("app"))[Partition].Offset.Value);
    }

    /// <returns>The bootstrap servers.</returns>
    private async Task<string> StartCluster(string name, int size)
    {
        var configs = new Dictionary<string, string>
        {
            ["offsets.topic.num.partitions"] = "1",
            ["offsets.topic.replication.factor"] = $"{size}",
            ["rlmm.config.remote.log.metadata.topic.replication.factor"] = $"{size}",
            ["rsm.config.key.prefix"] = name + "/",
            ["rsm.config.storage.azure.container.name"] = AzuriteServer.Container,
            ["rsm.config.storage.azure.connection.string"] =
                $"AccountName={AzuriteServer.Account};AccountKey={AzuriteServer.Key};BlobEndpoint={azurite.Endpoint}",
        };
        var ports = Enumerable.Range(0, size).Select(_ => ReservedPort.Next()).ToArray();
        var controllers = Array.ConvertAll(ports, _ => ReservedPort.Next());
        for (var id = 1; id <= size; id++)
            _nodes.Add(TieredNode.Create(Path.Combine(_directory, name), id, ports[id - 1], controllers, configs));
        await Task.WhenAll(_nodes.Select(node => node.StartOttla(BuiltProgram.OttlaCommand)));
        return string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));
    }

    private async Task KillNodes()
    {
        foreach (var node in _nodes)
            await node.Kill();
        _nodes.Clear();
    }

    private async Task<string> RunTool(params string[] args)
    {
        await using var tool = new ChildProcess([.. BuiltProgram.OttlaCommand, .. args], azurite.ToolVariables);
        await tool.Process.WaitForExitAsync().WaitAsync(3 * TestWait.Timeout);
        Assert.True(tool.Process.ExitCode == 0, tool.Output);
        return tool.Output;
    }
}
