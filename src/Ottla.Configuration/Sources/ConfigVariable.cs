using Ottla.Configuration.Catalogs;

namespace Ottla.Configuration.Sources;

/// <summary>An environment variable that gives a config another value than the properties file does.</summary>
/// <param name="Variable">The variable's name.</param>
/// <param name="Name">The config's name.</param>
/// <param name="Value">The variable's value, before config providers are applied.</param>
/// <param name="InFile">The value that it overrides, or null if the file does not set this config.</param>
internal sealed record ConfigVariable(string Variable, string Name, string Value, StaticValue? InFile)
{
    /// <summary>
    /// Whether the variable sets a config of Apache Kafka, whose start scripts would ignore it. Only Kafka's container
    /// images read such variables.
    /// </summary>
    public bool SetsKafkaConfig =>
        BrokerConfigs.Catalog.Knows(ListenerConfigs.BaseNameOf(Name))
        || Name is "super.users" or "allow.everyone.if.no.acl.found"
        || Name.StartsWith("rsm.config.", StringComparison.Ordinal)
        || Name.StartsWith("rlmm.config.", StringComparison.Ordinal);

    /// <summary>What the variable does, as a clause without secrets.</summary>
    public string Describe()
    {
        var setting = $"{Name}={Show(Value)}";
        return InFile is null
            ? $"{Variable} sets {setting}, which the properties file does not set"
            : $"{Variable} sets {setting} and overrides the value {Show(InFile.Text)} ({InFile.Origin})";
    }

    private string Show(string text)
    {
        var isSensitive =
            BrokerConfigs.Catalog.TryGet(ListenerConfigs.BaseNameOf(Name), out var definition)
            && definition.IsSensitive;

        // Nothing is known about the value of a plugin's config, or of an unknown one.
        var isKnown = definition is not null || Name.StartsWith("ottla.", StringComparison.Ordinal);
        return isSensitive || !isKnown ? Secrets.Hidden : Secrets.Show(Name, text.Trim());
    }
}
