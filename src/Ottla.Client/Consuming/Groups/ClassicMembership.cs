using System.Runtime.CompilerServices;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Groups;

/// <summary>Membership in a group by the classic protocol: join, get an assignment, send heartbeats, leave.</summary>
/// <remarks>
/// As in Apache Kafka's consumer, rebalances are cooperative only if all configured assignors are (KIP-429). Otherwise
/// all partitions are revoked before the join, because the group's assignor is not known yet. After an error that ends
/// the membership, the next join starts from scratch.
/// </remarks>
internal sealed class ClassicMembership(Cluster cluster, ConsumerOptions options, CoordinatorLocator coordinator)
    : IMembership
{
    private const string ProtocolType = "consumer";

    /// <summary>
    /// Added to the request timeout, because the coordinator may hold a join for the whole rebalance timeout before it
    /// responds.
    /// </summary>
    private const int JoinSlackMs = 5_000;

    private readonly string _groupId = options.GroupId!;
    private readonly bool _isCooperative = options.Assignors.All(name => name == Assignors.Cooperative);
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Expires when the application has not polled for <c>max.poll.interval.ms</c>.</summary>
    private readonly PollTimer _pollTimer = new(options, cluster.Platform.Time, cluster.Options.Waiting);
    private Task _heartbeatLoop = Task.CompletedTask;
    private string _memberId = "";

    private TaskCompletionSource _rejoinRequested = NewSignal();

    // The volatile fields are shared between the polling thread and the heartbeat loop.

    /// <summary>The current generation, or -1 before the first join and after the membership was lost.</summary>
    private volatile int _generation = -1;
    private volatile bool _needsJoin = true;
    private volatile bool _isJoining;

    /// <summary>Set once another consumer has taken this <c>group.instance.id</c>. Later joins throw it.</summary>
    private volatile BrokerException? _fencedError;

    private IReadOnlyDictionary<string, int> _partitionCountsAtJoin = new Dictionary<string, int>();
    private List<TopicPartition> _lastAssignment = [];

    /// <summary>
    /// The generation and member ID of the last assignment, which commits use. Unlike <see cref="_generation"/> and
    /// <see cref="_memberId"/>, they are kept when the membership is lost. The coordinator then rejects a late commit
    /// as stale. With generation -1, it could accept the commit as that of a consumer outside the group.
    /// </summary>
    /// <remarks>The box lets a commit on another thread read both values together.</remarks>
    private volatile StrongBox<MemberIdentity> _identity = new(
        MemberIdentity.None with
        {
            InstanceId = options.GroupInstanceId,
        }
    );

    public MemberIdentity Identity => _identity.Value;

    public bool IsRejoining => _isJoining;

    public bool NeedsAssignment => _needsJoin;

    public bool UsesEagerRebalance => !_isCooperative;

    public bool HasLostPartitions => _generation < 0;

    /// <summary>Completes when this member must join again, to wake a waiting poll.</summary>
    public Task Changed => _rejoinRequested.Task;

    /// <summary>
    /// Whether the topics or their partition counts differ from those at the last join. That needs a rejoin, because
    /// the group leader assigned only the partitions that existed then.
    /// </summary>
    public bool HasSubscriptionChanged(IReadOnlyDictionary<string, int> topics) =>
        topics.Count != _partitionCountsAtJoin.Count
        || topics.Any(t => !_partitionCountsAtJoin.TryGetValue(t.Key, out var count) || count != t.Value);

    public void SetPolling(bool isPolling) => _pollTimer.Reset(isPolling);

    /// <summary>
    /// Joins again if a cooperative rebalance has revoked partitions, because they are assigned to their new owners
    /// only after a second join.
    /// </summary>
    public void OnAssignmentApplied(IReadOnlyCollection<TopicPartition> owned, bool hasRevokedPartitions)
    {
        if (_isCooperative && hasRevokedPartitions)
            RequestRejoin();
    }

    /// <summary>Joins or rejoins the group with JoinGroup and SyncGroup.</summary>
    public async Task<IReadOnlyCollection<TopicPartition>> RequestAssignment(
        IReadOnlyDictionary<string, int> topics,
        IReadOnlyCollection<TopicPartition> owned,
        CancellationToken cancellation
    )
    {
        if (_fencedError is { } fencedError)
            throw fencedError;
        _rejoinRequested = NewSignal();
        _needsJoin = false;
        _isJoining = true;
        _partitionCountsAtJoin = topics;
        try
        {
            var (joined, synced) = await JoinAndSync(topics, owned, cancellation).ConfigureAwait(false);

            // Another rebalance has begun. A cooperative member joins it without waiting for a poll, because its old
            // generation would make the heartbeats and commits of the partitions that it keeps fail meanwhile.
            while (_isCooperative && synced.ErrorCode == ErrorCode.RebalanceInProgress)
                (joined, synced) = await JoinAndSync(topics, owned, cancellation).ConfigureAwait(false);
            ThrowOnGroupError(synced.ErrorCode);
            _identity = new(new MemberIdentity(joined.MemberId, joined.GenerationId, options.GroupInstanceId));
            _generation = joined.GenerationId;

            // The first successful join starts the heartbeat loop, which keeps running across rebalances.
            if (_heartbeatLoop.IsCompleted)
                _heartbeatLoop = SendHeartbeats(_closed.Token);
            _lastAssignment = EmbeddedProtocol.DecodeAssignment(synced.Assignment);
            return _lastAssignment;
        }
        catch (BrokerException failed)
        {
            coordinator.InvalidateOnError(failed.Code);
            _needsJoin = true;
            throw;
        }
        catch (OperationCanceledException)
        {
            _needsJoin = true;
            throw;
        }
        finally
        {
            _isJoining = false;
        }
    }

    public async Task Leave(CancellationToken cancellation)
    {
        await _closed.CancelAsync().ConfigureAwait(false);
        await _heartbeatLoop.ConfigureAwait(false);
        // A static member does not leave, so that it keeps its partitions across a restart (KIP-345).
        if (_memberId.Length == 0 || options.GroupInstanceId is not null)
            return;
        await SendLeave("the consumer is being closed", cancellation).ConfigureAwait(false);
    }

    public void Dispose() => _closed.Dispose();

    private void RequestRejoin()
    {
        _needsJoin = true;
        _rejoinRequested.TrySetResult();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task<(JoinGroupResponse Joined, SyncGroupResponse Synced)> JoinAndSync(
        IReadOnlyDictionary<string, int> topics,
        IReadOnlyCollection<TopicPartition> owned,
        CancellationToken cancellation
    )
    {
        var connection = await coordinator.Connect(cancellation).ConfigureAwait(false);
        var joined = await SendJoin(connection, [.. topics.Keys], owned, cancellation).ConfigureAwait(false);
        var mustAssign = joined.Leader == joined.MemberId && !joined.SkipAssignment;
        var assignments = mustAssign ? await PerformAssignment(joined, cancellation).ConfigureAwait(false) : [];
        var syncRequest = new SyncGroupRequest
        {
            GroupId = _groupId,
            GenerationId = joined.GenerationId,
            MemberId = joined.MemberId,
            GroupInstanceId = options.GroupInstanceId,
            ProtocolType = ProtocolType,
            ProtocolName = joined.ProtocolName,
            Assignments = assignments,
        };
        var synced = await connection
            .SendRequest(Apis.SyncGroup, syncRequest, cancellation, options.MaxPollIntervalMs + JoinSlackMs)
            .ConfigureAwait(false);
        return (joined, synced);
    }

    private async Task<JoinGroupResponse> SendJoin(
        Connection connection,
        IReadOnlyList<string> topics,
        IReadOnlyCollection<TopicPartition> owned,
        CancellationToken cancellation
    )
    {
        var subscriber = new Subscriber(_memberId, options.GroupInstanceId, topics)
        {
            Owned = [.. owned],
            Generation = Identity.Generation,
        };
        while (true)
        {
            var request = new JoinGroupRequest
            {
                GroupId = _groupId,
                MemberId = _memberId,
                GroupInstanceId = options.GroupInstanceId,
                SessionTimeoutMs = options.SessionTimeoutMs,
                RebalanceTimeoutMs = options.MaxPollIntervalMs,
                ProtocolType = ProtocolType,
                Protocols =
                [
                    .. options.Assignors.Select(name => new JoinGroupRequest.JoinGroupRequestProtocol
                    {
                        Name = name,
                        Metadata = EncodeSubscription(name, subscriber),
                    }),
                ],
            };
            var response = await connection
                .SendRequest(Apis.JoinGroup, request, cancellation, options.MaxPollIntervalMs + JoinSlackMs)
                .ConfigureAwait(false);

            // KIP-394: the first response only assigns a member ID, with which the consumer must join again.
            if (response.ErrorCode == ErrorCode.MemberIdRequired && _memberId != response.MemberId)
            {
                _memberId = response.MemberId;
                continue;
            }

            ThrowOnGroupError(response.ErrorCode);
            _memberId = response.MemberId;
            return response;
        }
    }

    private byte[] EncodeSubscription(string assignor, Subscriber subscriber)
    {
        // The eager sticky assignor needs the previous assignment, because all partitions were revoked before the join.
        var isEagerSticky = assignor == "sticky";
        if (isEagerSticky)
            subscriber = subscriber with { Owned = _lastAssignment };
        return EmbeddedProtocol.EncodeSubscription(subscriber, options.RackId, isEagerSticky: isEagerSticky);
    }

    /// <summary>Runs the assignor on the subscriptions of all members. Only the group leader does this.</summary>
    private async Task<List<SyncGroupRequest.SyncGroupRequestAssignment>> PerformAssignment(
        JoinGroupResponse joined,
        CancellationToken cancellation
    )
    {
        var members = joined
            .Members.Select(m => EmbeddedProtocol.DecodeSubscription(m.MemberId, m.GroupInstanceId, m.Metadata))
            .ToList();
        var topics = members.SelectMany(m => m.Topics).Distinct().ToList();
        // A name may come from a pattern, which must not recreate a deleted topic. A member that has subscribed to the
        // name itself creates the topic with its own refresh.
        var metadata = await cluster.Refresh(topics, autoCreate: false, cancellation).ConfigureAwait(false);
        var partitionCounts = topics
            .Select(metadata.Topic)
            .Where(topic => topic is not null)
            .ToDictionary(topic => topic!.Name, topic => topic!.Partitions.Count);
        var assignments = Assignors.Named(joined.ProtocolName ?? "range").Assign(members, partitionCounts);
        return
        [
            .. assignments.Select(member => new SyncGroupRequest.SyncGroupRequestAssignment
            {
                MemberId = member.Key,
                Assignment = EmbeddedProtocol.EncodeAssignment(member.Value),
            }),
        ];
    }

    private async Task SendHeartbeats(CancellationToken closed)
    {
        var time = cluster.Platform.Time;
        while (!closed.IsCancellationRequested)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(options.HeartbeatIntervalMs), time, closed)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (closed.IsCancellationRequested)
                return;
            var generation = _generation;
            var isStableMember = generation >= 0 && !_isJoining;
            if (!isStableMember)
                continue;
            try
            {
                if (_pollTimer.CheckExpired())
                {
                    await SendLeave("the consumer has not polled within max.poll.interval.ms", closed)
                        .ConfigureAwait(false);
                    ResetGeneration();
                    continue;
                }

                var connection = await coordinator.Connect(closed).ConfigureAwait(false);
                var request = new HeartbeatRequest
                {
                    GroupId = _groupId,
                    GenerationId = generation,
                    MemberId = _memberId,
                    GroupInstanceId = options.GroupInstanceId,
                };
                var response = await connection
                    .SendRequest(Apis.Heartbeat, request, closed, options.SessionTimeoutMs)
                    .ConfigureAwait(false);
                // Ignore the response if a rejoin has begun since the request was sent.
                if (generation == _generation && !_isJoining)
                    ThrowOnGroupError(response.ErrorCode);
            }
            catch (BrokerException failed)
            {
                coordinator.InvalidateOnError(failed.Code);
                if (failed.Code == ErrorCode.RebalanceInProgress)
                    RequestRejoin();
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private async Task SendLeave(string reason, CancellationToken cancellation)
    {
        try
        {
            // A pending JoinGroup blocks its connection until all members have joined, so use another connection.
            var purpose = _isJoining ? ConnectionPurpose.Control : ConnectionPurpose.Coordination;
            var connection = await coordinator.Connect(purpose, cancellation).ConfigureAwait(false);
            var request = new LeaveGroupRequest { GroupId = _groupId };
            const int FirstVersionWithMembers = 3;
            if (connection.VersionOf(Apis.LeaveGroup) >= FirstVersionWithMembers)
                request.Members =
                [
                    new LeaveGroupRequest.MemberIdentity
                    {
                        MemberId = _memberId,
                        GroupInstanceId = options.GroupInstanceId,
                        Reason = reason,
                    },
                ];
            else
                request.MemberId = _memberId;
            await connection.SendRequest(Apis.LeaveGroup, request, cancellation).ConfigureAwait(false);
        }
        catch (BrokerException)
        {
            // The session timeout removes the member later.
        }
    }

    /// <summary>Throws if there is an error. If the error ends the membership, resets the generation first.</summary>
    private void ThrowOnGroupError(ErrorCode error)
    {
        if (error == ErrorCode.None)
            return;
        // This error is fatal: if this consumer rejoined, the two instances would fence each other forever.
        if (error == ErrorCode.FencedInstanceId)
            _fencedError = new BrokerException(
                error,
                $"Group {_groupId}: another consumer has joined with group.instance.id {options.GroupInstanceId}. Give each its own."
            );
        if (error is ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration or ErrorCode.FencedInstanceId)
            ResetGeneration(keepMemberId: error == ErrorCode.IllegalGeneration);
        throw _fencedError ?? new BrokerException(error, $"Group {_groupId}: {error.ProtocolName()}");
    }

    private void ResetGeneration(bool keepMemberId = false)
    {
        _generation = -1;
        if (!keepMemberId)
            _memberId = "";
        RequestRejoin();
    }
}
