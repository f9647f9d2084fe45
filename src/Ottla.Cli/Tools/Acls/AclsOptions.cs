using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Acls;

/// <summary>The options of `acls`, and which of them go together.</summary>
internal sealed class AclsOptions(OptionParser parser)
{
    public Option BootstrapServer { get; } =
        parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,..."
        );

    public Option BootstrapController { get; } =
        parser.Value(
            "bootstrap-controller",
            "String: controller to connect to",
            "The controllers to bootstrap from, " + "instead of brokers."
        );

    public Option CommandConfig { get; } =
        parser.OptionalValue("command-config", "String: command-config", "Properties file for the admin client.");

    public Option Add { get; } = parser.Flag("add", "Add ACLs.");

    public Option Remove { get; } = parser.Flag("remove", "Remove ACLs.");

    public Option List { get; } = parser.Flag("list", "List all ACLs, or only those of the given resources.");

    public Option Explain { get; } =
        parser.Flag(
            "explain",
            "Ottla only: say whether --principal may perform --operation on the given resources, and which ACL or setting decides."
        );

    public Option Host { get; } =
        parser.Value("host", "String: host", "Ottla only, with --explain: the client's IP address.");

    public Option MemberOf { get; } =
        parser.Value(
            "member-of",
            "String: group",
            "Ottla only, with --explain: a group in the user's token. Repeat it for each group."
        );

    public Option Topic { get; } =
        parser.Value("topic", "String: topic", "A topic, or `*`. Can be repeated, like the other resource options.");

    public Option Cluster { get; } = parser.Flag("cluster", "The cluster itself.");

    public Option Group { get; } = parser.Value("group", "String: group", "A group.");

    public Option TransactionalId { get; } =
        parser.Value("transactional-id", "String: transactional-id", "A transactional id.");

    public Option Idempotent { get; } =
        parser.Flag("idempotent", "With --producer: also allow idempotent writes (required by brokers before 3.0).");

    public Option DelegationToken { get; } =
        parser.Value("delegation-token", "String: delegation-token", "A delegation token.");

    public Option UserPrincipal { get; } =
        parser.Value(
            "user-principal",
            "String: user-principal",
            "A user for whom others create delegation tokens, as User:NAME."
        );

    public Option PatternType { get; } =
        parser.Value(
            "resource-pattern-type",
            "ANY|MATCH|LITERAL|PREFIXED",
            "How resource names are matched: literal or prefixed. With --list and --remove also match (all patterns that apply to the name) and any.",
            "LITERAL"
        );

    public Option Operation { get; } =
        parser.Value("operation", "String", "The operation to allow or deny. Can be repeated.", "All");

    public Option AllowPrincipal { get; } =
        parser.Value("allow-principal", "String: allow-principal", "The principal to allow: User:NAME or `User:*`.");

    public Option DenyPrincipal { get; } =
        parser.Value(
            "deny-principal",
            "String: deny-principal",
            "The principal to deny. Deny takes precedence over allow."
        );

    public Option Principal { get; } =
        parser.OptionalValue(
            "principal",
            "String: principal",
            "With --list: only the ACLs of this principal. With --explain: the client."
        );

    public Option AllowHost { get; } =
        parser.Value(
            "allow-host",
            "String: allow-host",
            "The host from which --allow-principal is allowed; any host by default."
        );

    public Option DenyHost { get; } =
        parser.Value("deny-host", "String: deny-host", "The host from which --deny-principal is denied.");

    public Option Producer { get; } =
        parser.Flag("producer", "The ACLs for a producer: WRITE, DESCRIBE and CREATE on the topic.");

    public Option Consumer { get; } =
        parser.Flag("consumer", "The ACLs for a consumer: READ and DESCRIBE on the topic, READ on the group.");

    public Option Force { get; } = parser.Flag("force", "Remove without asking for confirmation.");

    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public void Validate(ParsedOptions options)
    {
        if (options.Has(BootstrapServer) && options.Has(BootstrapController))
            throw new UsageException("Only one of --bootstrap-server or --bootstrap-controller must be specified");
        if (!options.Has(BootstrapServer) && !options.Has(BootstrapController))
            throw new UsageException("One of --bootstrap-server or --bootstrap-controller must be specified");

        if (options.Has(Explain))
        {
            ValidateExplain(options);
            return;
        }

        ValidateKafkaAction(options);
        ValidateRoles(options);
    }

    private void ValidateExplain(ParsedOptions options)
    {
        options.RejectCombination(
            Explain,
            List,
            Add,
            Remove,
            Producer,
            Consumer,
            AllowHost,
            AllowPrincipal,
            DenyHost,
            DenyPrincipal,
            PatternType
        );
        var principals = options.All(Principal);
        if (principals.Count != 1 || !principals[0].Contains(':', StringComparison.Ordinal))
            throw new UsageException("With --explain you must specify one --principal, such as User:alice");
    }

    /// <summary>Checks the options of --list, --add and --remove, which Apache Kafka's tool has too.</summary>
    private void ValidateKafkaAction(ParsedOptions options)
    {
        if (options.Has(MemberOf))
            throw new UsageException("The --member-of option is only available if --explain is set");
        if (options.Has(Host))
            throw new UsageException("The --host option is only available if --explain is set");
        if (new[] { List, Add, Remove }.Count(options.Has) != 1)
            throw new UsageException("Command must include exactly one action: --list, --add, --remove.");
        options.RejectCombination(List, Producer, Consumer, AllowHost, AllowPrincipal, DenyHost, DenyPrincipal);
        options.RejectCombination(Producer, Operation, DenyPrincipal, DenyHost);
        options.RejectCombination(Consumer, Operation, DenyPrincipal, DenyHost);
        if (options.Has(Principal) && !options.Has(List))
            throw new UsageException("The --principal option is only available if --list is set");
    }

    /// <summary>Checks that --producer and --consumer come with the resources that they need.</summary>
    private void ValidateRoles(ParsedOptions options)
    {
        if (options.Has(Producer) && !options.Has(Topic))
            throw new UsageException("With --producer you must specify a --topic");
        if (options.Has(Idempotent) && !options.Has(Producer))
            throw new UsageException("The --idempotent option is only available if --producer is set");
        var hasConsumerResources = options.Has(Topic) && options.Has(Group);
        var hasUnusedResources = !options.Has(Producer) && (options.Has(Cluster) || options.Has(TransactionalId));
        if (options.Has(Consumer) && (!hasConsumerResources || hasUnusedResources))
        {
            throw new UsageException(
                "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified."
            );
        }
    }

    /// <exception cref="UsageException">The pattern type is unknown, or is not valid with --add.</exception>
    public AclPatternType ParsePatternType(ParsedOptions options)
    {
        var text = options.Text(PatternType)!;
        var pattern = UpperName.Parse<AclPatternType>(text)
            ?? throw new UsageException(
                $"'{text}' is not a resource pattern type: ANY, MATCH, LITERAL and PREFIXED are"
            );
        if (options.Has(Add) && pattern is (AclPatternType.Any or AclPatternType.Match))
            throw new UsageException(
                $"A '--resource-pattern-type' value of '{UpperName.Of(pattern)}' is not valid when adding acls."
            );
        return pattern;
    }
}
