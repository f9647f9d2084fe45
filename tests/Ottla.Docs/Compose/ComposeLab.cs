using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Ottla.TestSupport.Processes;

namespace Ottla.Docs.Compose;

/// <summary>The services of a compose file, on this machine's network.</summary>
/// <remarks>
/// All services share one address, so each container port is replaced with a free port wherever it appears.
/// </remarks>
internal sealed partial class ComposeLab : IDisposable
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(60);

    private readonly Dictionary<(string Service, int Port), int> _ports = [];
    private readonly Dictionary<string, (Process Process, StringBuilder Printed)> _up = [];
    private readonly List<Service> _services;
    private readonly Containers _containers;

    /// <param name="path">The compose file.</param>
    /// <param name="image">Null to run local processes instead of containers.</param>
    public ComposeLab(string path, string? image = null)
    {
        _services = ComposeFile.Read(path);
        _containers = image is null ? new LocalProcesses() : new ImageContainers(image, Path.GetDirectoryName(path)!);
    }

    /// <summary>Those that run a node.</summary>
    public IReadOnlyList<Service> Nodes =>
        [.. _services.Where(static service => service is { IsKafka: true, IsNode: true })];

    /// <summary>Those that run tools of the image.</summary>
    public IReadOnlyList<Service> Others =>
        [.. _services.Where(static service => service is { IsKafka: true, IsNode: false })];

    /// <summary>`docker compose start SERVICE`.</summary>
    public void Start(Service service)
    {
        var start = _containers.Run(
            service,
            (service.Command ?? _containers.NodeCommand).Select(word => Here(service, word, isSeenFromOutside: false)),
            VariablesOf(service)
        );
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        var process = Process.Start(start)!;
        var printed = new StringBuilder();
        process.OutputDataReceived += Keep;
        process.ErrorDataReceived += Keep;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        _up[service.Name] = (process, printed);

        void Keep(object sender, DataReceivedEventArgs line)
        {
            lock (printed)
                printed.Append(line.Data).Append('\n');
        }
    }

    /// <summary>`docker compose stop SERVICE`: SIGTERM, and how long it took.</summary>
    public TimeSpan Stop(Service service)
    {
        _up.Remove(service.Name, out var running);
        using var process = running.Process;
        var since = Stopwatch.StartNew();
        // A shell would leave its child processes running.
        if (!service.IsNode)
            process.Kill(entireProcessTree: true);
        else if (!process.HasExited)
            ChildProcess.Signal(InnermostOf(process.Id));
        if (!process.WaitForExit(WaitLimit))
            process.Kill(entireProcessTree: true);
        return since.Elapsed;
    }

    /// <summary>`depends_on` with `service_healthy`: the health check of the file, or else the image's.</summary>
    public async Task Healthy(Service service)
    {
        for (var since = Stopwatch.StartNew(); ; )
        {
            var command = (service.Health ?? _containers.HealthCommand).Select(word =>
                Here(service, word, isSeenFromOutside: false)
            );
            var (status, printed) = await Run(service, command);
            if (status == 0)
                return;
            if (since.Elapsed > WaitLimit)
                Assert.Fail($"{service.Name} is not healthy: {status}\n{printed}\nIts log:\n{Logs(service)}");
            await Task.Delay(200);
        }
    }

    /// <summary>`depends_on` with `service_completed_successfully`.</summary>
    public async Task Ended(Service service)
    {
        await _up[service.Name].Process.WaitForExitAsync().WaitAsync(WaitLimit);
        Assert.True(_up[service.Name].Process.ExitCode == 0, Logs(service));
    }

    /// <summary>`docker compose logs SERVICE`.</summary>
    public string Logs(Service service)
    {
        var printed = _up[service.Name].Printed;
        lock (printed)
            return printed.ToString();
    }

    /// <summary>`docker compose exec SERVICE bash -c COMMAND`, again until it prints what is awaited.</summary>
    public async Task<string> Exec(Service service, string command, string awaited = "")
    {
        var since = Stopwatch.StartNew();
        while (true)
        {
            var (_, printed) = await Run(
                service,
                ["bash", "-c", $"{{ {Here(service, command, isSeenFromOutside: false)}\n}} 2>&1"]
            );
            if (Regex.IsMatch(printed, awaited))
                return printed;
            if (since.Elapsed > WaitLimit)
                Assert.Fail(
                    $"{service.Name}$ {command}\nprinted\n{printed}\nand not {awaited}. Its log:\n{Logs(service)}"
                );
            await Task.Delay(200);
        }
    }

    public void Dispose()
    {
        foreach (var service in _services.Where(service => _up.ContainsKey(service.Name)).Reverse())
            Stop(service);
        _containers.Dispose();
    }

    /// <summary>Finds the node's process below the container runtime and its shell.</summary>
    private static int InnermostOf(int process)
    {
        var children = Directory
            .EnumerateDirectories($"/proc/{process}/task")
            .SelectMany(static thread => File.ReadAllText(thread + "/children").Split(' '))
            .Where(static id => id != "");
        return children.FirstOrDefault() is { } child
            ? InnermostOf(int.Parse(child, CultureInfo.InvariantCulture))
            : process;
    }

    private Dictionary<string, string> VariablesOf(Service service) =>
        service.Environment.ToDictionary(
            static variable => variable.Key,
            variable =>
                Here(service, variable.Value, variable.Key.EndsWith("ADVERTISED_LISTENERS", StringComparison.Ordinal))
        );

    private async Task<(int Status, string Printed)> Run(Service service, IEnumerable<string> command)
    {
        var start = _containers.Run(service, command, VariablesOf(service));
        start.RedirectStandardOutput = start.RedirectStandardInput = true;
        using var process = Process.Start(start)!;
        process.StandardInput.Close();
        var printed = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, printed);
    }

    /// <param name="isSeenFromOutside">
    /// `localhost` is the machine, where a container's port may have another number.
    /// </param>
    private string Here(Service service, string text, bool isSeenFromOutside) =>
        Address()
            .Replace(text, address =>
            {
                var (host, port) = (
                    address.Groups[1].Value,
                    int.Parse(address.Groups[3].ValueSpan, CultureInfo.InvariantCulture)
                );
                // This is an unknown service, or no address at all.
                if (host is not ("" or "0.0.0.0" or "localhost") && !_services.Exists(other => other.Host == host))
                    return address.Value;
                var (to, name) = (service, "127.0.0.1");
                if (host is "" or "0.0.0.0")
                    name = host;
                else if (host != "localhost")
                    to = _services.Single(other => other.Host == host);
                else if (isSeenFromOutside)
                    (to, port) = _services
                        .Where(other => other.Ports.ContainsKey(port))
                        .Select(other => (other, other.Ports[port]))
                        .Single();
                if (!_ports.TryGetValue((to.Name, port), out var free))
                    _ports[(to.Name, port)] = free = FreePort.Next();
                return $"{name}{address.Groups[2].Value}{free.ToString(CultureInfo.InvariantCulture)}";
            });

    // Matches a host and a port, which nc separates by a space, or a port alone after the // of a listener.
    [GeneratedRegex(@"(?<![\w.:-])((?<=//)|[A-Za-z][\w.-]*|0\.0\.0\.0)([: ])(\d{4,5})\b")]
    private static partial Regex Address();
}
