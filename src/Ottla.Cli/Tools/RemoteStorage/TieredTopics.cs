using Ottla.Cli.Options;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;

namespace Ottla.Cli.Tools.RemoteStorage;

/// <summary>A partition of a tiered topic, by its name and by its topic's ID.</summary>
internal sealed record NamedPartition(TopicPartition Name, PartitionKey Key);

/// <summary>Finds the partitions that `ottla remote-metadata` checks.</summary>
internal static class TieredTopics
{
    private const string Enable = "remote.storage.enable";

    /// <param name="admin">The admin client of the cluster.</param>
    /// <param name="named">If empty, all tiered topics that the user may describe.</param>
    /// <param name="context">The tool's context.</param>
    /// <exception cref="ToolException">
    /// There are none, a named topic is not tiered, or a topic cannot be described.
    /// </exception>
    public static async Task<List<NamedPartition>> Find(AdminClient admin, List<string> named, CliContext context)
    {
        var names = named;
        if (named.Count == 0)
        {
            var listed = await admin.ListTopics(includeInternal: false, context.Cancelled);
            names = [.. listed.Select(static topic => topic.Name)];
            await new FollowUpWarnings(admin, context).WarnOfHiddenTopics(static _ => true);
        }

        var resources = names.ConvertAll(static name => new ConfigResource(ConfigResourceType.Topic, name));
        var tiered = new List<string>();
        foreach (var configs in await admin.DescribeConfigs(resources, [Enable], context.Cancelled))
        {
            var name = configs.Resource.Name;
            if (name == Tiering.TieringHost.MetadataTopicName)
                continue;
            ThrowIfError(name, configs.Error);
            if (configs.Entries.Any(static entry => entry is { Name: Enable, Value: "true" }))
                tiered.Add(name);
            else if (named.Count > 0)
                throw new ToolException($"Topic {name} is not tiered: it does not have {Enable}=true.");
        }

        if (tiered.Count == 0)
            throw new ToolException("There is no tiered topic that you may describe.");
        var partitions = new List<NamedPartition>();
        foreach (var topic in await admin.DescribeTopics(tiered, cancellation: context.Cancelled))
        {
            ThrowIfError(topic.Name, topic.Error);
            foreach (var partition in topic.Partitions)
            {
                var name = new TopicPartition(topic.Name, partition.Index);
                partitions.Add(new NamedPartition(name, new PartitionKey(topic.Id, partition.Index)));
            }
        }

        return partitions;
    }

    private static void ThrowIfError(string topic, ErrorCode error)
    {
        if (error != ErrorCode.None)
            throw new ToolException(
                $"Cannot describe topic {topic}: {error.ProtocolName()}. Use --topic to name the topics to check."
            );
    }
}
