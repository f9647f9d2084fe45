using System.Collections.Concurrent;
using System.Diagnostics;

namespace Ottla.TestSupport.Processes;

/// <summary>A child process whose output is captured. Disposing it kills the process.</summary>
internal sealed class ChildProcess : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _output = new();

    public ChildProcess(IReadOnlyList<string> command, params (string Name, string Value)[] environment)
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
        foreach (var (name, value) in environment)
            start.Environment[name] = value;
        Process = Process.Start(start)!;
        Process.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        Process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        Process.BeginOutputReadLine();
        Process.BeginErrorReadLine();
    }

    public Process Process { get; }

    public Stopwatch Age { get; } = Stopwatch.StartNew();

    public string Output => string.Join('\n', _output);

    public static bool IsOnPath(string program) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, program)));

    public static void SkipWithout(params string[] programs)
    {
        foreach (var program in programs)
            Assert.SkipUnless(!OperatingSystem.IsWindows() && IsOnPath(program), $"{program} is not on the PATH.");
    }

    /// <summary>Uses the shell's own command, because minimal systems have no kill program.</summary>
    public static void Signal(int processId, string signal = "TERM")
    {
        using var shell = Process.Start("sh", ["-c", $"kill -{signal} {processId}"]);
        shell.WaitForExit();
    }

    /// <summary>Runs a program to its end, and throws if it fails.</summary>
    public static async Task Run(params string[] command)
    {
        await using var child = new ChildProcess(command);
        await child.Process.WaitForExitAsync();
        if (child.Process.ExitCode != 0)
            throw new InvalidOperationException($"{string.Join(' ', command)} failed:\n{child.Output}");
    }

    public async Task WaitForOutput(string text)
    {
        for (
            var clock = Stopwatch.StartNew();
            !_output.Any(line => line.Contains(text, StringComparison.Ordinal));
            await Task.Delay(5)
        )
        {
            if (Process.HasExited || clock.Elapsed > TimeSpan.FromMinutes(3))
                throw new TimeoutException(
                    $"The process has not printed \"{text}\":\n{string.Join('\n', _output.TakeLast(40))}"
                );
        }
    }

    public async ValueTask DisposeAsync()
    {
        Process.Kill(entireProcessTree: true);
        await Process.WaitForExitAsync();
        Process.Dispose();
    }
}
