using System.Collections.Concurrent;

namespace Ottla.TestSupport.Processes;

/// <summary>
/// Runs a test in a process of its own. Use it if the result depends on the garbage collector, or on something else
/// that all tests of a process share.
/// </summary>
/// <remarks>
/// The test program starts itself with a filter for the current test. The rows of a theory share one such process, in
/// which they run one after another, so they pass or fail together. Coverage and mutants do not reach that process.
/// </remarks>
internal static class OwnProcess
{
    /// <summary>The environment variable with the name of the test for which the process was started.</summary>
    private const string TestVariable = "TEST_OF_OWN_PROCESS";

    /// <summary>Long enough for each row of a theory to fail by its own timeout.</summary>
    private static readonly TimeSpan _timeout = 10 * TestWait.Timeout;

    private static readonly ConcurrentDictionary<string, Lazy<Task>> _runs = [];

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
        await _runs.GetOrAdd(name, new Lazy<Task>(() => AssertPasses(program, name))).Value;
    }

    private static async Task AssertPasses(string program, string name)
    {
        await using var child = new ChildProcess(
            ["dotnet", program, "-noLogo", "-noColor", "-noAutoReporters", "-method", name],
            (TestVariable, name)
        );
        var exit = child.Process.WaitForExitAsync(TestContext.Current.CancellationToken);
        await exit.WaitAsync(_timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Assert.True(exit.IsCompletedSuccessfully, $"The test's process has not exited:\n{child.Output}");
        Assert.True(child.Process.ExitCode == 0, child.Output);
        Assert.Matches(@"Total: [1-9]\d*, Errors: 0, Failed: 0, Skipped: 0", child.Output);
    }
}
