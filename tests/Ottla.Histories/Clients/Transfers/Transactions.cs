using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Client.Producing;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Histories.Clients.Transfers;

/// <summary>
/// A minimal transactional producer. Each transaction has a few batches for one partition, and one offset.
/// </summary>
/// <remarks>
/// An old client registers the partition and the group with the coordinator before it writes, and keeps its epoch. With
/// transaction version 2 (KIP-890), the brokers register them, and each EndTxn bumps the epoch.
/// Like the Java producer, it sends all batches without waiting for responses, and then retries them in order.
/// </remarks>
internal sealed class Transactions(
    Cluster cluster,
    string id,
    TopicPartition target,
    bool isOld,
    int timeoutMs = 20_000
) : ITransactions
{
    private const int RequestTimeoutMs = 15_000;
    private const int InFlightMax = 3;

    private readonly Api<ProduceRequest, ProduceResponse> _produce = new((short)(isOld ? 11 : 13));
    private readonly Api<EndTxnRequest, EndTxnResponse> _endTxn = new((short)(isOld ? 4 : 5));
    private readonly Api<TxnOffsetCommitRequest, TxnOffsetCommitResponse> _commit = new((short)(isOld ? 4 : 5));
    private readonly Api<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse> _addPartitions = new(3);
    private readonly Api<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse> _addOffsets = new(4);
    private readonly CoordinatorLocator _coordinator = new(cluster, id, CoordinatorKind.Transaction);
    private readonly CoordinatorLocator _group = new(cluster, id);
    private ProducerIdAndEpoch _identity = ProducerIdAndEpoch.None;
    private int _sequence;

    /// <summary>Runs between two batches that are in flight together.</summary>
    public Func<Task> Pause { get; init; } = () => Task.CompletedTask;

    /// <summary>Called if a batch was written although an earlier one was refused.</summary>
    public Action<string>? OnOvertaken { get; init; }

    public async Task Begin()
    {
        var response = await Try("InitProducerId", async token =>
            {
                var connection = await _coordinator.Connect(token).ConfigureAwait(false);
                var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = timeoutMs };
                var reported = await connection.SendRequest(Apis.InitProducerId, request, token).ConfigureAwait(false);
                HandleError(_coordinator, reported.ErrorCode);
                return reported;
            })
            .ConfigureAwait(false);
        _identity = new(new ProducerId(response.ProducerId), response.ProducerEpoch);
    }

    public async Task Write(IReadOnlyList<ReadOnlyMemory<byte>> values)
    {
        if (isOld)
            await AddPartition().ConfigureAwait(false);
        var valuesPerBatch = (values.Count + InFlightMax - 1) / InFlightMax;
        var batches = values.Chunk(valuesPerBatch).Select(BuildNextBatch).ToList();
        var errors = await SendTogether(batches).ConfigureAwait(false);

        // These errors guarantee that the batch was not written.
        var refused = Array.FindIndex(errors, error =>
            error is ErrorCode.NotEnoughReplicas or ErrorCode.ConcurrentTransactions
        );
        if (refused >= 0 && errors.Skip(refused).Contains(ErrorCode.None))
            OnOvertaken?.Invoke($"a batch of {id} has overtaken a refused one: {string.Join(", ", errors)}");

        foreach (var records in batches.Where((_, index) => errors[index] != ErrorCode.None))
            await Try("Produce", async token =>
                {
                    var connection = await ConnectToLeader(token).ConfigureAwait(false);
                    await Send(connection, records, token).ConfigureAwait(false);
                    return true;
                })
                .ConfigureAwait(false);
    }

    public async Task Commit(TopicPartition source, Offset next)
    {
        if (isOld)
            await AddGroup().ConfigureAwait(false);
        await Try("TxnOffsetCommit", async token =>
            {
                var connection = await _group.Connect(token).ConfigureAwait(false);
                var request = new TxnOffsetCommitRequest
                {
                    TransactionalId = id,
                    GroupId = id,
                    ProducerId = _identity.Id.Value,
                    ProducerEpoch = _identity.Epoch,
                };
                request.Topics.Add(
                    new()
                    {
                        Name = source.Topic,
                        Partitions =
                        [
                            new()
                            {
                                PartitionIndex = source.Partition,
                                CommittedOffset = next.Value,
                                CommittedMetadata = "",
                            },
                        ],
                    }
                );
                var response = await connection.SendRequest(_commit, request, token).ConfigureAwait(false);
                HandleError(_group, response.Topics[0].Partitions[0].ErrorCode);
                return true;
            })
            .ConfigureAwait(false);
    }

    public async Task End(bool isCommitted)
    {
        var response = await Try("EndTxn", async token =>
            {
                var connection = await _coordinator.Connect(token).ConfigureAwait(false);
                var request = new EndTxnRequest
                {
                    TransactionalId = id,
                    ProducerId = _identity.Id.Value,
                    ProducerEpoch = _identity.Epoch,
                    Committed = isCommitted,
                };
                var reported = await connection.SendRequest(_endTxn, request, token).ConfigureAwait(false);
                HandleError(_coordinator, reported.ErrorCode);
                return reported;
            })
            .ConfigureAwait(false);
        if (isOld)
            return;
        _identity = new(new ProducerId(response.ProducerId), response.ProducerEpoch);
        _sequence = 0;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Records BuildNextBatch(ReadOnlyMemory<byte>[] values)
    {
        using var builder = new BatchBuilder(
            new BatchOptions
            {
                ProducerId = _identity.Id,
                ProducerEpoch = _identity.Epoch,
                BaseSequence = _sequence,
                IsTransactional = true,
            }
        );
        foreach (var value in values)
            builder.Append(cluster.Platform.Time.GetUtcNow().ToUnixTimeMilliseconds(), default, value);
        _sequence += values.Length;
        return new Records(builder.Build().ToArray());
    }

    /// <summary>Sends each batch once, on one connection, and returns their errors.</summary>
    private async Task<ErrorCode[]> SendTogether(List<Records> batches)
    {
        var connection = await Try("Connect", ConnectToLeader).ConfigureAwait(false);
        List<Task<ErrorCode>> inFlight = [];
        foreach (var records in batches)
        {
            if (inFlight.Count > 0)
                await Pause().ConfigureAwait(false);
            inFlight.Add(SendOnce(records));
        }

        return await Task.WhenAll(inFlight).ConfigureAwait(false);

        async Task<ErrorCode> SendOnce(Records records)
        {
            try
            {
                await Send(connection, records, CancellationToken.None).ConfigureAwait(false);
                return ErrorCode.None;
            }
            catch (BrokerException failed)
            {
                return failed.Code;
            }
        }
    }

    private async Task<Connection> ConnectToLeader(CancellationToken token)
    {
        var metadata = await cluster.Refresh([target.Topic], autoCreate: false, token).ConfigureAwait(false);
        if (metadata.Partition(target) is not { HasLeader: true } known)
            throw new BrokerException(ErrorCode.LeaderNotAvailable);
        return await cluster.ConnectToNode(known.Leader, ConnectionPurpose.Data, token).ConfigureAwait(false);
    }

    private async Task Send(Connection connection, Records records, CancellationToken token)
    {
        var metadata = cluster.Metadata;
        var topic = metadata.Topic(target.Topic) ?? throw new BrokerException(ErrorCode.UnknownTopicOrPartition);
        var request = new ProduceRequest
        {
            TransactionalId = id,
            Acks = (short)Acks.All,
            TimeoutMs = RequestTimeoutMs,
        };
        request.TopicData.Add(
            new()
            {
                Name = target.Topic,
                TopicId = topic.Id,
                PartitionData = [new() { Index = target.Partition, Records = records }],
            }
        );
        var response = await connection.SendRequest(_produce, request, token).ConfigureAwait(false);
        var outcome = EncodedProduceRequest.ParseOutcomes(response, metadata, connection.VersionOf(_produce))[target];
        if (outcome.Error != ErrorCode.DuplicateSequenceNumber)
            BrokerException.ThrowIf(outcome.Error, outcome.Message);
    }

    private Task<bool> AddPartition() => Try("AddPartitionsToTxn", async token =>
        {
            var connection = await _coordinator.Connect(token).ConfigureAwait(false);
            var request = new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = id,
                V3AndBelowProducerId = _identity.Id.Value,
                V3AndBelowProducerEpoch = _identity.Epoch,
                V3AndBelowTopics = [new() { Name = target.Topic, Partitions = [target.Partition] }],
            };
            var response = await connection.SendRequest(_addPartitions, request, token).ConfigureAwait(false);
            HandleError(_coordinator, response.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode);
            return true;
        });

    private Task<bool> AddGroup() => Try("AddOffsetsToTxn", async token =>
        {
            var connection = await _coordinator.Connect(token).ConfigureAwait(false);
            var request = new AddOffsetsToTxnRequest
            {
                TransactionalId = id,
                GroupId = id,
                ProducerId = _identity.Id.Value,
                ProducerEpoch = _identity.Epoch,
            };
            HandleError(
                _coordinator,
                (await connection.SendRequest(_addOffsets, request, token).ConfigureAwait(false)).ErrorCode
            );
            return true;
        });

    private Task<T> Try<T>(string what, Func<CancellationToken, Task<T>> attempt) =>
        cluster.Retry(what, cluster.Options.ApiTimeoutMs, attempt, default);

    private static void HandleError(CoordinatorLocator coordinator, ErrorCode error)
    {
        coordinator.InvalidateOnError(error);
        BrokerException.ThrowIf(error);
    }
}
