using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Findings;
using Ottla.Metadata.Features;
using Ottla.Metadata.Image;
using Ottla.Security.KeyStores;

namespace Ottla.Cli.Tools.Migration.Rules;

/// <summary>Finds what keeps Ottla from starting on this node, or from joining this cluster.</summary>
internal sealed class BlockerRules(MigrationFacts facts, MigrationReport report)
{
    private const string MirrorAdvice = "To leave this cluster as it is, copy it with ottla mirror.";
    private const string ZooKeeperMigrationName = "zookeeper.metadata.migration.enable";

    public void Apply()
    {
        foreach (var error in facts.Node?.AllErrors ?? [])
            report.AddBlocker("start-refused", error);

        if (facts.ZooKeeperDataError is { } zooKeeperError)
            report.AddBlocker("start-refused", zooKeeperError);

        if (facts.MetadataError is { } metadataError)
            report.AddBlocker("metadata-unreadable", metadataError);

        foreach (var error in facts.StoredTlsErrors)
            report.AddBlocker(
                "stored-tls-config",
                $"a dynamic TLS config cannot be applied: {error}",
                "The listener would use the stores in the properties instead. Correct the config with ottla configs."
            );

        CheckPermissions();
        CheckConnection();
        CheckZooKeeper();
        CheckFeatures();
        CheckTieredTopics();
        CheckOtherBrokers();
    }

    /// <summary>Such files remain if Kafka was once run as root. A write to one takes its directory offline.</summary>
    private void CheckPermissions()
    {
        if (facts.UnwritablePaths.Count > 0)
            report.AddBlocker(
                "data-unwritable",
                $"this user may not write to {Phrases.Named("path", facts.UnwritablePaths)}",
                "Run the check with the account of the node's service, or make that account the owner of these files."
            );
    }

    /// <summary>The status must not say that a cluster has passed if it was never seen.</summary>
    private void CheckConnection()
    {
        if (facts.ClusterError is { } error)
            report.AddBlocker(
                "cluster-unreachable",
                $"the cluster could not be examined: {error}",
                "Check --bootstrap-server and --command-config. ottla doctor explains connection problems."
            );

        if (facts is { DiskClusterId: { } onDisk, RemoteClusterId: { } remote } && onDisk != remote)
            report.AddBlocker(
                "other-cluster",
                $"the node belongs to cluster {onDisk}, but --bootstrap-server leads to cluster {remote}",
                "Name a broker of the node's own cluster."
            );
    }

    private void CheckZooKeeper()
    {
        var brokers = facts.BrokerConfigs.Values;
        var isMigrating =
            facts.IsMigratingFromZooKeeper
            || IsTrue(facts.Config[ZooKeeperMigrationName])
            || brokers.Any(configs => IsTrue(configs.GetValueOrDefault(ZooKeeperMigrationName)));
        if (isMigrating)
        {
            report.AddBlocker(
                "zookeeper-migration",
                "the migration from ZooKeeper to KRaft is not finished",
                $"Finish it with Apache Kafka 3.9, and remove {ZooKeeperMigrationName} from all nodes. Ottla writes "
                    + "nothing to ZooKeeper, so neither ZooKeeper-mode brokers nor a rollback would work."
            );
            return;
        }

        // Only a KRaft cluster has a metadata.version. For the node's own file, the start's error says the same.
        var lacksKRaft =
            facts.Cluster.Features?.Any(feature =>
                feature.Name.EndsWith(FeatureCatalog.MetadataVersionName, StringComparison.Ordinal)
            ) == false;
        var isReported = facts.Config["zookeeper.connect"] is not null && facts.Config["process.roles"] is null;
        if (lacksKRaft && !isReported)
            report.AddBlocker(
                "no-kraft",
                "the cluster reports no metadata.version, so it uses ZooKeeper or is not Apache Kafka",
                $"Ottla joins only KRaft clusters. Migrate to KRaft with Apache Kafka 3.9. {MirrorAdvice}"
            );
    }

    private void CheckFeatures()
    {
        IEnumerable<FeatureLevel> features = [.. facts.Disk.Features ?? [], .. facts.Cluster.Features ?? []];
        foreach (var (name, level) in features.Distinct())
        {
            var supported = FeatureCatalog.SupportedLevels(name);
            if (supported?.Contains(level) == true)
                continue;

            var reason = supported is { } range
                ? $"but Ottla supports only the levels {range.Min} to {range.Max}"
                : "which Ottla does not know";
            report.AddBlocker(
                "feature-unsupported",
                $"the cluster has enabled the feature {name} at level {level}, {reason}",
                $"Change or disable it with kafka-features.sh, if Kafka allows that. {MirrorAdvice}"
            );
        }
    }

    /// <summary>
    /// An operator may answer an unsupported plugin by turning tiered storage off, which a start refuses.
    /// </summary>
    private void CheckTieredTopics()
    {
        if (facts.Node?.Loaded.Draft?.Node.IsBroker != true || IsTrue(facts.Config[TieringSettings.EnableName]))
            return;

        var topics = facts
            .StoredConfigs.Where(config => config.Name == "remote.storage.enable" && IsTrue(config.Value))
            .Select(config => config.Resource)
            .ToList();
        if (topics.Count > 0)
            report.AddBlocker(
                "tiered-topics",
                $"this broker has no tiered storage, but it is enabled for {Phrases.Named("topic", topics)}",
                $"Set {TieringSettings.EnableName}=true and configure the store. {MirrorAdvice}"
            );
    }

    /// <summary>
    /// Brokers hide secrets and their plugins' configs, so only classes and store types can be judged.
    /// </summary>
    private void CheckOtherBrokers()
    {
        var settings =
            from broker in facts.BrokerConfigs
            from config in broker.Value
            where !IsReportedByStart(config.Key, config.Value)
            group broker.Key by (Name: config.Key, config.Value);
        foreach (var brokers in settings)
        {
            var (name, value) = brokers.Key;
            if (WhyRefused(name, value, facts.BrokerConfigs[brokers.First()]) is not { } reason)
                continue;

            var summary = $"{name}={value} on {Phrases.Named("broker", brokers)} is not allowed: {reason}.";
            var finding = new Finding(Severity.Failure, "start-refused", summary)
            {
                Subjects = [.. brokers.Select(Subject.Broker)],
            };
            report.Add(FindingKind.Blocker, finding);
        }
    }

    /// <summary>
    /// Whether the node's own config has this value, so that the validation of its start has judged it.
    /// </summary>
    private bool IsReportedByStart(string name, string value) => facts.Config[name]?.Trim() == value;

    private static string? WhyRefused(string name, string value, Dictionary<string, string> configs)
    {
        if (value is "" or JavaClasses.StrimziValidator || IsUnusedLoginHandler(name, configs))
            return null;

        var baseName = ListenerConfigs.BaseNameOf(name);
        if (baseName == AuthorizerCheck.Name)
            return AuthorizerCheck.WhyRefused(value);
        if (baseName is "ssl.keystore.type" or "ssl.truststore.type")
            return KeyStoreLoader.IsSupportedType(value) ? null : "Ottla reads only PEM, PKCS12 and JKS";
        if (
            IsTrue(configs.GetValueOrDefault(TieringSettings.EnableName))
            && baseName.StartsWith("remote.log.", StringComparison.Ordinal)
        )
            return RemoteStoreLoader.WhyPluginRefused(baseName, value);

        var isSecurityClass =
            baseName.EndsWith(".class", StringComparison.Ordinal)
            && (
                baseName.StartsWith("sasl.", StringComparison.Ordinal)
                || baseName.StartsWith("ssl.", StringComparison.Ordinal)
            );
        if (isSecurityClass && !value.StartsWith("org.apache.kafka.", StringComparison.Ordinal))
            return "Ottla cannot run this Java class. Use the built-in SCRAM, PLAIN, OAUTHBEARER, GSSAPI or TLS";

        return JavaClasses.WhyRefused(baseName, value);
    }

    /// <summary>A node logs in only on the listeners between nodes.</summary>
    private static bool IsUnusedLoginHandler(string name, Dictionary<string, string> configs)
    {
        if (name.Split('.', 5) is not ["listener", "name", var listener, _, "sasl.login.callback.handler.class"])
            return false;

        string[] selectors =
        [
            "inter.broker.listener.name",
            "security.inter.broker.protocol",
            "controller.listener.names",
        ];
        var used = selectors.SelectMany(selector => ConfigText.SplitList(configs.GetValueOrDefault(selector)));
        return !used.Contains(listener, StringComparer.OrdinalIgnoreCase);
    }

    private static bool IsTrue(string? text) => bool.TryParse(text, out var value) && value;
}
