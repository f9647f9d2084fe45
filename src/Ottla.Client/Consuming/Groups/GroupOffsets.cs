using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Consuming.Groups;

/// <summary>
/// Identifies a member to its coordinator. Generation -1 with an empty ID means that the client is not a member.
/// </summary>
internal readonly record struct MemberIdentity(string MemberId, int Generation, string? InstanceId)
{
    public static readonly MemberIdentity None = new("", -1, null);
}

/// <summary>
/// Optional extra results of an OffsetFetch: the metadata string of each commit, and the partitions whose offset is
/// unstable because a commit is still pending. A caller that copies a group's offsets needs both.
/// </summary>
internal sealed class OffsetDetails
{
    public Dictionary<TopicPartition, string> Metadata { get; } = [];

    public List<TopicPartition> UnstablePartitions { get; } = [];
}

/// <summary>Commits and fetches a group's offsets. Retriable errors are thrown, and the caller retries.</summary>
internal sealed class GroupOffsets(CoordinatorLocator coordinator, string groupId)
{
    private const int FirstVersionWithStableOffsets = 7;
    private const int FirstVersionWithGroups = 8;

    /// <summary>Tagged fields for each commit.</summary>
    public List<UnknownTag>? CommitTags { get; init; }

    public ConnectionPurpose Purpose { get; init; } = ConnectionPurpose.Coordination;

    public BrokerException UnstableOffsetsError() =>
        new(
            ErrorCode.UnstableOffsetCommit,
            $"The offsets of group {groupId} are not stable yet: a transaction or a commit is in progress"
        );

    /// <summary>Commits offsets with one OffsetCommit request.</summary>
    /// <param name="topicIdOf">
    /// Returns the topic ID for which a partition's offset is valid, or null. If all topics have one, a broker that
    /// supports topic IDs refuses the offsets of a recreated topic.
    /// </param>
    /// <exception cref="BrokerException">A partition's commit was refused.</exception>
    public async Task Commit(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        MemberIdentity member,
        CancellationToken cancellation,
        Func<TopicPartition, Uuid?>? topicIdOf = null,
        IReadOnlyDictionary<TopicPartition, string>? metadata = null
    )
    {
        if (offsets.Count == 0)
            return;
        var connection = await coordinator.Connect(Purpose, cancellation).ConfigureAwait(false);
        var request = new OffsetCommitRequest
        {
            GroupId = groupId,
            MemberId = member.MemberId,
            GenerationIdOrMemberEpoch = member.Generation,
            GroupInstanceId = member.InstanceId,
            UnknownTags = CommitTags,
            Topics = BuildCommitTopics(offsets, topicIdOf, metadata),
        };
        var areAllTopicIdsKnown = request.Topics.TrueForAll(topic => topic.TopicId != default);
        var api = areAllTopicIdsKnown ? Apis.OffsetCommitById : Apis.OffsetCommit;
        var response = await connection.SendRequest(api, request, cancellation).ConfigureAwait(false);
        foreach (var topic in response.Topics)
        {
            // A response that identifies topics by ID has no names, so the error message takes the name from the
            // request.
            var name =
                topic.TopicId == default
                    ? topic.Name
                    : request.Topics.Find(sent => sent.TopicId == topic.TopicId)?.Name;
            foreach (var p in topic.Partitions)
            {
                coordinator.InvalidateOnError(p.ErrorCode);
                BrokerException.ThrowIf(
                    p.ErrorCode,
                    $"Offset commit failed on partition {name}-{p.PartitionIndex}: {p.ErrorCode.ProtocolName()}"
                );
            }
        }
    }

    /// <summary>Fetches the committed offsets. Partitions without one are omitted.</summary>
    /// <remarks>
    /// Offsets that are pending in a transaction fail with UNSTABLE_OFFSET_COMMIT at every isolation level (KIP-447).
    /// </remarks>
    /// <param name="details">
    /// If given, it receives the partitions with pending offsets, which then cause no error.
    /// </param>
    /// <exception cref="BrokerException">The response has an error for the group or for a partition.</exception>
    public async Task<Dictionary<TopicPartition, CommittedOffset>> FetchCommitted(
        IReadOnlyCollection<TopicPartition> partitions,
        CancellationToken cancellation,
        OffsetDetails? details = null
    )
    {
        var connection = await coordinator.Connect(Purpose, cancellation).ConfigureAwait(false);
        var version = connection.VersionOf(Apis.OffsetFetch);
        var usesGroupList = version >= FirstVersionWithGroups;
        var request = BuildFetchRequest(partitions, usesGroupList);
        request.RequireStable = version >= FirstVersionWithStableOffsets;
        var response = await connection.SendRequest(Apis.OffsetFetch, request, cancellation).ConfigureAwait(false);
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        if (usesGroupList)
        {
            var group =
                response.Groups.Count > 0
                    ? response.Groups[0]
                    : throw new BrokerException(
                        ErrorCode.UnknownServerError,
                        "The response does not include the group"
                    );
            ThrowOnError(group.ErrorCode);
            foreach (var topic in group.Topics)
            {
                foreach (var p in topic.Partitions)
                    AddOffset(
                        new TopicPartition(topic.Name, p.PartitionIndex),
                        p.CommittedOffset,
                        p.CommittedLeaderEpoch,
                        p.Metadata,
                        p.ErrorCode
                    );
            }
        }
        else
        {
            ThrowOnError(response.ErrorCode);
            foreach (var topic in response.Topics)
            {
                foreach (var p in topic.Partitions)
                    AddOffset(
                        new TopicPartition(topic.Name, p.PartitionIndex),
                        p.CommittedOffset,
                        p.CommittedLeaderEpoch,
                        p.Metadata,
                        p.ErrorCode
                    );
            }
        }

        return offsets;

        void AddOffset(TopicPartition partition, long offset, int epoch, string? metadata, ErrorCode error)
        {
            if (details is not null && error == ErrorCode.UnstableOffsetCommit)
                details.UnstablePartitions.Add(partition);
            else
                ThrowOnError(error);
            if (offset < 0 || error != ErrorCode.None)
                return;
            offsets[partition] = new CommittedOffset(new Offset(offset), new LeaderEpoch(epoch));
            details?.Metadata[partition] = metadata ?? "";
        }
    }

    private static List<OffsetCommitRequest.OffsetCommitRequestTopic> BuildCommitTopics(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        Func<TopicPartition, Uuid?>? topicIdOf,
        IReadOnlyDictionary<TopicPartition, string>? metadata
    )
    {
        var topics = new List<OffsetCommitRequest.OffsetCommitRequestTopic>();
        foreach (var topicOffsets in offsets.GroupBy(entry => entry.Key.Topic))
        {
            var firstPartition = topicOffsets.First().Key;
            var topic = new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = topicOffsets.Key,
                TopicId = topicIdOf?.Invoke(firstPartition) ?? default,
                Partitions = [],
            };
            foreach (var (partition, committed) in topicOffsets)
            {
                topic.Partitions.Add(
                    new()
                    {
                        PartitionIndex = partition.Partition,
                        CommittedOffset = committed.Offset.Value,
                        CommittedLeaderEpoch = committed.LeaderEpoch.Value,
                        CommittedMetadata = metadata?[partition] ?? "",
                    }
                );
            }

            topics.Add(topic);
        }

        return topics;
    }

    private OffsetFetchRequest BuildFetchRequest(IReadOnlyCollection<TopicPartition> partitions, bool usesGroupList)
    {
        var topics = partitions.GroupBy(p => p.Topic);
        if (!usesGroupList)
        {
            return new OffsetFetchRequest
            {
                GroupId = groupId,
                Topics =
                [
                    .. topics.Select(t => new OffsetFetchRequest.OffsetFetchRequestTopic
                    {
                        Name = t.Key,
                        PartitionIndexes = [.. t.Select(p => p.Partition)],
                    }),
                ],
            };
        }

        return new OffsetFetchRequest
        {
            Groups =
            [
                new OffsetFetchRequest.OffsetFetchRequestGroup
                {
                    GroupId = groupId,
                    Topics =
                    [
                        .. topics.Select(t => new OffsetFetchRequest.OffsetFetchRequestTopics
                        {
                            Name = t.Key,
                            PartitionIndexes = [.. t.Select(p => p.Partition)],
                        }),
                    ],
                },
            ],
        };
    }

    private void ThrowOnError(ErrorCode error)
    {
        coordinator.InvalidateOnError(error);
        if (error == ErrorCode.UnstableOffsetCommit)
            throw UnstableOffsetsError();
        BrokerException.ThrowIf(error);
    }
}
