using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Client.Admin;

/// <summary>A transactional ID in a list.</summary>
public sealed record TransactionListing(string Id, int Coordinator, long ProducerId, string State);

/// <summary>A transactional ID, as reported by its coordinator.</summary>
/// <param name="StartMs">-1 if no transaction has begun.</param>
public sealed record TransactionDescription(
    string Id,
    int Coordinator,
    long ProducerId,
    short ProducerEpoch,
    string State,
    int TimeoutMs,
    long StartMs,
    IReadOnlyList<TopicPartition> Partitions
);

/// <summary>A producer, as reported by a partition's leader.</summary>
/// <param name="TransactionStart">The first offset of its open transaction; -1 without one.</param>
public sealed record ProducerDescription(
    long Id,
    int Epoch,
    int LastSequence,
    long LastTimestampMs,
    int CoordinatorEpoch,
    long TransactionStart
);

/// <summary>Manages transactions (KIP-664).</summary>
/// <remarks>It is thread-safe, and reports errors like <see cref="AdminClient"/>.</remarks>
public sealed class TransactionAdmin
{
    /// <summary>The transaction timeout that InitProducerId requires. Fencing starts no transaction.</summary>
    private const int FencingTimeoutMs = 60_000;

    /// <summary>
    /// Sends requests. The lambda of each call picks the response's error code that decides on a retry.
    /// </summary>
    private readonly AdminCalls _calls;

    internal TransactionAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists the transactional IDs of all coordinators.</summary>
    /// <remarks>
    /// As in Apache Kafka, the list silently lacks the IDs of a coordinator that is offline or moving, and those that
    /// the user may not describe.
    /// </remarks>
    /// <param name="pattern">A regular expression for the IDs, or null for all.</param>
    /// <param name="longerThanMs">Lists only transactions that have run for longer, or all with -1.</param>
    /// <param name="producerIds">The producers to include, or empty for all.</param>
    /// <param name="states">The states to include, or empty for all. Unknown states are ignored.</param>
    public async Task<IReadOnlyList<TransactionListing>> List(
        string? pattern = null,
        long longerThanMs = -1,
        IReadOnlyCollection<long>? producerIds = null,
        IReadOnlyCollection<string>? states = null,
        CancellationToken cancellation = default
    )
    {
        var responses = await _calls
            .CallAllBrokers(
                "listTransactions",
                Apis.ListTransactions,
                () =>
                    new ListTransactionsRequest
                    {
                        TransactionalIdPattern = pattern,
                        DurationFilter = longerThanMs,
                        ProducerIdFilters = [.. producerIds ?? []],
                        StateFilters = [.. states ?? []],
                    },
                reply => reply.ErrorCode,
                cancellation
            )
            .ConfigureAwait(false);
        foreach (var response in responses.Values)
            BrokerException.ThrowIf(response.ErrorCode);
        return
        [
            .. responses
                .SelectMany(reply =>
                    reply.Value.TransactionStates.Select(t => new TransactionListing(
                        t.TransactionalId,
                        Coordinator: reply.Key,
                        t.ProducerId,
                        t.TransactionState
                    ))
                )
                .OrderBy(t => t.Id, StringComparer.Ordinal),
        ];
    }

    /// <summary>Describes a transactional ID.</summary>
    /// <exception cref="BrokerException">The transactional ID does not exist.</exception>
    public async Task<TransactionDescription> Describe(string id, CancellationToken cancellation = default)
    {
        var coordinator = new CoordinatorLocator(_calls.Cluster, id, CoordinatorKind.Transaction);
        var response = await _calls
            .Call(
                "describeTransactions",
                Apis.DescribeTransactions,
                new DescribeTransactionsRequest { TransactionalIds = [id] },
                reply =>
                    reply.TransactionStates.Count > 0
                        ? reply.TransactionStates[0].ErrorCode
                        : ErrorCode.UnknownServerError,
                coordinator,
                cancellation
            )
            .ConfigureAwait(false);
        var found = response.TransactionStates.FirstOrDefault()
            ?? throw new BrokerException(ErrorCode.UnknownServerError);
        BrokerException.ThrowIf(found.ErrorCode);
        return new TransactionDescription(
            id,
            coordinator.Node?.Id ?? -1,
            found.ProducerId,
            found.ProducerEpoch,
            found.TransactionState,
            found.TransactionTimeoutMs,
            found.TransactionStartTimeMs,
            [.. found.Topics.SelectMany(t => t.Partitions.Select(p => new TopicPartition(t.Topic, p)))]
        );
    }

    /// <summary>Returns the active producers of a partition, from its leader or from another replica.</summary>
    /// <exception cref="BrokerException">The broker does not have the partition.</exception>
    public async Task<IReadOnlyList<ProducerDescription>> Producers(
        TopicPartition partition,
        int? broker = null,
        CancellationToken cancellation = default
    )
    {
        var request = new DescribeProducersRequest
        {
            Topics =
            [
                new DescribeProducersRequest.TopicRequest
                {
                    Name = partition.Topic,
                    PartitionIndexes = [partition.Partition],
                },
            ],
        };
        if (broker is null)
        {
            return await LeaderCalls
                .SendForPartition<ProducerDescription[]>(
                    _calls.Cluster,
                    "describeProducers",
                    partition,
                    async (leader, _, _, token) =>
                        ToPartitionResults(
                            await leader.SendRequest(Apis.DescribeProducers, request, token).ConfigureAwait(false)
                        ),
                    cancellation
                )
                .ConfigureAwait(false);
        }

        // The caller chose this broker, so a partition error is thrown instead of retried at the leader.
        var reply = await _calls
            .Call("describeProducers", Apis.DescribeProducers, request, _ => ErrorCode.None, cancellation, broker)
            .ConfigureAwait(false);
        var found = ToPartitionResults(reply)
            .FirstOrDefault(new PartitionResult<ProducerDescription[]>(partition, ErrorCode.UnknownServerError));
        BrokerException.ThrowIf(found.Error, found.Message);
        return found.Value!;

        IEnumerable<PartitionResult<ProducerDescription[]>> ToPartitionResults(DescribeProducersResponse response) =>
            response
                .Topics.SelectMany(topic => topic.Partitions)
                .Select(p => new PartitionResult<ProducerDescription[]>(
                    partition,
                    p.ErrorCode,
                    [.. p.ActiveProducers.Select(ToProducerDescription)],
                    p.ErrorMessage
                ));
    }

    /// <summary>
    /// Returns the active producers of several partitions of one leader. Partitions with an error are omitted.
    /// </summary>
    public async Task<IReadOnlyList<(TopicPartition Partition, ProducerDescription Producer)>> Producers(
        int broker,
        IEnumerable<TopicPartition> partitions,
        CancellationToken cancellation = default
    )
    {
        var (producers, _) = await AvailableProducers(broker, partitions, cancellation).ConfigureAwait(false);
        return producers;
    }

    /// <summary>Aborts a producer's open transaction in one partition, without involving its coordinator.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task Abort(
        TopicPartition partition,
        long producerId,
        short producerEpoch,
        int coordinatorEpoch,
        CancellationToken cancellation = default
    )
    {
        var request = new WriteTxnMarkersRequest
        {
            Markers =
            [
                new WriteTxnMarkersRequest.WritableTxnMarker
                {
                    ProducerId = producerId,
                    ProducerEpoch = producerEpoch,
                    CoordinatorEpoch = coordinatorEpoch,
                    TransactionResult = false,
                    Topics =
                    [
                        new WriteTxnMarkersRequest.WritableTxnMarkerTopic
                        {
                            Name = partition.Topic,
                            PartitionIndexes = [partition.Partition],
                        },
                    ],
                },
            ],
        };
        // Only the error code matters, so the result's value is unused.
        await LeaderCalls
            .SendForPartition<bool>(
                _calls.Cluster,
                "abortTransaction",
                partition,
                async (leader, _, _, token) =>
                {
                    var response = await leader.SendRequest(Apis.WriteTxnMarkers, request, token).ConfigureAwait(false);
                    return response
                        .Markers.SelectMany(m => m.Topics)
                        .SelectMany(t => t.Partitions)
                        .Select(p => new PartitionResult<bool>(partition, p.ErrorCode));
                },
                cancellation
            )
            .ConfigureAwait(false);
    }

    /// <summary>Fences the producer that uses a transactional ID, and aborts its open transaction.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task Fence(string id, CancellationToken cancellation = default)
    {
        // Initializing as a new producer, without an ID and epoch (-1), bumps the epoch and so fences the current one.
        var request = new InitProducerIdRequest
        {
            TransactionalId = id,
            TransactionTimeoutMs = FencingTimeoutMs,
            ProducerId = -1,
            ProducerEpoch = -1,
        };
        var response = await _calls
            .Call(
                "fenceProducers",
                Apis.InitProducerId,
                request,
                reply => reply.ErrorCode,
                new CoordinatorLocator(_calls.Cluster, id, CoordinatorKind.Transaction),
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
    }

    /// <summary>Like <see cref="List"/>, but also reports the coordinators that are missing.</summary>
    /// <param name="before">Recent metadata of all topics.</param>
    internal async Task<TransactionList> ListAvailable(
        ClusterMetadata before,
        string? pattern = null,
        long longerThanMs = -1,
        IReadOnlyCollection<long>? producerIds = null,
        IReadOnlyCollection<string>? states = null,
        CancellationToken cancellation = default
    )
    {
        var listings = await List(pattern, longerThanMs, producerIds, states, cancellation).ConfigureAwait(false);
        // The topic does not exist or is hidden. A request for a hidden topic would be audited as a denial.
        if (before.Topic(TransactionList.StateTopic) is not { } stateTopic)
            return new TransactionList(listings, Gap: null);

        var interrupted = await _calls
            .Cluster.Retry(
                "listTransactions",
                _calls.Options.ApiTimeoutMs,
                token => CoordinatorCheck.FindInterrupted(_calls.Cluster, stateTopic, token),
                cancellation
            )
            .ConfigureAwait(false);
        var gap = $"the coordinator of {NameList.Of(interrupted)} is offline or has just moved";
        return new TransactionList(listings, interrupted.Count == 0 ? null : gap);
    }

    /// <summary>Returns the active producers of several partitions of one leader, and the partitions' errors.</summary>
    internal async Task<(
        List<(TopicPartition Partition, ProducerDescription Producer)> Producers,
        PartitionErrors Errors
    )> AvailableProducers(int broker, IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        var response = await DescribeProducersAt(broker, partitions, cancellation).ConfigureAwait(false);
        List<(TopicPartition, ProducerDescription)> producers = [];
        var errors = new PartitionErrors();
        foreach (var topic in response.Topics)
        {
            foreach (var result in topic.Partitions)
            {
                var partition = new TopicPartition(topic.Name, result.PartitionIndex);
                errors.Add(partition, result.ErrorCode);
                if (result.ErrorCode == ErrorCode.None)
                    producers.AddRange(result.ActiveProducers.Select(p => (partition, ToProducerDescription(p))));
            }
        }

        return (producers, errors);
    }

    /// <summary>Sends DescribeProducers to one broker, and leaves the partitions' errors to the caller.</summary>
    internal Task<DescribeProducersResponse> DescribeProducersAt(
        int broker,
        IEnumerable<TopicPartition> partitions,
        CancellationToken cancellation
    )
    {
        var request = new DescribeProducersRequest
        {
            Topics =
            [
                .. partitions
                    .GroupBy(partition => partition.Topic)
                    .Select(topic => new DescribeProducersRequest.TopicRequest
                    {
                        Name = topic.Key,
                        PartitionIndexes = [.. topic.Select(partition => partition.Partition)],
                    }),
            ],
        };
        return _calls.Call(
            "describeProducers",
            Apis.DescribeProducers,
            request,
            _ => ErrorCode.None,
            cancellation,
            broker
        );
    }

    private static ProducerDescription ToProducerDescription(DescribeProducersResponse.ProducerState p) =>
        new(
            p.ProducerId,
            p.ProducerEpoch,
            p.LastSequence,
            p.LastTimestamp,
            p.CoordinatorEpoch,
            p.CurrentTxnStartOffset
        );
}
