using System.Diagnostics;

namespace Ottla.Bench;

/// <summary>
/// This program disables tiered compilation for its load generators. A benchmark of clients restarts with it enabled,
/// to measure them as applications run them.
/// </summary>
internal static class TieredRestart
{
    private const string Variable = "DOTNET_TieredCompilation";

    public static async Task Run(string[] args, Func<Task> benchmark)
    {
        if (Environment.GetEnvironmentVariable(Variable) is not null)
        {
            await benchmark();
            return;
        }

        using var tiered = Process.Start(
            new ProcessStartInfo(Environment.ProcessPath!, args) { Environment = { [Variable] = "1" } }
        )!;
        await tiered.WaitForExitAsync();
        Environment.ExitCode = tiered.ExitCode;
    }
}
