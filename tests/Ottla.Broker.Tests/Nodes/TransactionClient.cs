using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// A minimal producer for transaction version 2. It adopts each producer ID and epoch that its coordinator returns.
/// </summary>
internal sealed class TransactionClient(WireClient coordinator, string id)
{
    private readonly Dictionary<(string, int), int> _sequences = [];

    public long Producer { get; private set; } = -1;

    public short Epoch { get; private set; } = -1;

    /// <summary>Finds the coordinator's node.</summary>
    public static async Task<int> FindCoordinator(WireClient any, string id, sbyte kind = 1)
    {
        var found = await TestWait.Until(
            () =>
                any.Call<FindCoordinatorResponse>(
                    new FindCoordinatorRequest { KeyType = kind, CoordinatorKeys = [id] },
                    5
                ),
            response => response.Coordinators[0].ErrorCode == ErrorCode.None
        );
        return found.Coordinators[0].NodeId;
    }

    public async Task Init()
    {
        var begun = await TestWait.Until(
            () =>
                coordinator.Call<InitProducerIdResponse>(
                    new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 },
                    5
                ),
            response =>
                response.ErrorCode
                    is not (
                        ErrorCode.ConcurrentTransactions
                        or ErrorCode.CoordinatorLoadInProgress
                        or ErrorCode.NotCoordinator
                    )
        );
        Assert.Equal(ErrorCode.None, begun.ErrorCode);
        (Producer, Epoch) = (begun.ProducerId, begun.ProducerEpoch);
        _sequences.Clear();
    }

    public async Task<ErrorCode> Produce(
        WireClient leader,
        Topic topic,
        int partition,
        string value,
        short version = 12
    )
    {
        var sequence = _sequences.GetValueOrDefault((topic.Name, partition));
        var records = Batch.Of(
            new BatchOptions
            {
                ProducerId = new(Producer),
                ProducerEpoch = Epoch,
                BaseSequence = sequence,
                IsTransactional = true,
            },
            value
        );
        var request = TopicClient.ProduceTo(topic, records, partition: partition);
        request.TransactionalId = id;
        request.TimeoutMs = 20_000;
        var response = await TestWait.Until(
            () => leader.Call<ProduceResponse>(request, version),
            a =>
                a.Responses[0].PartitionResponses[0].ErrorCode
                    is not (ErrorCode.NotEnoughReplicas or ErrorCode.ConcurrentTransactions)
        );
        var error = response.Responses[0].PartitionResponses[0].ErrorCode;
        if (error == ErrorCode.None)
            _sequences[(topic.Name, partition)] = sequence + 1;
        return error;
    }

    public Task<TxnOffsetCommitResponse> CommitOffset(WireClient group, string groupId, Topic topic, long offset) =>
        TestWait.Until(
            () =>
                group.Call<TxnOffsetCommitResponse>(
                    new TxnOffsetCommitRequest
                    {
                        TransactionalId = id,
                        GroupId = groupId,
                        ProducerId = Producer,
                        ProducerEpoch = Epoch,
                        Topics =
                        [
                            new()
                            {
                                Name = topic.Name,
                                Partitions =
                                [
                                    new()
                                    {
                                        PartitionIndex = 0,
                                        CommittedOffset = offset,
                                        CommittedMetadata = "",
                                    },
                                ],
                            },
                        ],
                    },
                    5
                ),
            response =>
                response.Topics[0].Partitions[0].ErrorCode
                    is not (ErrorCode.CoordinatorLoadInProgress or ErrorCode.ConcurrentTransactions)
        );

    public async Task End(bool commits)
    {
        var ended = await TestWait.Until(
            () =>
                coordinator.Call<EndTxnResponse>(
                    new EndTxnRequest
                    {
                        TransactionalId = id,
                        ProducerId = Producer,
                        ProducerEpoch = Epoch,
                        Committed = commits,
                    },
                    5
                ),
            response => response.ErrorCode != ErrorCode.ConcurrentTransactions
        );
        Assert.Equal(ErrorCode.None, ended.ErrorCode);
        Assert.Equal(Epoch + 1, ended.ProducerEpoch);
        (Producer, Epoch) = (ended.ProducerId, ended.ProducerEpoch);
        _sequences.Clear();
    }

    /// <summary>Fetches with read_committed. The result includes the aborted transactions.</summary>
    public static async Task<FetchResponse.PartitionData> FetchCommitted(
        WireClient leader,
        Topic topic,
        int partition = 0
    )
    {
        var request = TopicClient.FetchOf(topic, 0, partition);
        request.IsolationLevel = 1;
        return TopicClient.SinglePartition(await leader.Call<FetchResponse>(request, 18));
    }
}
