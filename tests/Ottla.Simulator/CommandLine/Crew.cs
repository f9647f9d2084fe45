using System.Diagnostics;

namespace Ottla.Simulator.CommandLine;

/// <summary>Several processes of this program that share the seeds: in one process there is one world at a time.</summary>
internal static class Crew
{
    /// <summary>So much is allocated between two collections; a run lives on little and throws away much.</summary>
    private const string AllocationBytes = "0x20000000";

    public static async Task<Totals> Run(SimulatorOptions options)
    {
        var totals = await Task.WhenAll(Enumerable.Range(0, options.Jobs).Select(job => Run(options.Share(job)))).ConfigureAwait(false);
        return totals.Aggregate(static (one, other) => one + other);
    }

    private static async Task<Totals> Run(IEnumerable<string> arguments)
    {
        var program = new ProcessStartInfo(Environment.ProcessPath!) { RedirectStandardOutput = true };
        if (Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet") program.ArgumentList.Add(typeof(Crew).Assembly.Location);
        foreach (var argument in arguments) program.ArgumentList.Add(argument);
        program.Environment["DOTNET_GCgen0size"] = AllocationBytes;
        program.Environment["DOTNET_GCgen0MaxBudget"] = AllocationBytes;
        // code that is compiled by how it was seen to run pays after a minute
        program.Environment["DOTNET_TieredPGO"] = "1";
        using var process = Process.Start(program)!;
        var totals = default(Totals);
        while (await process.StandardOutput.ReadLineAsync().ConfigureAwait(false) is { } line)
        {
            if (Totals.Parse(line) is { } own) totals = own;
            else await Console.Out.WriteLineAsync(line).ConfigureAwait(false);
        }

        await process.WaitForExitAsync().ConfigureAwait(false);
        return process.ExitCode is 0 or 1 ? totals : throw new InvalidOperationException($"a run ended with exit code {process.ExitCode}");
    }
}
