using System.Text.RegularExpressions;
using Ottla.TestSupport.Processes;

namespace Ottla.Chaos.Tests;

/// <summary>
/// Switches three nodes to another broker executable and back with rolling restarts, while producers, groups and
/// transactions run.
/// </summary>
/// <remarks>
/// No write may fail, and every acknowledged record must be on all replicas once, in order, at its offset.
/// </remarks>
public sealed class RollingTests(ITestOutputHelper output)
{
    [Fact, Long]
    [Trait("Needs", "Kafka")]
    public async Task A_cluster_migrates_from_Apache_Kafka_and_back_under_load()
    {
        var kafka = Environment.GetEnvironmentVariable("KAFKA_HOME");
        Assert.SkipWhen(string.IsNullOrEmpty(kafka), "Set KAFKA_HOME to the folder of Apache Kafka.");
        await AssertRoundTrip("Apache Kafka", "--migrate", "--kafka", kafka);
    }

    [Fact, Trait("Category", "OlderKafka")]
    public async Task A_cluster_migrates_from_Kafka_3_9_and_back_under_load()
    {
        var kafka = Environment.GetEnvironmentVariable("OTTLA_KAFKA_39");
        Assert.SkipWhen(string.IsNullOrEmpty(kafka), "Set OTTLA_KAFKA_39 to the folder of Apache Kafka 3.9.");
        await AssertRoundTrip("Apache Kafka", "--migrate", "--kafka-3", "--kafka", kafka);
    }

    [Fact, Trait("Category", "Upgrade")]
    public async Task A_cluster_is_upgraded_from_the_previous_release_and_rolled_back_under_load()
    {
        var previous = Environment.GetEnvironmentVariable("OTTLA_PREVIOUS");
        Assert.SkipWhen(
            string.IsNullOrEmpty(previous),
            "Set OTTLA_PREVIOUS to the executable of the previous release."
        );
        await AssertRoundTrip("the previous release", "--upgrade-from", previous);
    }

    private async Task AssertRoundTrip(string original, params string[] arguments)
    {
        var printed = await ChaosProgram.AssertPasses([.. arguments, "--ottla", BuiltProgram.OttlaCommand[^1]]);
        output.WriteLine(printed);
        var programs = Regex.Matches(printed, @"Node \d runs (.*) and is in sync").Select(step => step.Groups[1].Value);
        Assert.Equal(["Ottla", "Ottla", "Ottla", original, original, original], programs);
    }
}
