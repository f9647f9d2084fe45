using Ottla.Races.Networking;
using Ottla.Races.Replication;
using Ottla.Races.Scheduling;

namespace Ottla.Races;

/// <summary>Runs a scenario once for each seed, and stops at the first failure.</summary>
internal static class SeedRunner
{
    public static readonly Dictionary<string, Action> Scenarios = new()
    {
        ["partition"] = () => PartitionScenario.Run(usesSockets: false),
        ["produce"] = () => PartitionScenario.Run(usesSockets: true),
        ["connection"] = ConnectionScenario.Run,
        ["poller"] = PollerScenario.Run,
    };

    /// <summary>Returns the exit code.</summary>
    public static int Run(RaceOptions options)
    {
        CapturedThreadPool.Capture();
        for (var seed = options.FirstSeed; seed <= options.LastSeed; seed++)
        {
            if (Scheduler.Run(seed, options.HasPauses, Scenarios[options.Scenario]) is { } failure)
            {
                Console.WriteLine(Trace.RecentEvents);
                Console.WriteLine($"Seed {seed} has failed: {failure}");
                return 1;
            }
        }

        Console.WriteLine($"All seeds have passed. The last one took {Scheduler.Steps} steps.");
        Console.WriteLine(Trace.OutcomeCounts);
        return 0;
    }
}
