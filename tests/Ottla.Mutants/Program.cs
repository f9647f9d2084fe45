using Ottla.Mutants;

const int MutantsPerArea = 60;
const string Usage = """
    Usage, from the root of the repository: Ottla.Mutants coverage|mutants SEED FOLDER BUILT_TEST_FOLDER...
      coverage  measures the branch coverage of the quick tests
      mutants   also runs them against the sample of mutants that SEED selects
    FOLDER keeps the results by test name, so a second run adds only new tests. Delete it after any other change.
    """;

if (args is ["host"])
{
    await TestHost.Serve();
    return 0;
}
if (args is not ["coverage" or "mutants", _, var folder, _, ..] || !int.TryParse(args[1], out var seed))
{
    Console.Error.WriteLine(Usage);
    return 2;
}

var programs = Path.GetFullPath(Path.Combine(folder, "bin"));
var copy = new InstrumentedCopy(programs, args[3..], seed, MutantsPerArea);
var sample = string.Join('\n', copy.Mutants);
var results = Path.Combine(folder, $"{Mutant.Hash($"{copy.Branches.Count} {sample}"):x16}");
File.WriteAllText($"{results}-sample.txt", sample);

using var process = new TestProcess(programs);
var journal = new Journal<TestRun>($"{results}-coverage.jsonl");
var baselines = new Dictionary<string, TestRun>();
foreach (var test in process.Restart())
{
    var run = journal.GetOrAdd(test, () => process.RunUnchanged(test));
    if (run.Outcome == Outcome.Passed)
        baselines.Add(test, run);
    else
        Console.WriteLine($"Left out, because it does not pass without mutants: {test} ({run.Outcome})");
}

var report = new Report(copy, baselines.Values);
report.PrintCoverage();
if (args[0] == "mutants")
    report.PrintMutants(new KillSearch(process, new($"{results}-kills.jsonl")).Run(baselines));
return baselines.Count > 0 ? 0 : 1;
