using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.Logging;
using Ottla.Broker;
using Ottla.Broker.Wiring;
using Ottla.Cli;
using Ottla.Log;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.Testing;

namespace Ottla.Tiering.Tests;

/// <summary>Embedded brokers that tier to a temporary directory, and a client for one topic.</summary>
internal sealed class TieredCluster : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _log = new();

    public string Root { get; } = Directory.CreateTempSubdirectory("remote-").FullName;

    public EmbeddedKafka Kafka { get; private set; } = null!;

    public TieredTopic Topic { get; private set; } = null!;

    public string Log => string.Join('\n', _log);

    public static async Task<TieredCluster> Start(int brokers = 1, params (string Name, string Value)[] configs)
    {
        var cluster = new TieredCluster();
        cluster.Kafka = await EmbeddedKafka.StartAsync(options =>
        {
            (options.Brokers, options.Timeout, options.UseTemporaryDirectory) = (brokers, TestWait.Timeout, true);
            (options.Output, options.OutputLevel) = (cluster._log.Enqueue, LogLevel.Information);
            foreach (var (name, value) in TieredTopic.BrokerConfigs)
                options.Config[name] = value;
            options.Config["rsm.config.storage.root"] = cluster.Root;
            foreach (var (name, value) in configs)
                options.Config[name] = value;
        });
        cluster.Topic = new(cluster.Kafka.BootstrapServers);
        return cluster;
    }

    /// <summary>The paths of the objects, in the order of their offsets.</summary>
    public string[] Objects(string pattern = "*") =>
        [.. Directory.GetFiles(Root, pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    /// <summary>Waits until a broker has the log of a partition.</summary>
    public async Task<PartitionLog> LogOf(int broker, TopicPartition partition) =>
        (
            await TestWait.Until(
                () =>
                    Task.FromResult(
                        RoleOf(Kafka.Brokers[broker - 1].Node.Server!).Replication.Partitions.Find(partition)?.Log
                    ),
                log => log is not null
            )
        )!;

    /// <summary>Returns the tool's output. If a status is given, the tool must exit with it.</summary>
    public async Task<string> RunTool(string verb, int? status, params string[] options)
    {
        using var output = new MemoryStream();
        using var errors = new MemoryStream();
        using var context = new CliContext(Stream.Null, output, errors)
        {
            Transport = Topic.Platform.Transport,
            Files = new OsFileSystem(),
            Time = TimeProvider.System,
            Random = Random.Shared,
            Program = new OsProgram(),
        };
        var actual = await Verbs.Find(verb)!.Run(["--bootstrap-server", Kafka.BootstrapServers, .. options], context);
        var text = Encoding.UTF8.GetString([.. output.ToArray(), .. errors.ToArray()]);
        Assert.True(status is null || actual == status, text);
        return text;
    }

    public async ValueTask DisposeAsync()
    {
        Topic.Dispose();
        await Kafka.DisposeAsync();
        Directory.Delete(Root, recursive: true);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_broker")]
    private static extern ref BrokerRole RoleOf(BrokerServer server);
}
