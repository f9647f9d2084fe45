using Ottla.Protocol.Primitives;

namespace Ottla.Testing;

/// <summary>
/// Injects faults into an <see cref="EmbeddedKafka"/>. For faults of a single broker, use <see cref="EmbeddedBroker"/>.
/// </summary>
/// <remarks>
/// Request faults apply only to the test's own clients, not to replication or to helper methods such as
/// <c>ProduceAsync</c>. If several faults match a request, the oldest is applied. A fault for one topic affects the
/// whole request, even if the request includes other topics.
/// </remarks>
public sealed class EmbeddedFaults
{
    private readonly EmbeddedCluster _cluster;
    private readonly HelperClients _clients;
    private readonly TopicOperations _topics;
    private readonly GroupOperations _groups;

    internal EmbeddedFaults(
        EmbeddedCluster cluster,
        HelperClients clients,
        TopicOperations topics,
        GroupOperations groups
    ) => (_cluster, _clients, _topics, _groups) = (cluster, clients, topics, groups);

    /// <summary>Responds to the next requests of an API with an error.</summary>
    /// <param name="api">The API's name, such as <c>Produce</c>, <c>Fetch</c> or <c>OffsetCommit</c>.</param>
    /// <param name="error">
    /// The error's name or number, such as <c>NOT_ENOUGH_REPLICAS</c>, <c>NotEnoughReplicas</c> or <c>19</c>.
    /// </param>
    /// <param name="count">
    /// The number of requests. Use <see cref="int.MaxValue"/> for all until the fault is disposed.
    /// </param>
    /// <param name="topic">Only requests that name this topic.</param>
    /// <param name="clientId">Only requests of clients with this <c>client.id</c>.</param>
    /// <param name="when">Only requests for which this returns true. It runs on the broker's threads.</param>
    /// <param name="afterProcessing">
    /// The request takes effect, and only its response is affected. A retry then tests idempotence.
    /// </param>
    /// <exception cref="ArgumentException">The API or the error is unknown.</exception>
    public RequestFault FailNext(
        string api,
        string error,
        int count = 1,
        string? topic = null,
        string? clientId = null,
        Func<KafkaRequest, bool>? when = null,
        bool afterProcessing = false
    )
    {
        var code = Parse<ErrorCode>(
            error,
            nameof(error),
            "NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS or REQUEST_TIMED_OUT"
        );
        if (code == ErrorCode.None)
            throw new ArgumentException("NONE is not an error.", nameof(error));
        return AddRequestFault(api, count, topic, clientId, when, new FaultAction(afterProcessing, Error: code));
    }

    /// <summary>Delays the next requests of an API, and with them the later ones on the same connection.</summary>
    /// <param name="delay">
    /// In real time. <see cref="Timeout.InfiniteTimeSpan"/> holds the requests until the fault is disposed.
    /// </param>
    /// <inheritdoc cref="FailNext"/>
    public RequestFault DelayNext(
        string api,
        TimeSpan delay,
        int count = 1,
        string? topic = null,
        string? clientId = null,
        Func<KafkaRequest, bool>? when = null,
        bool afterProcessing = false
    )
    {
        if (delay != Timeout.InfiniteTimeSpan)
            ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, TimeSpan.FromDays(30));
        return AddRequestFault(api, count, topic, clientId, when, new FaultAction(afterProcessing, Delay: delay));
    }

    /// <summary>Closes the connection instead of responding to the next requests of an API.</summary>
    /// <inheritdoc cref="FailNext"/>
    public RequestFault DropNext(
        string api,
        int count = 1,
        string? topic = null,
        string? clientId = null,
        Func<KafkaRequest, bool>? when = null,
        bool afterProcessing = false
    ) =>
        // An action without an error or a delay drops the connection.
        AddRequestFault(api, count, topic, clientId, when, new FaultAction(afterProcessing));

    /// <summary>Removes all request faults, and lets the delayed requests continue.</summary>
    public void Clear() => _cluster.Faults.Clear();

    /// <summary>
    /// Separates brokers from all others and from the controller until the result is disposed. Clients still reach both
    /// sides.
    /// </summary>
    /// <remarks>
    /// As in a real network partition, bytes are held back and connections stay open. The separated brokers are fenced
    /// after 4 seconds, but still act as leaders.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The cluster has only one broker.</exception>
    public IDisposable SplitNetwork(params IEnumerable<int> brokerIds)
    {
        ArgumentNullException.ThrowIfNull(brokerIds);
        _cluster.Health.ThrowIfFailedOrDisposed();
        if (_cluster.Brokers.Count == 1)
            throw new InvalidOperationException(
                "A single broker cannot be split from itself. Freeze it, or start several."
            );
        var isolatedBrokers = brokerIds.Select(id => _cluster.Broker(id).Id).ToList();
        if (isolatedBrokers.Count == 0)
            throw new ArgumentException("Name at least one broker.", nameof(brokerIds));
        var heal = _cluster.Network.Split(isolatedBrokers);
        var split = new NetworkSplit(heal);
        _clients.DisconnectUnreachableBrokers();
        return split;
    }

    /// <summary>
    /// Makes a broker the leader of a partition. If the broker has no replica of the partition, it replaces the
    /// preferred replica.
    /// </summary>
    public Task MoveLeaderAsync(
        string topic,
        int partition,
        int brokerId,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        var target = _cluster.Broker(brokerId).Id;
        return _cluster.Health.RunWithTimeout(
            $"move the leader of {topic}-{partition} to broker {target}",
            call => _topics.MoveLeader(call, new(topic, partition), target),
            cancellationToken
        );
    }

    /// <summary>
    /// Makes a consumer group rebalance. It returns once the members have been notified; they rejoin when they next
    /// poll.
    /// </summary>
    /// <remarks>
    /// Classic members revoke their partitions as usual. Members of the consumer protocol (KIP-848) are fenced, and
    /// lose them.
    /// </remarks>
    /// <exception cref="EmbeddedKafkaException">The group has no members.</exception>
    public Task ForceRebalanceAsync(string groupId, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        return _cluster.Health.RunWithTimeout(
            $"rebalance group {groupId}",
            call => _groups.Rebalance(call, groupId),
            cancellationToken
        );
    }

    private static T Parse<T>(string text, string parameter, string examples)
        where T : struct, Enum
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(text, parameter);
        // Enum.TryParse would also accept a comma-separated list of names.
        var isSingleName = !text.Contains(',');
        var name = text.Replace("_", "");
        if (isSingleName && Enum.TryParse<T>(name, ignoreCase: true, out var value) && Enum.IsDefined(value))
            return value;
        throw new ArgumentException(
            $"Unknown {parameter} '{text}'. Use a name of Kafka's protocol, such as {examples}.",
            parameter
        );
    }

    private RequestFault AddRequestFault(
        string api,
        int count,
        string? topic,
        string? clientId,
        Func<KafkaRequest, bool>? when,
        FaultAction action
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        _cluster.Health.ThrowIfFailedOrDisposed();
        var fault = new RequestFault(
            Parse<ApiKey>(api, nameof(api), "Produce, Fetch or OffsetCommit"),
            count,
            Matches,
            action,
            WaitUntilApplied
        );
        _cluster.Faults.Add(fault);
        return fault;

        bool Matches(KafkaRequest request) =>
            (topic is null || request.Topics.Contains(topic))
            && (clientId is null || request.ClientId == clientId)
            && (when is null || when.Invoke(request));
    }

    /// <summary>Waits until a fault has affected as many requests as it was created for.</summary>
    private Task WaitUntilApplied(RequestFault fault, CancellationToken cancellationToken) =>
        _cluster.Health.RunWithTimeout(
            $"apply a fault to {fault.Count} {fault.Api} request(s)",
            call => call.Until(() => DescribeIfIncomplete(fault)),
            cancellationToken
        );

    /// <summary>Describes a fault's progress for the timeout message. Returns null to end the wait.</summary>
    private static string? DescribeIfIncomplete(RequestFault fault)
    {
        if (fault.Hits >= fault.Count)
            return null;
        var mismatchNote = fault.LastMismatch is { } last
            ? $"; one of client {last.ClientId} for [{string.Join(", ", last.Topics)}] did not match"
            : "";
        return $"{fault.Hits} matching request(s){mismatchNote}";
    }

    private sealed class NetworkSplit(Action heal) : IDisposable
    {
        public void Dispose() => heal();
    }
}
