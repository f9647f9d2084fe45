using System.Reflection;
using Ottla.Broker;
using Ottla.Log;
using Ottla.Races.Rewriting;
using Ottla.Races.Scheduling;
using Ottla.TestSupport.Processes;

namespace Ottla.Simulator.Tests;

/// <summary>Runs the threaded core under the seeded scheduler of `ottla-races`.</summary>
public sealed class RaceTests
{
    public RaceTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "The scenarios use epoll.");

    public static TheoryData<string> Plants => [.. PlantedRace.All.Keys];

    [Fact]
    public void The_lock_order_names_only_locks_that_exist()
    {
        Type[] types = [.. typeof(BrokerServer).Assembly.GetTypes(), .. typeof(PartitionLog).Assembly.GetTypes()];
        var members =
            from type in types
            from member in type.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            select $"{type.Name}.{member.Name}";

        Assert.Contains("HostedLog.Writer", LockOrder.Names);
        Assert.Empty(LockOrder.Names.Except(members).Except(types.Select(type => type.Name)));
    }

    [Theory, Long]
    [InlineData("partition", 1_000)]
    [InlineData("produce", 150)]
    [InlineData("connection", 600)]
    [InlineData("poller", 300)]
    public async Task No_interleaving_violates_the_model(string scenario, int seeds)
    {
        var run = await Run(scenario, "1", $"{seeds}");
        Assert.True(run.ExitCode == 0, run.Output);
    }

    [Fact, Long]
    public async Task A_failing_seed_gives_the_same_trace_when_it_runs_alone()
    {
        var search = await Run("produce", "1", "1000", "--plant", "FetchMissesAppend");
        var seed = search
            .Output.Split('\n')
            .Single(line => line.StartsWith("Seed ", StringComparison.Ordinal))
            .Split(' ')[1];
        Assert.Equal(search, await Run("produce", seed, seed, "--plant", "FetchMissesAppend"));
    }

    [Fact, Long]
    public async Task Unrelated_clients_share_no_lock_and_no_counter()
    {
        var run = await Run("sharing");
        Assert.True(run.ExitCode == 0, run.Output);
    }

    [Theory, Trait("Category", "Plants")]
    [MemberData(nameof(Plants))]
    public async Task A_planted_race_is_found_and_needs_a_pause(string plant)
    {
        var scenario = PlantedRace.All[plant].Scenario;
        var withPauses = await Run(scenario, "1", "30000", "--plant", plant);
        Assert.True(withPauses.ExitCode == 1, withPauses.Output);

        var withoutPauses = await Run(scenario, "1", "200", "--plant", plant, "--no-pauses");
        Assert.True(withoutPauses.ExitCode == 0, withoutPauses.Output);
    }

    private static Task<BuiltProgram> Run(params string[] args) => BuiltProgram.Run("ottla-races.dll", args);
}
