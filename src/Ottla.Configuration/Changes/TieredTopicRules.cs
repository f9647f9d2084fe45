using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;

namespace Ottla.Configuration.Changes;

/// <summary>
/// Which configs a topic with tiered storage may have (KIP-405, KIP-950). The messages are Apache Kafka's.
/// </summary>
internal static class TieredTopicRules
{
    private const string Enable = "remote.storage.enable";

    public static ConfigRefusal? Check(EffectiveConfig config, IReadOnlyDictionary<string, string> configs)
    {
        if (!config.TopicValueOf(Enable, configs).AsBoolean())
            return null;
        if (!config.ValueOf(TieringSettings.EnableName).AsBoolean())
            return ConfigRefusal.InvalidConfig(
                "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage."
            );
        if (config.TopicValueOf("cleanup.policy", configs).AsList().Contains("compact"))
            return ConfigRefusal.InvalidConfig(
                "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."
            );
        var message = RetentionOrder
            .Units.Select(unit => CheckLimits(config, configs, unit))
            .FirstOrDefault(found => found is not null);
        return message is null ? null : ConfigRefusal.InvalidConfig(message);
    }

    public static ConfigRefusal? CheckDisabling(
        EffectiveConfig config,
        IReadOnlyDictionary<string, string> before,
        IReadOnlyDictionary<string, string> after
    )
    {
        var isDisabling =
            config.TopicValueOf(Enable, before).AsBoolean() && !config.TopicValueOf(Enable, after).AsBoolean();
        if (!isDisabling || config.TopicValueOf("remote.log.delete.on.disable", after).AsBoolean())
            return null;
        return ConfigRefusal.InvalidConfig(
            "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and turn to read only, "
                + "please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote storage and delete all "
                + "remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`."
        );
    }

    /// <summary>Checks the limits in the unit "bytes" or "ms". Returns the error message, or null.</summary>
    private static string? CheckLimits(EffectiveConfig config, IReadOnlyDictionary<string, string> configs, string unit)
    {
        if (RetentionOrder.CheckTopic(config, configs, unit).FirstOrDefault() is { } violation)
            return violation.Message;

        var totalName = $"retention.{unit}";
        var localName = $"local.retention.{unit}";
        var local = Value(localName);
        var isCopyDisabled = config.TopicValueOf("remote.log.copy.disable", configs).AsBoolean();
        if (!isCopyDisabled || local == RetentionOrder.SameAsTotal || local == Value(totalName))
            return null;

        return $"When `remote.log.copy.disable` is set to true, the `{localName}` and `{totalName}` must be set to the identical value because "
            + "there will be no more logs copied to the remote storage.";

        long Value(string name) => config.TopicValueOf(name, configs).AsLong();
    }
}
