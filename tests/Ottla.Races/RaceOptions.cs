using Ottla.Races.Rewriting;
using Ottla.Races.Sharing;

namespace Ottla.Races;

/// <summary>The command line of `ottla-races`.</summary>
internal sealed record RaceOptions(string Scenario, int FirstSeed, int LastSeed)
{
    public static string Usage =>
        $"""
            Usage: ottla-races SCENARIO FIRST_SEED LAST_SEED [--plant RACE] [--no-pauses]
                   ottla-races {SharingCheck.Command}
            Scenarios: {string.Join(", ", SeedRunner.Scenarios.Keys)}
            Each race belongs to one scenario:
            {string.Join('\n', PlantedRace.All.Select(race => $"  {race.Key} ({race.Value.Scenario})"))}
            """;

    public PlantedRace? Plant { get; private init; }

    /// <summary>If false, threads switch only when they block, as in the simulator.</summary>
    public bool HasPauses { get; private init; } = true;

    /// <summary>Returns null if the arguments are invalid.</summary>
    public static RaceOptions? Parse(string[] args)
    {
        if (
            args is not [var scenario, var first, var last, .. var flags]
            || !SeedRunner.Scenarios.ContainsKey(scenario)
        )
            return null;
        if (!int.TryParse(first, out var firstSeed) || !int.TryParse(last, out var lastSeed) || lastSeed < firstSeed)
            return null;
        return new RaceOptions(scenario, firstSeed, lastSeed).WithFlags(flags);
    }

    private RaceOptions? WithFlags(string[] flags) =>
        flags switch
        {
            [] => this,
            ["--no-pauses", .. var rest] => (this with { HasPauses = false }).WithFlags(rest),
            ["--plant", var name, .. var rest]
                when PlantedRace.All.TryGetValue(name, out var plant) && plant.Scenario == Scenario => (
                this with
                {
                    Plant = plant,
                }
            ).WithFlags(rest),
            _ => null,
        };
}
