using System.Diagnostics;
using System.Reflection;
using System.Text.Json;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

namespace Ottla.Mutants;

/// <summary>The child process. It lists the quick tests, and then runs one for each line of its input.</summary>
/// <remarks>It serves many mutants, because starting a process costs far more than a typical test.</remarks>
internal static class TestHost
{
    /// <summary>Separates the responses from whatever the tests print.</summary>
    public const string ResponsePrefix = "ottla-mutants: ";

    public static async Task Serve()
    {
        var tests = await FindQuickTests();
        Respond(tests.Select(test => test.Key));
        while (Console.ReadLine() is { } line)
        {
            var request = JsonSerializer.Deserialize<TestRequest>(line)!;
            Respond(Run([.. tests[request.Test]], request));
        }
    }

    private static async Task<ILookup<string, IXunitTestCase>> FindQuickTests()
    {
        TestContext.SetForInitialization(null, false, false);
        var cases = new List<IXunitTestCase>();
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory, "*.Tests.dll").Order())
            await new XunitTestFramework().GetDiscoverer(Assembly.LoadFrom(file)).Find(Add, new Options());
        return cases.Where(test => !test.Traits.ContainsKey("Category")).ToLookup(test => test.TestCaseDisplayName);

        ValueTask<bool> Add(ITestCase test)
        {
            cases.Add((IXunitTestCase)test);
            return new(true);
        }
    }

    private static TestRun Run(IXunitTestCase[] cases, TestRequest request)
    {
        Array.Clear(Probes.TakenBranches);
        Array.Clear(Probes.ReachedMutants);
        foreach (var mutant in request.EnabledMutants)
            Probes.EnabledMutants[mutant] = true;
        TestContext.SetForInitialization(null, false, false);
        var clock = Stopwatch.StartNew();
        var assembly = cases[0].TestCollection.TestAssembly;
        var running = Task.Run(async () =>
            await XunitTestAssemblyRunner.Instance.Run(
                assembly,
                cases,
                new SilentSink(),
                new Options(),
                CancellationToken.None
            )
        );
        var outcome = Outcome.TimedOut;
        if (running.Wait(TimeSpan.FromSeconds(request.SecondsMax)))
            outcome = running.Result.Failed == 0 ? Outcome.Passed : Outcome.Failed;

        // This also ends most endless loops.
        Array.Clear(Probes.EnabledMutants);
        return new(
            outcome,
            clock.Elapsed.TotalSeconds,
            IndexesOf(Probes.TakenBranches),
            IndexesOf(Probes.ReachedMutants)
        );
    }

    private static int[] IndexesOf(bool[] flags)
    {
        var indexes = new List<int>();
        for (var index = Array.IndexOf(flags, true); index >= 0; index = Array.IndexOf(flags, true, index + 1))
            indexes.Add(index);
        return [.. indexes];
    }

    private static void Respond<T>(T response) =>
        Console.WriteLine($"\n{ResponsePrefix}{JsonSerializer.Serialize(response)}");

    private sealed class SilentSink : IMessageSink
    {
        public bool OnMessage(IMessageSinkMessage message) => true;
    }

    private sealed class Options : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
    {
        private readonly Dictionary<string, object?> _values = new()
        {
            ["xunit.discovery.PreEnumerateTheories"] = true,
            ["xunit.execution.DisableParallelization"] = true,
            ["xunit.execution.SynchronousMessageReporting"] = true,
        };

        public TValue? GetValue<TValue>(string name) =>
            _values.GetValueOrDefault(name) is TValue value ? value : default;

        public void SetValue<TValue>(string name, TValue value) => _values[name] = value;

        public string ToJson() => JsonSerializer.Serialize(_values);
    }
}
