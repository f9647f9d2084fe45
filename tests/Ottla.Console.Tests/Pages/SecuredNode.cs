using System.Diagnostics;
using System.Text.RegularExpressions;
using Ottla.TestSupport.Processes;

namespace Ottla.Console.Tests.Pages;

/// <summary>A node that `ottla security init` has set up, in a process of its own.</summary>
internal sealed partial class SecuredNode : IDisposable
{
    private readonly Dictionary<string, int> _ports = ((string[])[":9092", ":9093", ":8080"]).ToDictionary(
        port => port,
        _ => ReservedPort.Next()
    );
    private Process? _node;

    public string Folder { get; } = Directory.CreateTempSubdirectory("ottla-secured-").FullName;

    public int HttpPort => _ports[":8080"];

    /// <summary>The options with which a tool connects as the super user.</summary>
    public string Admin => $"--bootstrap-server 127.0.0.1:{_ports[":9092"]} --command-config secure/admin.properties";

    public async Task Start(string moreProperties = "", string javaOptions = "")
    {
        const string properties = "secure/node-1/server.properties";
        await Run("security init --nodes 127.0.0.1");
        var file = Path.Combine(Folder, properties);
        await File.WriteAllTextAsync(
            file,
            DefaultPort().Replace(await File.ReadAllTextAsync(file), port => $":{_ports[port.Value]}")
        );
        await File.AppendAllTextAsync(file, $"\nottla.registry.listener=https://127.0.0.1:0\n{moreProperties}\n");
        await Run($"storage format -t MkU3OEVBNTcwNTJENDM2Qk -c {properties}");
        _node = Launch($"start {properties}", javaOptions);
        _node.BeginOutputReadLine();
        _node.BeginErrorReadLine();
    }

    public async Task<string> Run(string arguments)
    {
        using var tool = Launch(arguments, "");
        var output = string.Concat(
            await Task.WhenAll(tool.StandardOutput.ReadToEndAsync(), tool.StandardError.ReadToEndAsync())
        );
        await tool.WaitForExitAsync();
        Assert.True(tool.ExitCode == 0, output);
        return output;
    }

    public void Dispose()
    {
        _node?.Kill();
        _node?.WaitForExit();
        _node?.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private Process Launch(string arguments, string javaOptions) =>
        Process.Start(
            new ProcessStartInfo(
                BuiltProgram.OttlaCommand[0],
                [.. BuiltProgram.OttlaCommand[1..], .. arguments.Split(' ')]
            )
            {
                WorkingDirectory = Folder,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["KAFKA_OPTS"] = javaOptions },
            }
        )!;

    [GeneratedRegex(":(9092|9093|8080)")]
    private static partial Regex DefaultPort();
}
