using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Effective;

/// <summary>Decides which values of configs may be recorded in the audit log, the history or a bundle.</summary>
public static class RecordedConfigs
{
    public const string Hidden = "[hidden]";

    /// <summary>As in DescribeConfigs, the value of a password or of an unknown config is hidden.</summary>
    public static string? HideIfSecret(ConfigResourceType type, string name, string? value) =>
        value is null || MayRecordValue(type, name) ? value : Hidden;

    /// <summary>Whether a dynamic config holds the state of a feature, which changes by itself.</summary>
    public static bool IsInternalState(ConfigResourceType type, string name) =>
        name.StartsWith("ottla.", StringComparison.Ordinal) && !MayRecordValue(type, name);

    private static bool MayRecordValue(ConfigResourceType type, string name) =>
        type switch
        {
            ConfigResourceType.Topic => TopicConfigs.Catalog.Knows(name),
            ConfigResourceType.Group => GroupConfigs.Catalog.Knows(name),
            ConfigResourceType.ClientMetrics => ClientMetricsConfigs.Catalog.Knows(name),
            ConfigResourceType.BrokerLogger => !Secrets.IsSecret(name),
            _ => OwnConfigNames.IsDynamic(name) || IsPublicBrokerConfig(ListenerConfigs.BaseNameOf(name)),
        };

    /// <summary>
    /// Whether the config is known and not sensitive. URLs are hidden too, because that of an identity provider can
    /// contain credentials.
    /// </summary>
    private static bool IsPublicBrokerConfig(string name) =>
        BrokerConfigs.Catalog.TryGet(name, out var definition)
        && !definition.IsSensitive
        && !name.EndsWith(".url", StringComparison.Ordinal);
}
