using System.Diagnostics;
using System.Text.Json;

namespace Ottla.Mutants;

/// <summary>
/// Owns the one <see cref="TestHost"/> process, bounds its time and heap, and replaces it when needed.
/// </summary>
internal sealed class TestProcess(string folder) : IDisposable
{
    /// <summary>The limit for startup, and for a test without mutants.</summary>
    private const int SecondsMax = 120;

    /// <summary>The time that the host gets to report a timeout itself.</summary>
    private const int GraceSeconds = 10;

    /// <summary>A test that has timed out may keep its threads and nodes until the process ends.</summary>
    private const int AbandonedTestsMax = 8;

    private const long HeapBytesMax = 3L << 30;

    private Process? _process;
    private int _abandonedTests;

    /// <summary>Starts a new process, and returns the names of its tests.</summary>
    public string[] Restart()
    {
        Dispose();
        var start = new ProcessStartInfo("dotnet", [Path.Combine(folder, "Ottla.Mutants.dll"), "host"])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["DOTNET_GCHeapHardLimit"] = $"{HeapBytesMax:x}";
        start.Environment["TMPDIR"] = Directory.CreateDirectory(Path.Combine(folder, "tmp")).FullName;
        _process = Process.Start(start)!;
        _process.BeginErrorReadLine();
        _abandonedTests = 0;
        return Receive<string[]>(SecondsMax)
            ?? throw new InvalidOperationException(
                $"The test host did not start. To see why, run: dotnet {string.Join(' ', start.ArgumentList)}"
            );
    }

    public TestRun RunUnchanged(string test) => Run(new(test, [], SecondsMax));

    public TestRun Run(TestRequest request)
    {
        if (_process is null || _process.HasExited || _abandonedTests >= AbandonedTestsMax)
        {
            Restart();
            // The first run compiles the code, which must not count against a mutant's time limit.
            Send(new(request.Test, [], SecondsMax));
        }
        var run = Send(request);
        if (run is null)
            Dispose();
        else if (run.Outcome == Outcome.TimedOut)
            _abandonedTests++;
        return run ?? new(Outcome.Crashed, 0, [], []);
    }

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.Dispose();
        _process = null;
    }

    private TestRun? Send(TestRequest request)
    {
        try
        {
            _process!.StandardInput.WriteLine(JsonSerializer.Serialize(request));
            return Receive<TestRun>(request.SecondsMax + GraceSeconds);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Returns null if the process has ended, or had to be killed.</summary>
    private T? Receive<T>(double seconds)
        where T : class
    {
        var process = _process!;
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
        using var kill = deadline.Token.Register(() => process.Kill(entireProcessTree: true));
        while (process.StandardOutput.ReadLine() is { } line)
        {
            if (line.StartsWith(TestHost.ResponsePrefix, StringComparison.Ordinal))
                return JsonSerializer.Deserialize<T>(line[TestHost.ResponsePrefix.Length..]);
        }
        return null;
    }
}
