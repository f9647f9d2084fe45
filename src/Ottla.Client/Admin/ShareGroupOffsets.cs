using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>A share group's progress, as far as it could be read. Each partition is in exactly one part.</summary>
/// <param name="Started">The partitions that have a start offset.</param>
/// <param name="Unstarted">The partitions that were assigned to the group, but have no start offset yet.</param>
/// <param name="Errors">The partitions whose state is unknown, usually because a share coordinator is offline.</param>
internal sealed record ShareGroupOffsets(
    IReadOnlyDictionary<TopicPartition, ShareOffset> Started,
    IReadOnlyList<TopicPartition> Unstarted,
    PartitionErrors Errors
)
{
    public IEnumerable<TopicPartition> Partitions => [.. Started.Keys, .. Unstarted, .. Errors.Partitions];

    public static ShareGroupOffsets Of(DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group)
    {
        Dictionary<TopicPartition, ShareOffset> started = [];
        List<TopicPartition> unstarted = [];
        var errors = new PartitionErrors();
        foreach (var topic in group.Topics)
        {
            foreach (var result in topic.Partitions)
            {
                var partition = new TopicPartition(topic.TopicName, result.PartitionIndex);
                if (result.ErrorCode != ErrorCode.None)
                    errors.Add(partition, result.ErrorCode);
                else if (result.StartOffset < 0)
                    unstarted.Add(partition);
                else
                    started.Add(partition, new ShareOffset(result.StartOffset, result.LeaderEpoch, result.Lag));
            }
        }

        return new ShareGroupOffsets(started, unstarted, errors);
    }
}
