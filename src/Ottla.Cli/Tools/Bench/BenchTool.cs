using System.Globalization;
using System.Text;
using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;

namespace Ottla.Cli.Tools.Bench;

/// <summary>
/// `ottla bench`: measures latency and throughput of any Kafka cluster on a topic of its own, and compares runs.
/// </summary>
internal sealed class BenchTool : OptionTool
{
    private const int DefaultReplicationFactorMax = 3;
    private const int SecondsMax = 86_400;

    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _property;
    private readonly Option _topicConfig;
    private readonly Option _workload;
    private readonly Option _rate;
    private readonly Option _recordSize;
    private readonly Option _partitions;
    private readonly Option _replicationFactor;
    private readonly Option _producers;
    private readonly Option _subscriptions;
    private readonly Option _duration;
    private readonly Option _warmup;
    private readonly Option _label;
    private readonly Option _json;
    private readonly Option _html;
    private readonly Option _compare;

    public BenchTool()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,..."
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the clients.");
        _property = Parser.Value(
            "command-property",
            "String: NAME=VALUE",
            "A client property. Repeatable. The defaults are acks=all and linger.ms=0."
        );
        _topicConfig = Parser.Value("topic-config", "String: NAME=VALUE", "A config of the topic. Repeatable.");
        _workload = Parser.Value(
            "workload",
            "String: name",
            $"One of {WorkloadNames}. The next options change it.",
            Workload.Presets[0].Name
        );
        _rate = Parser.Value(
            "rate",
            "Integer: records per second",
            "The fixed rate of all producers together; 0 finds the highest."
        );
        _recordSize = Parser.Value("record-size", "Integer: bytes", "The size of a value.");
        _partitions = Parser.Value("partitions", "Integer: count", "Number of partitions of the topic.");
        _replicationFactor = Parser.Value(
            "replication-factor",
            "Integer: count",
            "The topic's replication factor. The default is the number of brokers, up to 3."
        );
        _producers = Parser.Value("producers", "Integer: count", "Number of producers, each with its own connections.");
        _subscriptions = Parser.Value(
            "subscriptions",
            "Integer: count",
            "Number of consumers, each of which reads every record."
        );
        _duration = Parser.Value("duration", "Integer: seconds", "How long to measure.", "30");
        _warmup = Parser.Value("warmup", "Integer: seconds", "How long to run before measuring.", "10");
        _label = Parser.Value(
            "label",
            "String: name",
            "The run's name in reports. The default is the bootstrap server."
        );
        _json = Parser.Value("json", "String: file", "Save the result, for --compare.");
        _html = Parser.Value("html", "String: file", "Write a self-contained report with plots.");
        _compare = Parser.Value(
            "compare",
            "String: file",
            "Show a saved result as well. Repeatable. Without --bootstrap-server, nothing is measured."
        );
        AddOutputOption();
    }

    protected override bool IsOttlaOnly => true;

    protected override string Purpose =>
        "Measures publish and end-to-end latency at a fixed rate. Creates a topic and deletes it afterwards.";

    private static string WorkloadNames => string.Join(", ", Workload.Presets.Select(static preset => preset.Name));

    protected override bool UsesCluster(ParsedOptions options) => !options.Has(_compare);

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        // Only a comparison of saved results needs no cluster. --json saves a new measurement, so it needs one.
        if (!options.Has(_compare) || options.Has(_json))
            options.Require(_server);
        var runCount = options.All(_compare).Count + (options.Has(_server) ? 1 : 0);
        if (runCount > HtmlReport.RunsMax)
            throw new UsageException($"At most {HtmlReport.RunsMax} runs can be compared");
        List<BenchResult> results = [.. options.All(_compare).Select(path => BenchResult.Read(path, context))];
        // Check the output paths first, so that a long measurement is not lost to a mistyped directory.
        foreach (var path in options.All(_json).Concat(options.All(_html)))
        {
            if (!HasExistingDirectory(path, context))
                throw new ToolException($"Cannot write '{path}': its directory does not exist");
        }

        if (options.Has(_server))
            results.Add(await Measure(options, context));
        foreach (var result in results)
            Print(result, context);
        if (options.Text(_json) is { } json)
            Save(json, results[^1].ToJson() + "\n", context);
        if (options.Text(_html) is { } html)
            Save(html, HtmlReport.Render(results), context);
        // A new measurement is the last result. Failures in saved results do not affect the exit code.
        var hasFailedRecords = options.Has(_server) && results[^1].Failed > 0;
        return hasFailedRecords ? 1 : 0;
    }

    private static bool HasExistingDirectory(string path, CliContext context) =>
        path.Length > 0 && context.Files.DirectoryExists(Path.GetDirectoryName(Path.GetFullPath(path)) ?? path);

    private async Task<BenchResult> Measure(ParsedOptions options, CliContext context)
    {
        var servers = options.Text(_server)!;
        var workload = BuildWorkload(options);

        // These two options have defaults, so their values are never null.
        var warmup = IntInRange(options, _warmup, 0, SecondsMax)!.Value;
        var duration = IntInRange(options, _duration, 1, SecondsMax)!.Value;
        var clientProperties = BuildClientProperties(servers, options, context);
        Dictionary<string, string> configs = workload.FlushesEachRecord ? new() { ["flush.messages"] = "1" } : [];
        PropertyList.Add(configs, options.All(_topicConfig));

        using var admin = Clients.CreateAdmin(servers, clientProperties, context);
        var replicas = IntInRange(options, _replicationFactor, 1, short.MaxValue)
            ?? await DefaultReplicationFactor(admin, context);

        var topic = DefineTopic(workload, replicas, configs, context);
        var createResults = await admin.CreateTopics([topic], cancellation: context.Cancelled);
        createResults[0].ThrowIfFailed();
        var (producers, consumers) = (new List<Producer>(), new List<Consumer>());
        using var run = new BenchRun(workload, topic.Name, warmup, duration, context);
        try
        {
            while (producers.Count < workload.Producers)
                producers.Add(Clients.CreateProducer(clientProperties, context));
            while (consumers.Count < workload.ConsumerCount)
                consumers.Add(Clients.CreateConsumer(clientProperties, context));
            var result = await run.Run(options.Text(_label) ?? servers, producers, consumers);
            if (run.FirstSendFailure is { } failure)
                context.Warn($"records were refused: {Clients.FormatError(failure)}");
            return result with { Workload = result.Workload + DescribeSettings(replicas, clientProperties, configs) };
        }
        finally
        {
            await CleanUp(admin, topic.Name, [.. producers, .. consumers], context);
        }
    }

    private static NewTopic DefineTopic(
        Workload workload,
        int replicas,
        Dictionary<string, string> configs,
        CliContext context
    ) =>
        new($"ottla-bench-{context.Random.Next():x8}")
        {
            Partitions = workload.Partitions,
            ReplicationFactor = (short)replicas,
            Configs = configs.ToDictionary(config => config.Key, string? (config) => config.Value),
        };

    /// <summary>The settings that affect the result, as text to append to the description of the workload.</summary>
    private static string DescribeSettings(
        int replicas,
        Dictionary<string, string> clientProperties,
        Dictionary<string, string> configs
    )
    {
        var topicConfigs = string.Concat(configs.Select(static config => $", {config.Key}={config.Value}"));
        return $", replicas {replicas}, acks={clientProperties.GetValueOrDefault("acks", "all")}{topicConfigs}";
    }

    private Dictionary<string, string> BuildClientProperties(string servers, ParsedOptions options, CliContext context)
    {
        var properties = options.Text(_config) is { } file ? PropertyList.ReadFile(file, context) : [];
        PropertyList.Add(properties, options.All(_property));
        properties["bootstrap.servers"] = servers;
        properties.TryAdd("client.id", "ottla-bench");
        properties.TryAdd("linger.ms", "0");
        properties.TryAdd("batch.size", "131072");
        return properties;
    }

    private static async Task<int> DefaultReplicationFactor(AdminClient admin, CliContext context)
    {
        var cluster = await admin.Nodes.Describe(cancellation: context.Cancelled);
        return Math.Min(DefaultReplicationFactorMax, cluster.Nodes.Count);
    }

    private static async Task CleanUp(AdminClient admin, string topic, IAsyncDisposable[] clients, CliContext context)
    {
        await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask()));
        try
        {
            (await admin.DeleteTopics([topic]))[0].ThrowIfFailed();
        }
        catch (BrokerException failure)
        {
            context.Warn($"the topic {topic} was not deleted: {Clients.FormatError(failure)}");
        }
    }

    private Workload BuildWorkload(ParsedOptions options)
    {
        var preset = Workload.Presets.FirstOrDefault(preset => preset.Name == options.Text(_workload))
            ?? throw new UsageException($"--workload {options.Text(_workload)} is unknown; use one of {WorkloadNames}");
        return preset with
        {
            Rate = IntInRange(options, _rate, 0, 100_000_000) ?? preset.Rate,
            RecordBytes = IntInRange(options, _recordSize, BenchRun.DueTimestampBytes, 100 << 20) ?? preset.RecordBytes,
            Partitions = IntInRange(options, _partitions, 1, 100_000) ?? preset.Partitions,
            Producers = IntInRange(options, _producers, 1, 1_000) ?? preset.Producers,
            ConsumerCount = IntInRange(options, _subscriptions, 0, 1_000) ?? preset.ConsumerCount,
        };
    }

    private static int? IntInRange(ParsedOptions options, Option option, int min, int max)
    {
        if (options.Int(option) is not { } value)
            return null;
        if (value < min || value > max)
            throw new UsageException($"--{option.Name} must be from {min} to {max}");
        return value;
    }

    private static void Print(BenchResult result, CliContext context)
    {
        if (context.Format == OutputFormat.Json)
        {
            context.Out.WriteLine(result.ToJson());
            return;
        }

        context.Out.WriteLine($"{result.Label}, {result.Workload}");
        context.Out.WriteLine(
            FormattableString.Invariant($"{result.RecordsPerSecond:N0} records/s, {result.Failed:N0} failed")
        );
        PrintRow("Latency, ms", ["mean", .. LatencyResult.MainPercents.Select(LatencyResult.NameOf)]);
        PrintLatency("Publish", result.Publish);
        PrintLatency("End to end", result.EndToEnd);

        void PrintLatency(string name, LatencyResult latency)
        {
            if (latency.Records <= 0)
                return;
            var values = LatencyResult.MainPercents.Select(latency.At).Prepend(latency.Mean);
            PrintRow(name, [.. values.Select(static ms => ms.ToString("F2", CultureInfo.InvariantCulture))]);
        }

        void PrintRow(string name, string[] cells) =>
            context.Out.WriteLine($"{name, -12}{string.Concat(cells.Select(static cell => $" {cell, 9}"))}");
    }

    private static void Save(string path, string text, CliContext context)
    {
        try
        {
            context.Files.Replace(Path.GetFullPath(path), Encoding.UTF8.GetBytes(text));
        }
        catch (IOException failure)
        {
            throw new ToolException($"Cannot write {path}: {failure.Message}");
        }
    }
}
