using System.Diagnostics;

namespace Ottla.TestSupport.Tools;

/// <summary>Runs a tool in a process of its own, where <see cref="ToolRunner"/> runs it in this one.</summary>
internal static class ToolProcess
{
    /// <summary>Longer than the default timeouts of Kafka's clients, so that a tool can report them itself.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    /// <summary>The result's `Error` has all of standard error.</summary>
    /// <param name="environment">Variables to add to the inherited environment.</param>
    public static async Task<ToolRun> Run(
        string[] command,
        string input,
        params (string Name, string Value)[] environment
    )
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in environment)
            start.Environment[name] = value;
        using var process = Process.Start(start)!;
        using var deadline = new CancellationTokenSource(Timeout);
        using var kill = deadline.Token.Register(() => process.Kill(entireProcessTree: true));
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        await process.WaitForExitAsync();
        var run = new ToolRun(process.ExitCode, await output, await error, Notices: "");
        if (deadline.IsCancellationRequested)
            throw new TimeoutException($"{string.Join(' ', command)} has not ended:\n{run.Out}{run.Error}");
        return run;
    }
}
