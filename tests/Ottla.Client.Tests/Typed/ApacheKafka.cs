using System.Collections.Concurrent;
using System.Diagnostics;
using Ottla.Testing;

namespace Ottla.Client.Tests.Typed;

/// <summary>One node of Apache Kafka as a child process.</summary>
/// <remarks>Needs Java, and Kafka at `KAFKA_HOME` or at `../shared/peers/kafka` beside the checkout.</remarks>
public sealed class ApacheKafka : ITestCluster
{
    private static readonly string Home = Environment.GetEnvironmentVariable("KAFKA_HOME")
        ?? Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../../../shared/peers/kafka"));

    private readonly ClusterNetwork _ports = new();
    private readonly ConcurrentQueue<string> _output = new();
    private string? _directory;
    private string? _address;
    private Process? _server;

    public string BootstrapServers
    {
        get
        {
            Assert.SkipWhen(_address is null, $"KAFKA_HOME names no Apache Kafka, and there is none at {Home}");
            return _address;
        }
    }

    private string Properties => Path.Combine(_directory!, "server.properties");

    public async ValueTask InitializeAsync()
    {
        if (!File.Exists(Path.Combine(Home, "bin/kafka-storage.sh")))
            return;
        var (port, controller) = (_ports.ReservePort(1), _ports.ReservePort(1));
        _directory = Directory.CreateTempSubdirectory("kafka-").FullName;
        await File.WriteAllTextAsync(
            Properties,
            $"""
            process.roles=broker,controller
            node.id=1
            listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
            controller.listener.names=CONTROLLER
            controller.quorum.voters=1@127.0.0.1:{controller}
            log.dirs={_directory}/data
            broker.session.timeout.ms=3000
            broker.heartbeat.interval.ms=300
            group.initial.rebalance.delay.ms=0
            group.consumer.heartbeat.interval.ms=200
            group.consumer.min.heartbeat.interval.ms=200
            group.share.heartbeat.interval.ms=200
            group.share.min.heartbeat.interval.ms=200
            offsets.topic.num.partitions=1
            offsets.topic.replication.factor=1
            transaction.state.log.num.partitions=1
            transaction.state.log.replication.factor=1
            transaction.state.log.min.isr=1
            share.coordinator.state.topic.num.partitions=1
            share.coordinator.state.topic.replication.factor=1
            share.coordinator.state.topic.min.isr=1
            """
        );
        using (var format = Run("kafka-storage.sh", "format", "-t", "abcdefghijklmnopqrstuA", "-c", Properties))
            await format.WaitForExitAsync();
        await Start();
        _address = $"127.0.0.1:{port}";
    }

    public async Task KillAndRestartLeader(string topic)
    {
        await Kill();
        await Start();
    }

    public async ValueTask DisposeAsync()
    {
        await Kill();
        _ports.Dispose();
        if (_directory is not null)
            Directory.Delete(_directory, recursive: true);
    }

    private async Task Start()
    {
        _output.Clear();
        _server = Run("kafka-server-start.sh", Properties);
        await TestWait.Until(
            () => Task.FromResult(_server.HasExited || _output.Any(IsStarted)),
            isDone => isDone,
            "Kafka has started",
            3 * TestWait.Timeout
        );
        Assert.True(_output.Any(IsStarted), string.Join('\n', _output.TakeLast(30)));

        static bool IsStarted(string line) => line.Contains("Kafka Server started");
    }

    private async Task Kill()
    {
        using var server = _server;
        _server = null;
        server?.Kill(entireProcessTree: true);
        if (server is not null)
            await server.WaitForExitAsync();
    }

    private Process Run(string script, params string[] arguments)
    {
        // The scripts may be links to a single launcher that takes the script name as an argument.
        string[] command = File.Exists(Path.Combine(Home, "bin/run"))
            ? [$"{Home}/bin/run", script]
            : [$"{Home}/bin/{script}"];
        var process = Process.Start(
            new ProcessStartInfo("bash", [.. command, .. arguments])
            {
                WorkingDirectory = _directory,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                // The JVM's optimizing compiler would use more CPU time than the tests.
                Environment = { ["KAFKA_OPTS"] = "-XX:TieredStopAtLevel=1", ["KAFKA_HEAP_OPTS"] = "-Xmx512m" },
            }
        )!;
        process.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }
}
