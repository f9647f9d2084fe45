using Ottla.Protocol.Messages;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

/// <summary>Broker 1 reports a demotion, and possibly a pause or a slow lookup of its own.</summary>
public sealed class DemotionCauseTests(SharedNode node) : IClassFixture<SharedNode>
{
    private const string Silent = "Broker 1 was demoted: nodes 2, 3 had no response from it for 1.5 s.";
    private const string Pause = "A garbage collection stopped it for 1600 ms, 12 s ago, with a heap of 1024 MiB.";

    [Theory]
    [InlineData(Silent)]
    [InlineData(Silent + " It is recovering.")]
    public async Task Doctor_names_a_pause_as_the_cause_of_a_demotion_for_silence(string alert)
    {
        var output = await Doctor(alert, Pause);

        Assert.Contains($"Cause:  {Pause}", output);
        Assert.Contains("give that broker more memory", output);
    }

    [Theory]
    [InlineData(Silent, null)]
    [InlineData("Broker 1 was demoted: writes to /data take 310 ms; the others take 1 ms.", Pause)]
    [InlineData("Broker 2 was demoted: nodes 1, 3 had no response from it for 1.5 s.", Pause)]
    public async Task Doctor_blames_no_pause_for_another_fault_or_broker(string alert, string? pause)
    {
        var output = await Doctor(alert, pause);

        Assert.Contains("Check that broker's disk and network.", output);
        Assert.DoesNotContain("garbage collection", output);
    }

    [Fact]
    public async Task The_demotion_of_an_offline_broker_is_the_cause_of_its_only_finding()
    {
        const string Alert = "Broker 2 was demoted: nodes 1, 3 had no response from it for 1.5 s.";
        var output = await Doctor(Alert, pause: null, fencedBroker: 2);

        Assert.Contains("failure broker 2 is offline", output);
        Assert.Contains($"Cause:  {Alert}", output);
        Assert.DoesNotContain("failure Broker 2 was demoted", output);
    }

    [Fact]
    public async Task A_demotion_keeps_its_finding_while_another_broker_is_offline()
    {
        var output = await Doctor(Silent, pause: null, fencedBroker: 2);

        Assert.Contains("failure broker 2 is offline", output);
        Assert.Contains($"failure {Silent}", output);
    }

    [Fact]
    public async Task Doctor_names_a_slow_lookup_of_a_broker()
    {
        var output = await Doctor([("ottla.health.slow.lookup", "the lookup of the host name n2.test took 5.0 s")]);

        Assert.Contains("warning DNS is slow on broker 1", output);
        Assert.Contains("n2.test took 5.0 s", output);
    }

    private Task<string> Doctor(string alert, string? pause, int? fencedBroker = null) =>
        Doctor([("ottla.health.alerts", alert), ("ottla.health.pause", pause)], fencedBroker);

    private async Task<string> Doctor((string Name, string? Value)[] entries, int? fencedBroker = null)
    {
        var broker = new InterceptedNode(node.Address).On<DescribeConfigsRequest>(request => new DescribeConfigsResponse
        {
            Results = [.. request.Resources.Select(Describe)],
        });
        if (fencedBroker is { } id)
        {
            broker.On<DescribeClusterRequest>(_ => new DescribeClusterResponse
            {
                Brokers = [new() { BrokerId = id, IsFenced = true }],
            });
        }

        // The doctor's timeouts of a few seconds must not expire on a busy machine.
        var noTimeouts = new RescaledTimers(TimeProvider.System, due => due.TotalSeconds >= 1 ? TestWait.Timeout : due);
        return (await node.Run("doctor", "--lag 1", new ToolRunner { Transport = broker, Time = noTimeouts })).Out;

        // Like a broker, it returns a status entry only if the request names it.
        DescribeConfigsResponse.DescribeConfigsResult Describe(DescribeConfigsRequest.DescribeConfigsResource resource)
        {
            var result = new DescribeConfigsResponse.DescribeConfigsResult
            {
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            };
            foreach (var (name, value) in entries)
            {
                if (value is not null && resource.ConfigurationKeys?.Contains(name) == true)
                    result.Configs.Add(new() { Name = name, Value = value });
            }

            return result;
        }
    }
}
