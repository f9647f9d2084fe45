using Ottla.Broker.Cluster.Controllers;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>Sends ISR proposals to the controller, batching many partitions into one AlterPartition request.</summary>
/// <remarks>
/// Thread-safe. At most one proposal per partition is queued, which bounds the queue. One request is in flight at a
/// time, with up to <see cref="PartitionsPerRequestMax"/> proposals in arrival order.
/// If a request fails, each of its proposals gets the error. After any error, the next request waits for
/// <see cref="RetryBackoff"/> to avoid a retry storm.
/// </remarks>
/// <param name="send">
/// Sends to the active controller. It may throw an <see cref="IOException"/>, or be canceled at shutdown.
/// </param>
/// <param name="self">Returns this broker's ID and epoch.</param>
/// <param name="time">The clock for the retry backoff.</param>
/// <param name="fault">Receives unexpected exceptions.</param>
internal sealed class AlterPartitionManager(
    Func<AlterPartitionRequest, Task<AlterPartitionResponse>> send,
    Func<(BrokerId Broker, BrokerEpoch Epoch)> self,
    TimeProvider time,
    Action<Exception> fault
) : IAlterPartitionManager
{
    /// <summary>
    /// About 300 KiB per request. Each request waits for a commit, which takes seconds on a controller with a slow
    /// disk, and partitions below their minimum ISR take no writes meanwhile.
    /// </summary>
    public const int PartitionsPerRequestMax = 5_000;

    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Dictionary<Partition, IsrProposal> _queuedProposals = [];
    private readonly Queue<Partition> _arrivalOrder = new();
    private bool _isSending;
    private bool _isStopped;

    /// <summary>
    /// Creates a sender that retries with the active controller for 30 s, after which the proposals are reevaluated.
    /// </summary>
    public static Func<AlterPartitionRequest, Task<AlterPartitionResponse>> CreateSender(
        ControllerChannel channel,
        CancellationToken stopping
    ) =>
        async request =>
        {
            var reply = await channel
                .Send(
                    NodeApis.AlterPartition,
                    version => ForVersion(request, version),
                    response => response.ErrorCode,
                    ControllerChannel.AttemptTimeoutMs,
                    stopping
                )
                .ConfigureAwait(false);
            return reply.Response ?? new() { ErrorCode = reply.Error };
        };

    /// <summary>
    /// Queues a proposal in place of the partition's earlier one, and starts the send loop unless it is running.
    /// </summary>
    public void Propose(Partition partition, IsrProposal proposal)
    {
        lock (_lock)
        {
            if (_isStopped)
                return;
            if (_queuedProposals.TryAdd(partition, proposal))
            {
                _arrivalOrder.Enqueue(partition);
            }
            else
            {
                // A retried proposal can arrive after its successor, and must not replace it.
                var isOutdated = proposal.PartitionEpoch < _queuedProposals[partition].PartitionEpoch;
                if (!isOutdated)
                    _queuedProposals[partition] = proposal;
            }
            if (_isSending)
                return;
            _isSending = true;
        }

        _ = SendAll();
    }

    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            _queuedProposals.Clear();
            _arrivalOrder.Clear();
        }
    }

    /// <summary>Removes the members' broker epochs for v2, because they were added in v3 (KIP-903).</summary>
    private static AlterPartitionRequest ForVersion(AlterPartitionRequest request, short version)
    {
        if (version >= 3)
            return request;
        var withoutEpochs = new AlterPartitionRequest
        {
            BrokerId = request.BrokerId,
            BrokerEpoch = request.BrokerEpoch,
        };
        foreach (var topic in request.Topics)
        {
            var partitions = topic.Partitions.ConvertAll(WithoutBrokerEpochs);
            withoutEpochs.Topics.Add(new() { TopicId = topic.TopicId, Partitions = partitions });
        }

        return withoutEpochs;
    }

    private static AlterPartitionRequest.PartitionData WithoutBrokerEpochs(
        AlterPartitionRequest.PartitionData partition
    ) =>
        new()
        {
            PartitionIndex = partition.PartitionIndex,
            LeaderEpoch = partition.LeaderEpoch,
            PartitionEpoch = partition.PartitionEpoch,
            LeaderRecoveryState = partition.LeaderRecoveryState,
            UnknownTags = partition.UnknownTags,
            NewIsr = [.. partition.NewIsrWithEpochs.Select(member => member.BrokerId)],
        };

    private async Task SendAll()
    {
        // Leave the proposer's thread, which may be handling a follower's fetch.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            while (TakeBatchOrStopSending() is { } batch)
            {
                var hasFailed = await SendBatch(batch).ConfigureAwait(false);
                if (hasFailed)
                    await Task.Delay(RetryBackoff, time).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            Stop();
        }
#pragma warning disable CA1031 // the fault handler ends the process; nothing is swallowed
        catch (Exception bug)
#pragma warning restore CA1031
        {
            fault(bug);
        }
    }

    /// <summary>Sends the proposals and passes the results to their partitions. Returns true if any failed.</summary>
    private async Task<bool> SendBatch(List<(Partition Partition, IsrProposal Proposal)> batch)
    {
        AlterPartitionResponse response;
        try
        {
            response = await send(BuildRequest(batch)).ConfigureAwait(false);
        }
        catch (IOException)
        {
            response = new() { ErrorCode = ErrorCode.NetworkException };
        }

        var partitionResponses = new Dictionary<(Uuid TopicId, int Partition), AlterPartitionResponse.PartitionData>();
        foreach (var topic in response.Topics)
        {
            foreach (var partition in topic.Partitions)
                partitionResponses[(topic.TopicId, partition.PartitionIndex)] = partition;
        }

        var hasFailed = false;
        foreach (var (partition, proposal) in batch)
        {
            var partitionResponse = partitionResponses.GetValueOrDefault(
                (partition.Topic.Id, partition.Name.Partition)
            );
            var result = ResultOf(response.ErrorCode, partitionResponse);
            hasFailed |= result.Error != ErrorCode.None;
            // A withdrawal is no ISR change, but a request that the controller takes this broker's leadership away. Its
            // result arrives with the metadata, so it is not passed on here.
            if (proposal.Withdrawal is null)
                partition.Leader.HandleAlterPartitionResult(proposal, result);
            else if (result.Error == ErrorCode.None)
                proposal.Withdrawal.OnIgnored?.Invoke();
        }

        return hasFailed;
    }

    /// <param name="requestError">The error of the whole request, which applies to each of its partitions.</param>
    /// <param name="response">The partition's part of the response, or null if the controller has left it out.</param>
    private static AlterPartitionResult ResultOf(ErrorCode requestError, AlterPartitionResponse.PartitionData? response)
    {
        if (requestError != ErrorCode.None)
            return AlterPartitionResult.Failed(requestError);
        if (response is null)
            return AlterPartitionResult.Failed(ErrorCode.OperationNotAttempted);
        return new AlterPartitionResult(
            response.ErrorCode,
            new LeaderEpoch(response.LeaderEpoch),
            response.PartitionEpoch,
            [.. response.Isr],
            response.LeaderRecoveryState
        );
    }

    /// <summary>
    /// Dequeues the proposals for one request. If there are none, marks the send loop as ended and returns null.
    /// </summary>
    private List<(Partition Partition, IsrProposal Proposal)>? TakeBatchOrStopSending()
    {
        lock (_lock)
        {
            if (_arrivalOrder.Count == 0)
            {
                _isSending = false;
                return null;
            }

            var batch = new List<(Partition, IsrProposal)>();
            while (batch.Count < PartitionsPerRequestMax && _arrivalOrder.TryDequeue(out var partition))
            {
                _queuedProposals.Remove(partition, out var proposal);
                batch.Add((partition, proposal!));
            }

            return batch;
        }
    }

    private AlterPartitionRequest BuildRequest(List<(Partition Partition, IsrProposal Proposal)> batch)
    {
        var (broker, epoch) = self();
        var request = new AlterPartitionRequest { BrokerId = broker.Value, BrokerEpoch = epoch.Value };
        var topics = new Dictionary<Uuid, AlterPartitionRequest.TopicData>();
        foreach (var (partition, proposal) in batch)
        {
            if (!topics.TryGetValue(partition.Topic.Id, out var topic))
            {
                topics.Add(partition.Topic.Id, topic = new() { TopicId = partition.Topic.Id });
                request.Topics.Add(topic);
            }

            var data = new AlterPartitionRequest.PartitionData
            {
                PartitionIndex = partition.Name.Partition,
                LeaderEpoch = proposal.LeaderEpoch.Value,
                PartitionEpoch = proposal.PartitionEpoch,
                LeaderRecoveryState = proposal.LeaderRecoveryState,
                // A request to give up the leadership is sent as a tagged field of Ottla's own.
                UnknownTags = proposal.Withdrawal?.Tags,
            };
            for (var i = 0; i < proposal.Isr.Length; i++)
                data.NewIsrWithEpochs.Add(new() { BrokerId = proposal.Isr[i], BrokerEpoch = proposal.Epochs[i].Value });
            topic.Partitions.Add(data);
        }

        return request;
    }
}
