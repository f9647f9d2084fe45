using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Configs;

/// <summary>The options of `configs`, and which of them go together.</summary>
internal sealed class ConfigsOptions
{
    /// <summary>
    /// The options that combine a type and a name, such as --user, each with its default form, such as --user-defaults.
    /// </summary>
    private readonly (Option Named, Option? Defaults, string Type)[] _shorthands;

    public ConfigsOptions(OptionParser parser)
    {
        BootstrapServer = parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,..."
        );
        BootstrapController = parser.Value(
            "bootstrap-controller",
            "String: controller to connect to",
            "The controllers to bootstrap from, instead of brokers."
        );
        CommandConfig = parser.Value(
            "command-config",
            "String: command config property file",
            "Properties file for the admin client."
        );
        Alter = parser.Flag("alter", "Change configs.");
        Describe = parser.Flag("describe", "Show configs.");
        All = parser.Flag("all", "With --describe: include defaults and static broker configs.");
        EntityType = parser.Value(
            "entity-type",
            "String",
            "The entity type: topics, clients, users, brokers, broker-loggers, ips, client-metrics or groups."
        );
        EntityName = parser.Value(
            "entity-name",
            "String",
            "The entity name: a topic, client id, user, broker id, IP address or group."
        );
        EntityDefault = parser.Flag(
            "entity-default",
            "Instead of a name: the default for all entities that have no override."
        );
        AddConfig = parser.Value("add-config", "String", "The configs to set: `k1=v1,k2=[v1,v2],k3=v3`.");
        AddConfigFile = parser.Value("add-config-file", "String", "Properties file with the configs to set.");
        DeleteConfig = parser.Value("delete-config", "String", "The configs to delete: `k1,k2`.");
        _shorthands =
        [
            AddShorthand(parser, "topic", EntityTypes.Topics, hasDefaults: false),
            AddShorthand(parser, "client", EntityTypes.Clients, hasDefaults: true),
            AddShorthand(parser, "user", EntityTypes.Users, hasDefaults: true),
            AddShorthand(parser, "broker", EntityTypes.Brokers, hasDefaults: true),
            AddShorthand(parser, "broker-logger", EntityTypes.BrokerLoggers, hasDefaults: false),
            AddShorthand(parser, "ip", EntityTypes.Ips, hasDefaults: true),
            AddShorthand(parser, "client-metrics", EntityTypes.ClientMetrics, hasDefaults: false),
            AddShorthand(parser, "group", EntityTypes.Groups, hasDefaults: false),
        ];
    }

    public Option BootstrapServer { get; }

    public Option BootstrapController { get; }

    public Option CommandConfig { get; }

    public Option Alter { get; }

    public Option Describe { get; }

    public Option All { get; }

    public Option EntityType { get; }

    public Option EntityName { get; }

    public Option EntityDefault { get; }

    public Option AddConfig { get; }

    public Option AddConfigFile { get; }

    public Option DeleteConfig { get; }

    /// <summary>The entities that the command line names: one, or a user with a client id.</summary>
    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    /// <exception cref="ToolException">The entities do not fit each other, or the action.</exception>
    public IReadOnlyList<Entity> ValidateAndGetEntities(ParsedOptions options)
    {
        if (new[] { Alter, Describe }.Count(options.Has) != 1)
            throw new UsageException("Command must include exactly one action: --describe, --alter");

        options.RejectCombination(Alter, Describe);
        options.RejectCombination(Describe, Alter, AddConfig, AddConfigFile, DeleteConfig);
        var entities = ParseEntities(options);
        CheckTypes(entities);

        // Exactly one of the two is required.
        if (options.Has(BootstrapServer) == options.Has(BootstrapController))
            throw new ToolException(
                options.Has(BootstrapServer)
                    ? "Only one of --bootstrap-server or --bootstrap-controller can be specified."
                    : "Either --bootstrap-server or --bootstrap-controller must be specified."
            );
        CheckNames(entities, options);
        if (options.Has(Alter) && !options.Has(AddConfig) && !options.Has(AddConfigFile) && !options.Has(DeleteConfig))
            throw new ToolException(
                "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter"
            );
        options.RejectCombination(AddConfig, AddConfigFile);
        return entities;
    }

    private static void CheckTypes(List<Entity> entities)
    {
        if (entities.Count == 0)
            throw new ToolException("At least one entity type must be specified");
        foreach (var entity in entities)
        {
            if (!EntityTypes.All.Contains(entity.Type))
                throw new ToolException(
                    $"Invalid entity type {entity.Type}, the entity type must be one of {string.Join(", ", EntityTypes.All)} "
                        + "with a --bootstrap-server or --bootstrap-controller argument"
                );
        }

        var duplicates = entities.GroupBy(e => e.Type).Where(g => g.Count() > 1).Select(g => g.Key).ToList();
        if (duplicates.Count > 0)
            throw new ToolException($"Duplicate entity type(s) specified: {string.Join(",", duplicates)}");
        if (entities.Count > 1 && entities.Any(e => e.Type is not (EntityTypes.Users or EntityTypes.Clients)))
            throw new ToolException("Only 'users' and 'clients' entity types may be specified together");
    }

    private static (Option, Option?, string) AddShorthand(
        OptionParser parser,
        string name,
        string type,
        bool hasDefaults
    )
    {
        var named = parser.Value(name, "String", $"Short for --entity-type {type} --entity-name.");
        var defaults = hasDefaults
            ? parser.Flag($"{name}-defaults", $"Short for --entity-type {type} --entity-default.")
            : null;
        return (named, defaults, type);
    }

    /// <summary>
    /// Pairs each --entity-type with a name or default by position, and adds the entities of the shorthand options.
    /// </summary>
    private List<Entity> ParseEntities(ParsedOptions options)
    {
        var types = options.All(EntityType);

        // In command-line order. Null stands for --entity-default.
        var names = new List<string?>();
        var nextName = 0;
        foreach (var option in options.OptionsInOrder)
        {
            if (option == EntityDefault)
                names.Add(null);
            else if (option == EntityName)
                names.Add(options.All(EntityName)[nextName++]);
        }

        if (names.Count > types.Count)
            throw new ToolException("Each --entity-name or --entity-default needs an --entity-type");
        // A type with neither a name nor --entity-default selects all entities of that type.
        var entities = types
            .Select((type, i) => new Entity(type, HasNameOrDefault: i < names.Count, Name: names.ElementAtOrDefault(i)))
            .ToList();
        foreach (var (named, defaults, type) in _shorthands)
        {
            entities.AddRange(options.All(named).Select(name => new Entity(type, HasNameOrDefault: true, name)));
            if (defaults is not null && options.Has(defaults))
                entities.Add(new Entity(type, HasNameOrDefault: true, Name: null));
        }

        return entities;
    }

    private void CheckNames(IReadOnlyList<Entity> entities, ParsedOptions options)
    {
        var action = options.Has(Describe) ? "describe" : "alter";
        foreach (var entity in entities)
        {
            if (entity.Name is { } name)
                CheckNameSyntax(entity.Type, name);

            var isDefaultEntity = entity is { HasNameOrDefault: true, Name: null };
            if (isDefaultEntity && !EntityTypes.HaveDefaults(entity.Type))
                throw new ToolException($"--entity-default must not be specified with --{action} of {entity.Type}");

            var needsNameOrDefault = options.Has(Alter) || entity.Type == EntityTypes.BrokerLoggers;
            if (needsNameOrDefault && !entity.HasNameOrDefault)
                throw new ToolException(
                    $"An entity name must be specified with --{action} of {string.Join(",", entities.Select(e => e.Type))}"
                );
        }
    }

    private static void CheckNameSyntax(string type, string name)
    {
        var isNamedByBrokerId = type is EntityTypes.Brokers or EntityTypes.BrokerLoggers;
        if (isNamedByBrokerId && !int.TryParse(name, out _))
            throw new ToolException($"The entity name for {type} must be a valid integer broker id, but it is: {name}");
        if (type == EntityTypes.Ips && Uri.CheckHostName(name) == UriHostNameType.Unknown)
            throw new ToolException(
                $"The entity name for ips must be a valid IP or resolvable host, but it is: {name}"
            );
    }
}
