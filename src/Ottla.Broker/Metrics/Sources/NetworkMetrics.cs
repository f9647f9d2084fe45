using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Net;

namespace Ottla.Broker.Metrics.Sources;

/// <summary>Kafka's SocketServer and socket-server-metrics: connections that came in, and the memory of large requests.</summary>
internal sealed class NetworkMetrics(IEnumerable<Listener> listeners, RequestMemory memory) : IMetricSource
{
    private const string OfSockets = "kafka_server_socket_server_metrics_";

    public IReadOnlyList<Metric> Metrics => field ??=
    [
        Metric.Gauge(OfSockets + "connection_count", "Connections that are open.", samples => OfEach(samples, static listener => listener.Connections)),
        Metric.Counter(OfSockets + "connection_creation_total", "Connections that were accepted.", samples => OfEach(samples, static listener => listener.Accepted)),
        Metric.Counter(OfSockets + "connection_close_total", "Those of them that have ended.",
            samples => OfEach(samples, static listener => listener.Accepted - listener.Connections)),
        Metric.Counter(OfSockets + "expired_connections_killed_count", "Connections that were closed because nothing came on them for connections.max.idle.ms.",
            samples => OfEach(samples, static listener => listener.Expired)),
        Metric.Counter("kafka_network_socketserver_expiredconnectionskilledcount", "The same of all listeners.",
            () => listeners.Sum(static listener => listener.Expired)),
        Metric.Gauge("kafka_network_socketserver_memorypoolused", "Bytes of large requests that are being received or are at work.", () => memory.Used),
        Metric.Gauge("kafka_network_socketserver_memorypoolavailable", "Bytes that are left for them before others have to wait.", () => Math.Max(0, memory.Max - memory.Used)),
    ];

    private void OfEach(ISamples samples, Func<Listener, double> value)
    {
        foreach (var listener in listeners) samples.Add(value(listener), new Label("listener", listener.Name));
    }
}
