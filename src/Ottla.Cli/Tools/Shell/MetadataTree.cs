using Ottla.Cli.Formatters;
using Ottla.Client.Admin;
using Ottla.Metadata.Image;
using Ottla.Protocol.MetadataRecords;
using ConfigResource = Ottla.Metadata.Image.ConfigResource;
using QuotaEntity = Ottla.Metadata.Image.QuotaEntity;

namespace Ottla.Cli.Tools.Shell;

/// <summary>Presents the cluster metadata as a tree with the same paths as Apache Kafka's metadata shell.</summary>
internal static class MetadataTree
{
    private const sbyte ScramSha256 = 1;
    private const sbyte ScramSha512 = 2;

    public static ShellFolder Of(MetadataImage image) =>
        new(("image", ImageFolder(image)), ("local", new ShellFolder(("version", new ShellFile(ProgramVersion.Text)))));

    private static ShellFolder ImageFolder(MetadataImage image)
    {
        var aclsById = FolderOf(image.Security.Acls, acl => $"{acl.Key}", acl => ToFile(acl.Value));
        var quotas = FolderOf(image.Quotas.ByEntity, quota => FolderName(quota.Key), quota => QuotaFolder(quota.Value));
        var brokers = FolderOf(image.Cluster.Brokers.Values, b => $"{b.Id}", ToFile);
        var controllers = FolderOf(image.Cluster.Controllers.Values, c => $"{c.Id}", ToFile);
        var configs = FolderOf(
            image.Configs.ByResource,
            r => FolderName(r.Key),
            r => FolderOf(r.Value, c => c.Key, c => new ShellFile(c.Value))
        );
        var tokens = FolderOf(
            image.Security.Tokens,
            t => t.Key,
            t => new ShellFile(
                $"DelegationTokenData(owner={t.Value.Owner}, requester={t.Value.Requester}, renewers=[{string.Join(", ", t.Value.Renewers)}], "
                    + $"issueTimestamp={t.Value.IssueTimestamp}, maxTimestamp={t.Value.MaxTimestamp}, expirationTimestamp={t.Value.ExpirationTimestamp})"
            )
        );
        var provenance = new ShellFile(
            $"MetadataProvenance(lastContainedOffset={image.Provenance.EndOffset.Value - 1}, lastContainedEpoch={image.Provenance.Epoch}, "
                + $"lastContainedLogTimeMs={image.LastTimestampMs})"
        );
        var topicsById = FolderOf(image.Topics.ById, t => $"{t.Key}", t => TopicFolder(t.Value));
        var topicsByName = FolderOf(image.Topics.ByName, t => t.Key, t => TopicFolder(t.Value));
        var scram = new ShellFolder(
            ("SCRAM-SHA-256", ScramFolder(image, ScramSha256)),
            ("SCRAM-SHA-512", ScramFolder(image, ScramSha512))
        );

        return new(
            ("acls", new ShellFolder(("byId", aclsById))),
            ("clientQuotas", quotas),
            ("cluster", new ShellFolder(("brokers", brokers), ("controllers", controllers))),
            ("configs", configs),
            ("delegationToken", tokens),
            ("features", FeaturesFolder(image.Features)),
            ("producerIds", new ShellFolder(("nextProducerId", new ShellFile($"{image.ProducerIds.NextProducerId}")))),
            ("provenance", provenance),
            ("scram", scram),
            ("topics", new ShellFolder(("byId", topicsById), ("byName", topicsByName)))
        );
    }

    /// <summary>A folder with one child per item. The children are created lazily.</summary>
    private static ShellFolder FolderOf<T>(IEnumerable<T> items, Func<T, string> name, Func<T, ShellNode> node) =>
        new(() => items.Select(item => (name(item), node(item))));

    private static ShellFolder QuotaFolder(IEnumerable<KeyValuePair<string, double>> limits) =>
        FolderOf(limits, limit => limit.Key, limit => new ShellFile(JavaNumber.Text(limit.Value)));

    private static ShellFolder FeaturesFolder(FeaturesImage features) => new(() => FeatureFiles(features));

    private static IEnumerable<(string, ShellNode)> FeatureFiles(FeaturesImage features)
    {
        foreach (var level in features.Levels)
            yield return ($"finalized_{level.Name}", new ShellFile($"{level.Level}"));

        var metadataVersion = features.MetadataVersion is { } version ? $"Optional[{version}]" : "Optional.empty";
        yield return ("metadataVersion", new ShellFile(metadataVersion));
    }

    private static ShellFolder ScramFolder(MetadataImage image, sbyte mechanism) =>
        FolderOf(
            image.Security.Scram.Where(user => user.Key.Mechanism == mechanism),
            user => user.Key.User,
            user => new ShellFile(
                $"ScramCredentialData(salt=[hidden], storedKey=[hidden], serverKey=[hidden], iterations={user.Value.Iterations})"
            )
        );

    private static ShellFolder TopicFolder(TopicImage topic) => new(() => TopicFiles(topic));

    private static IEnumerable<(string, ShellNode)> TopicFiles(TopicImage topic)
    {
        for (var index = 0; index < topic.PartitionCount; index++)
        {
            if (topic.Partition(index) is { } partition)
                yield return ($"{index}", ToFile(partition));
        }

        yield return ("id", new ShellFile($"{topic.Id}"));
        yield return ("name", new ShellFile(topic.Name));
    }

    private static ShellFile ToFile(PartitionRegistration p) =>
        new(
            $"PartitionRegistration(replicas={FormatList(p.Replicas)}, directories={FormatList(p.Directories)}, isr={FormatList(p.Isr)}, removingReplicas={FormatList(p.RemovingReplicas)}, "
                + $"addingReplicas={FormatList(p.AddingReplicas)}, elr={FormatList(p.EligibleLeaderReplicas)}, lastKnownElr={FormatList(p.LastKnownElr)}, leader={p.Leader}, "
                + $"leaderRecoveryState={(p.LeaderRecoveryState == 0 ? "RECOVERED" : "RECOVERING")}, leaderEpoch={p.LeaderEpoch}, partitionEpoch={p.PartitionEpoch})"
        );

    private static ShellFile ToFile(BrokerRegistration b) =>
        new(
            $"BrokerRegistration(id={b.Id}, epoch={b.Epoch}, incarnationId={b.IncarnationId}, listeners={FormatListeners(b.Endpoints)}, supportedFeatures={FormatFeatures(b.Features)}, "
                + $"rack={(b.Rack is { } rack ? $"Optional[{rack}]" : "Optional.empty")}, fenced={FormatBool(b.Fenced)}, inControlledShutdown={FormatBool(b.InControlledShutdown)}, "
                + $"isMigratingZkBroker={FormatBool(b.IsMigratingZkBroker)}, directories={FormatList(b.Directories)})"
        );

    private static ShellFile ToFile(ControllerRegistration c) =>
        new(
            $"ControllerRegistration(id={c.Id}, incarnationId={c.IncarnationId}, zkMigrationReady={FormatBool(c.ZkMigrationReady)}, listeners={FormatListeners(c.Endpoints)}, "
                + $"supportedFeatures={FormatFeatures(c.Features)})"
        );

    private static ShellFile ToFile(AccessControlEntryRecord acl) =>
        new(
            $"StandardAcl(resourceType={UpperName.Of((AclResourceType)acl.ResourceType)}, resourceName={acl.ResourceName}, "
                + $"patternType={UpperName.Of((AclPatternType)acl.PatternType)}, principal={acl.Principal}, host={acl.Host}, "
                + $"operation={UpperName.Of((AclOperation)acl.Operation)}, permissionType={UpperName.Of((AclPermission)acl.PermissionType)})"
        );

    private static string FormatListeners(IReadOnlyList<NodeEndpoint> endpoints) =>
        $"[{string.Join(", ", endpoints.Select(e => $"{e.Listener}://{e.Host}:{e.Port}"))}]";

    private static string FormatFeatures(IReadOnlyList<NodeFeature> features) =>
        $"{{{string.Join(", ", features.Select(f => $"{f.Name}: {f.Min}-{f.Max}"))}}}";

    private static string FormatList<T>(IEnumerable<T> items) => $"[{string.Join(", ", items)}]";

    private static string FormatBool(bool value) => value ? "true" : "false";

    /// <summary>Formats an entity, such as `ip(10.1.2.3)` or `clientId(app),user(alice)`.</summary>
    private static string FolderName(QuotaEntity entity)
    {
        var parts = entity.Parts.Select(part =>
        {
            var type = part.Type == "client-id" ? "clientId" : part.Type;
            return part.Name is { } name ? $"{type}({name})" : type;
        });
        return string.Join(',', parts);
    }

    private static string FolderName(ConfigResource resource) =>
        $"{UpperName.Of(resource.Type)}{(resource.Name.Length > 0 ? $":{resource.Name}" : "")}";
}
