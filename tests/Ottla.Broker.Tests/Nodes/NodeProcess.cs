using System.Collections.Concurrent;
using System.Diagnostics;
using Ottla.Protocol.Messages;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// Runs the Ottla executable in a separate process on the real disk, so that a test can kill and restart it.
/// </summary>
internal sealed class NodeProcess : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-killed-").FullName;
    private readonly int _port = ReservedPort.Next();
    private readonly ConcurrentQueue<string?> _lines = new();
    private Process? _process;

    public NodeProcess(params (string Name, string Value)[] configs)
    {
        var controllerPort = ReservedPort.Next();
        File.WriteAllLines(
            Properties,
            [
                "process.roles=broker,controller",
                "node.id=1",
                $"listeners=PLAINTEXT://127.0.0.1:{_port},CONTROLLER://127.0.0.1:{controllerPort}",
                "controller.listener.names=CONTROLLER",
                $"controller.quorum.voters=1@127.0.0.1:{controllerPort}",
                $"log.dirs={_folder}/data",
                .. configs.Select(config => $"{config.Name}={config.Value}"),
            ]
        );
    }

    /// <summary>Environment variables for the node, in addition to those of this process.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>Whether the node was killed, so that request failures are expected.</summary>
    public bool IsKilled { get; private set; }

    /// <summary>The standard output and error of all runs.</summary>
    public int Port => _port;

    public string Output => string.Join('\n', _lines);

    /// <returns>The path of the file, which is deleted with the node.</returns>
    public string WriteFile(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        File.WriteAllText(path, text);
        return path;
    }

    public async Task Format()
    {
        using var formatting = Run("storage", "format", "-t", "a-cluster-of-one", "-c", Properties);
        await formatting.WaitForExitAsync();
        Assert.True(formatting.ExitCode == 0, Output);
    }

    public async Task Start()
    {
        _process = Run("start", Properties);
        IsKilled = false;
        await TestWait.Until(
            async () => (Responses: await IsResponding(), _process.HasExited, Output),
            node => node.Responses || node.HasExited
        );
        Assert.False(_process.HasExited, Output);
    }

    public Task<WireClient> Connect() => WireClient.Connect(_port);

    /// <summary>kill -9.</summary>
    public async Task Kill()
    {
        IsKilled = true;
        _process!.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _process = null;
    }

    public void Dispose()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private string Properties => Path.Combine(_folder, "server.properties");

    private Process Run(params string[] arguments)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "ottla.dll");
        var process = new Process
        {
            StartInfo = new ProcessStartInfo("dotnet", [program, .. arguments])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            },
        };
        foreach (var (name, value) in Variables)
            process.StartInfo.Environment[name] = value;
        process.OutputDataReceived += (_, line) => _lines.Enqueue(line.Data);
        process.ErrorDataReceived += (_, line) => _lines.Enqueue(line.Data);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private async Task<bool> IsResponding()
    {
        try
        {
            using var client = await Connect();
            await client.Call<ApiVersionsResponse>(
                new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
                4
            );
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
