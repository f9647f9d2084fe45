using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Metadata.Quotas;

namespace Ottla.Broker.Quotas;

/// <summary>
/// Enforces client quotas on this broker: tracks each client's usage and computes its throttle time (KIP-13, KIP-55,
/// KIP-124, KIP-219).
/// </summary>
/// <remarks>
/// As in Kafka, each broker counts separately. Thread-safe. If no quota of a type exists, checking it costs one field
/// read. Otherwise each request looks its quota up by name, so a change applies from the next request.
/// </remarks>
internal sealed class ClientQuotas(TimeProvider time, QuotaWindow window)
{
    private readonly Lock _gate = new();

    /// <summary>
    /// One meter per quota type and subject. The subject is the user, the client ID or the pair of both that shares a
    /// quota.
    /// </summary>
    private readonly QuotaMeters<(QuotaKind Kind, QuotaSubject Subject), QuotaMeter> _meters = new(window.TotalMs, () =>
        new QuotaMeter(window)
    )
    {
        ClientIdLength = key => key.Subject.ClientId?.Length ?? 0,
    };

    /// <summary>The connection creation rate of each client address.</summary>
    private readonly QuotaMeters<string, QuotaMeter> _connectionMeters = new(window.TotalMs, () =>
        new QuotaMeter(window)
    );
    private readonly long _startedAt = time.GetTimestamp();
    private volatile ClientQuotaTable _table = ClientQuotaTable.Empty;

    private long NowMs => (long)time.GetElapsedTime(_startedAt).TotalMilliseconds;

    /// <summary>Applies new quotas. The recorded usage is kept.</summary>
    public void Apply(ClientQuotasImage image) => _table = ClientQuotaTable.Of(image);

    /// <summary>Whether any quota of this type is configured.</summary>
    public bool HasQuota(QuotaKind kind) => _table.Has(kind);

    /// <summary>
    /// Returns the config name of a quota type, and a description of the limit that applies to the client. The
    /// description is null if no limit applies.
    /// </summary>
    public (string Config, string? Limit) Describe(QuotaKind kind, string user, string? clientId)
    {
        var config = kind switch
        {
            QuotaKind.Produce => "producer_byte_rate",
            QuotaKind.Fetch => "consumer_byte_rate",
            QuotaKind.RequestTime => "request_percentage",
            _ => "controller_mutation_rate",
        };
        if (_table.Find(kind, user, clientId ?? "") is not { } limit)
            return (config, null);

        var subject = limit.Subject switch
        {
            { User: null } => $"client ID {clientId}",
            { ClientId: null } => $"user {user}",
            _ => $"client ID {clientId} of user {user}",
        };
        return (config, $"{config}={limit.PerSecond} applies to {subject} on each broker");
    }

    /// <summary>Records the bytes that a client has produced.</summary>
    /// <returns>The throttle time in ms.</returns>
    public int RecordProduce(string user, string? clientId, int bytes) =>
        GetOrAddMeter(QuotaKind.Produce, user, clientId, out var limit) is { } meter
            ? meter.Record(bytes, limit, NowMs)
            : 0;

    /// <summary>
    /// Records the thread time of a request, and returns the throttle time in ms, which is at most one sample window.
    /// </summary>
    public int RecordRequestTime(string user, string? clientId, TimeSpan threadTime)
    {
        if (GetOrAddMeter(QuotaKind.RequestTime, user, clientId, out var limit) is not { } meter)
            return 0;
        // The unit of request_percentage is one percent of a thread's time.
        var percentOfOneSecond = threadTime.TotalSeconds * 100;
        return meter.Record(percentOfOneSecond, limit, NowMs, throttleMsMax: Math.Min(window.SampleMs, int.MaxValue));
    }

    /// <summary>Records the bytes of a fetch response, unless they would exceed the quota.</summary>
    public (bool IsAllowed, int ThrottleMs) TryRecordFetch(string user, string? clientId, long bytes) =>
        GetOrAddMeter(QuotaKind.Fetch, user, clientId, out var limit) is { } meter
            ? meter.TryRecord(bytes, limit, NowMs)
            : (true, ThrottleMs: 0);

    /// <summary>Records bytes that a share consumer is sent, and returns the throttle time in ms.</summary>
    public int RecordShareFetch(string user, string? clientId, int bytes) =>
        GetOrAddMeter(QuotaKind.Fetch, user, clientId, out var limit) is { } meter
            ? meter.Record(bytes, limit, NowMs)
            : 0;

    /// <summary>
    /// Returns the largest fetch response that the quota could allow, which is that of a client without recent usage. A
    /// larger response would always be discarded, so reading it would be wasted.
    /// </summary>
    public int FetchBytesMax(string user, string? clientId)
    {
        if (_table.Find(QuotaKind.Fetch, user, clientId ?? "") is not { } limit)
            return int.MaxValue;
        // The newest sample of the window may have only just begun, so it adds no allowance.
        var completeSamples = Math.Max(1, window.Samples - 1);
        var bytesPerWindow = limit.PerSecond * completeSamples * window.SampleMs / 1000;
        return (int)Math.Clamp(bytesPerWindow, 1, int.MaxValue);
    }

    /// <summary>Records a new connection from an address, unless it exceeds the quota (KIP-612).</summary>
    /// <returns>The throttle time in ms, or 0 if the connection was recorded.</returns>
    public int RecordConnection(string address)
    {
        if (_table.ConnectionRate(address) is not { } limit)
            return 0;
        var now = NowMs;
        QuotaMeter meter;
        lock (_gate)
            meter = _connectionMeters.Of(address, now);
        var (isRecorded, throttleMs) = meter.TryRecord(1, limit, now);
        return isRecorded ? 0 : (int)Math.Min(window.SampleMs, throttleMs);
    }

    /// <summary>Returns the usage of all recently active clients that have a quota.</summary>
    public List<QuotaUsage> GetUsage()
    {
        var now = NowMs;
        List<((QuotaKind Kind, QuotaSubject Subject) Key, QuotaMeter Meter)> meters;
        lock (_gate)
            meters = _meters.InUse(now);
        return meters.ConvertAll(entry =>
        {
            var (perSecond, throttleMs) = entry.Meter.Read(now);
            return new QuotaUsage(entry.Key.Kind, entry.Key.Subject, perSecond, throttleMs);
        });
    }

    /// <summary>Returns the meter of the client's quota and that quota's limit, or null if no quota applies.</summary>
    private QuotaMeter? GetOrAddMeter(QuotaKind kind, string user, string? clientId, out double perSecond)
    {
        perSecond = 0;
        if (_table.Find(kind, user, clientId ?? "") is not { } limit)
            return null;
        perSecond = limit.PerSecond;
        lock (_gate)
            return _meters.Of((kind, limit.Subject), NowMs);
    }
}

/// <summary>The rate of the clients that share a quota, in the quota's unit, and their average throttle time.</summary>
internal readonly record struct QuotaUsage(QuotaKind Kind, QuotaSubject Subject, double PerSecond, double ThrottleMs);
