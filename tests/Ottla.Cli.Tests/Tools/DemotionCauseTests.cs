using Ottla.Diagnosis.Gathering;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

/// <summary>Broker 1 reports a demotion, and possibly a pause or a slow lookup of its own.</summary>
public sealed class DemotionCauseTests(SharedNode node) : IClassFixture<SharedNode>
{
    private const string Evidence = "nodes 3, 4 had no response from it for 1.5 s";
    private const string Pause = "A garbage collection stopped it for 1600 ms, 12 s ago, with a heap of 1024 MiB.";

    [Theory]
    [InlineData(FaultCause.Silence, false)]
    [InlineData(FaultCause.Unknown, true)]
    public async Task Doctor_names_a_pause_as_the_cause_of_a_demotion_for_silence(FaultCause cause, bool isRecovering)
    {
        var output = await Doctor(Demotion(broker: 1, cause, hasPaused: true, isRecovering));

        Assert.Contains($"Cause:  {Pause}", output);
        Assert.Contains("give that broker more memory", output);
    }

    [Theory]
    [InlineData(1, FaultCause.Silence, false)]
    [InlineData(1, FaultCause.Disk, true)]
    [InlineData(2, FaultCause.Silence, true)]
    public async Task Doctor_blames_no_pause_for_another_fault_or_broker(int broker, FaultCause cause, bool hasPaused)
    {
        var output = await Doctor(Demotion(broker, cause, hasPaused));

        Assert.Contains("Check that broker's disk and network.", output);
        Assert.DoesNotContain("garbage collection", output);
    }

    [Fact]
    public async Task The_demotion_of_an_offline_broker_is_the_cause_of_its_only_finding()
    {
        var output = await Doctor(Demotion(broker: 2, FaultCause.Silence), fencedBroker: 2);

        Assert.Contains("failure broker 2 is offline", output);
        Assert.Contains($"Cause:  Broker 2 was demoted: {Evidence}.", output);
        Assert.DoesNotContain("failure Broker 2 was demoted", output);
    }

    [Fact]
    public async Task A_demotion_keeps_its_finding_while_another_broker_is_offline()
    {
        var output = await Doctor(Demotion(broker: 1, FaultCause.Silence), fencedBroker: 2);

        Assert.Contains("failure broker 2 is offline", output);
        Assert.Contains($"failure Broker 1 was demoted: {Evidence}.", output);
    }

    [Fact]
    public async Task Doctor_names_a_slow_lookup_of_a_broker()
    {
        var output = await Doctor(
            new()
            {
                SlowestLookup = new() { Host = "n2.test", DurationMs = 5_000 },
            }
        );

        Assert.Contains("warning DNS is slow on broker 1", output);
        Assert.Contains("n2.test took 5.0 s", output);
    }

    [Fact]
    public async Task Doctor_names_what_has_lacked_memory()
    {
        var shortage = new BrokerStatus.MemoryShortage
        {
            Use = MemoryUse.UnreadResponses,
            Count = 3,
            AgeMs = 5_000,
        };

        var output = await Doctor(new() { MemoryShortages = [shortage] });

        Assert.Contains("is short of memory for responses that clients have not read", output);
    }

    [Fact]
    public async Task Doctor_shows_the_faults_of_the_previous_release_and_names_what_it_cannot_check()
    {
        var output = await Doctor(Demotion(broker: 1, FaultCause.Silence), isPreviousRelease: true);

        Assert.Contains($"failure Broker 1 was demoted: {Evidence}.", output);
        Assert.Contains("a broker runs an older release", output);
    }

    private static BrokerStatus Demotion(
        int broker,
        FaultCause cause,
        bool hasPaused = false,
        bool isRecovering = false
    ) =>
        new()
        {
            Faults =
            [
                new()
                {
                    Broker = broker,
                    Kind = FaultKind.Demoted,
                    Cause = cause,
                    IsRecovering = isRecovering,
                    Evidence = Evidence,
                },
            ],
            RecentPause = hasPaused
                ? new()
                {
                    DurationMs = 1600,
                    AgeMs = 12_000,
                    HeapBytes = 1 << 30,
                }
                : null,
        };

    private async Task<string> Doctor(BrokerStatus status, int? fencedBroker = null, bool isPreviousRelease = false)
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

        DescribeConfigsResponse.DescribeConfigsResult Describe(
            DescribeConfigsRequest.DescribeConfigsResource resource
        ) =>
            new()
            {
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
                Configs =
                [
                    new() { Name = BrokerReader.OttlaOnlyConfigName, Value = "3" },
                    .. LegacyHealthConfigs.Serve(status, resource.ConfigurationKeys),
                ],
                UnknownTags = isPreviousRelease ? null : [status.ToTag()],
            };
    }
}
