using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using Ottla.Bench.Brokers;
using Ottla.Runtime.Platform;
using Ottla.TestSupport;
using Ottla.TestSupport.Processes;

namespace Ottla.Bench.Comparing;

/// <summary>The CPU time of a workload, in seconds.</summary>
/// <param name="MachineCpu">The time of all processes and kernel threads, except the load generator.</param>
/// <param name="CompilerCpu">
/// The time of the JIT compilers. The other two values exclude it, because a long-running JVM hardly compiles.
/// </param>
internal readonly record struct Cost(double BrokerCpu, double MachineCpu, double CompilerCpu);

/// <summary>Nodes of Ottla or of Apache Kafka with default configs, in a temporary directory. It needs Linux.</summary>
internal sealed class MeasuredCluster : IAsyncDisposable
{
    /// <summary>User, nice, system, irq and softirq in /proc/stat.</summary>
    private static readonly int[] _busyColumns = [1, 2, 3, 6, 7];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ottla-compare-");
    private readonly List<NodeProcess> _nodes = [];
    private readonly List<DelayLine> _delays = [];
    private readonly Lazy<Task> _removal;
    private readonly PosixSignalRegistration[] _interruptions;

    /// <summary>An interrupted benchmark must not leave brokers and gigabytes of data behind.</summary>
    public MeasuredCluster()
    {
        _removal = new(Remove);
        PosixSignal[] signals = [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP];
        _interruptions =
        [
            .. signals.Select(signal => PosixSignalRegistration.Create(signal, _ => _removal.Value.Wait())),
        ];
    }

    public string Servers { get; private set; } = "";

    /// <summary>
    /// The delay between any two brokers, and between a client and a broker; null for plain loopback.
    /// </summary>
    public TimeSpan? RoundTrip { get; init; }

    public int Count => _nodes.Count;

    public double StartMs { get; private set; }

    public long RssMib => Processes.Sum(process => process.RssMib);

    public long DiskReadMib =>
        _nodes.Sum(node =>
            Number(File.ReadLines($"/proc/{node.Running.Process.Id}/io").First(IsReadBytes).Split(' ')[1])
        ) >> 20;

    private IEnumerable<BrokerUnderLoad> Processes =>
        _nodes.Select(node => new BrokerUnderLoad(Servers, node.Running.Process.Id));

    /// <param name="ottla">Its executable; null for Apache Kafka.</param>
    public async Task Start(string? ottla, int count, params (string Name, string Value)[] overrides)
    {
        var ids = Enumerable.Range(1, count).ToList();
        var brokers = ids.ToDictionary(id => id, _ => $"127.0.0.1:{ReservedPort.Next()}");
        var controllers = ids.ToDictionary(id => id, _ => $"127.0.0.1:{ReservedPort.Next()}");
        Servers = string.Join(',', brokers.Values);
        foreach (var id in ids)
        {
            var configs = new Dictionary<string, string>
            {
                ["node.id"] = $"{id}",
                ["process.roles"] = "broker,controller",
                ["listeners"] = $"PLAINTEXT://{brokers[id]},CONTROLLER://{controllers[id]}",
                ["controller.quorum.voters"] = string.Join(',', ids.Select(voter => $"{voter}@{controllers[voter]}")),
                ["offsets.topic.replication.factor"] = $"{count}",
                ["min.insync.replicas"] = $"{Math.Min(count, 2)}",
            };
            if (RoundTrip is { } roundTrip)
            {
                _delays.Add(new(IPEndPoint.Parse(brokers[id]), roundTrip / 2));
                configs["advertised.listeners"] = $"PLAINTEXT://{_delays[^1].Address}";
            }

            foreach (var (name, value) in overrides)
                configs[name] = value;
            _nodes.Add(new(Path.Combine(_directory.FullName, $"{id}"), configs));
        }

        await Task.WhenAll(
            _nodes.Select(node =>
                ottla is null ? node.StartKafkaWith([], JitCompilers.PermanentThreads) : node.StartOttla([ottla])
            )
        );
        StartMs = _nodes[0].Running.Age.Elapsed.TotalMilliseconds;
        if (ottla is null && Used().CompilerCpu == 0)
            throw new InvalidOperationException(
                "Kafka's warm-up cannot be verified: no JIT compiler thread has run. Use a HotSpot JVM."
            );
    }

    public ValueTask Kill(int id) => _nodes[id - 1].Kill();

    /// <summary>The cost includes writing everything to the disk, which the kernel would otherwise do later.</summary>
    public async Task<Cost> Measure(Action work)
    {
        await ChildProcess.Run("sync");
        var before = Used();
        work();
        await ChildProcess.Run("sync");
        var after = Used();
        return new(
            after.BrokerCpu - before.BrokerCpu,
            after.MachineCpu - before.MachineCpu,
            after.CompilerCpu - before.CompilerCpu
        );
    }

    /// <summary>Removes a topic's records from the page cache, so that the next consumer reads from the disk.</summary>
    public async Task Evict(string topic)
    {
        await ChildProcess.Run("sync");
        var partitions = _nodes.SelectMany(node => Directory.GetDirectories(node.DataDirectory, $"{topic}-*"));
        foreach (var path in partitions.SelectMany(partition => Directory.GetFiles(partition, "*.log")))
        {
            using var segment = File.OpenHandle(path);
            PageCacheCalls.EvictCleanPages(segment, 0, RandomAccess.GetLength(segment));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _removal.Value;
        foreach (var interruption in _interruptions)
            interruption.Dispose();
    }

    private async Task Remove()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
        foreach (var delay in _delays)
            delay.Dispose();
        _directory.Delete(recursive: true);
    }

    private static bool IsReadBytes(string line) => line.StartsWith("read_bytes", StringComparison.Ordinal);

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private Cost Used()
    {
        var columns = File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var machine = _busyColumns.Sum(column => Number(columns[column])) / ProcessStat.ClockTicksPerSecond;
        var brokers = Processes.Sum(process => process.Cpu.TotalSeconds);
        var compilers = _nodes.Sum(node => JitCompilers.CpuSecondsOf(node.Running.Process.Id));
        return new(brokers - compilers, machine - compilers - Environment.CpuUsage.TotalTime.TotalSeconds, compilers);
    }
}
