using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.ClusterAdmin;

/// <summary>`ottla leader-election` triggers preferred or unclean leader elections.</summary>
internal sealed class LeaderElection : OptionTool
{
    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _deprecatedConfig;
    private readonly Option _electionType;
    private readonly Option _topic;
    private readonly Option _partition;
    private readonly Option _allPartitions;
    private readonly Option _jsonFile;

    public LeaderElection()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: host:port",
            "The brokers to bootstrap from, as HOST:PORT,..."
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the admin client.");
        _deprecatedConfig = Parser.Value("admin.config", "String: config file", "Deprecated: use --command-config.");
        _electionType = Parser.Value(
            "election-type",
            "[PREFERRED,UNCLEAN]: election type",
            "preferred: the first replica of each partition, if it is in sync. unclean: any live replica, if there is no leader; records may be lost."
        );
        _topic = Parser.Value("topic", "String: topic name", "The topic. Requires --partition.");
        _partition = Parser.Value("partition", "Integer: partition id", "The partition of --topic.");
        _allPartitions = Parser.Flag("all-topic-partitions", "All partitions of all topics.");
        _jsonFile = Parser.Value(
            "path-to-json-file",
            "String: Path to JSON file",
            "JSON file with the partitions: {\"partitions\": [{\"topic\": \"foo\", \"partition\": 1}]}"
        );
    }

    protected override string Purpose => "This tool attempts to elect a new leader for a set of topic partitions.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        ValidateOptions(options);
        var type = ParseElectionType(options.Text(_electionType)!);
        var config = Deprecated.Choose(options, _config, _deprecatedConfig, context.Out);
        var partitions = SelectPartitions(options, context);
        using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(config), context);
        try
        {
            return PrintResults(await admin.Replicas.ElectLeaders(type, partitions, context.Cancelled), type, context);
        }
        catch (BrokerException failure)
        {
            context.Error.WriteLine(Failures.FormatWithExceptionName(failure));
            return 1;
        }
    }

    private void ValidateOptions(ParsedOptions options)
    {
        var missing = new[] { _server, _electionType }.Where(o => !options.Has(o)).Select(o => o.Name).ToList();
        if (options.Has(_topic) && !options.Has(_partition))
            missing.Add(_partition.Name);
        if (missing.Count > 0)
            throw new ToolException($"Missing required option(s): {string.Join(", ", missing)}");

        if (new[] { _topic, _allPartitions, _jsonFile }.Count(options.Has) != 1)
            throw new ToolException(
                "One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file"
            );
        if (options.Has(_partition) && !options.Has(_topic))
            throw new ToolException("Option partition is only allowed if topic is used");
    }

    private ElectionType ParseElectionType(string text) =>
        text.ToLowerInvariant() switch
        {
            "preferred" => ElectionType.Preferred,
            "unclean" => ElectionType.Unclean,
            _ => throw new OptionException(
                $"Cannot parse argument '{text}' of option {_electionType.Name}: it is not one of PREFERRED, UNCLEAN"
            ),
        };

    /// <summary>The selected partitions, or null for all partitions of all topics.</summary>
    private HashSet<TopicPartition>? SelectPartitions(ParsedOptions options, CliContext context)
    {
        if (options.Has(_allPartitions))
            return null;
        if (options.Text(_topic) is { } topic)
            return [new TopicPartition(topic, options.Int(_partition)!.Value)];
        var partitions = new HashSet<TopicPartition>();
        var root = JsonInput.Read(options.Text(_jsonFile)!, context);
        foreach (var entry in JsonInput.List(root, "partitions"))
        {
            var partition = new TopicPartition(JsonInput.Text(entry, "topic"), JsonInput.Int(entry, "partition"));
            if (!partitions.Add(partition))
                throw entry.Error($"Replica election data contains duplicate partitions: {partition}");
        }

        return partitions.Count > 0 ? partitions : throw root.Error("Partitions list is empty");
    }

    /// <summary>Prints the results and returns the exit status.</summary>
    private static int PrintResults(
        IReadOnlyDictionary<TopicPartition, Result> results,
        ElectionType type,
        CliContext context
    )
    {
        var name = type.ToString().ToUpperInvariant();
        var failed = results.Where(r => r.Value.Error is not (ErrorCode.None or ErrorCode.ElectionNotNeeded)).ToList();
        PrintPartitionsWithResult($"Successfully completed leader election ({name}) for partitions", ErrorCode.None);
        PrintPartitionsWithResult("Valid replica already elected for partitions", ErrorCode.ElectionNotNeeded);
        foreach (var (partition, result) in failed)
            context.Out.WriteLine(
                $"Error completing leader election ({name}) for partition: {partition}: {Failures.FormatWithExceptionName(result.Error, result.Message)}"
            );
        if (failed.Count == 0)
            return 0;
        context.Error.WriteLine($"{failed.Count} replica(s) could not be elected");
        return 1;

        void PrintPartitionsWithResult(string prefix, ErrorCode error)
        {
            var names = results.Where(r => r.Value.Error == error).Select(r => r.Key.ToString()).ToList();
            if (names.Count > 0)
                context.Out.WriteLine($"{prefix} {string.Join(", ", names)}");
        }
    }
}
