using Ottla.Client.Admin;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Gathering;

/// <summary>Gives the members of share groups and streams groups the form of a consumer group's.</summary>
internal static class DescribedMembers
{
    public static MemberSnapshot OfShareGroup(ShareGroupDescribeResponse.Member member)
    {
        var assignment =
            from topic in member.Assignment.TopicPartitions
            from partition in topic.Partitions
            select new TopicPartition(topic.TopicName, partition);
        var description = new GroupMemberDescription(
            member.MemberId,
            InstanceId: null,
            member.ClientId,
            member.ClientHost,
            [.. assignment]
        );
        return new MemberSnapshot(description, member.SubscribedTopicNames);
    }

    /// <summary>A task reads one partition of each source topic of its subtopology.</summary>
    public static IEnumerable<MemberSnapshot> OfStreamsGroup(StreamsGroupDescribeResponse.DescribedGroup described)
    {
        var subtopologies = described.Topology?.Subtopologies ?? [];
        var sourceTopics = subtopologies.SelectMany(subtopology => subtopology.SourceTopics).ToList();
        foreach (var member in described.Members)
        {
            var assignment =
                from tasks in member.Assignment.ActiveTasks
                join subtopology in subtopologies on tasks.SubtopologyId equals subtopology.SubtopologyId
                from topic in subtopology.SourceTopics.Concat(
                    subtopology.RepartitionSourceTopics.Select(info => info.Name)
                )
                from partition in tasks.Partitions
                select new TopicPartition(topic, partition);
            var description = new GroupMemberDescription(
                member.MemberId,
                member.InstanceId,
                member.ClientId,
                member.ClientHost,
                [.. assignment]
            );
            yield return new MemberSnapshot(description, sourceTopics);
        }
    }
}
