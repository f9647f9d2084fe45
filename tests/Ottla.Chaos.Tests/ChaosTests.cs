namespace Ottla.Chaos.Tests;

/// <summary>Runs one short chaos test with real processes. Use `ottla-chaos --minutes N` for longer runs.</summary>
[Long]
public sealed class ChaosTests
{
    [Fact]
    public async Task Guarantees_hold_while_nodes_are_killed_stopped_frozen_and_partitioned()
    {
        var output = await ChaosProgram.AssertPasses("--seconds", "8", "--seed", $"{Seeds.First}");
        Assert.Contains("1 rounds", output, StringComparison.Ordinal);
        Assert.DoesNotContain("round 1: 0 records", output, StringComparison.Ordinal);
    }
}
