using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Groups;

/// <summary>
/// Assigns the partitions of all topics to the members in turn, skipping members that do not subscribe to the topic.
/// </summary>
internal sealed class RoundRobinAssignor : IAssignor
{
    public string Name => "roundrobin";

    public Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<Subscriber> members,
        IReadOnlyDictionary<string, int> partitionCounts
    )
    {
        var assignments = members.ToDictionary(m => m.MemberId, _ => new List<TopicPartition>());
        var sortedMembers = Assignors.SortMembers(members);
        var next = 0;
        foreach (var (topic, partitions) in partitionCounts.OrderBy(t => t.Key, StringComparer.Ordinal))
        {
            if (!sortedMembers.Any(m => m.Topics.Contains(topic)))
                continue;
            for (var partition = 0; partition < partitions; partition++)
            {
                while (!sortedMembers[next % sortedMembers.Count].Topics.Contains(topic))
                    next++;
                var member = sortedMembers[next % sortedMembers.Count];
                assignments[member.MemberId].Add(new TopicPartition(topic, partition));
                next++;
            }
        }

        return assignments;
    }
}
