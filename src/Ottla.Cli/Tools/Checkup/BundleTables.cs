using Ottla.Cli.Formatters;
using Ottla.Client.Admin;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;
using RecordedConfigs = Ottla.Configuration.Effective.RecordedConfigs;
using StoredType = Ottla.Configuration.Effective.ConfigResourceType;

namespace Ottla.Cli.Tools.Checkup;

/// <summary>The tables of a <see cref="Bundle"/> that describe the cluster as it is now.</summary>
internal static class BundleTables
{
    /// <summary>The response has about forty configs for each.</summary>
    private const int TopicsPerRequestMax = 500;

    public static Table Brokers(ClusterSnapshot cluster) =>
        Table.Of(["CLUSTER-ID", "BROKER", "HOST", "PORT", "RACK", "OTTLA-VERSION"], cluster.Brokers.Values, broker =>
            [
                cluster.Metadata.ClusterId,
                $"{broker.Id}",
                broker.Node.Host,
                $"{broker.Node.Port}",
                broker.Node.Rack,
                broker.Release,
            ]
        );

    public static Table Partitions(ClusterSnapshot cluster) =>
        Table.Of(
            ["TOPIC", "PARTITION", "LEADER", "REPLICAS", "ISR", "START-OFFSET", "END-OFFSET", "BYTES"],
            cluster.Partitions,
            partition =>
                [
                    partition.Name.Topic,
                    $"{partition.Name.Partition}",
                    $"{partition.State.Leader}",
                    string.Join(',', partition.State.Replicas),
                    string.Join(',', partition.State.InSyncReplicas),
                    cluster.Offsets.RangeOf(partition.Name)?.Start.ToString(),
                    cluster.Offsets.RangeOf(partition.Name)?.End.ToString(),
                    cluster.LeaderOf(partition.Name)?.Directories is null ? null : $"{cluster.SizeOf(partition.Name)}",
                ]
        );

    public static Table Groups(ClusterSnapshot cluster) =>
        Table.Of(
            ["GROUP", "STATE", "COORDINATOR", "COMMITTED-OFFSETS"],
            cluster.Groups.Values.OrderBy(group => group.Id, StringComparer.Ordinal),
            group =>
                [
                    group.Id,
                    group.State,
                    $"{group.Coordinator}",
                    cluster.Offsets.Groups.GetValueOrDefault(group.Id) is { } sample
                        ? string.Join(' ', sample.Committed.Select(entry => $"{entry.Key}={entry.Value}"))
                        : null,
                ]
        );

    public static async Task<Table> Features(AdminClient admin, CancellationToken cancellation)
    {
        var (features, _) = await admin.Features.Describe(cancellation: cancellation);
        return Table.Of(["FEATURE", "LEVEL"], features, feature => [feature.Name, $"{feature.Finalized}"]);
    }

    /// <summary>Lists the configs that are not at their defaults.</summary>
    public static async Task<Table> Configs(
        AdminClient admin,
        ClusterSnapshot cluster,
        List<string> gaps,
        CancellationToken cancellation
    )
    {
        var brokers = cluster
            .Brokers.Values.Where(broker => broker.IsReachable)
            .Select(broker => new ConfigResource(ConfigResourceType.Broker, $"{broker.Id}"));
        var topics = cluster.Topics.Select(topic => new ConfigResource(ConfigResourceType.Topic, topic.Name));
        List<string> unread =
        [
            .. cluster.Brokers.Values.Where(broker => !broker.IsReachable).Select(broker => $"Broker:{broker.Id}"),
        ];
        List<(ConfigResource Resource, ConfigEntry Entry)> rows = [];
        // A broker describes only its own configs.
        foreach (var resources in brokers.Chunk(1).Concat(topics.Chunk(TopicsPerRequestMax)))
        {
            foreach (var described in await admin.DescribeConfigs(resources, cancellation))
            {
                if (described.Error != ErrorCode.None)
                    unread.Add(NameOf(described.Resource));
                var own = described.Entries.Where(entry => IsSetOn(described.Resource, entry));
                rows.AddRange(own.Select(entry => (described.Resource, entry)));
            }
        }

        if (unread.Count > 0)
            gaps.Add($"The configs of {NameList.Of(unread)} are missing, because they could not be read.");
        return Table.Of(["RESOURCE", "NAME", "SOURCE", "VALUE"], rows, row =>
            [NameOf(row.Resource), row.Entry.Name, $"{row.Entry.Source}", ValueOf(row.Resource, row.Entry)]
        );
    }

    private static string NameOf(ConfigResource resource) => $"{resource.Type}:{resource.Name}";

    private static bool IsSetOn(ConfigResource resource, ConfigEntry entry) =>
        resource.Type == ConfigResourceType.Topic
            ? entry.Source == ConfigSource.DynamicTopic
            : entry.Source != ConfigSource.Default;

    private static string? ValueOf(ConfigResource resource, ConfigEntry entry) =>
        entry.IsSensitive
            ? RecordedConfigs.Hidden
            : RecordedConfigs.HideIfSecret((StoredType)resource.Type, entry.Name, entry.Value);
}
