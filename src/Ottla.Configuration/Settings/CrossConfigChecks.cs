using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Settings;

/// <summary>A config that violates a constraint, and the reason.</summary>
internal sealed record ConfigViolation(string Name, string Reason);

/// <summary>Checks Kafka's constraints between configs, at startup and for every dynamic change.</summary>
internal static class CrossConfigChecks
{
    private const long DedupeBytesPerThreadMin = 1 << 20;

    public static void Validate(EffectiveConfig config, ConfigDiagnostics diagnostics)
    {
        var independentViolations = FindViolations(config)
            .FindAll(violation => !diagnostics.MentionsInvalidConfig($"{violation.Name} {violation.Reason}"));
        foreach (var violation in independentViolations)
            diagnostics.AddError(violation.Name, violation.Reason);
    }

    public static List<ConfigViolation> FindViolations(EffectiveConfig config)
    {
        var reader = new ConfigReader(config);
        return
        [
            .. CheckRetentionAndRolling(reader),
            .. CheckCordonedDirectories(reader),
            .. CheckCleaner(reader),
            .. CheckReplication(reader),
            .. CheckConnections(reader),
            .. CheckGroups(reader),
        ];
    }

    /// <summary>Returns warnings for static settings that are valid but risky or ineffective.</summary>
    public static IEnumerable<string> FindWarnings(EffectiveConfig config, NodeSettings node)
    {
        var reader = new ConfigReader(config);
        var heartbeat = reader.Int("broker.heartbeat.interval.ms");
        var session = reader.Int("broker.session.timeout.ms");
        if (heartbeat > session / 2)
            yield return $"broker.heartbeat.interval.ms ({heartbeat} ms) is more than half of broker.session.timeout.ms ({session} ms): a single late heartbeat can get the "
                + "broker fenced. Raise the session timeout on the controllers or lower the interval on the brokers.";
        if (node.Voters.Count > 0 && reader.Bool("controller.quorum.auto.join.enable"))
            yield return "controller.quorum.auto.join.enable has no effect with controller.quorum.voters: the voter set is static.";
        var selector = reader.Text("replica.selector.class");
        if (!string.IsNullOrEmpty(selector) && !ReplicationSettings.IsKnownSelector(selector))
            yield return $"replica.selector.class={selector} has no effect: only {ReplicationSettings.RackAwareSelector} is supported. Consumers read from leaders.";
        foreach (var violation in RetentionOrder.CheckDefaults(config))
            yield return violation.Warning;
    }

    private static IEnumerable<ConfigViolation> CheckRetentionAndRolling(ConfigReader reader)
    {
        foreach (var name in (string[])["log.retention.ms", "log.retention.minutes", "log.retention.hours"])
        {
            if (reader.Config.ValueOf(name) is { IsNull: false } value && value.AsLong() == 0)
                yield return new(name, "it must be -1 (no limit) or at least 1");
        }

        if (reader.Config.ValueOf("log.roll.ms") is { IsNull: false } roll && roll.AsLong() == 0)
            yield return new("log.roll.ms", "it must be at least 1");
    }

    private static IEnumerable<ConfigViolation> CheckCordonedDirectories(ConfigReader reader)
    {
        var cordoned = reader.List("cordoned.log.dirs");
        var directories = reader.List(reader.Config.ValueOf("log.dirs").IsNull ? "log.dir" : "log.dirs");
        var unknown = cordoned.FirstOrDefault(directory => directory != "*" && !directories.Contains(directory));
        if (cordoned.Count > 1 && cordoned.Contains("*"))
            yield return new("cordoned.log.dirs", "* means all directories and cannot be combined with other entries");
        else if (unknown is not null)
            yield return new("cordoned.log.dirs", $"{unknown} is not in log.dirs or log.dir");
    }

    private static IEnumerable<ConfigViolation> CheckCleaner(ConfigReader reader)
    {
        var threads = reader.Int("log.cleaner.threads");
        if (threads == 0)
            yield return new("log.cleaner.threads", "it must be at least 1, or compacted topics grow without limit");
        else if (reader.Long("log.cleaner.dedupe.buffer.size") / threads <= DedupeBytesPerThreadMin)
            yield return new(
                "log.cleaner.dedupe.buffer.size",
                "it must provide more than 1 MiB per cleaner thread (log.cleaner.threads)"
            );
    }

    private static IEnumerable<ConfigViolation> CheckReplication(ConfigReader reader)
    {
        var fetchWaitMs = reader.Int("replica.fetch.wait.max.ms");
        if (fetchWaitMs > reader.Int("replica.socket.timeout.ms"))
            yield return new("replica.fetch.wait.max.ms", "it must not be above replica.socket.timeout.ms");
        if (fetchWaitMs > reader.Long("replica.lag.time.max.ms"))
            yield return new("replica.fetch.wait.max.ms", "it must not be above replica.lag.time.max.ms");
        if (reader.Int("offsets.topic.compression.codec") is < 0 or > 4)
            yield return new("offsets.topic.compression.codec", "0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)");
    }

    private static IEnumerable<ConfigViolation> CheckConnections(ConfigReader reader)
    {
        var queuedBytesMax = reader.Long("queued.max.request.bytes");
        if (queuedBytesMax > 0 && queuedBytesMax < reader.Int("socket.request.max.bytes"))
            yield return new(
                "queued.max.request.bytes",
                "it must be negative (an eighth of the heap) or at least socket.request.max.bytes"
            );
        var overrides = NetworkSettings.ReadOverrides(
            reader.Text("max.connections.per.ip.overrides"),
            out var invalidItem
        );
        if (overrides is null)
            yield return new("max.connections.per.ip.overrides", $"{invalidItem} is not HOST:COUNT");
        else if (overrides.Count == 0 && reader.Int("max.connections.per.ip") == 0)
            yield return new(
                "max.connections.per.ip",
                "0 rejects all connections unless max.connections.per.ip.overrides is set"
            );
    }

    private static IEnumerable<ConfigViolation> CheckGroups(ConfigReader reader)
    {
        if (!reader.List("group.coordinator.rebalance.protocols").Contains("classic"))
            yield return new("group.coordinator.rebalance.protocols", "classic groups cannot be disabled");
        if (reader.Int("group.max.session.timeout.ms") < reader.Int("group.min.session.timeout.ms"))
            yield return new("group.max.session.timeout.ms", "it must not be below group.min.session.timeout.ms");
        if (reader.Int("group.share.max.share.sessions") < reader.Int("group.share.max.size"))
            yield return new("group.share.max.share.sessions", "it must not be below group.share.max.size");
        foreach (var kind in (string[])["consumer", "share", "streams"])
        {
            foreach (var suffix in (string[])["session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"])
            {
                var minName = $"group.{kind}.min.{suffix}";
                var configName = $"group.{kind}.{suffix}";
                var maxName = $"group.{kind}.max.{suffix}";
                if (reader.Int(configName) < reader.Int(minName))
                    yield return new(configName, $"it must not be below {minName}");
                if (reader.Int(configName) > reader.Int(maxName))
                    yield return new(configName, $"it must not be above {maxName}");
            }

            if (reader.Int($"group.{kind}.heartbeat.interval.ms") >= reader.Int($"group.{kind}.session.timeout.ms"))
                yield return new(
                    $"group.{kind}.heartbeat.interval.ms",
                    $"it must be below group.{kind}.session.timeout.ms"
                );
        }
    }
}
