using Ottla.Broker.Cluster;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Replication;

/// <summary>
/// Fails the requests that are stuck behind a hung disk write after this broker has lost the partition's leadership, so
/// that their clients move to the new leader without waiting for a timeout.
/// </summary>
/// <remarks>
/// Any thread. Such a request may be blocked in the kernel, on a lock or in a coordinator's loop, so it cannot notice
/// the change itself. A request counts as stuck if it was in progress when the leadership was lost, and is still in
/// progress 100 ms later. Later requests are refused before they can block.
/// Only Produce requests are checked for the partitions that they use. So a slow request of another API may be failed
/// although it is for a healthy partition, which costs its client one retry.
/// </remarks>
internal sealed class StuckRequestInterrupter(IHostedTopics topics, TimeProvider time, Action<Exception> fault)
{
    /// <summary>A request that is not stuck ends within this time.</summary>
    private static readonly TimeSpan _stuckAfter = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private bool _isRunning;

    // What was lost since the current pass of the background check began.
    private bool _hasLostPartition;
    private bool _hasLostCoordinator;

    /// <summary>A live view: each enumeration returns the connections that are currently open.</summary>
    public IEnumerable<Connection> Connections { get; set; } = [];

    /// <summary>
    /// Starts the background check for stuck requests. If it is already running, it makes one more pass.
    /// </summary>
    public void OnLeadershipLost(Partition partition)
    {
        lock (_gate)
        {
            _hasLostPartition = true;
            // The leader of an internal topic's partition is the coordinator for the groups or transactions stored in
            // it.
            _hasLostCoordinator |= TopicNames.IsInternal(partition.Topic.Name);
            if (_isRunning)
                return;
            _isRunning = true;
        }

        Unawaited.Watch(InterruptStuckRequests(), fault);
    }

    private async Task InterruptStuckRequests()
    {
        while (TakeLostLeadershipsOrStop(out var hasLostCoordinator))
        {
            var inProgress = Connections
                .SelectMany(each => each.RetainActiveRequests(), (connection, request) => (connection, request))
                .ToList();
            await Task.Delay(_stuckAfter, time).ConfigureAwait(false);
            foreach (var (connection, request) in inProgress)
            {
                if (
                    connection.RetainActiveRequests().Contains(request)
                    && ErrorFor(request, hasLostCoordinator) is { } error
                )
                    connection.Interrupt(request, error);
            }
        }
    }

    /// <summary>
    /// Begins a pass by taking and resetting what was lost. Returns false if nothing was, and then marks the check as
    /// stopped under the same lock, so that the next loss starts it again.
    /// </summary>
    private bool TakeLostLeadershipsOrStop(out bool hasLostCoordinator)
    {
        lock (_gate)
        {
            hasLostCoordinator = _hasLostCoordinator;
            _isRunning = _hasLostPartition;
            _hasLostPartition = _hasLostCoordinator = false;
            return _isRunning;
        }
    }

    /// <summary>Returns the error with which to fail a stuck request, or null to let it continue.</summary>
    private ErrorCode? ErrorFor(IMessage request, bool hasLostCoordinator) =>
        request switch
        {
            ProduceRequest produce => produce.TopicData.Exists(WritesToLostPartition)
                ? ErrorCode.NotLeaderOrFollower
                : null,
            WriteTxnMarkersRequest or DeleteRecordsRequest or OffsetForLeaderEpochRequest or DescribeProducersRequest =>
                ErrorCode.NotLeaderOrFollower,
            _ => hasLostCoordinator && IsForCoordinator(request) ? ErrorCode.NotCoordinator : null,
        };

    private bool WritesToLostPartition(ProduceRequest.TopicProduceData data)
    {
        var topic = data.TopicId.IsZero ? topics.Find(data.Name) : topics.Find(data.TopicId);

        // Schema validation may be removing partitions from the list, which leaves a null behind for a moment.
        return data.PartitionData.Exists(partition =>
            partition is not null && topic?.Find(partition.Index) is { IsLeader: false }
        );
    }

    private static bool IsForCoordinator(IMessage request) =>
        request
            is OffsetCommitRequest
                or OffsetFetchRequest
                or OffsetDeleteRequest
                or DeleteGroupsRequest
                or DescribeGroupsRequest
                or JoinGroupRequest
                or SyncGroupRequest
                or HeartbeatRequest
                or LeaveGroupRequest
                or ConsumerGroupHeartbeatRequest
                or ConsumerGroupDescribeRequest
                or ShareGroupHeartbeatRequest
                or StreamsGroupHeartbeatRequest
                or InitProducerIdRequest
                or AddPartitionsToTxnRequest
                or AddOffsetsToTxnRequest
                or TxnOffsetCommitRequest
                or EndTxnRequest
                or InitializeShareGroupStateRequest
                or ReadShareGroupStateRequest
                or WriteShareGroupStateRequest;
}
