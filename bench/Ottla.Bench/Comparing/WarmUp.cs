namespace Ottla.Bench.Comparing;

/// <summary>Repeats a workload until the brokers' JIT compilers are nearly idle.</summary>
/// <remarks>
/// A fixed warm-up time is not enough: several JVMs that share few cores compile for minutes, at an almost constant
/// cost.
/// </remarks>
internal static class WarmUp
{
    private const int PassesMax = 60;

    /// <summary>A load that never pauses leaves the compilers a smaller share of the machine.</summary>
    private const double LoadedCompilerShareMax = 0.1;

    public static Task Run(MeasuredCluster cluster, Action pass, double compilerShareMax = 0.05) =>
        Repeat(() => cluster.Measure(pass), compilerShareMax);

    /// <param name="cluster">A cluster that is under a steady load.</param>
    /// <param name="waitForPass">Waits for the length of one pass.</param>
    public static Task WhileLoaded(MeasuredCluster cluster, Func<Task> waitForPass) =>
        Repeat(
            async () =>
            {
                var before = cluster.Used();
                await waitForPass();
                return cluster.Used() - before;
            },
            LoadedCompilerShareMax
        );

    private static async Task Repeat(Func<Task<Cost>> measurePass, double compilerShareMax)
    {
        for (var number = 1; number <= PassesMax; number++)
        {
            var cost = await measurePass();
            Console.WriteLine(
                $"Warm-up pass {number}: {cost.BrokerCpu:F1} s of CPU, and {cost.CompilerCpu:F1} s in JIT compilers"
            );
            if (cost.CompilerCpu <= compilerShareMax * (cost.BrokerCpu + cost.CompilerCpu))
                return;
        }

        throw new InvalidOperationException($"The brokers are still compiling after {PassesMax} warm-up passes.");
    }
}
