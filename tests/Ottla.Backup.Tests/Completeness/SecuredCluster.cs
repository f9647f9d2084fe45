using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.State;
using Ottla.Metadata.Image;
using Ottla.Schemas.Remote;
using Ottla.Testing;

namespace Ottla.Backup.Tests.Completeness;

/// <summary>A source or a destination with an authorizer, whose contents a super user reads as items.</summary>
internal sealed class SecuredCluster(EmbeddedKafka kafka) : AdministeredCluster(PropertiesOf(kafka, SuperUser), kafka)
{
    public const string SuperUser = "admin";

    /// <summary>The user as which a backup or mirror reads the source.</summary>
    public const string ToolUser = "job";

    /// <summary>The only topic config that is compared. The tools leave out or replace many others.</summary>
    public const string ComparedConfig = "segment.ms";

    public string RegistryUrl => Kafka.Brokers[0].SchemaRegistryUrl;

    public RegistryClient Registry =>
        new(
            new(new Uri(RegistryUrl), RegistryEndpoint.Basic(PropertiesOf(Kafka, SuperUser)["basic.auth.user.info"])),
            Platform
        );

    public static async Task<SecuredCluster> Start(int brokers = 1) =>
        new(await InProcessCluster.Start(brokers, options =>
            {
                options.Security = EmbeddedSecurity.SaslPlaintext;
                options.EnforceAcls = true;
                options.Users[ToolUser] = "job-secret";

                // An election that only a busy machine causes could lose the records that were written with acks=1.
                options.Config["broker.session.timeout.ms"] = $"{TestWait.Timeout.TotalMilliseconds}";
            }));

    /// <summary>Returns the schema's ID. Its only field is optional, so that all versions are compatible.</summary>
    public Task<int> Register(string subject, string field)
    {
        var schema = $$"""{"type":"record","name":"R","fields":[{"name":"{{field}}","type":"int","default":0}]}""";
        return Registry.Send(
            "POST",
            $"{RegistryClient.PathOf(subject)}/versions",
            new JsonObject { ["schema"] = schema },
            json => json.GetProperty("id").GetInt32(),
            default
        );
    }

    /// <summary>Reads everything apart from the internal topics and the ACLs of <see cref="ToolUser"/>.</summary>
    public async Task<List<Item>> ReadItems()
    {
        List<Item> items = [];
        foreach (var topic in await Admin.ListTopics(includeInternal: false))
        {
            if (topic.Name != RegistryLocator.Topic)
                items.AddRange(await ReadTopic(topic.Name));
        }

        foreach (var group in await Admin.Groups.List([], []))
            items.AddRange(await ReadOffsets(group));

        items.AddRange(await Registry.Get("/schemas", json => json.EnumerateArray().Select(ToItem).ToList(), default));
        var acls = await Admin.Acls.List(new(new(AclResourceType.Any, null, AclPatternType.Any), AclEntry.Any));
        items.AddRange(acls.Where(acl => acl.Entry.Principal != $"User:{ToolUser}").Select(Item.OfAcl));
        return items;
    }

    /// <summary>Waits until the cluster has these items, and all its brokers have the same metadata.</summary>
    public async Task WaitForItems(IReadOnlyCollection<Item> expected)
    {
        await TestWait.Until(async () => expected.Except(await ReadItems()).ToList(), missing => missing.Count == 0);
        await WaitForMetadata();
    }

    /// <summary>Waits until each running broker has applied the metadata that any of them has now.</summary>
    public Task WaitForMetadata()
    {
        long newest = 0;
        return Kafka.Cluster.Health.RunWithTimeout("see the same metadata on all brokers", WaitTwice, default);

        // The first pass finds the newest offset.
        async Task WaitTwice(ClusterHealth.HelperCall call)
        {
            await Kafka.Cluster.WaitForMetadata(call, DescribeIfBehind);
            await Kafka.Cluster.WaitForMetadata(call, DescribeIfBehind);
        }

        string? DescribeIfBehind(MetadataImage image)
        {
            var offset = image.Provenance.EndOffset.Value;
            newest = Math.Max(newest, offset);
            return offset < newest ? $"the metadata ends at offset {offset}, not at {newest}" : null;
        }
    }

    private static Item ToItem(JsonElement version)
    {
        var schema = JsonElement.Parse(version.GetProperty("schema").GetString()!);
        var field = schema.GetProperty("fields")[0].GetProperty("name").GetString();
        return Item.OfSchema(version.GetProperty("subject").GetString()!, version.GetProperty("id").GetInt32(), field);
    }

    private async Task<IEnumerable<Item>> ReadTopic(string topic)
    {
        var records = await Kafka.ReadAllAsync(topic);
        return records
            .Select(record => Item.OfRecord(new(topic, record.Partition), record.Offset, record.Key, record.Value))
            .Append(new(ItemKind.Config, topic, ComparedConfig, await Config(topic, ComparedConfig)));
    }

    private async Task<IEnumerable<Item>> ReadOffsets(GroupListing group)
    {
        if (GroupOffsetCopy.IsShareGroup(group))
        {
            var starts = await Admin.ShareGroups.Offsets(group.Id);
            return starts.Select(one => Item.OfOffset(ItemKind.ShareOffset, group.Id, one.Key, one.Value.StartOffset));
        }

        var commits = await Admin.Groups.Offsets(group.Id);
        return commits.Select(one => Item.OfOffset(ItemKind.GroupOffset, group.Id, one.Key, one.Value.Offset.Value));
    }
}
