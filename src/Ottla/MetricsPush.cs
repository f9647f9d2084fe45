using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using Ottla.Broker;
using Ottla.Broker.Metrics;
using Ottla.Configuration.Settings;

namespace Ottla;

/// <summary>Pushes the node's figures by OTLP, where the standard variables of OpenTelemetry name a place for them.</summary>
/// <remarks>The library reads the variables itself (`OTEL_EXPORTER_OTLP_ENDPOINT`, `_HEADERS`, `_PROTOCOL`, `OTEL_METRIC_EXPORT_INTERVAL`,
/// `OTEL_SERVICE_NAME`, `OTEL_RESOURCE_ATTRIBUTES`...). It is loaded for <see cref="Begin"/> alone, after the node is up.</remarks>
internal static class MetricsPush
{
    /// <summary>Instruments of a node are some 150; the library's own limit is 1,000 as well.</summary>
    private const int InstrumentsMax = 1_000;

    /// <summary>Series of a metric that has none for single partitions and groups: all APIs have less, with six quantiles each.</summary>
    private const int SeriesMaxDefault = 1_000;

    /// <summary>All metrics of some 50 Java clients; the library sums the rest up as `otel.metric.overflow`.</summary>
    private const int ClientSeriesMax = 20_000;

    public static bool IsWanted(IReadOnlyDictionary<string, string> variables)
    {
        string Value(string name) => variables.GetValueOrDefault(name) ?? "";
        return (Value("OTEL_EXPORTER_OTLP_ENDPOINT") + Value("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT")).Length > 0
            && Value("OTEL_METRICS_EXPORTER") is "" or "otlp" && !Value("OTEL_SDK_DISABLED").Equals("true", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Pushes until it is disposed of, then once more.</summary>
    public static IDisposable Begin(BrokerServer node, BrokerSettings settings, ILogger log)
    {
        var meter = new NodeMeter(node.Metrics);
        var provider = Sdk.CreateMeterProviderBuilder()
            // what the variables say of the service goes before this
            .ConfigureResource(resource => resource.AddService("ottla", serviceInstanceId: $"{node.ClusterId}-{settings.NodeId}").AddEnvironmentVariableDetector())
            .AddMeter(NodeMeter.Name)
            .SetMaxMetricStreams(InstrumentsMax)
            .AddView(instrument => new MetricStreamConfiguration { CardinalityLimit = SeriesMaxOf(instrument.Name, settings.Node.Metrics) })
            .AddOtlpExporter(options => options.HttpClientFactory = () => new HttpClient(new PushWatch(log)) { Timeout = TimeSpan.FromMilliseconds(options.TimeoutMilliseconds) })
            .Build();
        return new Pushing(provider, meter);
    }

    /// <summary>The library takes the memory for all series of an instrument at once, some hundred bytes each.</summary>
    private static int SeriesMaxOf(string instrument, MetricsSettings bounds)
    {
        bool Begins(string prefix) => instrument.StartsWith(prefix, StringComparison.Ordinal);
        var others = Begins("kafka_consumergroup_") ? bounds.GroupOffsetsMax
            : Begins("kafka_log_log_") || Begins("kafka_cluster_") || Begins("kafka_server_fetcherlag") || Begins("kafka_server_brokertopicmetrics_") ? bounds.PartitionsMax
            : Begins("kafka_client_telemetry") ? ClientSeriesMax
            : 0;
        return Math.Max(SeriesMaxDefault, others + 1);
    }

    private sealed class Pushing(IDisposable provider, IDisposable meter) : IDisposable
    {
        public void Dispose()
        {
            provider.Dispose();
            meter.Dispose();
        }
    }
}
