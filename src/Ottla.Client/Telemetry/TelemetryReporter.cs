using System.Buffers;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Metrics;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Telemetry;

/// <summary>Pushes the client metrics that the brokers subscribe to, at the interval that they set (KIP-714).</summary>
/// <remarks>
/// A background loop uses the metadata connection. Its errors never reach the application. The first request is delayed
/// by a second, so that short-lived tools send none. With a subscription, closing the client pushes the metrics a last
/// time.
/// </remarks>
/// <param name="readMetrics">Returns the current metrics.</param>
/// <param name="getLabels">Returns the client's labels, such as its group or transactional ID.</param>
internal sealed class TelemetryReporter(
    Cluster cluster,
    Func<IReadOnlyList<ClientMetric>> readMetrics,
    Func<IEnumerable<KeyValuePair<string, string>>> getLabels
) : IAsyncDisposable
{
    private static readonly TimeSpan _initialDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The delay after an error, or if the broker lacks the API. It equals the default push interval of a subscription.
    /// </summary>
    private static readonly TimeSpan _retryInterval = TimeSpan.FromMinutes(5);

    /// <summary>How long closing the client waits for the final push.</summary>
    private static readonly TimeSpan _finalPushTimeout = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time = cluster.Platform.Time;
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Each counter's value at the last successful push, from which deltas are computed.</summary>
    private readonly Dictionary<string, double> _lastPushedTotals = [];

    /// <summary>Null if the next request must be GetTelemetrySubscriptions.</summary>
    private GetTelemetrySubscriptionsResponse? _subscription;
    private Uuid _clientInstanceId;

    /// <summary>
    /// The start of the period that the pushed counters (metrics with <c>IsTotal</c>) cover. If the subscription asks
    /// for deltas, each successful push starts a new period.
    /// </summary>
    private DateTimeOffset _counterStartTime;
    private Task _loopTask = Task.CompletedTask;

    /// <summary>Starts the loop if <c>enable.metrics.push</c> is on.</summary>
    public void Start()
    {
        _counterStartTime = _time.GetUtcNow();
        if (cluster.Options.PushesMetrics)
            _loopTask = Run();
    }

    /// <summary>
    /// Stops the loop, with a final push if there is a subscription. The cluster's connections must still be open.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _closed.CancelAsync().ConfigureAwait(false);
        await _loopTask.ConfigureAwait(false);
        _closed.Dispose();
        if (_subscription is null)
            return;
        using var timeout = new CancellationTokenSource(_finalPushTimeout, _time);
        try
        {
            await Push(_subscription, isTerminating: true, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is BrokerException or OperationCanceledException)
        {
            // Only the latest metrics are lost, which must not fail the close.
        }
    }

    private async Task Run()
    {
        var wait = _initialDelay;
        while (true)
        {
            await Task.Delay(wait, _time, _closed.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_closed.IsCancellationRequested)
                return;
            try
            {
                wait = _subscription is { } subscription
                    ? await Push(subscription, isTerminating: false, _closed.Token).ConfigureAwait(false)
                    : await FetchSubscription(_closed.Token).ConfigureAwait(false);
            }
            catch (BrokerException)
            {
                wait = _retryInterval;
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <summary>Sends GetTelemetrySubscriptions, and returns the delay until the next request.</summary>
    private async Task<TimeSpan> FetchSubscription(CancellationToken cancellation)
    {
        var connection = await cluster.ConnectToAny(cancellation).ConfigureAwait(false);
        var isSupported = connection.VersionOf(Apis.GetTelemetrySubscriptions) >= 0;
        if (!isSupported)
            return _retryInterval;
        var response = await connection
            .SendRequest(Apis.GetTelemetrySubscriptions, new() { ClientInstanceId = _clientInstanceId }, cancellation)
            .ConfigureAwait(false);
        if (response.ErrorCode != ErrorCode.None)
            return _retryInterval;
        _clientInstanceId = response.ClientInstanceId;
        var interval = PushIntervalOf(response);
        // No metrics are wanted now. Request the subscription again after the interval.
        if (response.RequestedMetrics.Count == 0)
            return interval;
        _subscription = response;
        // The jitter keeps clients that start together from pushing together.
        lock (cluster.Platform.Random)
            return interval * (0.5 + cluster.Platform.Random.NextDouble());
    }

    /// <summary>Sends PushTelemetry, and returns the delay until the next request.</summary>
    private async Task<TimeSpan> Push(
        GetTelemetrySubscriptionsResponse subscription,
        bool isTerminating,
        CancellationToken cancellation
    )
    {
        var now = _time.GetUtcNow();
        var metrics = readMetrics()
            .Where(metric => !double.IsNaN(metric.Value) && IsSubscribed(subscription, OtlpPayload.NameOf(metric)))
            .ToList();
        var reportedMetrics = subscription.DeltaTemporality ? metrics.Select(ToDelta) : metrics;
        var payload = OtlpPayload.Write(
            reportedMetrics,
            getLabels(),
            _counterStartTime,
            now,
            subscription.DeltaTemporality
        );
        var (codec, compressed) = Compress(subscription.AcceptedCompressionTypes, payload);
        var connection = await cluster.ConnectToAny(cancellation).ConfigureAwait(false);
        var request = new PushTelemetryRequest
        {
            ClientInstanceId = subscription.ClientInstanceId,
            SubscriptionId = subscription.SubscriptionId,
            Terminating = isTerminating,
            CompressionType = (sbyte)codec,
            Metrics = compressed,
        };
        var response = await connection.SendRequest(Apis.PushTelemetry, request, cancellation).ConfigureAwait(false);
        switch (response.ErrorCode)
        {
            case ErrorCode.None:
                if (subscription.DeltaTemporality)
                    StartNewDeltaPeriod(metrics, now);
                break;
            case ErrorCode.ThrottlingQuotaExceeded:
                // The push came too early. The subscription is still valid.
                break;
            case ErrorCode.UnknownSubscriptionId:
                // The subscription has changed, so fetch the new one at once.
                _subscription = null;
                return TimeSpan.Zero;
            case ErrorCode.InvalidRequest or ErrorCode.InvalidRecord:
                // A retry would fail in the same way, so stop pushing.
                _subscription = null;
                return Timeout.InfiniteTimeSpan;
            default:
                // After any other error, fetch the subscription again when the push interval has passed.
                _subscription = null;
                break;
        }

        return PushIntervalOf(subscription);
    }

    private void StartNewDeltaPeriod(List<ClientMetric> pushed, DateTimeOffset pushedAt)
    {
        foreach (var metric in pushed.Where(metric => metric.IsTotal))
            _lastPushedTotals[KeyOf(metric)] = metric.Value;
        _counterStartTime = pushedAt;
    }

    private ClientMetric ToDelta(ClientMetric metric) =>
        metric.IsTotal
            ? metric with
            {
                Value = metric.Value - _lastPushedTotals.GetValueOrDefault(KeyOf(metric)),
            }
            : metric;

    private static string KeyOf(ClientMetric metric) => $"{metric.Group} {metric.Name} {string.Join(' ', metric.Tags)}";

    /// <summary>
    /// Returns the subscription's push interval, but at least 100 ms, so that a broker cannot cause a busy loop.
    /// </summary>
    private static TimeSpan PushIntervalOf(GetTelemetrySubscriptionsResponse subscription) =>
        TimeSpan.FromMilliseconds(Math.Max(100, subscription.PushIntervalMs));

    private static bool IsSubscribed(GetTelemetrySubscriptionsResponse subscription, string name) =>
        subscription.RequestedMetrics.Exists(prefix =>
            prefix == "*" || name.StartsWith(prefix, StringComparison.Ordinal)
        );

    /// <summary>
    /// Compresses with the first of the broker's accepted codecs that works here, or returns the payload uncompressed.
    /// </summary>
    private static (CompressionType Codec, ReadOnlyMemory<byte> Bytes) Compress(List<sbyte> accepted, byte[] payload)
    {
        foreach (var type in accepted)
        {
            if (type <= (sbyte)CompressionType.None)
                continue;
            var codec = Codec.For((CompressionType)type);
            if (codec is null || codec.UnavailableBecause is not null)
                continue;
            var compressed = new ArrayBufferWriter<byte>();
            if (codec.Compress(payload, compressed, Codec.DefaultLevel(codec.Type)) == CodecOutcome.Done)
                return (codec.Type, compressed.WrittenMemory);
        }

        return (CompressionType.None, payload);
    }
}
