using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Configs;

/// <summary>The target of a `configs` command.</summary>
/// <param name="HasNameOrDefault">
/// Whether the command line has --entity-name or --entity-default for this type. If not, the command applies to all
/// entities of the type.
/// </param>
/// <param name="Name">The entity name, or null for the default entity.</param>
internal sealed record Entity(string Type, bool HasNameOrDefault, string? Name)
{
    /// <summary>The config resource. Not valid for quota entity types.</summary>
    public ConfigResource Resource => new(EntityTypes.Resources[Type], Name ?? "");

    /// <summary>`topic` for `topics`.</summary>
    public string SingularTypeName => Type.TrimEnd('s');
}

/// <summary>The values of --entity-type.</summary>
internal static class EntityTypes
{
    public const string Topics = "topics";
    public const string Clients = "clients";
    public const string Users = "users";
    public const string Brokers = "brokers";
    public const string BrokerLoggers = "broker-loggers";
    public const string Ips = "ips";
    public const string ClientMetrics = "client-metrics";
    public const string Groups = "groups";

    public static readonly string[] All = [Topics, Clients, Users, Brokers, Ips, ClientMetrics, Groups, BrokerLoggers];

    public static readonly Dictionary<string, ConfigResourceType> Resources = new()
    {
        [Topics] = ConfigResourceType.Topic,
        [Brokers] = ConfigResourceType.Broker,
        [BrokerLoggers] = ConfigResourceType.BrokerLogger,
        [ClientMetrics] = ConfigResourceType.ClientMetrics,
        [Groups] = ConfigResourceType.Group,
    };

    /// <summary>Maps the entity types that have quotas to their protocol names.</summary>
    public static readonly Dictionary<string, string> Quotas = new()
    {
        [Users] = "user",
        [Clients] = "client-id",
        [Ips] = "ip",
    };

    public static bool HaveDefaults(string type) => type is Clients or Users or Brokers or Ips;
}
