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
internal readonly record struct Cost(double BrokerCpu, double MachineCpu, double CompilerCpu)
{
    public static Cost operator -(Cost later, Cost earlier) =>
        new(
            later.BrokerCpu - earlier.BrokerCpu,
            later.MachineCpu - earlier.MachineCpu,
            later.CompilerCpu - earlier.CompilerCpu
        );
}

/// <summary>Nodes of Ottla or of Apache Kafka with default configs, in a temporary directory. It needs Linux.</summary>
internal sealed class MeasuredCluster : IAsyncDisposable
{
    private const int StartingBrokersMax = 4;

    /// <summary>User, nice, system, irq and softirq in /proc/stat.</summary>
    private static readonly int[] _busyColumns = [1, 2, 3, 6, 7];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ottla-compare-");
    private readonly List<NodeProcess> _nodes = [];
    private readonly List<NodeProcess> _controllers = [];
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

    /// <summary>
    /// The number of nodes that are only controllers, in addition to the brokers. With 0, every broker is a controller.
    /// </summary>
    public int DedicatedControllers { get; init; }

    /// <summary>The brokers are spread over this many racks. With 0, they have no rack.</summary>
    public int Racks { get; init; }

    /// <summary>Environment variables for all nodes.</summary>
    public (string Name, string Value)[] Variables { get; init; } = [];

    /// <summary>Whether Ottla's nodes have an HTTP listener, for <see cref="MetricsPages"/>.</summary>
    public bool ServesMetrics { get; init; }

    public List<Uri> MetricsPages { get; } = [];

    public int Count => _nodes.Count;

    public double StartMs { get; private set; }

    public long RssMib => Processes.Sum(process => process.RssMib);

    public long DiskReadMib =>
        _nodes.Sum(node =>
            Number(File.ReadLines($"/proc/{node.Running.Process.Id}/io").First(IsReadBytes).Split(' ')[1])
        ) >> 20;

    /// <summary>The brokers' processes.</summary>
    public IEnumerable<BrokerUnderLoad> Processes =>
        _nodes.Zip(Servers.Split(','), (node, address) => new BrokerUnderLoad(address, node.Running.Process.Id));

    /// <param name="ottla">Its executable; null for Apache Kafka.</param>
    public async Task Start(string? ottla, int count, params (string Name, string Value)[] overrides)
    {
        var ids = Enumerable.Range(1, count).ToList();
        var brokers = ids.ToDictionary(id => id, _ => $"127.0.0.1:{ReservedPort.Next()}");
        var voterIds = DedicatedControllers > 0 ? Enumerable.Range(count + 1, DedicatedControllers) : ids;
        var controllers = voterIds.ToDictionary(id => id, _ => $"127.0.0.1:{ReservedPort.Next()}");
        var voters = string.Join(',', controllers.Select(voter => $"{voter.Key}@{voter.Value}"));
        Servers = string.Join(',', brokers.Values);
        foreach (var id in ids.Union(voterIds))
        {
            List<(string Role, string Listener)> roles = [];
            var isBroker = brokers.TryGetValue(id, out var brokerAddress);
            if (isBroker)
                roles.Add(("broker", $"PLAINTEXT://{brokerAddress}"));
            if (controllers.TryGetValue(id, out var controllerAddress))
                roles.Add(("controller", $"CONTROLLER://{controllerAddress}"));

            var configs = new Dictionary<string, string>
            {
                ["node.id"] = $"{id}",
                ["process.roles"] = string.Join(',', roles.Select(role => role.Role)),
                ["listeners"] = string.Join(',', roles.Select(role => role.Listener)),
                ["controller.quorum.voters"] = voters,
                ["offsets.topic.replication.factor"] = $"{Math.Min(count, 3)}",
                ["min.insync.replicas"] = $"{Math.Min(count, 2)}",
            };
            if (isBroker && Racks > 0)
                configs["broker.rack"] = $"rack-{id % Racks}";
            if (isBroker && RoundTrip is { } roundTrip)
            {
                _delays.Add(new(IPEndPoint.Parse(brokers[id]), roundTrip / 2));
                configs["advertised.listeners"] = $"PLAINTEXT://{_delays[^1].Address}";
            }

            if (ServesMetrics)
            {
                var httpAddress = $"127.0.0.1:{ReservedPort.Next()}";
                configs["ottla.http.listener"] = httpAddress;
                MetricsPages.Add(new Uri($"http://{httpAddress}/metrics"));
            }

            foreach (var (name, value) in overrides)
                configs[name] = value;
            (isBroker ? _nodes : _controllers).Add(new(Path.Combine(_directory.FullName, $"{id}"), configs));
        }

        // Voters need each other to start. Other brokers start a few at a time, so that none times out on few cores.
        var waves =
            DedicatedControllers > 0
                ? _nodes.Chunk(StartingBrokersMax).Prepend([.. _controllers])
                :
                [
                    [.. _nodes],
                ];
        foreach (var wave in waves)
            await Task.WhenAll(wave.Select(StartNode));
        StartMs = _nodes[0].Running.Age.Elapsed.TotalMilliseconds;
        if (ottla is null && Used().CompilerCpu == 0)
            throw new InvalidOperationException(
                "Kafka's warm-up cannot be verified: no JIT compiler thread has run. Use a HotSpot JVM."
            );

        Task StartNode(NodeProcess node) =>
            ottla is null
                ? node.StartKafkaWith([], [JitCompilers.PermanentThreads, .. Variables])
                : node.StartOttla([ottla], Variables);
    }

    public ValueTask Kill(int id) => _nodes[id - 1].Kill();

    /// <summary>The cost includes writing everything to the disk, which the kernel would otherwise do later.</summary>
    public async Task<Cost> Measure(Action work)
    {
        await ChildProcess.Run("sync");
        var before = Used();
        work();
        await ChildProcess.Run("sync");
        return Used() - before;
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
        foreach (var node in _nodes.Concat(_controllers))
            await node.DisposeAsync();
        foreach (var delay in _delays)
            delay.Dispose();
        _directory.Delete(recursive: true);
    }

    private static bool IsReadBytes(string line) => line.StartsWith("read_bytes", StringComparison.Ordinal);

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>The CPU time since the start.</summary>
    public Cost Used()
    {
        var columns = File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var machine = _busyColumns.Sum(column => Number(columns[column])) / ProcessStat.ClockTicksPerSecond;
        var brokers = Processes.Sum(process => process.Cpu.TotalSeconds);
        var compilers = _nodes.Sum(node => JitCompilers.CpuSecondsOf(node.Running.Process.Id));
        return new(brokers - compilers, machine - compilers - Environment.CpuUsage.TotalTime.TotalSeconds, compilers);
    }
}
