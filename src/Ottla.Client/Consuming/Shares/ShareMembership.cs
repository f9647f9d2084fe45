using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Shares;

/// <summary>Membership in a share group (KIP-932). Members share partitions, so there is no revocation step.</summary>
/// <remarks>The application and the heartbeat loop share the mutable fields under <see cref="_lock"/>.</remarks>
internal sealed class ShareMembership : IDisposable
{
    private const int JoinEpoch = 0;
    private const int LeaveEpoch = -1;

    private readonly Cluster _cluster;
    private readonly ShareConsumerOptions _options;
    private readonly CoordinatorLocator _coordinator;
    private readonly HeartbeatLoop _heartbeats;
    private readonly Lock _lock = new();
    private int _memberEpoch = JoinEpoch;
    private IReadOnlyList<string> _subscribedTopics = [];

    /// <summary>
    /// Whether the last heartbeat has succeeded, and the coordinator has the current topics. A lost response may have
    /// carried an assignment, which the coordinator sends again only for a heartbeat that lists the topics.
    /// </summary>
    private bool _isSubscriptionSent;

    /// <summary>Whether a heartbeat was sent, so that the coordinator may have admitted the member.</summary>
    private bool _mayBeMember;
    private IReadOnlyDictionary<Uuid, IReadOnlyList<int>> _assigned = new Dictionary<Uuid, IReadOnlyList<int>>();
    private BrokerException? _fatalError;

    public ShareMembership(Cluster cluster, ShareConsumerOptions options)
    {
        (_cluster, _options) = (cluster, options);
        _coordinator = new CoordinatorLocator(cluster, options.GroupId);
        // The platform's Random is shared and not thread-safe.
        lock (cluster.Platform.Random)
            MemberId = Uuid.Random(cluster.Platform.Random).ToString();
        _heartbeats = new HeartbeatLoop(cluster, _coordinator, SendHeartbeat, HandleHeartbeatError);
    }

    public string MemberId { get; }

    /// <summary>The assigned partitions by topic ID.</summary>
    /// <exception cref="BrokerException">A fatal error has ended the membership.</exception>
    public IReadOnlyDictionary<Uuid, IReadOnlyList<int>> Assigned
    {
        get
        {
            lock (_lock)
            {
                if (_fatalError is not null)
                    throw _fatalError;
                return _assigned;
            }
        }
    }

    public void Subscribe(IReadOnlyList<string> topics)
    {
        lock (_lock)
            (_subscribedTopics, _isSubscriptionSent) = (topics, false);
        _heartbeats.RequestHeartbeat();
        _heartbeats.Start();
    }

    public async Task Leave(CancellationToken cancellation)
    {
        await _heartbeats.Stop().ConfigureAwait(false);
        // Heartbeats have stopped, so no lock is needed.
        if (!_mayBeMember)
            return;
        try
        {
            var connection = await _coordinator.Connect(cancellation).ConfigureAwait(false);
            var request = new ShareGroupHeartbeatRequest
            {
                GroupId = _options.GroupId,
                MemberId = MemberId,
                MemberEpoch = LeaveEpoch,
            };
            await connection.SendRequest(Apis.ShareGroupHeartbeat, request, cancellation).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            // The session timeout removes the member later.
        }
    }

    public void Dispose() => _heartbeats.Dispose();

    /// <summary>
    /// Sends one heartbeat, applies the response, and returns the heartbeat interval in milliseconds.
    /// </summary>
    private async Task<int> SendHeartbeat(CancellationToken closed)
    {
        IReadOnlyList<string> topics;
        var request = new ShareGroupHeartbeatRequest { GroupId = _options.GroupId, MemberId = MemberId };
        lock (_lock)
        {
            topics = _subscribedTopics;
            request.MemberEpoch = _memberEpoch;
            var isJoining = _memberEpoch == JoinEpoch;
            if (isJoining || !_isSubscriptionSent)
            {
                request.RackId = _options.RackId.Length > 0 ? _options.RackId : null;
                request.SubscribedTopicNames = [.. topics];
            }

            _isSubscriptionSent = false;
        }

        var connection = await _coordinator.Connect(closed).ConfigureAwait(false);
        _mayBeMember = true;
        var response = await connection.SendRequest(Apis.ShareGroupHeartbeat, request, closed).ConfigureAwait(false);
        BrokerException.ThrowIf(
            response.ErrorCode,
            $"Group {_options.GroupId}: {response.ErrorMessage ?? response.ErrorCode.ProtocolName()}"
        );
        lock (_lock)
        {
            _memberEpoch = response.MemberEpoch;
            // If Subscribe replaced the list during the request, the next heartbeat must send the new one.
            if (ReferenceEquals(topics, _subscribedTopics))
                _isSubscriptionSent = true;
            if (response.Assignment is { } assignment)
            {
                var entriesByTopic = assignment.TopicPartitions.GroupBy(entry => entry.TopicId);
                _assigned = entriesByTopic.ToDictionary(
                    entries => entries.Key,
                    entries => (IReadOnlyList<int>)[.. entries.SelectMany(entry => entry.Partitions)]
                );
            }
        }

        return response.HeartbeatIntervalMs;
    }

    /// <summary>
    /// Handles a failed heartbeat, and returns whether heartbeats continue. A fenced or unknown member rejoins. A fatal
    /// error is stored and thrown by <see cref="Assigned"/>.
    /// </summary>
    private bool HandleHeartbeatError(BrokerException failed)
    {
        lock (_lock)
        {
            if (failed.Code is ErrorCode.FencedMemberEpoch or ErrorCode.UnknownMemberId)
            {
                _memberEpoch = JoinEpoch;
                _assigned = new Dictionary<Uuid, IReadOnlyList<int>>();
                return true;
            }

            if (failed.Code.IsRetriable())
                return true;
            _fatalError = failed;
            return false;
        }
    }
}
