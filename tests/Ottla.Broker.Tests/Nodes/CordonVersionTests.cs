using Ottla.Configuration.Changes;
using Ottla.Protocol.Messages;
using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>The cordons that a cluster refuses. With metadata.version 4.2, it has none.</summary>
public sealed class CordonVersionTests
{
    private const string Cordon = "cordoned.log.dirs";
    private const sbyte BrokerResource = 4;

    private readonly MemoryFileSystem _files = FormattedDisk.Of("4.2");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Both_config_APIs_refuse_a_cordon(bool atController)
    {
        await using var node = await TestNode.Start(_files);
        using var client = await WireClient.Connect(atController ? node.ControllerPort : node.Port);

        Assert.Equal(ErrorCode.InvalidConfig, await Replace(client, "*"));
        Assert.Equal(ErrorCode.InvalidConfig, await Alter(client, ConfigOperation.Set, "*"));
        Assert.Equal(ErrorCode.InvalidConfig, await Alter(client, ConfigOperation.Append, "/data"));
    }

    [Fact]
    public async Task A_controller_removes_cordons_but_leaves_new_ones_to_the_broker()
    {
        await using var node = await TestNode.Start(FormattedDisk.Of("4.3"));
        using var broker = await node.Connect();
        using var controller = await WireClient.Connect(node.ControllerPort);

        Assert.Equal(ErrorCode.InvalidConfig, await Alter(controller, ConfigOperation.Set, "/missing"));
        Assert.Equal(ErrorCode.InvalidConfig, await Replace(controller, "/missing"));
        Assert.Equal(ErrorCode.None, await Alter(broker, ConfigOperation.Set, "*"));
        Assert.Equal(ErrorCode.None, await Replace(controller, "*"));
        Assert.Equal(ErrorCode.InvalidConfig, await Alter(controller, ConfigOperation.Append, "/missing"));
        Assert.Equal(ErrorCode.None, await Alter(controller, ConfigOperation.Delete, value: null));
        Assert.Equal(ErrorCode.None, await Replace(broker, "*"));
    }

    [Fact]
    public async Task A_static_cordon_leaves_no_partition_without_a_log_and_is_reported_after_the_upgrade()
    {
        await using var node = await TestNode.Start(_files, (Cordon, "*"));
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t");
        Assert.Equal(ErrorCode.None, (await client.Produce(topic, Batch.Of("v"))).ErrorCode);
        Assert.False(await IsDescribedAsCordoned(client));
        Assert.Contains("cordoned.log.dirs has no effect", node.Logged());

        var upgrade = new UpdateFeaturesRequest
        {
            FeatureUpdates = [new() { Feature = "metadata.version", MaxVersionLevel = 30 }],
        };
        Assert.Equal(ErrorCode.None, (await client.Call<UpdateFeaturesResponse>(upgrade, 2)).ErrorCode);

        var creation = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = "u",
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ],
            ValidateOnly = true,
        };
        await TestWait.Until(
            () => client.Call<CreateTopicsResponse>(creation, 7),
            response => response.Topics[0].ErrorCode == ErrorCode.InvalidReplicationFactor
        );
        Assert.True(await IsDescribedAsCordoned(client));
    }

    [Fact]
    public async Task A_cordon_that_an_earlier_release_has_stored_is_loaded_and_can_be_removed()
    {
        await (await TestNode.Start(_files)).DisposeAsync();
        StoredMetadata.Append(
            _files,
            new ConfigRecord
            {
                ResourceType = BrokerResource,
                ResourceName = "1",
                Name = Cordon,
                Value = "*",
            }
        );
        await using var node = await TestNode.Start(_files);
        using var client = await node.Connect();
        const string metric = "kafka_log_logmanager_cordonedlogdirectorycount";
        Assert.Equal(1, (await node.Metrics())[metric]);
        // A rebalance must see the cordon, or it would plan moves that the broker refuses.
        Assert.True(await IsDescribedAsCordoned(client));
        await client.SetConfig(BrokerResource, "1", "log.cleaner.threads", "2");

        Assert.Equal(ErrorCode.None, await Alter(client, ConfigOperation.Delete, value: null));

        await TestWait.Until(node.Metrics, metrics => metrics[metric] == 0);
        Assert.Equal(ErrorCode.None, await Alter(client, ConfigOperation.Delete, value: null));
        Assert.Equal(ErrorCode.InvalidConfig, await Alter(client, ConfigOperation.Set, "*"));
    }

    private static async Task<bool> IsDescribedAsCordoned(WireClient client) =>
        (await client.Call<DescribeLogDirsResponse>(new DescribeLogDirsRequest(), 5)).Results[0].IsCordoned;

    private static async Task<ErrorCode> Replace(WireClient client, string value)
    {
        var request = new AlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = BrokerResource,
                    ResourceName = "1",
                    Configs = [new() { Name = Cordon, Value = value }],
                },
            ],
        };
        return (await client.Call<AlterConfigsResponse>(request, 2)).Responses[0].ErrorCode;
    }

    private static async Task<ErrorCode> Alter(WireClient client, ConfigOperation operation, string? value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = BrokerResource,
                    ResourceName = "1",
                    Configs =
                    [
                        new()
                        {
                            Name = Cordon,
                            ConfigOperation = (sbyte)operation,
                            Value = value,
                        },
                    ],
                },
            ],
        };
        return (await client.Call<IncrementalAlterConfigsResponse>(request, 1)).Responses[0].ErrorCode;
    }
}
