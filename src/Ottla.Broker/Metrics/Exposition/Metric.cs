namespace Ottla.Broker.Metrics.Exposition;

internal enum MetricKind
{
    /// <summary>Only goes up while the process lives.</summary>
    Counter,

    Gauge,

    /// <summary>The quantiles of recent values, with the sum and count of all values.</summary>
    Summary,

    /// <summary>The result of a user's rule that names no type.</summary>
    Untyped,
}

/// <summary>A metric's name and unit in OpenTelemetry's semantic conventions.</summary>
internal sealed record SemanticConvention(string Name, string Unit);

/// <summary>A named metric, which can have many series, for example one per partition, group or API.</summary>
/// <param name="Name">The name that the Prometheus JMX exporter derives from Kafka's MBean.</param>
/// <param name="Kind">The metric type.</param>
/// <param name="Help">A one-line description.</param>
/// <param name="Read">Reports the current values. It must not block or access a disk.</param>
internal sealed record Metric(string Name, MetricKind Kind, string Help, Action<ISamples> Read)
{
    /// <summary>If it is set, the metric is pushed under that name, and its label names have dots.</summary>
    public SemanticConvention? Convention { get; init; }

    public static Metric Counter(string name, string help, Action<ISamples> read) =>
        new(name, MetricKind.Counter, help, read);

    public static Metric Counter(string name, string help, Func<double> read) =>
        new(name, MetricKind.Counter, help, samples => samples.Add(read()));

    public static Metric Gauge(string name, string help, Action<ISamples> read) =>
        new(name, MetricKind.Gauge, help, read);

    public static Metric Gauge(string name, string help, Func<double> read) =>
        new(name, MetricKind.Gauge, help, samples => samples.Add(read()));

    public static Metric Summary(string name, string help, Action<ISamples> read) =>
        new(name, MetricKind.Summary, help, read);
}
