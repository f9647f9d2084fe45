using System.Globalization;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Limits;

namespace Ottla.Configuration.Settings;

/// <summary>
/// An Ottla-specific node config, whose name starts with `ottla.`. Except for the dynamic ones, these are read only
/// from the properties file, the environment and the command line.
/// </summary>
/// <param name="Name">The config name.</param>
/// <param name="Default">The default value, or null if there is none.</param>
/// <param name="Documentation">The description shown to users.</param>
public sealed record OwnConfig(string Name, string? Default, string Documentation)
{
    /// <summary>DescribeConfigs returns this config if it is requested by name.</summary>
    public const string HttpListenerName = OwnConfigNames.HttpListener;

    public const string HttpSslPrefix = "ottla.http.";
    public const string MetricsTokenName = "ottla.http.metrics.token";
    public const string AuthenticationTimeoutName = "ottla.authentication.timeout.ms";
    public const string CrlName = "ottla.ssl.crl.location";
    public const string GroupsClaimName = "ottla.sasl.oauthbearer.groups.claim.name";
    public const string UnsignedTokensName = "ottla.sasl.oauthbearer.allow.unsigned";

    internal const string PublicUrlName = "ottla.http.public.url";
    internal const string TrustedProxiesName = "ottla.http.trusted.proxies";

    public static IReadOnlyList<OwnConfig> All { get; } =
    [
        new(
            HttpListenerName,
            null,
            "HOST:PORT for the console, /metrics and /health. Defaults to 127.0.0.1:8080 when there is no properties file. "
                + "With https://HOST:PORT it uses the node's ssl.* settings, each of which can be overridden as ottla.http.ssl.*."
        ),
        new(
            PublicUrlName,
            null,
            "The URL at which browsers reach the console through a reverse proxy. It may have a path."
        ),
        new(
            TrustedProxiesName,
            null,
            "Comma-separated IP addresses or CIDR ranges of the reverse proxies whose X-Forwarded-For header gives a client's address."
        ),
        new(
            MetricsTokenName,
            null,
            "If set, /metrics and /segments require this bearer token. Use the same one on all nodes."
        ),
        new(
            ConsoleSettings.EnableName,
            "true",
            "Whether the HTTP listener serves the console. If false, it serves only /metrics and /health."
        ),
        new(
            ConsoleSettings.ListenerName,
            null,
            "The SASL listener on which console users log in as Kafka principals. Defaults to the first one for clients that enables PLAIN or SCRAM."
        ),
        new(
            ConsoleSettings.ClientConfigName,
            null,
            "A file of client properties with the identity that the console uses for the users in ottla.console.users."
        ),
        new(
            ConsoleSettings.UsersName,
            null,
            "Console users: comma-separated entries from ottla console password. If not set, only local connections are allowed; * allows anyone."
        ),
        new(
            ConsoleSettings.OidcPrefix + "client.id",
            null,
            "The console's client ID at an OpenID Connect provider. It enables single "
                + "sign-on with the provider in sasl.oauthbearer.expected.issuer of an OAUTHBEARER listener."
        ),
        new(ConsoleSettings.OidcPrefix + "client.secret", null, "The secret of that client. A public client has none."),
        new(ConsoleSettings.OidcPrefix + "scopes", "openid profile email", "The scopes that the console requests."),
        new(
            ConsoleSettings.OidcPrefix + "token",
            "id",
            "Which of a user's tokens the console presents to the brokers: id or access."
        ),
        new(
            ConsoleSettings.OidcPrefix + "listener",
            null,
            "The listener for single sign-on. Defaults to the first one for clients that enables OAUTHBEARER."
        ),
        new(ConsoleSettings.ReadOnlyName, "false", "Whether the console is read-only."),
        new(
            ConsoleSettings.RegistryUrlName,
            null,
            "The URL of an external schema registry for the console, optionally with USER:PASSWORD@. Defaults to the node's own registry."
        ),
        new(
            ConnectSettings.UrlName,
            null,
            "The URL of a Kafka Connect cluster for the console and ottla doctor, optionally with USER:PASSWORD@. "
                + "With https:// it uses only the settings in ottla.connect.ssl.*."
        ),
        new(ConnectSettings.Prefix + "basic.auth.user.info", null, "USER:PASSWORD for that Kafka Connect cluster."),
        new(ConnectSettings.Prefix + "bearer.auth.token", null, "A bearer token for that Kafka Connect cluster."),
        new(
            RegistrySettings.ListenerName,
            null,
            "HOST:PORT for the schema registry. Defaults to 127.0.0.1:8081 when there is no properties file. "
                + "With https://HOST:PORT it uses the node's ssl.* settings, each of which can be overridden as ottla.registry.ssl.*."
        ),
        new(
            RegistrySettings.SaslListenerName,
            null,
            "The SASL listener whose users can log in to the schema registry. Defaults to the first one for clients."
        ),
        new(
            RegistrySettings.AllowAnonymousName,
            "false",
            "Whether the schema registry serves clients without credentials, as User:ANONYMOUS, although a broker listener authenticates its clients."
        ),
        new(
            RegistrySettings.GroupIdName,
            new RegistrySettings().GroupId,
            "The group of another schema registry on this cluster. While it has members, the built-in registry refuses changes."
        ),
        new(
            BalancerSettings.EnableName,
            "false",
            "Whether the controller moves replicas when brokers join or are cordoned. "
                + "Set the balancer's configs on all controllers, or at run time as cluster-wide defaults."
        ),
        new(
            BalancerSettings.DelayName,
            Text(BalancerSettings.DefaultDelayMs),
            "How long the set of brokers must stay the same before the balancer moves replicas."
        ),
        new(
            BalancerSettings.ThrottleName,
            Text(BalancerSettings.DefaultBytesPerSecond),
            "The rate at which each broker sends or receives the replicas that the balancer moves."
        ),
        new(
            HealthSettings.EnableName,
            "true",
            "Whether slow and silent brokers are demoted before Kafka's timeouts expire. Timeouts "
                + "that you have set still hold, unless you set this to true. Set it on all nodes, or at run time as a cluster-wide default."
        ),
        new(
            TopicRules.PatternName,
            null,
            "A regular expression that the whole name of a new topic must match. "
                + "Set the topic policy on all nodes, or at run time as cluster-wide defaults."
        ),
        new(
            TopicRules.ExemptName,
            null,
            "Topics whose whole name matches this regular expression are exempt from the topic policy."
        ),
        new(TopicRules.MinReplicationFactorName, null, "The lowest replication factor that a topic may be given."),
        new(TopicRules.MinInSyncReplicasName, null, "The lowest min.insync.replicas that a topic may be given."),
        new(TopicRules.MaxPartitionsName, null, "The highest number of partitions that a topic may be given."),
        new(
            TopicRules.MaxRetentionName,
            null,
            "The highest retention.ms that a topic may be given, unless it is only compacted."
        ),
        new(
            DoctorSettings.IntervalName,
            "0",
            "How often a node with the console runs the checks of ottla doctor, and exports their findings as metrics. "
                + "0 turns that off."
        ),
        new(
            DoctorSettings.SilenceName,
            null,
            "Warnings of ottla doctor to silence, as comma-separated RULE:SUBJECT. A subject may end with *. "
                + "Set it on all brokers, or at run time as a cluster-wide default."
        ),
        new(AuthenticationTimeoutName, "30000", "Time that a connection has for its TLS handshake and its SASL login."),
        new(
            AuditSettings.EnableName,
            null,
            "Whether the node writes an audit log. Defaults to true with an authorizer or an audit file."
        ),
        new(
            AuditSettings.FileName,
            null,
            "The file to which audit lines are appended. By default they go to the node's log."
        ),
        new(
            HistorySettings.RetentionName,
            Text(new HistorySettings().RetentionMs),
            "How far back a broker's history of changes and trends reaches. 0 turns it off."
        ),
        new(
            HistorySettings.BytesMaxName,
            Text(new HistorySettings().BytesMax),
            "The most space that a broker's history takes in its metadata log directory."
        ),
        new(
            CrlName,
            null,
            "A file with certificate revocation lists in PEM or DER, for all TLS connections. It is reloaded when it changes."
        ),
        new(
            GroupsClaimName,
            null,
            "The claim of an OAuth token that lists the user's groups, such as groups or realm_access.roles. "
                + "If it is set, ACLs and super.users can name Group:NAME."
        ),
        new(
            "ottla.sasl.oauthbearer.groups.required",
            null,
            "With true, a token without that claim is refused, and with false it has no groups. "
                + "If this is not set, the Deny ACLs of all groups apply to it."
        ),
        new(
            "ottla.sasl.oauthbearer.allowed.groups",
            null,
            "If set, only members of these comma-separated groups can log in with a token or by single sign-on."
        ),
        new(
            UnsignedTokensName,
            "false",
            "Whether an OAUTHBEARER listener without a JWKS URL accepts unsigned tokens, which anyone can forge. For development only."
        ),
        // One limit for each kind of state that clients can make a node hold in memory.
        .. StateKind.All.Select(kind => new OwnConfig(kind.ConfigName, null, DescribeLimit(kind))),
        new(
            LimitSettings.ProducerIdleName,
            Text(LimitSettings.DefaultProducerIdleMs),
            "How long a producer must be idle before a node near its limit may evict its state. Keep it well above delivery.timeout.ms."
        ),
        new(
            "ottla.lab.disk.delay.file",
            null,
            "Set by ottla lab. While this file holds a number, each write of the node takes that many "
                + "milliseconds. Do not set it in production."
        ),
        new(
            CachePolicies.ConfigName,
            "leaders",
            "Which new records stay in Linux's page cache: those of leaders, those that are unread "
                + "by followers and active consumers, or whatever the kernel keeps. The values are leaders, unread and kernel."
        ),
        new(
            ScrubSettings.IntervalName,
            Text(ScrubSettings.Default.IntervalMs),
            "How often each log is read to find damage. 0 turns that off; known damage is still repaired, and ottla scrub still works."
        ),
        new(
            ScrubSettings.RateName,
            Text(ScrubSettings.Default.BytesPerSecond),
            "The rate at which each log directory is scrubbed."
        ),
        new(
            "ottla.log.dir",
            null,
            "Directory for the node's server.log, which is written in addition to standard output. If it is not set, "
                + "the variable LOG_DIR applies."
        ),
        new(
            MetricsSettings.RulesFileName,
            null,
            "A rules file of Prometheus's JMX exporter, which gives the metrics at /metrics their names and labels."
        ),
        new(
            MetricsSettings.KafkaExporterName,
            "true",
            "Whether a broker also serves the series of kafka_exporter: `kafka_brokers`, `kafka_topic_partition*` and "
                + "`kafka_consumergroup_*`. Set it to false if you run that exporter."
        ),
        new(
            MetricsSettings.PartitionsMaxName,
            Text(new MetricsSettings().PartitionsMax),
            "Maximum number of partitions with per-partition metrics; 0 disables them."
        ),
        new(
            MetricsSettings.GroupOffsetsMaxName,
            Text(new MetricsSettings().GroupOffsetsMax),
            "Maximum number of committed offsets (group and partition) with lag metrics; 0 " + "disables them."
        ),
    ];

    public static bool IsKnown(string name) =>
        All.Any(config => config.Name == name)
        || IsSslOverride(name, HttpSslPrefix)
        || IsSslOverride(name, ConnectSettings.Prefix)
        || IsSslOverride(name, RegistrySettings.SslPrefix);

    /// <summary>
    /// Whether the name is the prefix followed by an `ssl.*` config that Ottla applies, such as
    /// `ottla.http.ssl.keystore.location`.
    /// </summary>
    private static bool IsSslOverride(string name, string prefix) =>
        name.StartsWith(prefix + "ssl.", StringComparison.Ordinal) && AppliedConfigs.ByBroker(name[prefix.Length..]);

    private static string DescribeLimit(StateKind kind)
    {
        const long heapBytes = 1 << 30;
        var pool = kind.IsCoordinatorState
            ? $", or up to {Text(kind.DefaultMaxItems(heapBytes))} with the coordinators' pool"
            : "";
        return $"Maximum number of {kind.Noun} on a node. "
            + $"Defaults to {Text(kind.GuaranteedItems(heapBytes))} per GiB of heap{pool}. "
            + "It can be set at run time as a cluster-wide default.";
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
