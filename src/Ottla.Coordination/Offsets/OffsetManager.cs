using Ottla.Configuration.Limits;
using Ottla.Coordination.Classic;
using Ottla.Coordination.Groups;
using Ottla.Coordination.Shards;
using Ottla.Protocol.CoordinatorRecords;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;
using static Ottla.Protocol.Messages.OffsetCommitResponse;

namespace Ottla.Coordination.Offsets;

/// <summary>
/// Handles OffsetCommit and OffsetDelete for the groups of one partition of <c>__consumer_offsets</c> (a shard).
/// Fetching, expiry and transactions are in separate files.
/// </summary>
/// <remarks>
/// Only the shard's event loop uses it. A request adds records and a response to a <see cref="Decision"/>. The
/// <see cref="Store"/> changes once those records have been appended to the log and are passed to <see cref="Replay"/>.
/// </remarks>
public sealed partial class OffsetManager(GroupTable table, ClassicGroupManager classicGroups)
{
    private const short FirstCommitVersionWithTopicIds = 10;

    internal OffsetStore Store { get; } = new();

    internal JumpReporter Jumps => field ??= new(table, Store);

    internal NewPartitionOffsets NewPartitions => field ??= new(Store);

    public void Replay(Offset recordOffset, ProducerId producer, OffsetCommitKey key, OffsetCommitValue? value)
    {
        // An admin client or a consumer with manual assignment commits without joining. Its commit creates a group that
        // only holds offsets.
        if (value is not null && !table.All.ContainsKey(key.Group))
            table.Put(new ClassicGroup(key.Group, value.CommitTimestamp));
        Store.Replay(recordOffset, producer, key, value);
    }

    public void Commit(OffsetCommitRequest request, short version, Reply<OffsetCommitResponse> reply, Decision decision)
    {
        CommitValidation? validation = null;
        decision.ExpectedRecordCount = request.Topics.Sum(static topic => topic.Partitions.Count);
        var arena = decision.Arena;
        var response = arena.Take<OffsetCommitResponse>();
        response.Topics = arena.TakeList<OffsetCommitResponseTopic>(request.Topics.Count);
        foreach (var topic in request.Topics)
        {
            if (topic.Partitions.Count == 0)
                continue;
            var (topicError, topicInfo) = ResolveTopic(
                topic.Name,
                topic.TopicId,
                byId: version >= FirstCommitVersionWithTopicIds
            );
            var topicResponse = arena.Take<OffsetCommitResponseTopic>();
            topicResponse.Name = topic.Name;
            topicResponse.TopicId = topic.TopicId;
            topicResponse.Partitions = arena.TakeList<OffsetCommitResponsePartition>(topic.Partitions.Count);
            foreach (var partition in topic.Partitions)
            {
                var result = arena.Take<OffsetCommitResponsePartition>();
                result.PartitionIndex = partition.PartitionIndex;
                result.ErrorCode = topicInfo is null ? topicError : CommitIfPartitionExists(topicInfo, partition);
                topicResponse.Partitions.Add(result);
            }
            response.Topics.Add(topicResponse);
        }
        decision.Respond(reply, response);

        ErrorCode CommitIfPartitionExists(
            TopicInfo topicInfo,
            OffsetCommitRequest.OffsetCommitRequestPartition partition
        )
        {
            if (partition.PartitionIndex < 0 || partition.PartitionIndex >= topicInfo.Partitions)
                return ErrorCode.UnknownTopicOrPartition;
            // The member is validated once, at the first partition that exists.
            validation ??= ValidateMemberAndRenewSession(request, version, decision);
            return CommitPartition(
                request.GroupId,
                validation.Value,
                topicInfo,
                ToCommit(partition),
                request.RetentionTimeMs,
                decision
            );
        }
    }

    /// <summary>Validates the committing member. A valid commit also renews a classic member's session.</summary>
    private CommitValidation ValidateMemberAndRenewSession(
        OffsetCommitRequest request,
        short version,
        Decision decision
    )
    {
        if (!table.TryGet<Group>(request.GroupId, out var group))
        {
            // A client without a generation or epoch is no member, and its commit creates the group.
            if (request.GenerationIdOrMemberEpoch < 0)
                return CommitValidation.Accepted;
            // OffsetCommit can return GROUP_ID_NOT_FOUND only from version 9.
            return version >= 9 ? ErrorCode.GroupIdNotFound : ErrorCode.IllegalGeneration;
        }
        var validation = group.ValidateOffsetCommit(
            request.MemberId,
            request.GroupInstanceId,
            request.GenerationIdOrMemberEpoch,
            version
        );
        if (validation.Error == ErrorCode.None && group is ClassicGroup classicGroup)
            classicGroups.OnOffsetsCommitted(classicGroup, request.MemberId, decision);
        return validation;
    }

    private static OffsetToCommit ToCommit(OffsetCommitRequest.OffsetCommitRequestPartition partition) =>
        new(
            partition.PartitionIndex,
            partition.CommittedOffset,
            partition.CommittedLeaderEpoch,
            partition.CommittedMetadata
        );

    /// <summary>One partition's offset from an OffsetCommit or TxnOffsetCommit request.</summary>
    private readonly record struct OffsetToCommit(int Partition, long Offset, int LeaderEpoch, string? Metadata)
    {
        /// <summary>The producer in whose transaction it is committed.</summary>
        public ProducerId Producer { get; init; } = ProducerId.None;
    }

    /// <summary>Validates one partition's offset, and adds its record to the decision.</summary>
    /// <param name="group">The group ID.</param>
    /// <param name="validation">The group's validation of the committing member.</param>
    /// <param name="topic">An existing topic that has the partition.</param>
    /// <param name="offset">The offset to commit.</param>
    /// <param name="retentionMs">The client's retention time, or -1 for the broker's.</param>
    /// <param name="decision">Receives the record.</param>
    private ErrorCode CommitPartition(
        string group,
        CommitValidation validation,
        TopicInfo topic,
        in OffsetToCommit offset,
        long retentionMs,
        Decision decision
    )
    {
        if (validation.Error != ErrorCode.None)
            return validation.Error;
        if (offset.Metadata is { } metadata && metadata.Length > table.Settings.OffsetMetadataMax)
            return ErrorCode.OffsetMetadataTooLarge;
        // A member whose epoch has just advanced may commit only for the partitions that it still owns (KIP-1251).
        var error = validation.ValidatePartition?.Invoke(topic.Id, offset.Partition) ?? ErrorCode.None;
        if (error != ErrorCode.None)
            return error;
        var bytes = Store.BytesToReserveFor(
            group,
            topic.Name,
            offset.Partition,
            offset.Metadata ?? "",
            offset.Producer
        );
        if (!TryReserveMemory(group, bytes, decision))
            return ErrorCode.InvalidCommitOffsetSize;

        // A first commit always needs memory, so other commits save the lookup.
        if (bytes > 0 || decision.Caller.MayBeReset)
            Jumps.ReportIfJump(group, topic, offset.Partition, offset.Offset, offset.Producer, decision);
        var key = decision.Arena.Take<OffsetCommitKey>();
        key.Group = group;
        key.Topic = topic.Name;
        key.Partition = offset.Partition;

        var value = decision.Arena.Take<OffsetCommitValue>();
        value.Offset = offset.Offset;
        value.LeaderEpoch = offset.LeaderEpoch;
        value.Metadata = offset.Metadata ?? "";
        value.CommitTimestamp = decision.NowMs;
        value.ExpireTimestamp = retentionMs < 0 ? -1 : TimerWait.After(decision.NowMs, retentionMs);
        value.TopicId = topic.Id;

        decision.Append(new CoordinatorRecord(key, value));
        table.Metrics.RecordCommit();
        return ErrorCode.None;
    }

    /// <summary>Reserves memory for an offset. Returns false if the node's limit for offsets is reached.</summary>
    private bool TryReserveMemory(string group, long bytes, Decision decision)
    {
        // Overwriting an offset usually needs no more memory, so existing consumers can commit even at the limit.
        if (bytes <= 0)
            return true;

        // How far a group may grow near the limit depends on what it already holds. That is estimated by assuming that
        // its other offsets are as large as this one.
        var heldBytes = Store.CountOf(group) * Math.Max(bytes, StateKind.Offsets.TypicalItemBytes);
        var limitError = table.MemoryUsage.Admit(group, StateKind.Offsets, bytes, heldBytes, decision);
        return limitError is null;
    }

    public void Delete(OffsetDeleteRequest request, Reply<OffsetDeleteResponse> reply, Decision decision)
    {
        var error = table.TryGet<Group>(request.GroupId, out var group)
            ? group.ValidateOffsetDelete()
            : ErrorCode.GroupIdNotFound;
        if (error != ErrorCode.None)
        {
            decision.Respond(reply, new OffsetDeleteResponse { ErrorCode = error });
            return;
        }
        var response = new OffsetDeleteResponse();
        foreach (var topic in request.Topics)
            response.Topics.Add(DeleteTopicOffsets(group!, topic, decision));
        decision.Respond(reply, response);
    }

    private OffsetDeleteResponse.OffsetDeleteResponseTopic DeleteTopicOffsets(
        Group group,
        OffsetDeleteRequest.OffsetDeleteRequestTopic topic,
        Decision decision
    )
    {
        table.Topics.TryGet(topic.Name, out var topicInfo);
        var topicError = ErrorCode.None;
        if (topicInfo is null)
            topicError = ErrorCode.UnknownTopicOrPartition;
        else if (group.IsSubscribedTo(topic.Name))
            topicError = ErrorCode.GroupSubscribedToTopic;

        var topicResponse = new OffsetDeleteResponse.OffsetDeleteResponseTopic
        {
            Name = topic.Name,
            Partitions = new(topic.Partitions.Count),
        };
        foreach (var partition in topic.Partitions)
        {
            var partitionIndex = partition.PartitionIndex;
            var isOutOfRange = partitionIndex < 0 || (topicInfo is not null && partitionIndex >= topicInfo.Partitions);
            var partitionError = isOutOfRange ? ErrorCode.UnknownTopicOrPartition : topicError;
            topicResponse.Partitions.Add(new() { PartitionIndex = partitionIndex, ErrorCode = partitionError });
            var hasOffset =
                Store.Find(group.Id, topic.Name, partitionIndex) is not null
                || Store.HasPending(group.Id, topic.Name, partitionIndex);
            if (partitionError != ErrorCode.None || !hasOffset)
                continue;
            decision.Append(Tombstone(group.Id, topic.Name, partitionIndex));
            table.Metrics.RecordDeletion();
        }
        return topicResponse;
    }

    /// <summary>Deletes all that the group has committed, open transactions included.</summary>
    public void AppendTombstones(string group, Decision decision)
    {
        NewPartitions.Forget(group);
        HashSet<(string Topic, int Partition)> partitions = [];
        partitions.UnionWith(Store.CommittedOffsetsOf(group).Select(entry => entry.Key));
        partitions.UnionWith(Store.PendingPartitions(group));
        foreach (var (topic, partition) in partitions)
        {
            decision.Append(Tombstone(group, topic, partition));
            table.Metrics.RecordDeletion();
        }
    }

    public static CoordinatorRecord Tombstone(string group, string topic, int partition) =>
        new(
            new OffsetCommitKey
            {
                Group = group,
                Topic = topic,
                Partition = partition,
            },
            null
        );

    private (ErrorCode Error, TopicInfo? Topic) ResolveTopic(string name, Uuid id, bool byId)
    {
        if (byId)
            return table.Topics.TryGet(id, out var topicById)
                ? (ErrorCode.None, topicById)
                : (ErrorCode.UnknownTopicId, null);
        return table.Topics.TryGet(name, out var topic)
            ? (ErrorCode.None, topic)
            : (ErrorCode.UnknownTopicOrPartition, null);
    }
}
