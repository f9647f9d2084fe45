using Ottla.Configuration.Limits;
using Ottla.Coordination.Classic;
using Ottla.Coordination.Consumer;
using Ottla.Coordination.Groups;
using Ottla.Coordination.Offsets;
using Ottla.Coordination.Shards;
using Ottla.Coordination.Share;
using Ottla.Coordination.Streams;
using Ottla.Protocol.CoordinatorRecords;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Coordination;

/// <summary>
/// The state machine of one <c>__consumer_offsets</c> partition, with all its groups and their offsets.
/// </summary>
/// <remarks>
/// <para>
/// Only the partition's event loop uses it. It reads no clock, never blocks and accesses no file. Each request or
/// timeout fills a <see cref="Decision"/> with records and responses. The caller appends the records to the log, and
/// passes them to <see cref="Replay"/>, which applies them to the state.
/// </para>
/// <para>
/// This class only routes requests, records and timeouts to the code for the group's type. The keys of this shard are
/// group IDs.
/// </para>
/// </remarks>
public sealed class GroupShard : IShard
{
    /// <summary>
    /// The largest group whose requests may run on a connection's thread. Responding to this many members takes well
    /// below a millisecond.
    /// </summary>
    private const int SmallGroupMembersMax = 256;

    private readonly GroupTable _table;
    private readonly ConsumerReplay _consumerReplay;
    private readonly ShareReplay _shareReplay;
    private readonly StreamsReplay _streamsReplay;
    private readonly ShardMemoryUsage _memoryUsage;
    private readonly JoinAdmission _joinAdmission;

    /// <summary>The size of the committed offsets when it was last added to the memory accounting.</summary>
    private long _reportedOffsetBytes;

    public GroupShard(
        GroupSettings settings,
        ITopicCatalog topics,
        Random random,
        GroupEvents events,
        Action<string> startShareStateWork,
        StateLimits limits,
        MembershipHistory history
    )
    {
        _memoryUsage = new ShardMemoryUsage(limits);
        _table = new GroupTable(settings, Deadlines, topics, random, _memoryUsage)
        {
            History = history,
            Metrics = events,
        };
        _joinAdmission = new JoinAdmission(_table);
        Classic = new ClassicGroupManager(_table);
        Offsets = new OffsetManager(_table, Classic);
        Administration = new GroupAdministration(_table, Offsets);
        Consumer = new ConsumerGroupManager(_table, Classic);
        ConsumerDescriber = new ConsumerGroupDescriber(_table);
        _consumerReplay = new ConsumerReplay(_table);
        SharePartitions = new SharePartitionLifecycle(_table, startShareStateWork);
        Share = new ShareGroupManager(_table, SharePartitions);
        _shareReplay = new ShareReplay(_table);
        Streams = new StreamsGroupManager(_table);
        _streamsReplay = new StreamsReplay(_table);
    }

    /// <summary>
    /// The shard's timers. The caller passes each one that expires to <see cref="OnDeadline"/>, or starts a sweep.
    /// </summary>
    public Deadlines Deadlines { get; } = new();

    public ClassicGroupManager Classic { get; }

    public OffsetManager Offsets { get; }

    internal GroupAdministration Administration { get; }

    internal ConsumerGroupManager Consumer { get; }

    internal ConsumerGroupDescriber ConsumerDescriber { get; }

    internal ShareGroupManager Share { get; }

    internal SharePartitionLifecycle SharePartitions { get; }

    internal StreamsGroupManager Streams { get; }

    public IReadOnlyDictionary<string, Group> Groups => _table.All;

    public IEnumerable<string> Keys => _table.All.Keys;

    public string Summary => $"{_table.All.Count} groups and {Offsets.Store.Count} offsets";

    public bool IsSmallClassicGroup(string groupId) =>
        _table.TryGet<ClassicGroup>(groupId, out var group) && group.Members.Count <= SmallGroupMembersMax;

    public CoordinatorRecord? DecodeRecord(RawRecord record) => GroupRecordCodec.Read(record);

    public RawRecord EncodeRecord(CoordinatorRecord record) => GroupRecordCodec.Write(record);

    public void Replay(Offset offset, ProducerId producer, CoordinatorRecord record)
    {
        switch (record.Key)
        {
            case OffsetCommitKey key:
                Offsets.Replay(offset, producer, key, (OffsetCommitValue?)record.Value);
                break;
            case GroupMetadataKey key:
                Classic.Replay(key, (GroupMetadataValue?)record.Value);
                break;
            case ConsumerGroupMetadataKey key:
                _consumerReplay.ReplayEpoch(key, (ConsumerGroupMetadataValue?)record.Value, record.TimestampMs);
                break;
            case ConsumerGroupMemberMetadataKey key:
                _consumerReplay.ReplayMember(key, (ConsumerGroupMemberMetadataValue?)record.Value);
                break;
            case ConsumerGroupTargetAssignmentMetadataKey key:
                _consumerReplay.ReplayTargetEpoch(key, (ConsumerGroupTargetAssignmentMetadataValue?)record.Value);
                break;
            case ConsumerGroupTargetAssignmentMemberKey key:
                _consumerReplay.ReplayTarget(key, (ConsumerGroupTargetAssignmentMemberValue?)record.Value);
                break;
            case ConsumerGroupCurrentMemberAssignmentKey key:
                _consumerReplay.ReplayCurrentAssignment(key, (ConsumerGroupCurrentMemberAssignmentValue?)record.Value);
                break;
            case ConsumerGroupRegularExpressionKey key:
                _consumerReplay.ReplayRegex(key, (ConsumerGroupRegularExpressionValue?)record.Value);
                break;
            default:
                if (!_shareReplay.TryReplay(record))
                    _streamsReplay.Replay(offset, record);
                break;
        }
    }

    public void ReplayEndTransaction(ProducerId producer, bool commit)
    {
        Offsets.Store.EndTransaction(producer, commit);
        Offsets.Jumps.EndTransaction(producer, commit);
    }

    public void OnLoaded(Decision decision) => ScheduleNextSweep(DeadlineKind.OffsetsExpiry, decision);

    /// <summary>Starts the timers of a loaded group.</summary>
    public void OnLoaded(string groupId, Decision decision)
    {
        if (_table.TryGet<ClassicGroup>(groupId, out var classic))
            Classic.OnLoaded(classic, decision);
        else if (_table.TryGet<ConsumerGroup>(groupId, out var consumer))
            Consumer.OnLoaded(consumer, decision);
        else if (_table.TryGet<ShareGroup>(groupId, out var share))
            Share.OnLoaded(share, decision);
        else if (_table.TryGet<StreamsGroup>(groupId, out var streams))
            Streams.OnLoaded(streams, decision);
    }

    /// <summary>
    /// Recovers from a failed operation. A consumer group changes only through records, and none were written. A
    /// classic group is modified in place, so its members must rejoin.
    /// </summary>
    public void OnStepFailed(string groupId)
    {
        if (_table.TryGet<ClassicGroup>(groupId, out var classic))
            Classic.ResetAfterFault(classic);
    }

    /// <summary>
    /// Routes JoinGroup by the group's type. A consumer group also serves members that use the classic protocol, which
    /// allows a rolling upgrade (KIP-848).
    /// </summary>
    public void Join(JoinGroupRequest request, Caller context, Reply<JoinGroupResponse> reply, Decision decision)
    {
        var join = JoinAttempt.Of(request, context, reply);
        // A classic member can never join a share group, and can replace a streams group only if that is empty.
        if (_table.All.GetValueOrDefault(request.GroupId) is ShareGroup or StreamsGroup { IsEmpty: false })
            decision.Respond(reply, ClassicResponses.JoinError(ErrorCode.InconsistentGroupProtocol, request.MemberId));
        else if (!_joinAdmission.HasCapacityFor(request, decision))
            decision.Respond(reply, ClassicResponses.JoinError(ErrorCode.GroupMaxSizeReached, ""));
        else if (_table.TryGet<ConsumerGroup>(request.GroupId, out var consumer) && !consumer.IsEmpty)
            Consumer.ClassicMembers.JoinGroup(consumer, join, decision);
        else
            Classic.Joins.JoinGroup(join, decision);
    }

    public void Sync(SyncGroupRequest request, Reply<SyncGroupResponse> reply, Decision decision)
    {
        if (_table.TryGet<ConsumerGroup>(request.GroupId, out var consumer))
            Consumer.ClassicMembers.SyncGroup(consumer, request, reply, decision);
        else
            Classic.Syncs.SyncGroup(request, reply, decision);
    }

    public void Heartbeat(HeartbeatRequest request, Reply<HeartbeatResponse> reply, Decision decision)
    {
        if (_table.TryGet<ConsumerGroup>(request.GroupId, out var consumer))
            Consumer.ClassicMembers.Heartbeat(consumer, request, reply, decision);
        else
            Classic.Heartbeat(request, reply, decision);
    }

    public void Leave(LeaveGroupRequest request, Reply<LeaveGroupResponse> reply, Decision decision)
    {
        if (_table.TryGet<ConsumerGroup>(request.GroupId, out var consumer))
            Consumer.Departures.LeaveGroup(consumer, request, reply, decision);
        else
            Classic.LeaveGroup(request, reply, decision);
    }

    /// <summary>
    /// A sweep is a periodic task that visits groups one by one. The only one here expires offsets, and visits all
    /// groups.
    /// </summary>
    public IEnumerable<string> KeysToSweep(DeadlineKind kind, long nowMs) => Keys;

    public void Sweep(DeadlineKind kind, string groupId, Decision decision) => Offsets.Expire(groupId, decision);

    /// <summary>
    /// Schedules the next sweep. Its deadline has an empty key and member, because it applies to the whole shard.
    /// </summary>
    public void ScheduleNextSweep(DeadlineKind kind, Decision decision) =>
        Deadlines.Set(
            new DeadlineKey(kind, "", ""),
            TimerWait.After(decision.MonotonicMs, _table.Settings.OffsetsRetentionCheckIntervalMs)
        );

    /// <summary>
    /// Updates the shard's part of the node's memory accounting after an operation. An operation that adds state
    /// reserves an estimate first, and this method replaces the reservation with the actual sizes.
    /// </summary>
    public void UpdateMemoryUsage(string? key, Decision decision)
    {
        // A decision reserves memory only if it adds state.
        var hasGrown = decision.ReservedBytesByKind is not null;
        _memoryUsage.Release(decision);
        _memoryUsage.Add(StateKind.Offsets, Offsets.Store.Bytes - _reportedOffsetBytes);
        _reportedOffsetBytes = Offsets.Store.Bytes;

        // The key is the ID of the group that the operation was for, or null if it was for the whole shard.
        if (key is not null)
            GroupSizeEstimator.Update(_table, key, hasChanged: hasGrown || WritesGroupRecords(decision));
    }

    /// <summary>
    /// Whether the operation writes records that can change a group's size. Offsets do not count toward that size, and
    /// an operation that begins with an offset record is assumed to write only offsets.
    /// </summary>
    private static bool WritesGroupRecords(Decision decision) =>
        decision.Records is [var firstWrite, ..] && firstWrite.Record.Key is not OffsetCommitKey;

    /// <summary>
    /// Releases the shard's accounted memory and fails the waiting requests, because this node no longer coordinates
    /// it.
    /// </summary>
    public void Resign()
    {
        _memoryUsage.Close();
        foreach (var group in _table.All.Values)
        {
            if (group is ClassicGroup classic)
                ClassicGroupManager.FailPendingRequests(classic, ErrorCode.NotCoordinator);
        }
    }

    public void OnDeadline(DeadlineKey deadline, Decision decision)
    {
        // A deadline is removed when it expires, and this method runs later. If it is set now, a request such as a
        // heartbeat has renewed it in between.
        if (Deadlines.IsSet(deadline))
            return;
        switch (deadline.Kind)
        {
            case DeadlineKind.ClassicSession:
                Classic.OnSessionTimeout(deadline.Key, deadline.Member, decision);
                break;
            case DeadlineKind.ClassicJoin:
                Classic.Rebalancer.OnJoinTimeout(deadline.Key, decision);
                break;
            case DeadlineKind.ClassicSync:
                Classic.Rebalancer.OnSyncTimeout(deadline.Key, decision);
                break;
            case DeadlineKind.ConsumerSession or DeadlineKind.ConsumerJoin or DeadlineKind.ConsumerSync:
                Consumer.Departures.OnMemberTimeout(deadline, decision);
                break;
            case DeadlineKind.ConsumerRevocation:
                Consumer.Departures.OnRevocationTimeout(deadline.Key, deadline.Member, decision);
                break;
            case DeadlineKind.ShareSession:
                Share.OnSessionTimeout(deadline.Key, deadline.Member, decision);
                break;
            case DeadlineKind.ShareStateRetry:
                SharePartitions.Resume(deadline.Key, decision);
                break;
            case DeadlineKind.StreamsSession or DeadlineKind.StreamsRevocation:
                Streams.OnMemberTimeout(deadline, decision);
                break;
        }

        RetryExpiryIfAppendFails(deadline, decision);
    }

    /// <summary>
    /// An expired member stays in the group and keeps its partitions until its removal is written, so its deadline is
    /// set again if the write fails. A classic group needs no retry, because it removes members in memory at once.
    /// </summary>
    private void RetryExpiryIfAppendFails(DeadlineKey deadline, Decision decision)
    {
        var isClassicGroupDeadline =
            deadline.Kind is DeadlineKind.ClassicSession or DeadlineKind.ClassicJoin or DeadlineKind.ClassicSync;
        if (decision.HasWrites && !isClassicGroupDeadline)
            decision.WhenAppended(
                (error, nextDecision) =>
                {
                    if (error != ErrorCode.None && !Deadlines.IsSet(deadline))
                        Deadlines.Set(deadline, nextDecision.MonotonicMs + Limits.ExpiryRetryMs);
                }
            );
    }
}
