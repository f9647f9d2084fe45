using System.Buffers;
using Ottla.Metadata.Image;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Telemetry;

/// <summary>Serves telemetry subscriptions to clients and accepts the metrics that they push (KIP-714).</summary>
/// <remarks>
/// Thread-safe; nothing slow runs under its lock. A client is remembered for a few push intervals after its last
/// request. Clients can keep presenting new ids, so at most <see cref="ClientsMax"/> are kept: the least recently
/// active are evicted and must subscribe again.
/// </remarks>
/// <param name="bytesMax">`telemetry.max.bytes`, after decompression.</param>
/// <param name="metrics">Stores the pushed metrics.</param>
/// <param name="random">Generates client instance ids.</param>
/// <param name="time">Measures push intervals.</param>
internal sealed class ClientTelemetry(int bytesMax, PushedMetrics metrics, Random random, TimeProvider time)
{
    public const int ClientsMax = 10_000;

    /// <summary>The number of push intervals without a request after which a client expires, as in Kafka.</summary>
    private const int ExpiryIntervals = 3;

    private static readonly List<sbyte> _acceptedCodecs =
    [
        (sbyte)CompressionType.Zstd,
        (sbyte)CompressionType.Lz4,
        (sbyte)CompressionType.Gzip,
        (sbyte)CompressionType.Snappy,
    ];

    private readonly Lock _gate = new();
    private readonly Dictionary<Uuid, ClientInstance> _clients = [];
    private readonly long _startTimestamp = time.GetTimestamp();
    private volatile IReadOnlyList<MetricSubscription> _subscriptions = [];

    private long NowMs => (long)time.GetElapsedTime(_startTimestamp).TotalMilliseconds;

    public bool HasSubscriptions => _subscriptions.Count > 0;

    /// <summary>Applies the configured subscriptions. Clients notice the change at their next push.</summary>
    public void Apply(ConfigsImage configs) => _subscriptions = MetricSubscription.AllOf(configs);

    public GetTelemetrySubscriptionsResponse GetSubscriptions(
        GetTelemetrySubscriptionsRequest request,
        ClientAttributes attributes
    )
    {
        ClientInstance client;
        var id = request.ClientInstanceId;
        lock (_gate)
        {
            if (id.IsZero)
                id = Uuid.Random(random);
            client = GetOrCreateInstance(id, attributes with { InstanceId = id.ToString() });
            var error = client.OnGetSubscriptions(NowMs);
            if (error != ErrorCode.None)
                return new() { ErrorCode = error };
        }

        return new()
        {
            ClientInstanceId = id,
            SubscriptionId = client.SubscriptionId,
            AcceptedCompressionTypes = _acceptedCodecs,
            PushIntervalMs = client.IntervalMs,
            TelemetryMaxBytes = bytesMax,
            // Cumulative values stay correct even if earlier pushes were lost.
            DeltaTemporality = false,
            RequestedMetrics = [.. client.Metrics],
        };
    }

    public ErrorCode Push(PushTelemetryRequest request, ClientAttributes attributes)
    {
        if (request.ClientInstanceId.IsZero)
            return ErrorCode.InvalidRequest;
        attributes = attributes with { InstanceId = request.ClientInstanceId.ToString() };
        lock (_gate)
        {
            var rejection = GetOrCreateInstance(request.ClientInstanceId, attributes)
                .OnPush(request.SubscriptionId, request.Terminating, NowMs);
            if (rejection == ErrorCode.UnknownSubscriptionId)
                metrics.RecordUnknownSubscription();
            if (rejection != ErrorCode.None)
                return rejection;
        }

        var error = DecodeAndStore(request, attributes);

        // The subscription names the accepted codecs and the size limit, so the client must be able to fetch it again.
        var mustResubscribe = error is ErrorCode.UnsupportedCompressionType or ErrorCode.TelemetryTooLarge;
        if (!mustResubscribe)
            return error;
        lock (_gate)
            return GetOrCreateInstance(request.ClientInstanceId, attributes).RejectAndAllowResubscribe(error);
    }

    private ErrorCode DecodeAndStore(PushTelemetryRequest request, ClientAttributes attributes)
    {
        if (request.Metrics.Length > bytesMax)
            return ErrorCode.TelemetryTooLarge;
        var decompressed = request.Metrics;
        if (request.CompressionType != (sbyte)CompressionType.None)
        {
            if (!_acceptedCodecs.Contains(request.CompressionType))
                return ErrorCode.UnsupportedCompressionType;
            var writer = new ArrayBufferWriter<byte>();
            switch (Codec.Decompress((CompressionType)request.CompressionType, request.Metrics.Span, writer, bytesMax))
            {
                case CodecOutcome.Done:
                    break;
                case CodecOutcome.TooLarge:
                    return ErrorCode.TelemetryTooLarge;
                case CodecOutcome.Unavailable:
                    return ErrorCode.UnsupportedCompressionType;
                default:
                    return ErrorCode.InvalidRecord;
            }

            decompressed = writer.WrittenMemory;
        }

        try
        {
            metrics.Store(attributes, OtlpMetrics.Read(decompressed.Span));
            return ErrorCode.None;
        }
        catch (MalformedMessageException)
        {
            return ErrorCode.InvalidRecord;
        }
    }

    /// <summary>
    /// Returns a client's state, which is replaced if the configured subscriptions have changed since its last request.
    /// The caller must hold the lock.
    /// </summary>
    private ClientInstance GetOrCreateInstance(Uuid id, ClientAttributes attributes)
    {
        var subscriptions = _subscriptions;
        if (_clients.TryGetValue(id, out var known) && ReferenceEquals(known.Subscriptions, subscriptions))
            return known;
        if (known is null && _clients.Count >= ClientsMax)
            EvictClients();
        return _clients[id] = new ClientInstance(id, attributes, subscriptions);
    }

    /// <summary>
    /// Evicts expired clients. If the table is still full, evicts the least recently active tenth, so that eviction is
    /// rare.
    /// </summary>
    private void EvictClients()
    {
        var now = NowMs;
        foreach (var (id, client) in _clients)
        {
            if (now - client.LastRequestMs > (long)ExpiryIntervals * client.IntervalMs)
                _clients.Remove(id);
        }

        if (_clients.Count < ClientsMax)
            return;
        var leastRecentlyActive = _clients.OrderBy(client => client.Value.LastRequestMs).Take(ClientsMax / 10).ToList();
        foreach (var (id, _) in leastRecentlyActive)
            _clients.Remove(id);
    }
}
