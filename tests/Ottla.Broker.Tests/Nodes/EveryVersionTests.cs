using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// Every advertised version must work. A response that its version cannot encode would close the connection.
/// </summary>
public sealed class EveryVersionTests
{
    [Fact]
    public async Task Every_advertised_API_responds_in_every_advertised_version()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var checks = new MinimalRequests(await CreateEventsTopic(client)).ByKey();
        await client.SubscribeToClientMetrics();
        var advertised = await Advertised(client);
        Assert.Equal(advertised.Keys.Order(), checks.Keys.Order());
        var failures = new List<string>();
        foreach (var (key, versions) in advertised.OrderBy(a => a.Key))
        {
            // Produce is advertised from version 0 for old clients, but is served only from version 3.
            for (var version = key == ApiKey.Produce ? (short)3 : versions.Min; version <= versions.Max; version++)
            {
                using var connection = await node.Connect();
                var failure = await Record.ExceptionAsync(() => checks[key](connection, version));
                if (failure is not null)
                    failures.Add($"{key} v{version}: {failure.Message}");
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures) + '\n' + node.Logged());
    }

    [Fact]
    public async Task The_controller_listener_serves_every_API_that_it_advertises()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var checks = new MinimalRequests(await CreateEventsTopic(client)).ForControllers();
        using var controller = await WireClient.Connect(node.ControllerPort);
        var advertised = await Advertised(controller);
        Assert.Contains(ApiKey.CreateTopics, advertised.Keys);
        Assert.DoesNotContain(ApiKey.Produce, advertised.Keys);
        foreach (var (key, versions) in advertised)
        {
            // On this listener, DescribeCluster must request controllers. That is checked below.
            if (key != ApiKey.DescribeCluster)
                await checks[key](controller, versions.Max);
        }

        var described = await controller.Call<DescribeClusterResponse>(
            new DescribeClusterRequest { EndpointType = 2 },
            2
        );
        Assert.Equal(node.ControllerPort, Assert.Single(described.Brokers).Port);
    }

    [Fact]
    public async Task A_version_below_or_above_what_is_served_closes_the_connection()
    {
        await using var node = await TestNode.Start();
        (ApiKey Key, short Version)[] refused =
        [
            (ApiKey.Produce, 2),
            (ApiKey.Metadata, 99),
            (ApiKey.OffsetFetch, 0),
            ((ApiKey)9_999, 0),
            ((ApiKey)(-1), 0),
        ];
        foreach (var (key, version) in refused)
        {
            using var client = await node.Connect();
            // The fields are the length (10), API key, version, correlation ID and an empty client ID.
            await client.SendRaw(
                new byte[]
                {
                    0,
                    0,
                    0,
                    10,
                    (byte)((short)key >> 8),
                    (byte)key,
                    (byte)(version >> 8),
                    (byte)version,
                    0,
                    0,
                    0,
                    1,
                    0,
                    0,
                }
            );
            await client.AssertClosed();
        }
    }

    [Fact]
    public async Task An_unsupported_ApiVersions_version_gets_a_version_0_response()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        await client.SendRaw(new byte[] { 0, 0, 0, 11, 0, 18, 0, 99, 0, 0, 0, 7, 0, 0, 0 });
        var response = await client.Receive<ApiVersionsResponse>(7, 0);
        Assert.Equal(ErrorCode.UnsupportedVersion, response.ErrorCode);
        var listed = Assert.Single(response.ApiKeys);
        Assert.Equal((ApiKey.ApiVersions, (short)5), ((ApiKey)listed.ApiKey, listed.MaxVersion));
        Assert.NotEmpty(await Advertised(client));
    }

    private static async Task<Topic> CreateEventsTopic(WireClient client)
    {
        var events = await client.CreateTopic("events", partitions: 2);
        Assert.Equal(ErrorCode.None, (await client.Produce(events, Batch.Of("first"))).ErrorCode);
        await TestWait.Until(
            () =>
                client.Call<FindCoordinatorResponse>(
                    new FindCoordinatorRequest { CoordinatorKeys = ["group", "simple"] },
                    6
                ),
            response => response.Coordinators.TrueForAll(coordinator => coordinator.ErrorCode == ErrorCode.None)
        );
        return events;
    }

    private static async Task<Dictionary<ApiKey, (short Min, short Max)>> Advertised(WireClient client)
    {
        var response = await client.Call<ApiVersionsResponse>(
            new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
            4
        );
        return response.ApiKeys.ToDictionary(api => (ApiKey)api.ApiKey, api => (api.MinVersion, api.MaxVersion));
    }
}
