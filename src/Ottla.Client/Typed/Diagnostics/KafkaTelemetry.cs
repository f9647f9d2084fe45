using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;

namespace Ottla.Client;

/// <summary>The client's traces and metrics, which follow OpenTelemetry's semantic conventions for messaging.</summary>
public static class KafkaTelemetry
{
    /// <summary>The name to pass to <c>AddSource</c>.</summary>
    public const string ActivitySourceName = "Ottla.Client";

    /// <summary>The name to pass to <c>AddMeter</c>.</summary>
    public const string MeterName = "Ottla.Client";

    internal const string PartitionTag = "messaging.destination.partition.id";
    internal const string OffsetTag = "messaging.kafka.offset";
    internal const string ErrorTag = "error.type";

    private const string TraceParent = "traceparent";
    private const string TraceState = "tracestate";

    private static readonly ActivitySource Source = new(ActivitySourceName);
    private static readonly Meter Meter = new(MeterName);

    private static readonly InstrumentAdvice<double> Buckets = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10],
    };

    internal static Counter<long> SentCounter { get; } =
        Meter.CreateCounter<long>(
            "messaging.client.sent.messages",
            "{message}",
            "Records that producers attempted to send."
        );

    internal static Counter<long> ConsumedCounter { get; } =
        Meter.CreateCounter<long>(
            "messaging.client.consumed.messages",
            "{message}",
            "Records that were delivered to the application."
        );

    internal static Histogram<double> SendDuration { get; } =
        Meter.CreateHistogram(
            "messaging.client.operation.duration",
            "s",
            "Time from sending a record to its acknowledgement.",
            null,
            Buckets
        );

    internal static Histogram<double> ProcessDuration { get; } =
        Meter.CreateHistogram(
            "messaging.process.duration",
            "s",
            "Time that the application took for a record.",
            null,
            Buckets
        );

    internal static bool HasSendListeners => Source.HasListeners() || SentCounter.Enabled || SendDuration.Enabled;

    internal static bool HasProcessListeners =>
        Source.HasListeners() || ConsumedCounter.Enabled || ProcessDuration.Enabled;

    /// <summary>The attributes that spans and metrics share.</summary>
    internal static TagList Tags(string operation, string topic) =>
        new()
        {
            { "messaging.system", "kafka" },
            { "messaging.operation.name", operation },
            { "messaging.operation.type", operation },
            { "messaging.destination.name", topic },
        };

    internal static string PartitionId(int partition) => partition.ToString(CultureInfo.InvariantCulture);

    /// <summary>Starts a span and makes it the current one. Null if it is not sampled.</summary>
    /// <param name="producer">The span that created the record; default if there is none.</param>
    internal static Activity? StartSpan(
        string name,
        ActivityKind kind,
        in TagList tags,
        string clientId,
        bool isTombstone,
        ActivityContext producer = default
    )
    {
        if (!Source.HasListeners())
            return null;
        var activity = Source.StartActivity(
            name,
            kind,
            producer,
            tags,
            producer == default ? null : [new ActivityLink(producer)]
        );
        activity?.SetTag("messaging.client.id", clientId);
        if (isTombstone)
            activity?.SetTag("messaging.kafka.message.tombstone", true);
        return activity;
    }

    internal static void InjectTraceContext(Activity activity, KafkaHeaders headers)
    {
        if (activity.IdFormat != ActivityIdFormat.W3C)
            return;
        headers[TraceParent] = activity.Id;
        headers[TraceState] = activity.TraceStateString;
    }

    internal static ActivityContext ExtractTraceContext(KafkaHeaders headers) =>
        ActivityContext.TryParse(headers[TraceParent], headers[TraceState], isRemote: true, out var context)
            ? context
            : default;
}
