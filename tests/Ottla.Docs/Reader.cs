using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Ottla.TestSupport.Processes;

namespace Ottla.Docs;

/// <summary>A user's shell in a temporary folder, which runs the commands of a page.</summary>
/// <remarks>
/// The well-known ports on the pages may be in use, so they are mapped to free ports in commands, and mapped back in
/// the output.
/// </remarks>
internal sealed partial class Reader : IDisposable
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(90);

    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-docs").FullName;
    private readonly Dictionary<string, string> _ports = (
        (string[])["9092", "9093", "9192", "8080", "8081", "8083"]
    ).ToDictionary(port => port, _ => $"{FreePort.Next()}");
    private readonly Dictionary<string, string> _exported = [];
    private readonly List<(Process Process, StringBuilder Printed)> _up = [];

    /// <summary>
    /// The folder of the executable that `OTTLA_PROGRAM` names, or of the one that was built with the tests.
    /// </summary>
    public static string ProgramFolder { get; } =
        Path.GetDirectoryName(Environment.GetEnvironmentVariable("OTTLA_PROGRAM")) ?? AppContext.BaseDirectory;

    /// <summary>The working directory.</summary>
    public string Folder => _folder;

    /// <summary>Types the command.</summary>
    /// <returns>The output if it differs from the page, and otherwise null.</returns>
    public async Task<string?> Type(Step step)
    {
        // Each command has a shell of its own, so the reader keeps what a page exports.
        if (Export().Match(step.Command) is { Success: true } export)
            _exported[export.Groups[1].Value] = Real(export.Groups[2].Value);
        var since = Stopwatch.StartNew();
        while (true)
        {
            var printed = step.StaysUp ? await Start(step) : await Run(step.Command);
            if (step.Command.StartsWith("ottla security init", StringComparison.Ordinal))
                UseFreePortsInFiles();
            if (step.Matches(printed))
                return null;
            if (!step.IsReadOnly || since.Elapsed > WaitLimit)
                return printed;
            await Task.Delay(200);
        }
    }

    /// <summary>Ctrl-C in every terminal where something runs.</summary>
    public void Stop()
    {
        foreach (var (process, _) in _up)
        {
            using (process)
            {
                // The program has replaced the shell, and stops its nodes gracefully on SIGTERM.
                if (!process.HasExited)
                    ChildProcess.Signal(process.Id);
                if (!process.WaitForExit(WaitLimit))
                    process.Kill(entireProcessTree: true);
            }
        }

        _up.Clear();
    }

    public void Dispose()
    {
        Stop();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Types a command and returns what it prints.</summary>
    public async Task<string> Run(string command)
    {
        using var process = Shell($"{{ {Real(command)}\n}} 2>&1");
        process.StandardInput.Close();
        using var late = new CancellationTokenSource(WaitLimit);
        try
        {
            var printed = await process.StandardOutput.ReadToEndAsync(late.Token);
            await process.WaitForExitAsync(late.Token);
            return AsOnThePage(printed);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            return $"(nothing for {WaitLimit.TotalSeconds} s)";
        }
    }

    /// <summary>Types a command that has to succeed.</summary>
    public async Task Does(string command)
    {
        var printed = await Run($"{command} && echo it is done");
        Assert.True(printed.EndsWith("it is done\n", StringComparison.Ordinal), $"$ {command}\nprinted\n{printed}");
    }

    /// <summary>Starts a long-running command, and waits until it prints that it is ready.</summary>
    public async Task Starts(string command, string awaited = "serves PLAINTEXT://127.0.0.1:9092")
    {
        var step = new Step(0, command, ["…", $"… {awaited} …"]) { Instruction = Step.LeaveRunning };
        var printed = await Type(step);
        Assert.True(printed is null, $"$ {command}\nprinted\n{printed}");
    }

    /// <summary>Gives the reader the properties of a single node, with data beside them.</summary>
    public async Task HasProperties(string path)
    {
        var file = Path.Combine(_folder, path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllTextAsync(
            file,
            Real(
                """
                process.roles=broker,controller
                node.id=1
                controller.quorum.voters=1@127.0.0.1:9093
                controller.listener.names=CONTROLLER
                listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
                log.dirs=data
                offsets.topic.replication.factor=1
                """
            )
        );
    }

    private void UseFreePortsInFiles()
    {
        foreach (var file in Directory.GetFiles(_folder, "*.properties", SearchOption.AllDirectories))
            File.WriteAllText(file, Real(File.ReadAllText(file)));
    }

    private async Task<string> Start(Step step)
    {
        var process = Shell($"exec 2>&1 {Real(step.Command)}");
        var printed = new StringBuilder();
        _up.Add((process, printed));
        process.OutputDataReceived += (_, line) =>
        {
            lock (printed)
                printed.Append(line.Data).Append('\n');
        };
        process.BeginOutputReadLine();
        var since = Stopwatch.StartNew();
        while (true)
        {
            string text;
            lock (printed)
                text = printed.ToString();
            foreach (Match node in NodeOfLab().Matches(text))
                _ports[
                    (9082 + (10 * int.Parse(node.Groups[1].ValueSpan, CultureInfo.InvariantCulture))).ToString(
                        CultureInfo.InvariantCulture
                    )
                ] = node.Groups[2].Value;
            text = AsOnThePage(text);
            // A page may quote only the start of a lab's output, but the next steps need the ports of all nodes.
            var awaitsPorts =
                step.Command.StartsWith("ottla lab ", StringComparison.Ordinal)
                && !text.Contains("Schema registry:", StringComparison.Ordinal);
            if ((step.Matches(text) && !awaitsPorts) || process.HasExited || since.Elapsed > WaitLimit)
                return text;
            await Task.Delay(50);
        }
    }

    private Process Shell(string command)
    {
        var start = new ProcessStartInfo("bash", ["-c", command])
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            RedirectStandardInput = true,
        };
        start.Environment["PATH"] = ProgramFolder + Path.PathSeparator + Environment.GetEnvironmentVariable("PATH");
        start.Environment["TMPDIR"] = _folder;
        foreach (var (name, value) in _exported)
            start.Environment[name] = value;
        if (StartsServer().IsMatch(command))
        {
            // A properties file sets its own listeners.
            if (!command.Contains(".properties", StringComparison.Ordinal))
            {
                start.Environment["KAFKA_LISTENERS"] = $"PLAINTEXT://127.0.0.1:{_ports["9092"]}";
                start.Environment["OTTLA_REGISTRY_LISTENER"] = $"127.0.0.1:{_ports["8081"]}";
            }

            // the nodes of a cluster have one each in their files
            if (!StartsNodeOfCluster().IsMatch(command))
                start.Environment["OTTLA_HTTP_LISTENER"] = $"127.0.0.1:{_ports["8080"]}";
        }

        return Process.Start(start)!;
    }

    /// <summary>Replaces the page's ports with the real ones.</summary>
    public string Real(string command) =>
        Number().Replace(command, number => _ports.GetValueOrDefault(number.Value, number.Value));

    private string AsOnThePage(string printed)
    {
        var known = _ports.ToDictionary(static port => port.Value, static port => port.Key);
        var text = Number().Replace(printed, number => known.GetValueOrDefault(number.Value, number.Value));
        // A tool's notices about waiting depend on the machine's speed.
        return string.Join(
            '\n',
            text.Split('\n').Where(static line => !line.StartsWith("ottla: ", StringComparison.Ordinal))
        );
    }

    [GeneratedRegex(@"(?<=:)\d{4,5}\b")]
    private static partial Regex Number();

    [GeneratedRegex(@"^export (OTTLA_\w+)=([\w.:/-]+)$")]
    private static partial Regex Export();

    [GeneratedRegex("ottla start|Ottla -- start")]
    private static partial Regex StartsServer();

    [GeneratedRegex(@"start \S*node")]
    private static partial Regex StartsNodeOfCluster();

    [GeneratedRegex(@"^ +node (\d) +127\.0\.0\.1:(\d+) ", RegexOptions.Multiline)]
    private static partial Regex NodeOfLab();
}
