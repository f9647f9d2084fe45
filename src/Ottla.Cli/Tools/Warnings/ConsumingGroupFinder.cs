using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Warnings;

/// <summary>A group that reads a topic.</summary>
/// <param name="Partitions">The number of partitions for which the group has a committed offset.</param>
/// <param name="Lag">The total lag in those partitions; null if an end offset is unknown.</param>
internal sealed record ConsumingGroup(string Group, string State, int Partitions, long? Lag);

/// <summary>Finds the groups that consume each topic, from their committed offsets.</summary>
internal static class ConsumingGroupFinder
{
    private const long LatestTimestamp = -1;

    /// <summary>Limits concurrent offset fetches, because a cluster may have thousands of groups.</summary>
    private const int ConcurrentGroupsMax = 32;

    /// <param name="denied">Receives the groups whose offsets the user may not read.</param>
    /// <returns>The groups of each topic, in descending order of lag.</returns>
    public static async Task<IReadOnlyDictionary<string, IReadOnlyList<ConsumingGroup>>> Find(
        AdminClient admin,
        IReadOnlyList<TopicDescription> topics,
        List<string> denied,
        CliContext context
    )
    {
        var cancellation = context.Cancelled;
        var partitions = topics
            .SelectMany(t => t.Partitions.Select(p => new TopicPartition(t.Name, p.Index)))
            .ToHashSet();
        var endOffsets = await admin.ListAvailableOffsets(
            partitions.ToDictionary(p => p, _ => LatestTimestamp),
            cancellation: cancellation
        );
        var readers = new List<(string Topic, ConsumingGroup Reader)>();
        var allGroups = await ListedGroups.Read(admin, [], [], context);
        foreach (var groups in allGroups.Chunk(ConcurrentGroupsMax))
        {
            var committed = await Task.WhenAll(
                groups.Select(group => FetchCommittedOffsets(admin, group.Id, cancellation))
            );
            foreach (var (group, offsets) in groups.Zip(committed))
            {
                if (offsets is null)
                {
                    denied.Add(group.Id);
                    continue;
                }

                var offsetsByTopic = offsets
                    .Where(entry => partitions.Contains(entry.Key))
                    .GroupBy(entry => entry.Key.Topic);
                foreach (var topic in offsetsByTopic)
                {
                    var isLagKnown = topic.All(entry => endOffsets[entry.Key].Error == ErrorCode.None);
                    long? lag = isLagKnown ? topic.Sum(entry => LagOf(entry.Key, entry.Value)) : null;
                    readers.Add((topic.Key, new ConsumingGroup(group.Id, group.State, topic.Count(), lag)));
                }
            }
        }

        return GroupByTopic(readers);

        long LagOf(TopicPartition partition, CommittedOffset committedOffset) =>
            Math.Max(0, endOffsets[partition].Offset.Value - committedOffset.Offset.Value);
    }

    private static Dictionary<string, IReadOnlyList<ConsumingGroup>> GroupByTopic(
        List<(string Topic, ConsumingGroup Reader)> readers
    )
    {
        var groupsByTopic = new Dictionary<string, IReadOnlyList<ConsumingGroup>>();
        foreach (var groups in readers.GroupBy(entry => entry.Topic, entry => entry.Reader))
            groupsByTopic[groups.Key] = [.. groups.OrderByDescending(group => group.Lag)];
        return groupsByTopic;
    }

    /// <summary>Returns null if the user may not read the offsets, and no offsets if the group is not found.</summary>
    private static async Task<IReadOnlyDictionary<TopicPartition, CommittedOffset>?> FetchCommittedOffsets(
        AdminClient admin,
        string group,
        CancellationToken cancellation
    )
    {
        try
        {
            return await admin.Groups.Offsets(group, cancellation);
        }
        catch (BrokerException failure)
            when (failure.Code is ErrorCode.GroupIdNotFound or ErrorCode.GroupAuthorizationFailed)
        {
            return failure.Code == ErrorCode.GroupAuthorizationFailed
                ? null
                : new Dictionary<TopicPartition, CommittedOffset>();
        }
    }
}
