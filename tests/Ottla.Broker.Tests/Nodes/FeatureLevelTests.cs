using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>What a cluster does below the newest feature levels.</summary>
public sealed class FeatureLevelTests
{
    private const sbyte Upgrade = 1;
    private const sbyte SafeDowngrade = 2;
    private const sbyte UnsafeDowngrade = 3;

    [Theory]
    [InlineData("metadata.version", 30, SafeDowngrade)]
    [InlineData("metadata.version", 30, UnsafeDowngrade)]
    [InlineData("group.version", 1, SafeDowngrade)]
    [InlineData("kraft.version", 1, SafeDowngrade)]
    public async Task A_downgrade_never_raises_a_level(string feature, short level, sbyte type)
    {
        await using var node = await TestNode.Start(FormattedDisk.Of("3.9"));
        using var client = await node.Connect();

        Assert.Equal(ErrorCode.InvalidUpdateVersion, await Update(client, feature, level, type));

        var request = new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" };
        var finalized = Assert.Single((await client.Call<ApiVersionsResponse>(request, 4)).FinalizedFeatures);
        Assert.Equal(("metadata.version", (short)21), (finalized.Name, finalized.MaxVersionLevel));
    }

    [Fact]
    public async Task A_new_consumer_group_is_refused_until_its_feature_is_enabled()
    {
        await using var node = await TestNode.Start(FormattedDisk.Of("3.9"));
        using var client = await node.Connect();

        var refused = await Join(client, "g");

        Assert.Equal(ErrorCode.UnsupportedVersion, refused.ErrorCode);
        Assert.Contains("upgrade --feature group.version=1", refused.ErrorMessage);
        Assert.Equal(ErrorCode.UnsupportedVersion, await Describe(client, "g"));
        Assert.Equal(ErrorCode.None, await Update(client, "group.version", 1, Upgrade));
        Assert.Equal(ErrorCode.None, (await Join(client, "g")).ErrorCode);
    }

    [Fact]
    public async Task A_stored_consumer_group_accepts_members_at_level_zero()
    {
        var files = new MemoryFileSystem();
        await using (var before = await TestNode.Start(files))
        {
            using var member = await before.Connect();
            Assert.Equal(ErrorCode.None, (await Join(member, "stored")).ErrorCode);
            Assert.Equal(ErrorCode.None, await Update(member, "group.version", 0, SafeDowngrade));
        }

        await using var node = await TestNode.Start(files);
        using var client = await node.Connect();

        Assert.Equal(ErrorCode.None, (await Join(client, "stored", "newcomer")).ErrorCode);
        Assert.Equal(ErrorCode.None, await Describe(client, "stored"));
        Assert.Equal(ErrorCode.UnsupportedVersion, (await Join(client, "new")).ErrorCode);
    }

    [Theory]
    [InlineData("3.6", ErrorCode.UnsupportedVersion)]
    [InlineData("3.7", ErrorCode.None)]
    public async Task A_controller_describes_the_cluster_only_if_controllers_register(
        string release,
        ErrorCode expected
    )
    {
        await using var node = await TestNode.Start(FormattedDisk.Of(release));
        using var controller = await WireClient.Connect(node.ControllerPort);

        var described = await controller.Call<DescribeClusterResponse>(
            new DescribeClusterRequest { EndpointType = 2 },
            1
        );

        Assert.Equal(expected, described.ErrorCode);
    }

    private static async Task<ErrorCode> Update(WireClient client, string feature, short level, sbyte type)
    {
        var request = new UpdateFeaturesRequest
        {
            FeatureUpdates =
            [
                new()
                {
                    Feature = feature,
                    MaxVersionLevel = level,
                    UpgradeType = type,
                },
            ],
        };
        return (await client.Call<UpdateFeaturesResponse>(request, 2)).ErrorCode;
    }

    private static async Task<ConsumerGroupHeartbeatResponse> Join(WireClient client, string group, string member = "m")
    {
        await TransactionClient.FindCoordinator(client, group, kind: 0);
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = group,
            MemberId = member,
            RebalanceTimeoutMs = 60_000,
            SubscribedTopicNames = ["t"],
            TopicPartitions = [],
        };
        return await TestWait.Until(
            () => client.Call<ConsumerGroupHeartbeatResponse>(join, 1),
            response => !response.ErrorCode.IsRetriable()
        );
    }

    private static async Task<ErrorCode> Describe(WireClient client, string group)
    {
        var request = new ConsumerGroupDescribeRequest { GroupIds = [group] };
        return (await client.Call<ConsumerGroupDescribeResponse>(request, 1)).Groups[0].ErrorCode;
    }
}
