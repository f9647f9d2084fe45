using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Recording;

/// <summary>Records the counts, sizes and times of requests by API and version, like Kafka's RequestMetrics.</summary>
/// <remarks>
/// Thread-safe, with counters per processor. A node that exposes no metrics has no meter, and avoids its clock reads.
/// </remarks>
internal sealed class RequestMeter(TimeProvider time)
{
    /// <summary>
    /// One array per processor, indexed by request kind. <c>Mine</c> is the array of the current processor.
    /// </summary>
    private readonly Striped<ApiStatistics?[]> _times = new(static () => new ApiStatistics?[(int)RequestKind.Count]);
    private readonly SharedTable<(RequestKind Kind, ErrorCode Error), StripedCounter> _errors = new();

    private readonly StripedCounter?[] _waiting = new StripedCounter?[(int)RequestKind.Count];
    private readonly StripedCounter?[] _queued = new StripedCounter?[(int)ConnectionQueue.Count];

    /// <summary>A monotonic timestamp.</summary>
    public long Now => time.GetTimestamp();

    public long ElapsedMicroseconds(long from, long to) => (long)time.GetElapsedTime(from, to).TotalMicroseconds;

    /// <summary>Returns the current processor's statistics for a request kind.</summary>
    public ApiStatistics StatisticsOf(RequestKind kind)
    {
        ref var times = ref _times.Mine[(int)kind];
        if (Volatile.Read(ref times) is { } existing)
            return existing;
        var created = new ApiStatistics();
        return Interlocked.CompareExchange(ref times, created, null) ?? created;
    }

    /// <summary>The current number of delayed requests of a kind.</summary>
    public int DelayedCount(RequestKind kind) => GaugeValueOf(_waiting[(int)kind]);

    public void AddDelayed(RequestKind kind, int change) => Add(ref _waiting[(int)kind], change);

    /// <summary>The current number of connections on which a request, or a response, waits for its turn.</summary>
    public int QueuedCount(ConnectionQueue queue) => GaugeValueOf(_queued[(int)queue]);

    public void AddQueued(ConnectionQueue queue, int change) => Add(ref _queued[(int)queue], change);

    /// <summary>Counts an error in a response. Each partition or group counts separately.</summary>
    public void RecordError(RequestKind kind, ErrorCode error) =>
        _errors.GetOrAdd((kind, error), static _ => new StripedCounter()).Add(1);

    public IEnumerable<(RequestKind Kind, ErrorCode Error, long Count)> Errors =>
        _errors.Select(static found => (found.Key.Kind, found.Key.Error, found.Value.Value));

    /// <summary>Returns the statistics of each processor that has handled a request of this kind.</summary>
    public IEnumerable<ApiStatistics> All(RequestKind kind) =>
        _times.All.Select(table => Volatile.Read(ref table[(int)kind])).OfType<ApiStatistics>();

    private static void Add(ref StripedCounter? counter, int change) =>
        LazyInitializer.EnsureInitialized(ref counter, static () => new StripedCounter()).Add(change);

    /// <summary>A wait can end on another processor, so a sum may include its end and miss its beginning.</summary>
    private static int GaugeValueOf(StripedCounter? counter) => (int)Math.Max(0, counter?.Value ?? 0);
}

/// <summary>
/// The kind of a request in metrics. For most requests, it is the API key cast to this type. Consumer and follower
/// fetches are counted separately, under two numbers above all API keys.
/// </summary>
internal enum RequestKind
{
    FetchConsumer = 126,
    FetchFollower = 127,
    Count = 128,
}

/// <summary>
/// What waits behind a connection's uncommitted Produce requests. Nothing else is queued, because the thread that reads
/// a request also handles it and sends its response.
/// </summary>
internal enum ConnectionQueue
{
    Requests,
    Responses,
    Count,
}
