using Ottla.Protocol.Messages;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>The status entry from which `doctor` takes the cause of a demotion.</summary>
public sealed class PauseStatusTests
{
    [Theory]
    [InlineData(1600, 12, "A garbage collection stopped it for 1600 ms, 12 s ago, with a heap of 1024 MiB.")]
    [InlineData(1600, 46, null)]
    [InlineData(999, 12, null)]
    public async Task A_broker_reports_only_a_recent_pause_that_can_cause_a_demotion(
        int pauseMs,
        int ageSeconds,
        string? expected
    )
    {
        var time = new ManualTime();
        var pauses = new CollectionPauses(time, _ => { });
        // Real collections must not count.
        pauses.Dispose();
        await using var node = await TestNode.Start(pauses);
        using var client = await node.Connect();
        pauses.Record(TimeSpan.FromMilliseconds(pauseMs), generation: 2, heapBytes: 1 << 30);
        time.Advance(TimeSpan.FromSeconds(ageSeconds));

        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "1",
                    ConfigurationKeys = ["ottla.health.pause"],
                },
            ],
        };
        var response = await client.Call<DescribeConfigsResponse>(request, 4);

        Assert.Equal(expected, response.Results[0].Configs.SingleOrDefault()?.Value);
    }
}
