using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Groups;

/// <summary>
/// Kafka's default assignor. Each member gets a contiguous range of each topic, and the first members share the
/// remainder.
/// </summary>
internal sealed class RangeAssignor : IAssignor
{
    public string Name => "range";

    public Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<Subscriber> members,
        IReadOnlyDictionary<string, int> partitionCounts
    )
    {
        var assignments = members.ToDictionary(m => m.MemberId, _ => new List<TopicPartition>());
        foreach (var (topic, partitions) in partitionCounts)
        {
            var subscribers = Assignors.SortMembers(members.Where(m => m.Topics.Contains(topic)));
            if (subscribers.Count == 0)
                continue;
            var (perMember, remainder) = Math.DivRem(partitions, subscribers.Count);
            var rangeStart = 0;
            for (var i = 0; i < subscribers.Count; i++)
            {
                var rangeEnd = rangeStart + perMember + (i < remainder ? 1 : 0);
                for (var partition = rangeStart; partition < rangeEnd; partition++)
                    assignments[subscribers[i].MemberId].Add(new TopicPartition(topic, partition));
                rangeStart = rangeEnd;
            }
        }

        return assignments;
    }
}
