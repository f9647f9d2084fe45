using Ottla.Balancing.Admin;
using Ottla.Cli.Options;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Stopping;

/// <summary>
/// `ottla cluster safe-to-remove`: checks that the brokers which a scale-down removes have no replicas and no vote.
/// </summary>
internal static class SafeToRemove
{
    /// <param name="connection">The options that connect another tool to this cluster.</param>
    public static async Task<int> Run(AdminClient admin, int firstId, string connection, CliContext context)
    {
        var voters = await RemovedVoters(admin, firstId, context);
        if (voters.Count > 0)
        {
            context.Out.WriteLine(
                $"These brokers are voters of the metadata quorum: {string.Join(", ", voters)}. Keep them, or first "
                    + "remove them from a dynamic quorum with ottla metadata-quorum remove-controller."
            );
        }

        var topics = (await admin.DescribeAll(context.Cancelled)).Topics;
        var topicsByRemovedBroker = FindTopicsByRemovedBroker(topics.Values, firstId);
        foreach (var broker in topicsByRemovedBroker)
            context.Out.WriteLine($"Broker {broker.Key} has replicas of {NameList.Of(broker)}.");
        if (topicsByRemovedBroker.Count > 0)
        {
            var ids = string.Join(',', topicsByRemovedBroker.Select(broker => broker.Key));
            context.Out.WriteLine($"Move them first: ottla rebalance {connection} --drain {ids} --execute");
            return 1;
        }

        // Topics that the user may not describe are missing from the metadata, and could have replicas on these
        // brokers.
        var hidden = await HiddenTopics.Find(admin, topics.Keys, stored: [], context.Cancelled);
        var areAllTopicsVisible = hidden is { IsComplete: true, Names: [] };
        if (!areAllTopicsVisible)
            throw new ToolException(
                "Cannot check all topics. That needs Describe on them, DescribeConfigs on the cluster, and Kafka 4.1."
            );
        if (voters.Count > 0)
            return 1;
        context.Out.WriteLine($"No broker with an ID of {firstId} or higher has replicas or is a voter.");
        return 0;
    }

    /// <summary>Returns the topics on each broker with an ID from <paramref name="firstId"/> on, in ID order.</summary>
    private static List<IGrouping<int, string>> FindTopicsByRemovedBroker(
        IEnumerable<TopicMetadata> topics,
        int firstId
    )
    {
        var topicsByBroker =
            from topic in topics
            from broker in topic.Partitions.SelectMany(partition => partition.Replicas).Distinct()
            where broker >= firstId
            orderby broker
            group topic.Name by broker;
        return [.. topicsByBroker];
    }

    /// <summary>
    /// The voters that are also brokers with an ID from <paramref name="firstId"/> on. A scale-down of the brokers
    /// leaves dedicated controllers running, whatever their IDs.
    /// </summary>
    private static async Task<List<int>> RemovedVoters(AdminClient admin, int firstId, CliContext context)
    {
        if (await admin.Quorum.DescribeIfPresent(context.Cancelled) is not { } quorum)
            return [];
        var voters = quorum.Voters.Select(voter => voter.Id);
        var brokers = (await admin.Nodes.ListKnown(context.Cancelled)).Select(broker => broker.Id);
        return [.. voters.Intersect(brokers).Where(id => id >= firstId).Order()];
    }
}
