using Ottla.Client.Connections;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>Requests all committed offsets of groups, in the form that their coordinator supports.</summary>
/// <remarks>Before Kafka 3.0, OffsetFetch names one group, in other fields (KIP-709).</remarks>
internal static class OffsetFetchMessages
{
    private const int FirstVersionWithGroups = 8;

    /// <summary>Returns a result for each group, without retries.</summary>
    /// <exception cref="BrokerException">The coordinator did not respond.</exception>
    public static async Task<IReadOnlyList<OffsetFetchResponse.OffsetFetchResponseGroup>> FetchAll(
        Connection coordinator,
        IEnumerable<string> groups,
        CancellationToken cancellation
    )
    {
        if (coordinator.VersionOf(Apis.OffsetFetch) < FirstVersionWithGroups)
        {
            var results = groups.Select(group => FetchOne(coordinator, group, cancellation));
            return await Task.WhenAll(results).ConfigureAwait(false);
        }

        // A null topic list requests all of the group's offsets.
        var request = new OffsetFetchRequest();
        foreach (var group in groups)
            request.Groups.Add(new() { GroupId = group, Topics = null });
        var response = await coordinator.SendRequest(Apis.OffsetFetch, request, cancellation).ConfigureAwait(false);
        return response.Groups;
    }

    /// <summary>The partitions whose offset is unknown. Those of deleted topics have none, and do not count.</summary>
    public static PartitionErrors ErrorsOf(OffsetFetchResponse.OffsetFetchResponseGroup group)
    {
        var errors = new PartitionErrors();
        foreach (var topic in group.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                if (partition.ErrorCode is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId))
                    errors.Add(new TopicPartition(topic.Name, partition.PartitionIndex), partition.ErrorCode);
            }
        }

        return errors;
    }

    private static async Task<OffsetFetchResponse.OffsetFetchResponseGroup> FetchOne(
        Connection coordinator,
        string group,
        CancellationToken cancellation
    )
    {
        var request = new OffsetFetchRequest { GroupId = group, Topics = null };
        var response = await coordinator.SendRequest(Apis.OffsetFetch, request, cancellation).ConfigureAwait(false);
        return new()
        {
            GroupId = group,
            ErrorCode = response.ErrorCode,
            Topics = response.Topics.ConvertAll(ToGroupTopic),
        };
    }

    private static OffsetFetchResponse.OffsetFetchResponseTopics ToGroupTopic(
        OffsetFetchResponse.OffsetFetchResponseTopic topic
    ) =>
        new()
        {
            Name = topic.Name,
            Partitions = topic.Partitions.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartitions
            {
                PartitionIndex = partition.PartitionIndex,
                CommittedOffset = partition.CommittedOffset,
                CommittedLeaderEpoch = partition.CommittedLeaderEpoch,
                Metadata = partition.Metadata,
                ErrorCode = partition.ErrorCode,
            }),
        };
}
