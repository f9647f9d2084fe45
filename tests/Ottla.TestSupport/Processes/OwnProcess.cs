using System.Collections.Concurrent;

namespace Ottla.TestSupport.Processes;

/// <summary>
/// Runs a test in a process of its own. Use it if the result depends on the garbage collector, or on something else
/// that all tests of a process share.
/// </summary>
/// <remarks>
/// The test program starts itself with a filter for the current test. The rows of a theory share one such process, in
/// which they run one after another, so they pass or fail together.
/// </remarks>
internal static class OwnProcess
{
    /// <summary>The environment variable with the name of the test for which the process was started.</summary>
    private const string TestVariable = "TEST_OF_OWN_PROCESS";

    private static readonly ConcurrentDictionary<string, Lazy<Task<BuiltProgram>>> _runs = [];

    public static Task Run(Action test) =>
        Run(() =>
        {
            test();
            return Task.CompletedTask;
        });

    public static async Task Run(Func<Task> test)
    {
        var context = TestContext.Current;
        var name = $"{context.TestClass!.TestClassName}.{context.TestMethod!.MethodName}";
        if (Environment.GetEnvironmentVariable(TestVariable) == name)
        {
            await test();
            return;
        }

        var program = context.TestAssembly!.AssemblyPath;
        var run = await _runs.GetOrAdd(name, new Lazy<Task<BuiltProgram>>(() => Start(program, name))).Value;
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Matches(@"Total: [1-9]\d*, Errors: 0, Failed: 0, Skipped: 0", run.Output);
    }

    private static Task<BuiltProgram> Start(string program, string name)
    {
        var environment = new Dictionary<string, string> { [TestVariable] = name };
        return BuiltProgram.Run(environment, program, "-noLogo", "-noColor", "-method", name);
    }
}
