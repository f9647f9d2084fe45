using Ottla.Client.Consuming;
using Ottla.Client.Settings;

namespace Ottla.Client;

/// <summary>
/// Finds valid settings that have no effect, and suggests what to use instead. No message contains a property's value.
/// </summary>
/// <remarks>
/// An option is a typed setting, such as <c>SessionTimeout</c>. A property is a setting by its Kafka name, such as
/// <c>session.timeout.ms</c>, and overrides the option.
/// </remarks>
internal static class IgnoredSettings
{
    private static readonly KafkaConsumerOptions Defaults = new();

    public static IEnumerable<string> FindForClient(KafkaClientOptions options, ClientOptions effective)
    {
        var (usesTls, usesSasl) = (effective.Security?.Tls is not null, effective.Security?.Sasl is not null);
        foreach (var name in options.Properties.Keys)
        {
            if (AdviceFor(name, usesTls, usesSasl) is { } advice)
                yield return $"The property {name} has no effect. {advice}";
        }

        if (!usesSasl && options.Security.SaslMechanism != default)
            yield return "Security.SaslMechanism has no effect. Set Security.Protocol to SaslSsl or SaslPlaintext.";
        if (!usesTls && (!options.Security.VerifyHostName || options.Security.KeyPassword is not null))
            yield return "Security.VerifyHostName and Security.KeyPassword have no effect. Set Security.Protocol to Ssl or SaslSsl.";
    }

    public static IEnumerable<string> FindForConsumer<TKey, TValue>(
        KafkaConsumerOptions<TKey, TValue> options,
        ConsumerOptions effective
    )
    {
        var setsSession =
            options.SessionTimeout != Defaults.SessionTimeout
            || options.HeartbeatInterval != Defaults.HeartbeatInterval;
        if (setsSession && effective.GroupProtocol == GroupProtocol.Consumer)
        {
            yield return "SessionTimeout and HeartbeatInterval have no effect with the group protocol Consumer. "
                + "Set the group configs consumer.session.timeout.ms and consumer.heartbeat.interval.ms instead.";
        }

        if (effective.GroupId is null && HasRebalanceCallbacks(options))
            yield return "Rebalance callbacks have no effect without a group. Pass a group ID to CreateConsumer.";
    }

    /// <summary>
    /// Reports the options that were changed for one producer or consumer, but that a raw property of the client
    /// overrides.
    /// </summary>
    public static IEnumerable<string> FindOverridden(
        OptionProperties own,
        OptionProperties inherited,
        IDictionary<string, string> overrides
    )
    {
        foreach (var (name, overridingValue) in overrides)
        {
            var value = own[name];
            var wasChanged = value != inherited[name];
            if (wasChanged && !string.Equals(value, overridingValue, StringComparison.OrdinalIgnoreCase))
                yield return $"The option that sets {name} to {value} has no effect, because the client's Properties override it. Remove one.";
        }
    }

    /// <summary>Reports the consumer options that a share consumer ignores.</summary>
    /// <param name="inherited">
    /// The client's defaults. They are meant for its regular consumers, so an option that still has its inherited value
    /// is not reported. The exceptions are the offset reset, the isolation level and a disabled auto-commit.
    /// </param>
    public static IEnumerable<string> FindForShareConsumer<TKey, TValue>(
        string groupId,
        KafkaConsumerOptions<TKey, TValue> options,
        KafkaConsumerOptions inherited,
        IDictionary<string, string> overrides
    )
    {
        var settings = options.ToProperties(overrides).ApplyOverrides(overrides);
        const string RemoveAdvice = "Remove it.";
        var setsOffsetReset = options.ChosenOffsetReset is not null || overrides.ContainsKey("auto.offset.reset");
        var setsIsolationLevel = options.ChosenIsolationLevel is not null || overrides.ContainsKey("isolation.level");
        var warnings = new List<string>();
        if (setsOffsetReset)
            Warn(nameof(options.AutoOffsetReset), GroupConfigAdvice("auto.offset.reset"));
        if (setsIsolationLevel && !ChoosesReadCommitted(options, overrides))
            Warn(nameof(options.IsolationLevel), GroupConfigAdvice("isolation.level"));
        if (options.SessionTimeout != inherited.SessionTimeout)
            Warn(nameof(options.SessionTimeout), GroupConfigAdvice("session.timeout.ms"));
        if (options.HeartbeatInterval != inherited.HeartbeatInterval)
            Warn(nameof(options.HeartbeatInterval), GroupConfigAdvice("heartbeat.interval.ms"));

        if (!settings.Bool("enable.auto.commit", true))
            Warn(nameof(options.AutoCommit), "Call Release or Reject to not accept a record.");
        if (options.AutoCommitInterval != inherited.AutoCommitInterval)
            Warn(nameof(options.AutoCommitInterval), RemoveAdvice);
        if (options.MaxPollInterval != inherited.MaxPollInterval)
            Warn(nameof(options.MaxPollInterval), "Locks are renewed without a limit.");
        if (options.MaxPartitionFetchSize != inherited.MaxPartitionFetchSize)
            Warn(nameof(options.MaxPartitionFetchSize), RemoveAdvice);

        if (options.GroupProtocol != inherited.GroupProtocol)
            Warn(nameof(options.GroupProtocol), RemoveAdvice);
        if (options.GroupInstanceId != inherited.GroupInstanceId)
            Warn(nameof(options.GroupInstanceId), RemoveAdvice);
        if (HasRebalanceCallbacks(options))
            Warn("A rebalance callback", RemoveAdvice);

        return warnings;

        void Warn(string option, string advice) =>
            warnings.Add($"{option} has no effect on the share consumer of group {groupId}. {advice}");

        string GroupConfigAdvice(string name) =>
            $"Set the group's config instead: Admin.SetGroupConfigAsync(\"{groupId}\", \"share.{name}\", \"{settings.Text(name, "")}\").";
    }

    /// <summary>
    /// Whether the application has set <c>ReadCommitted</c>, which <see cref="ShareIsolationCheck"/> enforces.
    /// </summary>
    public static bool ChoosesReadCommitted(KafkaConsumerOptions options, IDictionary<string, string> overrides) =>
        overrides.TryGetValue("isolation.level", out var level)
            ? level.Trim().Equals("read_committed", StringComparison.OrdinalIgnoreCase)
            : options.ChosenIsolationLevel == KafkaIsolationLevel.ReadCommitted;

    private static bool HasRebalanceCallbacks<TKey, TValue>(KafkaConsumerOptions<TKey, TValue> options) =>
        options.OnPartitionsAssigned is not null
        || options.OnPartitionsRevoked is not null
        || options.OnPartitionsLost is not null;

    /// <summary>
    /// Returns what to do instead of setting a property, or null if the property does have an effect.
    /// </summary>
    private static string? AdviceFor(string name, bool usesTls, bool usesSasl) =>
        name switch
        {
            "group.id" => "Pass the group to CreateConsumer or AddConsumer.",
            "key.serializer" or "value.serializer" => "Set the producer's KeySerializer or ValueSerializer.",
            "key.deserializer" or "value.deserializer" => "Set the consumer's KeyDeserializer or ValueDeserializer.",
            "sasl.username" or "sasl.password" => "Set Security.Username and Security.Password.",
            "ssl.ca.location" or "ssl.ca.pem" => "Set Security.CaCertificatePath or Security.CaCertificatePem.",
            "enable.partition.eof" => "Use ConsumeToEndAsync.",
            "enable.auto.offset.store" or "share.acknowledgement.mode" =>
                "A record is finished when the loop asks for the next one.",
            "interceptor.classes" or "metric.reporters" or "config.providers" or "security.providers" =>
                "Java plugins cannot be loaded.",
            "metrics.num.samples" or "metrics.recording.level" or "metrics.sample.window.ms" =>
                "Listen to the meter Ottla.Client.",
            "buffer.memory.allocation.strategy" or "compression.lz4.level" => "Remove it.",
            _ when ClientConfigNames.SuggestCorrection(name) is { } suggestion => $"Did you mean {suggestion}?",
            _ when !ClientConfigNames.IsKnown(name) =>
                "Properties takes the names of Kafka's Java client, not those of librdkafka.",
            _ when !usesTls && name.StartsWith("ssl.", StringComparison.Ordinal) =>
                "Set Security.Protocol to Ssl or SaslSsl.",
            _ when !usesSasl && name.StartsWith("sasl.", StringComparison.Ordinal) =>
                "Set Security.Protocol to SaslSsl or SaslPlaintext.",
            _ => null,
        };
}
