using Ottla.Client.Metrics;

namespace Ottla.Client.Telemetry;

/// <summary>
/// Encodes metrics as OpenTelemetry MetricsData for PushTelemetry (KIP-714): counters as sums, all others as gauges.
/// </summary>
internal static class OtlpPayload
{
    private const int DeltaTemporality = 1;
    private const int CumulativeTemporality = 2;

    /// <summary>
    /// Returns a metric's OpenTelemetry name. For example, <c>request-latency-avg</c> in the group
    /// <c>producer-node-metrics</c> becomes <c>org.apache.kafka.producer.node.request.latency.avg</c>.
    /// </summary>
    public static string NameOf(ClientMetric metric)
    {
        const string Suffix = "-metrics";
        var group = metric.Group.EndsWith(Suffix, StringComparison.Ordinal)
            ? metric.Group[..^Suffix.Length]
            : metric.Group;
        return $"org.apache.kafka.{group}.{metric.Name}".Replace('-', '.');
    }

    /// <param name="labels">The client's labels.</param>
    /// <param name="from">The start time of the counters.</param>
    /// <param name="isDelta">
    /// Whether the counters start at the previous push rather than at the client's creation.
    /// </param>
    public static byte[] Write(
        IEnumerable<ClientMetric> metrics,
        IEnumerable<KeyValuePair<string, string>> labels,
        DateTimeOffset from,
        DateTimeOffset now,
        bool isDelta
    )
    {
        var resource = new ProtobufWriter();
        foreach (var label in labels)
            resource.Message(Field.ResourceAttributes, EncodeAttribute(label.Key, label.Value));

        var scopeMetrics = new ProtobufWriter();
        foreach (var metric in metrics)
            scopeMetrics.Message(Field.ScopeMetricsMetrics, EncodeMetric(metric, from, now, isDelta));

        var resourceMetrics = new ProtobufWriter()
            .Message(Field.ResourceMetricsResource, resource)
            .Message(Field.ResourceMetricsScopeMetrics, scopeMetrics);
        var metricsData = new ProtobufWriter().Message(Field.MetricsDataResourceMetrics, resourceMetrics);
        return metricsData.Written.ToArray();
    }

    private static ProtobufWriter EncodeMetric(
        ClientMetric metric,
        DateTimeOffset from,
        DateTimeOffset now,
        bool isDelta
    )
    {
        var point = EncodeDataPoint(metric, from, now);
        var encoded = new ProtobufWriter().Text(Field.MetricName, NameOf(metric));
        if (!metric.IsTotal)
        {
            var gauge = new ProtobufWriter().Message(Field.GaugeDataPoints, point);
            return encoded.Message(Field.MetricGauge, gauge);
        }

        var temporality = isDelta ? DeltaTemporality : CumulativeTemporality;
        var sum = new ProtobufWriter()
            .Message(Field.SumDataPoints, point)
            .Number(Field.SumTemporality, (ulong)temporality)
            .Number(Field.SumIsMonotonic, 1);
        return encoded.Message(Field.MetricSum, sum);
    }

    private static ProtobufWriter EncodeDataPoint(ClientMetric metric, DateTimeOffset from, DateTimeOffset now)
    {
        var point = new ProtobufWriter();
        if (metric.IsTotal)
            point.Time(Field.DataPointStartTime, from);

        point.Time(Field.DataPointTime, now).Double(Field.DataPointAsDouble, metric.Value);
        foreach (var tag in metric.Tags)
            point.Message(Field.DataPointAttributes, EncodeAttribute(tag.Key.Replace('-', '_'), tag.Value));

        return point;
    }

    private static ProtobufWriter EncodeAttribute(string key, string value)
    {
        var anyValue = new ProtobufWriter().Text(Field.AnyValueString, value);
        return new ProtobufWriter().Text(Field.AttributeKey, key).Message(Field.AttributeValue, anyValue);
    }

    /// <summary>
    /// The field numbers of OpenTelemetry's protobuf messages. Each name has the message first and then the field.
    /// </summary>
    private static class Field
    {
        public const int MetricsDataResourceMetrics = 1;
        public const int ResourceMetricsResource = 1;
        public const int ResourceMetricsScopeMetrics = 2;
        public const int ResourceAttributes = 1;
        public const int ScopeMetricsMetrics = 2;

        public const int MetricName = 1;
        public const int MetricGauge = 5;
        public const int MetricSum = 7;

        public const int GaugeDataPoints = 1;
        public const int SumDataPoints = 1;
        public const int SumTemporality = 2;
        public const int SumIsMonotonic = 3;

        public const int DataPointStartTime = 2;
        public const int DataPointTime = 3;
        public const int DataPointAsDouble = 4;
        public const int DataPointAttributes = 7;

        public const int AttributeKey = 1;
        public const int AttributeValue = 2;
        public const int AnyValueString = 1;
    }
}
