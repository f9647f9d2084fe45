using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Groups;

/// <summary>
/// Group membership with server-side assignment (KIP-848, <c>group.protocol=consumer</c>), which uses only heartbeats.
/// </summary>
/// <remarks>
/// A background loop sends the heartbeats, and a lock guards the state that it shares with the polling thread. A
/// joining heartbeat has all fields, later ones only those that changed. A revoked partition moves to its new owner
/// once this member acknowledges the revocation, so there is no group-wide barrier. A fenced or unknown member drops
/// all its partitions and rejoins.
/// </remarks>
internal sealed class ConsumerMembership : IMembership
{
    private const int JoinEpoch = 0;
    private const int LeaveEpoch = -1;
    private const int StaticLeaveEpoch = -2;

    /// <summary>
    /// How often to check whether the application polls again after it has exceeded <c>max.poll.interval.ms</c>.
    /// </summary>
    private const int PollCheckIntervalMs = 100;

    private readonly Cluster _cluster;
    private readonly ConsumerOptions _options;
    private readonly CoordinatorLocator _coordinator;
    private readonly string _groupId;
    private readonly string _memberId;
    private readonly PollTimer _pollTimer;
    private readonly HeartbeatLoop _heartbeats;
    private readonly Lock _lock = new();

    /// <summary>Completes when there is a new assignment or a fatal error, to wake a waiting poll.</summary>
    private TaskCompletionSource _changed = NewSignal();

    /// <summary>
    /// Completes when the first heartbeat of a join has succeeded or has failed fatally. It is replaced when the
    /// membership is lost.
    /// </summary>
    private TaskCompletionSource _joined = NewSignal();
    private int _memberEpoch = JoinEpoch;

    /// <summary>
    /// Whether the polling thread must call <see cref="RequestAssignment"/>, for a new assignment or a fatal error.
    /// </summary>
    private bool _mustRequestAssignment = true;

    /// <summary>
    /// The member epoch at which this member was fenced or left the group. Commits use it until the consumer has
    /// dropped its partitions. Null at all other times.
    /// </summary>
    private int? _epochOfLostMembership;

    /// <summary>Whether the next heartbeat must have all fields, because the last one did not succeed.</summary>
    private bool _needsFullHeartbeat;

    /// <summary>
    /// Whether a heartbeat was sent since the member last left. The coordinator may have admitted the member even if no
    /// response has arrived. Only the heartbeat loop uses it, until that is stopped.
    /// </summary>
    private bool _mayBeMember;

    // Whether the coordinator has received the current _subscribedTopics and _ownedPartitions.
    private bool _isSubscriptionSent;
    private bool _areOwnedPartitionsSent;

    private HashSet<string> _subscribedTopics = [];
    private IReadOnlyCollection<TopicPartition> _ownedPartitions = [];

    /// <summary>The coordinator's latest assignment: the partition indexes by topic ID.</summary>
    private Dictionary<Uuid, List<int>> _targetAssignment = [];
    private BrokerException? _fatalError;

    public ConsumerMembership(Cluster cluster, ConsumerOptions options, CoordinatorLocator coordinator)
    {
        (_cluster, _options, _coordinator, _groupId) = (cluster, options, coordinator, options.GroupId!);

        // The member generates its own ID (KIP-1082). The platform's Random is shared and not thread-safe.
        lock (cluster.Platform.Random)
            _memberId = Uuid.Random(cluster.Platform.Random).ToString();
        _pollTimer = new PollTimer(options, cluster.Platform.Time, cluster.Options.Waiting);
        _heartbeats = new HeartbeatLoop(cluster, coordinator, HeartbeatOrLeave, HandleHeartbeatError);
    }

    /// <summary>
    /// The RE2 pattern that the coordinator matches topics against, or null if the subscription lists them.
    /// </summary>
    public string? Pattern { get; init; }

    public MemberIdentity Identity
    {
        get
        {
            lock (_lock)
                return new MemberIdentity(_memberId, _epochOfLostMembership ?? _memberEpoch, _options.GroupInstanceId);
        }
    }

    public bool NeedsAssignment
    {
        get
        {
            lock (_lock)
                return _mustRequestAssignment || _epochOfLostMembership is not null;
        }
    }

    public bool UsesEagerRebalance => false;

    public bool IsRejoining => false;

    public bool HasLostPartitions
    {
        get
        {
            lock (_lock)
                return _epochOfLostMembership is not null;
        }
    }

    public Task Changed
    {
        get
        {
            lock (_lock)
                return _changed.Task;
        }
    }

    public void SetPolling(bool isPolling) => _pollTimer.Reset(isPolling);

    /// <summary>Compares only the topic names, because the coordinator detects new partitions itself.</summary>
    public bool HasSubscriptionChanged(IReadOnlyDictionary<string, int> topics)
    {
        lock (_lock)
            return !_subscribedTopics.SetEquals(topics.Keys);
    }

    /// <summary>
    /// Updates the subscription, waits until the member has joined, and returns the coordinator's latest target
    /// assignment.
    /// </summary>
    public async Task<IReadOnlyCollection<TopicPartition>> RequestAssignment(
        IReadOnlyDictionary<string, int> topics,
        IReadOnlyCollection<TopicPartition> owned,
        CancellationToken cancellation
    )
    {
        Task joined;
        lock (_lock)
        {
            if (!_subscribedTopics.SetEquals(topics.Keys))
            {
                _subscribedTopics = [.. topics.Keys];
                _isSubscriptionSent = false;
            }

            if (!_isSubscriptionSent)
                _heartbeats.RequestHeartbeat();
            // The consumer has dropped the partitions of a lost membership.
            if (owned.Count == 0)
                _epochOfLostMembership = null;
            joined = _joined.Task;
        }

        _heartbeats.Start();
        await joined.WaitAsync(cancellation).ConfigureAwait(false);
        Dictionary<Uuid, List<int>> target;
        lock (_lock)
        {
            if (_fatalError is { } failure)
            {
                _fatalError = null;
                throw failure;
            }

            _mustRequestAssignment = false;
            _changed = NewSignal();
            target = _targetAssignment;
        }

        return await ResolveTopicNames(target, cancellation).ConfigureAwait(false);
    }

    public void OnAssignmentApplied(IReadOnlyCollection<TopicPartition> owned, bool hasRevokedPartitions)
    {
        lock (_lock)
        {
            _ownedPartitions = [.. owned];
            _areOwnedPartitionsSent = false;
            _heartbeats.RequestHeartbeat();
        }
    }

    public async Task Leave(CancellationToken cancellation)
    {
        await _heartbeats.Stop().ConfigureAwait(false);
        await SendLeave(cancellation).ConfigureAwait(false);
    }

    public void Dispose() => _heartbeats.Dispose();

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Resolves the topic IDs of an assignment to names.</summary>
    private async Task<IReadOnlyCollection<TopicPartition>> ResolveTopicNames(
        Dictionary<Uuid, List<int>> target,
        CancellationToken cancellation
    )
    {
        var metadata = _cluster.Metadata;
        if (target.Keys.Any(id => metadata.Topic(id) is null))
        {
            try
            {
                // A pattern subscription has no topic names, so it requests all topics (null).
                metadata = await _cluster
                    .Refresh(Pattern is null ? _subscribedTopics : null, autoCreate: false, cancellation)
                    .ConfigureAwait(false);
            }
            catch (BrokerException)
            {
                lock (_lock)
                    _mustRequestAssignment = true;
                throw;
            }
        }

        var resolved = new List<TopicPartition>();
        foreach (var (id, partitions) in target)
        {
            // An unknown ID belongs to a topic that is being deleted or is not in the broker's metadata yet. The next
            // poll retries.
            if (metadata.Topic(id) is not { } topic)
            {
                lock (_lock)
                    _mustRequestAssignment = true;
                continue;
            }

            resolved.AddRange(partitions.Select(p => new TopicPartition(topic.Name, p)));
        }

        return resolved;
    }

    /// <summary>Sends a heartbeat, or leaves the group if the application has stopped polling.</summary>
    /// <returns>The milliseconds until the next heartbeat.</returns>
    private async Task<int> HeartbeatOrLeave(CancellationToken closed)
    {
        if (!_pollTimer.CheckExpired())
            return await SendHeartbeat(closed).ConfigureAwait(false);
        await SendLeave(closed).ConfigureAwait(false);
        ResetMembership();
        return PollCheckIntervalMs;
    }

    private async Task<int> SendHeartbeat(CancellationToken closed)
    {
        ConsumerGroupHeartbeatRequest request;
        HashSet<string> topics;
        IReadOnlyCollection<TopicPartition> owned;
        lock (_lock)
        {
            (topics, owned) = (_subscribedTopics, _ownedPartitions);
            request = BuildHeartbeat();
            // Stays set until the response arrives. A lost response may have carried an assignment, which the
            // coordinator resends only after a full heartbeat.
            _needsFullHeartbeat = true;
        }

        var connection = await _coordinator.Connect(closed).ConfigureAwait(false);
        _mayBeMember = true;
        var response = await connection.SendRequest(Apis.ConsumerGroupHeartbeat, request, closed).ConfigureAwait(false);
        BrokerException.ThrowIf(
            response.ErrorCode,
            $"Group {_groupId}: {response.ErrorMessage ?? DefaultMessageOf(response.ErrorCode)}"
        );
        lock (_lock)
        {
            _memberEpoch = response.MemberEpoch;
            _needsFullHeartbeat = false;

            // A collection that was replaced while the request was in flight still has to be sent.
            if (ReferenceEquals(topics, _subscribedTopics))
                _isSubscriptionSent = true;
            if (ReferenceEquals(owned, _ownedPartitions))
                _areOwnedPartitionsSent = true;
            if (response.Assignment is { } assignment)
            {
                _targetAssignment = assignment
                    .TopicPartitions.GroupBy(t => t.TopicId)
                    .ToDictionary(t => t.Key, t => t.SelectMany(p => p.Partitions).ToList());
                _mustRequestAssignment = true;
            }

            if (_mustRequestAssignment)
                _changed.TrySetResult();
            _joined.TrySetResult();
            return response.HeartbeatIntervalMs;
        }
    }

    /// <summary>Kafka 3.7 to 3.9 list the API, but reject it without a message, as does Kafka 4 if it is off.</summary>
    private static string DefaultMessageOf(ErrorCode error) =>
        error == ErrorCode.UnsupportedVersion
            ? $"{KafkaFeature.ConsumerProtocol.Requirement} Enable its feature group.version there, "
                + "or use group.protocol=classic."
            : error.ProtocolName();

    private ConsumerGroupHeartbeatRequest BuildHeartbeat()
    {
        var isJoining = _memberEpoch == JoinEpoch;
        var isFull = isJoining || _needsFullHeartbeat;
        // Null and -1 mean that a field is unchanged since the last heartbeat.
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = _groupId,
            MemberId = _memberId,
            MemberEpoch = _memberEpoch,
            InstanceId = _options.GroupInstanceId,
            RackId = isFull && _options.RackId.Length > 0 ? _options.RackId : null,
            RebalanceTimeoutMs = isFull ? _options.MaxPollIntervalMs : -1,
            ServerAssignor = isFull ? _options.RemoteAssignor : null,
        };
        if (isFull || !_isSubscriptionSent)
        {
            request.SubscribedTopicNames = [.. _subscribedTopics];
            request.SubscribedTopicRegex = Pattern;
        }

        if (isJoining)
            request.TopicPartitions = [];
        else if (isFull || !_areOwnedPartitionsSent)
            request.TopicPartitions = OwnedPartitionsByTopicId();
        return request;
    }

    private List<ConsumerGroupHeartbeatRequest.TopicPartitionsData> OwnedPartitionsByTopicId() =>
        [
            .. _ownedPartitions
                .GroupBy(p => p.Topic)
                .Where(t => _cluster.Metadata.Topic(t.Key) is not null)
                .Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsData
                {
                    TopicId = _cluster.Metadata.Topic(topic.Key)!.Id,
                    Partitions = [.. topic.Select(p => p.Partition)],
                }),
        ];

    /// <summary>
    /// Handles a failed heartbeat, and returns whether heartbeats continue. A fenced or unknown member rejoins. A fatal
    /// error is stored and thrown by <see cref="RequestAssignment"/>.
    /// </summary>
    private bool HandleHeartbeatError(BrokerException failed)
    {
        if (failed.Code is ErrorCode.FencedMemberEpoch or ErrorCode.UnknownMemberId)
        {
            ResetMembership();
            return true;
        }

        // An instance ID is released when its previous member leaves or its session expires.
        if (failed.Code.IsRetriable() || failed.Code == ErrorCode.UnreleasedInstanceId)
            return true;
        lock (_lock)
        {
            _fatalError = failed;
            _mustRequestAssignment = true;
            _joined.TrySetResult();
            _changed.TrySetResult();
        }

        return false;
    }

    private void ResetMembership()
    {
        lock (_lock)
        {
            _epochOfLostMembership ??= _memberEpoch;
            _memberEpoch = JoinEpoch;
            _targetAssignment = [];
            _ownedPartitions = [];
            _mustRequestAssignment = true;
            if (_joined.Task.IsCompleted)
                _joined = NewSignal();
            _changed.TrySetResult();
        }
    }

    private async Task SendLeave(CancellationToken cancellation)
    {
        if (!_mayBeMember)
            return;
        try
        {
            var connection = await _coordinator.Connect(cancellation).ConfigureAwait(false);
            var request = new ConsumerGroupHeartbeatRequest
            {
                GroupId = _groupId,
                MemberId = _memberId,
                InstanceId = _options.GroupInstanceId,
                MemberEpoch = _options.GroupInstanceId is null ? LeaveEpoch : StaticLeaveEpoch,
            };
            await connection.SendRequest(Apis.ConsumerGroupHeartbeat, request, cancellation).ConfigureAwait(false);
        }
        catch (BrokerException)
        {
            // The session timeout removes the member later.
        }

        _mayBeMember = false;
    }
}
