namespace Ottla.Mutants;

internal sealed class Report(InstrumentedCopy copy, IReadOnlyCollection<TestRun> baselines)
{
    public void PrintCoverage()
    {
        var taken = baselines.SelectMany(run => run.TakenBranches).ToHashSet();
        PrintShares($"Branches taken by {baselines.Count} tests", copy.Branches, taken.Contains);
    }

    public void PrintMutants(Dictionary<int, Kill> kills)
    {
        var reached = baselines.SelectMany(run => run.ReachedMutants).ToHashSet();
        foreach (var (number, mutant) in copy.Mutants.Index())
        {
            if (kills.TryGetValue(number, out var kill))
                Console.WriteLine($"killed {number} {mutant}: {kill.Outcome} in {kill.Test}");
            else
                Console.WriteLine($"{(reached.Contains(number) ? "survived" : "unreached")} {number} {mutant}");
        }
        PrintShares("Mutants killed", copy.Mutants.Select(mutant => mutant.Site), kills.ContainsKey);
        Console.WriteLine($"{kills.Values.Count(kill => kill.Outcome == Outcome.TimedOut)} of the kills are timeouts.");
    }

    private static void PrintShares(string title, IEnumerable<Site> sites, Func<int, bool> counts)
    {
        Console.WriteLine($"{title}:");
        foreach (var area in sites.Index().GroupBy(site => site.Item.Area.Name, site => site.Index))
        {
            var (part, all) = (area.Count(counts), area.Count());
            Console.WriteLine($"  {area.Key}: {part} of {all} ({(double)part / all:P1})");
        }
    }
}
