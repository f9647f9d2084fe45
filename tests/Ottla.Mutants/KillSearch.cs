namespace Ottla.Mutants;

internal sealed record Kill(int Mutant, string Test, Outcome Outcome);

/// <summary>Runs each test, the quickest first, against the surviving mutants that it reaches.</summary>
/// <remarks>
/// Hundreds of tests reach a typical survivor. So mutants that have survived one test are enabled together, and are
/// separated only if a test fails. One mutant can hide another in this way, which adds a survivor but never a kill.
/// </remarks>
internal sealed class KillSearch(TestProcess process, Journal<Kill[]> journal)
{
    /// <summary>
    /// More than two, because a failing run often lasts until its timeout, while a passing run is quick.
    /// </summary>
    private const int PartsPerSplit = 4;

    public Dictionary<int, Kill> Run(Dictionary<string, TestRun> baselines)
    {
        var kills = journal
            .ResultsOf(baselines.Keys)
            .SelectMany(found => found)
            .DistinctBy(kill => kill.Mutant)
            .ToDictionary(kill => kill.Mutant);
        var tried = new HashSet<int>();
        foreach (var (test, baseline) in baselines.OrderBy(pair => pair.Value.Seconds))
        {
            var alive = baseline.ReachedMutants.Except(kills.Keys).ToArray();
            var groups = alive.Except(tried).Chunk(1).Append([.. alive.Intersect(tried)]);
            var requests = groups.Select(group => new TestRequest(test, group, 2 + 3 * baseline.Seconds));
            foreach (var kill in journal.GetOrAdd(test, () => [.. requests.SelectMany(Search)]))
                kills.TryAdd(kill.Mutant, kill);
            tried.UnionWith(alive);
        }
        return kills;
    }

    private IEnumerable<Kill> Search(TestRequest request)
    {
        var mutants = request.EnabledMutants;
        if (mutants.Length == 0 || process.Run(request).Outcome == Outcome.Passed)
            return [];
        if (mutants.Length == 1)
            return Confirm(request) is { } kill ? [kill] : [];
        var parts = mutants.Chunk((mutants.Length + PartsPerSplit - 1) / PartsPerSplit);
        return parts.SelectMany(part => Search(request with { EnabledMutants = part }));
    }

    /// <summary>
    /// Guards against flaky tests and a slow machine. The test must pass without the mutant, and then fail with it
    /// again, under a longer time limit that follows the machine's current speed.
    /// </summary>
    private Kill? Confirm(TestRequest request)
    {
        var control = process.RunUnchanged(request.Test);
        if (control.Outcome != Outcome.Passed)
        {
            // The mutant may have damaged static state, such as a pool.
            process.Restart();
            control = process.RunUnchanged(request.Test);
        }
        if (control.Outcome == Outcome.Passed)
        {
            var outcome = process.Run(request with { SecondsMax = 10 + 10 * control.Seconds }).Outcome;
            if (outcome != Outcome.Passed)
                return new(request.EnabledMutants[0], request.Test, outcome);
        }
        Console.WriteLine($"Not confirmed: the failure of {request.Test} with mutant {request.EnabledMutants[0]}.");
        return null;
    }
}
