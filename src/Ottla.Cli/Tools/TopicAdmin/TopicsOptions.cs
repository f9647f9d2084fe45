using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.TopicAdmin;

/// <summary>The options of `topics`, and the validation of their combinations.</summary>
internal sealed class TopicsOptions(OptionParser parser)
{
    public Option BootstrapServer { get; } =
        parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );

    public Option CommandConfig { get; } =
        parser.Value("command-config", "String: property file", "Properties file for the admin client.");

    public Option List { get; } = parser.Flag("list", "List the topics.");

    public Option Create { get; } = parser.Flag("create", "Create a topic.");

    public Option Delete { get; } = parser.Flag("delete", "Delete topics.");

    public Option Alter { get; } = parser.Flag("alter", "Change the number of partitions of topics.");

    public Option Describe { get; } = parser.Flag("describe", "Show partitions, leaders and replicas of topics.");

    public Option Topic { get; } =
        parser.Value(
            "topic",
            "String: topic",
            "The topic name. For all actions except --create, a regular expression."
        );

    public Option TopicId { get; } = parser.Value("topic-id", "String: topic-id", "The id of the topic to describe.");

    public Option Config { get; } =
        parser.Value("config", "String: name=value", "A config for the new topic. Can be repeated.");

    public Option DeleteConfig { get; } =
        parser.Value("delete-config", "String: name", "No longer supported: use the configs tool.");

    public Option Partitions { get; } =
        parser.Value(
            "partitions",
            "Integer: # of partitions",
            "The number of partitions of a new topic (--create), or the new total (--alter)."
        );

    public Option ReplicationFactor { get; } =
        parser.Value("replication-factor", "Integer: replication factor", "The replication factor of the new topic.");

    public Option ReplicaAssignment { get; } =
        parser.Value(
            "replica-assignment",
            "String: broker1:broker2,...",
            "The brokers of each partition: a colon between those of one, a comma between partitions."
        );

    public Option UnderReplicated { get; } =
        parser.Flag("under-replicated-partitions", "With --describe: only under-replicated partitions.");

    public Option Unavailable { get; } =
        parser.Flag("unavailable-partitions", "With --describe: only partitions without a leader.");

    public Option UnderMinIsr { get; } =
        parser.Flag(
            "under-min-isr-partitions",
            "With --describe: only partitions whose ISR is smaller than min.insync.replicas."
        );

    public Option AtMinIsr { get; } =
        parser.Flag(
            "at-min-isr-partitions",
            "With --describe: only partitions whose ISR size equals min.insync.replicas."
        );

    public Option WithOverrides { get; } =
        parser.Flag("topics-with-overrides", "With --describe: only topics with config overrides.");

    public Option Groups { get; } =
        parser.Flag("groups", "Ottla only, with --describe: show the topic's consumer groups and their total lag.");

    public Option IfExists { get; } =
        parser.Flag("if-exists", "With --alter, --delete, --describe: do not fail if the topic does not exist.");

    public Option IfNotExists { get; } =
        parser.Flag("if-not-exists", "With --create: do not fail if the topic already exists.");

    public Option ExcludeInternal { get; } =
        parser.Flag("exclude-internal", "With --list, --describe: exclude internal topics.");

    public Option PartitionSizeLimit { get; } =
        parser.Value(
            "partition-size-limit-per-response",
            "Integer: maximum partition count",
            "With --describe: maximum number of partitions per response."
        );

    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public void Validate(ParsedOptions options)
    {
        Option[] actions = [List, Describe, Create, Alter, Delete];
        if (actions.Count(options.Has) != 1)
            throw new UsageException(
                "Command must include exactly one action: --list, --describe, --create, --alter or --delete"
            );
        if (!options.Has(BootstrapServer))
            throw new ToolException("--bootstrap-server must be specified");
        if (!options.Has(List) && !options.Has(Describe))
            options.Require(Topic);
        if (options.Has(Alter))
        {
            if (options.Has(Config) || options.Has(DeleteConfig))
                throw new UsageException(
                    $"Option combination \"[{BootstrapServer}, {(options.Has(Config) ? Config : DeleteConfig)}]\" can't be used with "
                        + $"option \"{Alter}\" (To alter topic configurations, the kafka-configs tool can be used.)"
                );
            options.Require(Partitions);
        }

        options.RejectCombination(Config, List, Describe, Delete);
        options.RejectCombination(DeleteConfig, List, Describe, Delete, Create);
        options.RejectCombination(Partitions, List, Describe, Delete);
        options.RejectCombination(ReplicationFactor, List, Describe, Delete, Alter);
        options.RejectCombination(ReplicaAssignment, List, Describe, Delete);
        if (options.Has(Create))
            options.RejectCombination(ReplicaAssignment, Partitions, ReplicationFactor);
        options.RejectCombination(UnderReplicated, List, Create, Alter, Delete, WithOverrides);
        options.RejectCombination(UnderMinIsr, List, Create, Alter, Delete, WithOverrides);
        options.RejectCombination(AtMinIsr, List, Create, Alter, Delete, WithOverrides);
        options.RejectCombination(Unavailable, List, Create, Alter, Delete, WithOverrides);
        options.RejectCombination(WithOverrides, List, Create, Alter, Delete);
        options.RejectCombination(IfExists, List, Create);
        options.RejectCombination(Groups, List, Create, Alter, Delete);
        options.RejectCombination(IfNotExists, List, Describe, Alter, Delete);
        options.RejectCombination(ExcludeInternal, Create, Alter, Delete);
    }
}
