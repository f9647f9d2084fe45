using Ottla.Cli.Completion;
using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools;
using Ottla.Cli.Tools.Acls;
using Ottla.Cli.Tools.Checkup;
using Ottla.Cli.Tools.Configs;
using Ottla.Cli.Tools.Groups;
using Ottla.Cli.Tools.Moves;
using Ottla.Cli.Tools.Performance;
using Ottla.Cli.Tools.Shares;
using Ottla.Cli.Tools.Shell;
using Ottla.Cli.Tools.Verifiable;

namespace Ottla.Cli;

/// <summary>Every verb, by what people want to do, with the sentence that says what it does. A tool's code is loaded when it is asked for.</summary>
public static class Verbs
{
    private static readonly Group[] _groups =
    [
        new("Run nodes",
        [
            new("start", "run a node: ottla start [FILE.properties] [--override KEY=VALUE]...", null, IsOurs: true),
            new("server-start", "the same by the rules of kafka-server-start.sh, with -daemon", null),
            new("server-stop", "end the nodes on this machine in good order", static () => new ServerStop()),
            new("storage", "format a node's log directories, or say what is in them", static () => new Storage()),
            new("lab", "run a cluster on this machine and break it: ottla lab 3", null, IsOurs: true),
            new("console", "show any Kafka cluster in a browser", null, IsOurs: true),
        ]),
        new("Write and read records",
        [
            new("topics", "create, list, describe, alter and delete topics", static () => new Topics()),
            new("console-producer", "send each line of standard input as a record", static () => new ConsoleProducer()),
            new("console-consumer", "print the records of topics", static () => new ConsoleConsumer()),
            new("console-share-consumer", "print records as they are handed out to a share group", static () => new ConsoleShareConsumer()),
            new("get-offsets", "print the first, last or other offsets of partitions", static () => new GetOffsets()),
            new("delete-records", "delete the records before given offsets", static () => new DeleteRecords()),
        ]),
        new("See who reads what, and how far",
        [
            new("consumer-groups", "list, describe, reset and delete consumer groups", static () => new ConsumerGroups()),
            new("groups", "list groups of all kinds", static () => new GroupsTool()),
            new("share-groups", "list, describe, reset and delete share groups", static () => new ShareGroups()),
            new("streams-groups", "list, describe, reset and delete groups of Kafka Streams", static () => new StreamsGroups()),
            new("streams-application-reset", "let a Kafka Streams application begin anew", static () => new StreamsApplicationReset()),
            new("transactions", "describe transactions, find and end those that hang", static () => new Transactions()),
        ]),
        new("Set up a cluster",
        [
            new("configs", "show and change configs of topics, brokers and groups, and quotas", static () => new ConfigsTool()),
            new("features", "show, raise and lower the levels of the cluster's features", static () => new FeaturesTool()),
            new("acls", "list, add and remove access control lists", static () => new AclsTool()),
            new("delegation-tokens", "make, renew, expire and list delegation tokens", static () => new DelegationTokens()),
            new("client-metrics", "say which clients push which metrics", static () => new ClientMetrics()),
        ]),
        new("Look after a cluster",
        [
            new("doctor", "find out what is wrong with a cluster, or with the way to it", static () => new Doctor(), IsOurs: true),
            new("cluster", "print the cluster's id and nodes, forget a broker", static () => new ClusterTool()),
            new("broker-api-versions", "print which versions of which APIs brokers serve", static () => new BrokerApiVersions()),
            new("metadata-quorum", "describe the metadata quorum, add and remove controllers", static () => new MetadataQuorum()),
            new("leader-election", "elect the preferred leaders of partitions, or any that lives", static () => new LeaderElection()),
            new("reassign-partitions", "move replicas to other brokers, follow it, call it off", static () => new ReassignPartitions()),
            new("log-dirs", "print which replicas lie in which log directories", static () => new LogDirs()),
            new("replica-verification", "compare the replicas of partitions, and how far they lag", static () => new ReplicaVerification()),
            new("jmx", "print a node's metrics by the names of their MBeans", static () => new Jmx()),
        ]),
        new("Measure and test",
        [
            new("producer-perf-test", "send many records and say how fast that went", static () => new ProducerPerfTest()),
            new("consumer-perf-test", "read many records and say how fast that went", static () => new ConsumerPerfTest()),
            new("share-consumer-perf-test", "the same in a share group", static () => new ShareConsumerPerfTest()),
            new("e2e-latency", "measure the time from a producer to a consumer", static () => new EndToEndLatency()),
            new("verifiable-producer", "send numbers, and tell of each as JSON", static () => new VerifiableProducer()),
            new("verifiable-consumer", "read in a group, and tell of all that happens as JSON", static () => new VerifiableConsumer()),
            new("verifiable-share-consumer", "the same in a share group", static () => new VerifiableShareConsumer()),
        ]),
        new("Look into files",
        [
            new("dump-log", "print what is in segment, index and snapshot files", static () => new DumpLog()),
            new("metadata-shell", "walk through a snapshot of a cluster's metadata", static () => new MetadataShell()),
        ]),
        new("Set up this machine",
        [
            new("completion", "print a script that completes commands in your shell", static () => new CompletionScripts(), IsOurs: true),
            new("tools", "make links by the names of Kafka's tools: ottla tools link DIR", static () => new ToolLinks(), IsOurs: true),
        ]),
    ];

    /// <summary>The version of this program.</summary>
    public static string Version => typeof(Verbs).Assembly.GetName().Version?.ToString(3) ?? "0.0.0";

    /// <summary>The names of the verbs that are tools of Apache Kafka: `topics` for `kafka-topics.sh`.</summary>
    public static IEnumerable<string> OfKafka => All.Where(verb => !verb.IsOurs).Select(verb => verb.Name);

    /// <summary>The names of all verbs.</summary>
    public static IEnumerable<string> Names => All.Select(verb => verb.Name);

    private static IEnumerable<Verb> All => _groups.SelectMany(group => group.Verbs);

    /// <summary>What Apache Kafka's tools are called on the disk: with `.sh` in its own archive, without in others' packages.</summary>
    public static IEnumerable<string> NamesOfKafka => OfKafka.SelectMany(verb => new[] { $"kafka-{verb}.sh", $"kafka-{verb}" });

    /// <summary>The verb of that name; null where there is none.</summary>
    public static IVerb? Find(string name) => name == "complete" ? new Complete() : All.FirstOrDefault(verb => verb.Name == name)?.Make?.Invoke();

    /// <summary>The verb that a program stands for that is called by one of the names of Apache Kafka's tools (`bin/kafka-topics.sh`); null for any other name.</summary>
    public static string? CalledBy(string program)
    {
        const string Prefix = "kafka-";
        const string Script = ".sh";
        var name = Path.GetFileName(program);
        if (!name.StartsWith(Prefix, StringComparison.Ordinal)) return null;
        var verb = name.EndsWith(Script, StringComparison.Ordinal) ? name[Prefix.Length..^Script.Length] : name[Prefix.Length..];
        return OfKafka.FirstOrDefault(known => known == verb);
    }

    /// <summary>The page of `ottla --help`.</summary>
    public static void Help(TextWriter output)
    {
        output.WriteLine("Ottla: Apache Kafka's protocol, files and tools in one program.");
        output.WriteLine();
        output.WriteLine("usage: ottla VERB [options]");
        foreach (var group in _groups)
        {
            output.WriteLine();
            output.WriteHeading($"{group.Title}:");
            foreach (var verb in group.Verbs) output.WriteLine($"  {verb.Name,-27}{verb.Summary}{(verb.IsOurs ? " *" : "")}");
        }

        output.WriteLine();
        output.WriteLine("ottla VERB --help lists its options: those of kafka-VERB.sh, and ours. * Kafka has no such tool.");
        output.WriteLine("First steps: ottla start, and in another terminal");
        output.WriteLine("  ottla topics --bootstrap-server 127.0.0.1:9092 --create --topic first");
        output.WriteLine("  ottla console-producer --bootstrap-server 127.0.0.1:9092 --topic first");
        output.WriteLine("  ottla console-consumer --bootstrap-server 127.0.0.1:9092 --topic first --from-beginning");
    }

    /// <summary>What to tell those who asked for a verb that is not there.</summary>
    public static void Unknown(string name, TextWriter error)
    {
        var hint = Nearest.Hint(name, [.. All.Select(verb => verb.Name)]);
        error.WriteLine($"ottla: there is no verb '{name}'{(hint is null ? "" : $"; {hint}")} ottla --help lists what there is.");
    }

    /// <param name="Title">What people want to do.</param>
    private sealed record Group(string Title, Verb[] Verbs);

    /// <param name="Make">Null for a verb that the program itself runs.</param>
    /// <param name="IsOurs">Apache Kafka has no such tool.</param>
    private sealed record Verb(string Name, string Summary, Func<IVerb>? Make, bool IsOurs = false);
}
