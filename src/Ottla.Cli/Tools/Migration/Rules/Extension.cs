using Ottla.Configuration.Catalogs;

namespace Ottla.Cli.Tools.Migration.Rules;

/// <summary>A vendor's feature or an add-on that Ottla does not have, and what replaces it.</summary>
/// <param name="ConfigPrefixes">The beginnings of its broker and topic configs.</param>
internal sealed record Extension(string Name, string Replacement, params string[] ConfigPrefixes)
{
    private const string MirrorAdvice = "Copy the cluster with ottla mirror instead of replacing its nodes.";

    private const string AclAdvice =
        "Turn its rules into ACLs with ottla acls before the first restart. Groups can come from OAuth tokens.";

    /// <summary>The first one whose prefix matches a config claims it, so the general ones come last.</summary>
    public static IReadOnlyList<Extension> Known { get; } =
    [
        new(
            "Cruise Control",
            "It gets no metrics from Ottla. Use ottla rebalance, or set ottla.balancer.enable=true.",
            "cruise.control."
        )
        {
            TopicPrefixes = ["__CruiseControlMetrics", "__KafkaCruiseControl"],
            ReporterWord = "CruiseControl",
        },
        new("Confluent's tiered storage", $"Ottla cannot read its remote segments. {MirrorAdvice}", "confluent.tier.")
        {
            BlockingSwitches = ["confluent.tier.feature", "confluent.tier.enable"],
        },
        new("AutoMQ's storage", $"Its records are not in Kafka's log files. {MirrorAdvice}", "elasticstream.", "s3.")
        {
            BlockingSwitches = ["elasticstream.enable"],
        },
        new(
            "Confluent's self-balancing",
            "Set ottla.balancer.enable=true, or use ottla rebalance.",
            "confluent.balancer."
        ),
        new("Confluent's Cluster Linking", "ottla mirror copies topics with their offsets.", "confluent.cluster.link."),
        new(
            "Confluent's replica placement and observers",
            "Replicas are spread by broker.rack, and all of them can join the ISR.",
            "confluent.placement.",
            "confluent.log.placement.",
            "confluent.offsets.topic.placement.",
            "confluent.transaction.state.log.placement."
        ),
        new(
            "Confluent's role-based access control",
            AclAdvice,
            "confluent.metadata.server.",
            "confluent.metadata.bootstrap.",
            "confluent.authorizer.",
            "ldap."
        ),
        new("External authorization", AclAdvice, "opa.authorizer.", "strimzi.authorization.", "ranger."),
        new("Confluent's audit log", "Set ottla.audit.file.", "confluent.security.event."),
        new(
            "Confluent's schema validation on the broker",
            "Set ottla.registry.listener. The topic config confluent.value.schema.validation then uses that registry.",
            "confluent.schema.registry."
        ),
        new(
            "Confluent's embedded REST API",
            "Run a separate REST proxy, or use the console on ottla.http.listener.",
            "confluent.http.server.",
            "kafka.rest."
        ),
        new(
            "Confluent's metrics for Control Center and Health+",
            "Use /metrics and the console on ottla.http.listener.",
            "confluent.metrics.reporter.",
            "confluent.telemetry.",
            "confluent.support.",
            "confluent.reporters."
        ),
        new(
            "Strimzi's quota plugin",
            "Set quotas for users and client IDs with ottla configs.",
            "client.quota.callback.static."
        ),
        new(
            "A Java security provider",
            "The system's OpenSSL is used. Configure FIPS mode or a hardware module there.",
            "security.providers",
            "ssl.provider"
        ),
        new("Confluent Platform's own features", "Remove these configs when no node runs Confluent.", "confluent."),
    ];

    /// <summary>The beginnings of the topics that it creates.</summary>
    public string[] TopicPrefixes { get; init; } = [];

    /// <summary>A part of the class name of its metric reporter.</summary>
    public string? ReporterWord { get; init; }

    /// <summary>If one of these configs is true, Ottla could not serve all of the cluster's records.</summary>
    public string[] BlockingSwitches { get; init; } = [];

    /// <summary>Returns the extension that a config belongs to, or null.</summary>
    public static Extension? OfConfig(string name)
    {
        // Ottla applies Confluent's topic configs for schema validation.
        if (TopicConfigs.Catalog.Knows(name))
            return null;

        return Known.FirstOrDefault(extension =>
            Array.Exists(extension.ConfigPrefixes, prefix => name.StartsWith(prefix, StringComparison.Ordinal))
        );
    }
}
