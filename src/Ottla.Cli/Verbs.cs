using Ottla.Cli.Completion;
using Ottla.Cli.Terminal;
using Ottla.Cli.Tools.Acls;
using Ottla.Cli.Tools.Backups;
using Ottla.Cli.Tools.Bench;
using Ottla.Cli.Tools.Checkup;
using Ottla.Cli.Tools.ClusterAdmin;
using Ottla.Cli.Tools.Comparing;
using Ottla.Cli.Tools.Configs;
using Ottla.Cli.Tools.Consuming;
using Ottla.Cli.Tools.Groups;
using Ottla.Cli.Tools.History;
using Ottla.Cli.Tools.LocalNode;
using Ottla.Cli.Tools.Migration;
using Ottla.Cli.Tools.Monitoring;
using Ottla.Cli.Tools.Moves;
using Ottla.Cli.Tools.Performance;
using Ottla.Cli.Tools.Producing;
using Ottla.Cli.Tools.Rebalancing;
using Ottla.Cli.Tools.RecordSets;
using Ottla.Cli.Tools.RemoteStorage;
using Ottla.Cli.Tools.Scrubbing;
using Ottla.Cli.Tools.Securing;
using Ottla.Cli.Tools.Shares;
using Ottla.Cli.Tools.Shell;
using Ottla.Cli.Tools.TopicAdmin;
using Ottla.Cli.Tools.Verifiable;
using Ottla.Runtime.Text;

namespace Ottla.Cli;

/// <summary>
/// The catalog of verbs, which are the subcommands of `ottla`, grouped by task as in `ottla --help`. A tool's code is
/// loaded only when it runs.
/// </summary>
public static class Verbs
{
    /// <summary>
    /// Each verb has a name, a help text and a factory for its tool. A verb whose factory is null is run by the
    /// executable itself.
    /// </summary>
    private static readonly VerbGroup[] _groups =
    [
        new(
            "Run nodes",
            [
                new(
                    "start",
                    "run a node: ottla start [FILE.properties] [--override KEY=VALUE]...",
                    Create: null,
                    IsOttlaOnly: true
                ),
                new(
                    "server-start",
                    "run a node with the arguments of kafka-server-start.sh, including -daemon",
                    Create: null
                ),
                new("server-stop", "stop the nodes on this machine gracefully", static () => new ServerStop()),
                new(
                    "migration-check",
                    "report what a move from Apache Kafka would refuse, lose or change",
                    static () => new MigrationCheck(),
                    IsOttlaOnly: true
                ),
                new("storage", "format or inspect a node's log directories", static () => new Storage()),
                new(
                    "security",
                    "create certificates, an admin user and properties: ottla security init",
                    static () => new SecurityTool(),
                    IsOttlaOnly: true
                ),
                new("lab", "run a local cluster and simulate failures: ottla lab 3", Create: null, IsOttlaOnly: true),
                new("console", "serve the web console for any Kafka cluster", Create: null, IsOttlaOnly: true),
            ]
        ),
        new(
            "Produce and consume",
            [
                new("topics", "create, list, describe, alter and delete topics", static () => new Topics()),
                new("console-producer", "send each line of standard input as a record", static () =>
                    new ConsoleProducer()
                ),
                new("console-consumer", "print the records of topics", static () => new ConsoleConsumer()),
                new("console-share-consumer", "consume and print records in a share group", static () =>
                    new ConsoleShareConsumer()
                ),
                new(
                    "records",
                    "find, export, import, copy and erase records",
                    static () => new RecordsTool(),
                    IsOttlaOnly: true
                ),
                new("get-offsets", "print the first, last or other offsets of partitions", static () =>
                    new GetOffsets()
                ),
                new("delete-records", "delete the records before given offsets", static () => new DeleteRecords()),
            ]
        ),
        new(
            "Groups and transactions",
            [
                new("consumer-groups", "list, describe, reset and delete consumer groups", static () =>
                    new ConsumerGroups()
                ),
                new("groups", "list groups of all types", static () => new GroupsTool()),
                new("share-groups", "list, describe, reset and delete share groups", static () => new ShareGroups()),
                new(
                    "dead-letters",
                    "check a group's dead-letter topic and send letters back",
                    static () => new DeadLettersTool(),
                    IsOttlaOnly: true
                ),
                new("streams-groups", "list, describe, reset and delete Kafka Streams groups", static () =>
                    new StreamsGroups()
                ),
                new(
                    "streams-application-reset",
                    "reset a Kafka Streams application to reprocess its input",
                    static () => new StreamsApplicationReset()
                ),
                new("transactions", "describe transactions, find and abort hanging ones", static () =>
                    new Transactions()
                ),
            ]
        ),
        new(
            "Configure a cluster",
            [
                new("configs", "show and change quotas and topic, broker and group configs", static () =>
                    new ConfigsTool()
                ),
                new("features", "show, upgrade and downgrade feature levels", static () => new FeaturesTool()),
                new("acls", "list, add and remove access control lists", static () => new AclsTool()),
                new("delegation-tokens", "create, renew, expire and list delegation tokens", static () =>
                    new DelegationTokens()
                ),
                new("client-metrics", "manage client metrics subscriptions", static () => new ClientMetrics()),
            ]
        ),
        new(
            "Operate a cluster",
            [
                new(
                    "doctor",
                    "diagnose problems with a cluster or the connection to it",
                    static () => new Doctor(),
                    IsOttlaOnly: true
                ),
                new(
                    "backup",
                    "save topics, groups and schemas to a directory or bucket",
                    static () => new BackupTool(),
                    IsOttlaOnly: true
                ),
                new(
                    "restore",
                    "restore a backup with the original offsets",
                    static () => new RestoreTool(),
                    IsOttlaOnly: true
                ),
                new("cluster", "list nodes, check that one is safe to stop, unregister a broker", static () =>
                    new ClusterTool()
                ),
                new(
                    "clients",
                    "list connections and the topics that they write and read",
                    static () => new ClientsTool(),
                    IsOttlaOnly: true
                ),
                new(
                    "history",
                    "show who changed what, and past lag, sizes and rates",
                    static () => new HistoryTool(),
                    IsOttlaOnly: true
                ),
                new("broker-api-versions", "print the API versions that brokers support", static () =>
                    new BrokerApiVersions()
                ),
                new("metadata-quorum", "describe the metadata quorum, add and remove controllers", static () =>
                    new MetadataQuorum()
                ),
                new("leader-election", "run a preferred or unclean leader election", static () => new LeaderElection()),
                new(
                    "mirror",
                    "copy another cluster with the same offsets",
                    static () => new Tools.Mirrors.MirrorTool(),
                    IsOttlaOnly: true
                ),
                new(
                    "rebalance",
                    "even out replicas, leaders and bytes, or drain a broker",
                    static () => new RebalanceTool(),
                    IsOttlaOnly: true
                ),
                new("reassign-partitions", "start, verify and cancel partition reassignments", static () =>
                    new ReassignPartitions()
                ),
                new("log-dirs", "print the replicas in each log directory", static () => new LogDirs()),
                new("replica-verification", "compare the replicas of partitions and report their lag", static () =>
                    new ReplicaVerification()
                ),
                new(
                    "compare-replicas",
                    "find replicas of compacted topics that differ",
                    static () => new CompareReplicas(),
                    IsOttlaOnly: true
                ),
                new(
                    "scrub",
                    "check all replicas on their disks, and repair damage",
                    static () => new Scrub(),
                    IsOttlaOnly: true
                ),
                new(
                    "remote-metadata",
                    "check tiered storage's metadata, and rebuild it from the store",
                    static () => new RemoteMetadataTool(),
                    IsOttlaOnly: true
                ),
                new("jmx", "print a node's metrics by MBean name", static () => new Jmx()),
            ]
        ),
        new(
            "Measure and test",
            [
                new(
                    "bench",
                    "measure latency percentiles at a fixed rate, with an HTML report",
                    static () => new BenchTool(),
                    IsOttlaOnly: true
                ),
                new("producer-perf-test", "measure producer throughput and latency", static () =>
                    new ProducerPerfTest()
                ),
                new("consumer-perf-test", "measure consumer throughput", static () => new ConsumerPerfTest()),
                new("share-consumer-perf-test", "measure share consumer throughput", static () =>
                    new ShareConsumerPerfTest()
                ),
                new("e2e-latency", "measure end-to-end latency from producer to consumer", static () =>
                    new EndToEndLatency()
                ),
                new("verifiable-producer", "produce numbers and report each result as JSON", static () =>
                    new VerifiableProducer()
                ),
                new("verifiable-consumer", "consume in a group and report events as JSON", static () =>
                    new VerifiableConsumer()
                ),
                new("verifiable-share-consumer", "consume in a share group and report events as JSON", static () =>
                    new VerifiableShareConsumer()
                ),
            ]
        ),
        new(
            "Inspect files",
            [
                new("dump-log", "print the contents of segment, index and snapshot files", static () => new DumpLog()),
                new("metadata-shell", "browse a cluster metadata snapshot", static () => new MetadataShell()),
            ]
        ),
        new(
            "Set up this machine",
            [
                new(
                    "completion",
                    "print a shell completion script",
                    static () => new CompletionScripts(OfKafka),
                    IsOttlaOnly: true
                ),
                new(
                    "tools",
                    "create links named after Kafka's tools: ottla tools link DIR",
                    static () => new ToolLinks(NamesOfKafka),
                    IsOttlaOnly: true
                ),
            ]
        ),
    ];

    /// <summary>The version of this program.</summary>
    public static string Version => ProgramVersion.Text;

    /// <summary>The names of the verbs that are tools of Apache Kafka: `topics` for `kafka-topics.sh`.</summary>
    public static IEnumerable<string> OfKafka => All.Where(verb => !verb.IsOttlaOnly).Select(verb => verb.Name);

    /// <summary>The names of all verbs.</summary>
    public static IEnumerable<string> Names => All.Select(verb => verb.Name);

    private static IEnumerable<Verb> All => _groups.SelectMany(group => group.Verbs);

    /// <summary>
    /// The file names of Apache Kafka's tools. They end with `.sh` in Kafka's own archive, but not in other
    /// distributions.
    /// </summary>
    public static IEnumerable<string> NamesOfKafka =>
        OfKafka.SelectMany(verb => new[] { $"kafka-{verb}.sh", $"kafka-{verb}" });

    /// <summary>
    /// Creates the tool with this name. Returns null if the name is unknown, or if the executable runs that verb
    /// itself.
    /// </summary>
    public static IVerb? Find(string name)
    {
        // The shell completion scripts call this verb, which the help does not list.
        if (name == "complete")
            return new Complete(Names, Find, CalledBy);
        return All.FirstOrDefault(verb => verb.Name == name)?.Create?.Invoke();
    }

    /// <summary>
    /// Returns the verb for the path of one of Kafka's tools, such as `bin/kafka-topics.sh`, or null for any other
    /// path.
    /// </summary>
    public static string? CalledBy(string program)
    {
        const string Prefix = "kafka-";
        const string ScriptSuffix = ".sh";
        var name = Path.GetFileName(program);
        if (!name.StartsWith(Prefix, StringComparison.Ordinal))
            return null;
        var verb = name.EndsWith(ScriptSuffix, StringComparison.Ordinal)
            ? name[Prefix.Length..^ScriptSuffix.Length]
            : name[Prefix.Length..];
        return OfKafka.FirstOrDefault(known => known == verb);
    }

    /// <summary>Prints `ottla --help`.</summary>
    public static void Help(TextWriter output)
    {
        output.WriteLine("Ottla: Apache Kafka's protocol, files and tools in one program.");
        output.WriteLine();
        output.WriteLine("usage: ottla VERB [options]");
        output.WriteLine("       ottla help [VERB]");
        output.WriteLine("       ottla version");
        foreach (var group in _groups)
        {
            output.WriteLine();
            output.WriteHeading($"{group.Title}:");
            foreach (var verb in group.Verbs)
                output.WriteLine($"  {verb.Name, -27}{verb.Summary}{(verb.IsOttlaOnly ? " *" : "")}");
        }

        output.WriteLine();
        output.WriteLine(
            "ottla help VERB lists the options: those of kafka-VERB.sh plus Ottla's. * Not in Apache Kafka."
        );
        output.WriteLine("First steps: ottla start, and in another terminal");
        output.WriteLine("  ottla topics --bootstrap-server 127.0.0.1:9092 --create --topic first");
        output.WriteLine("  ottla console-producer --bootstrap-server 127.0.0.1:9092 --topic first");
        output.WriteLine("  ottla console-consumer --bootstrap-server 127.0.0.1:9092 --topic first --from-beginning");
    }

    /// <summary>Prints the error for an unknown verb, and suggests a similar one.</summary>
    public static void Unknown(string name, TextWriter error)
    {
        var hint = SpellingSuggestion.Hint(name, [.. All.Select(verb => verb.Name)]);
        error.WriteLine(
            $"ottla: there is no verb '{name}'{(hint is null ? "." : $"; {hint}")} ottla --help lists the commands."
        );
    }

    private sealed record VerbGroup(string Title, Verb[] Verbs);

    /// <param name="Create">Null for a verb that the program itself runs.</param>
    /// <param name="IsOttlaOnly">Apache Kafka has no such tool.</param>
    private sealed record Verb(string Name, string Summary, Func<IVerb>? Create, bool IsOttlaOnly = false);
}
