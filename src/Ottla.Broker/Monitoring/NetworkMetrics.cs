using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Net;
using Ottla.Configuration.Definitions;
using Ottla.Metadata.Quotas;

namespace Ottla.Broker.Monitoring;

/// <summary>
/// Kafka's SocketServer and socket-server-metrics: incoming connections, their traffic, and the memory of large
/// requests.
/// </summary>
internal sealed class NetworkMetrics(IEnumerable<Listener> listeners, RequestMemory memory) : IMetricSource
{
    private const string SocketPrefix = "kafka_server_socket_server_metrics_";

    /// <summary>
    /// Clients choose their software names, so only the most frequent ones of each listener are reported.
    /// </summary>
    private const int SoftwareNamesMax = 100;

    public IReadOnlyList<Metric> Metrics =>
        field ??= [
            Metric.Gauge(SocketPrefix + "connection_count", "Number of open connections.", samples =>
                AddPerListener(samples, static listener => listener.ConnectionCount)
            ),
            Metric.Counter(SocketPrefix + "connection_creation_total", "Connections accepted.", samples =>
                AddPerListener(samples, static listener => listener.AcceptedCount)
            ),
            Metric.Counter(SocketPrefix + "connection_close_total", "Connections closed.", samples =>
                AddPerListener(samples, static listener => listener.AcceptedCount - listener.ConnectionCount)
            ),
            Metric.Gauge(
                SocketPrefix + "connections",
                "Number of open connections, by client software name and version (KIP-511).",
                AddPerSoftware
            ),
            Metric.Counter(SocketPrefix + "request_total", "Requests received.", samples =>
                AddPerListener(samples, static listener => listener.Traffic.Requests)
            ),
            Metric.Counter(SocketPrefix + "incoming_byte_total", "Request bytes received.", samples =>
                AddPerListener(samples, static listener => listener.Traffic.BytesIn)
            ),
            Metric.Counter(SocketPrefix + "response_total", "Responses sent.", samples =>
                AddPerListener(samples, static listener => listener.Traffic.Responses)
            ),
            Metric.Counter(SocketPrefix + "outgoing_byte_total", "Response bytes sent, including records.", samples =>
                AddPerListener(samples, static listener => listener.Traffic.BytesOut)
            ),
            Metric.Counter(
                "kafka_network_acceptor_acceptorblockedpercent_count",
                "Time that a listener accepted no connections because of max.connection.creation.rate, in nanoseconds.",
                samples => AddPerListener(samples, static listener => listener.AcceptDelay.TotalNanoseconds)
            ),
            ThrottledConnectionsGauge("produce", QuotaKind.Produce, "producer_byte_rate"),
            ThrottledConnectionsGauge("fetch", QuotaKind.Fetch, "consumer_byte_rate"),
            ThrottledConnectionsGauge("request", QuotaKind.RequestTime, "request_percentage"),
            ThrottledConnectionsGauge("controllermutation", QuotaKind.Mutations, "controller_mutation_rate"),
            Metric.Counter(
                SocketPrefix + "expired_connections_killed_count",
                "Connections closed after being idle for connections.max.idle.ms.",
                samples => AddPerListener(samples, static listener => listener.IdleClosedCount)
            ),
            Metric.Counter(
                "kafka_network_socketserver_expiredconnectionskilledcount",
                "Connections closed after being idle for connections.max.idle.ms, on all listeners.",
                () => listeners.Sum(static listener => listener.IdleClosedCount)
            ),
            Metric.Gauge(
                "kafka_network_socketserver_memorypoolused",
                "Bytes used by large requests that are being received or processed.",
                () => memory.UsedBytes
            ),
            Metric.Gauge(
                "kafka_network_socketserver_memorypoolavailable",
                "Bytes still available for large requests. When none are left, further large " + "requests wait.",
                () => Math.Max(0, memory.BytesMax - memory.UsedBytes)
            ),
        ];

    private Metric ThrottledConnectionsGauge(string name, QuotaKind kind, string quota) =>
        Metric.Gauge($"kafka_server_{name}_queue_size", $"Number of connections throttled by the {quota} quota.", () =>
            listeners.Sum(listener => listener.OpenConnections.Count(connection => connection.MutedBy == kind))
        );

    private void AddPerSoftware(ISamples samples)
    {
        foreach (var listener in listeners)
        {
            var counts = listener.OpenConnections.CountBy(static connection =>
                (ToLabelValue(connection.Software.Name), ToLabelValue(connection.Software.Version))
            );
            var mostFrequent = counts.OrderByDescending(static software => software.Value).Take(SoftwareNamesMax);
            foreach (var ((name, version), count) in mostFrequent)
                samples.Add(
                    count,
                    new Label("clientSoftwareName", name),
                    new Label("clientSoftwareVersion", version),
                    new Label("listener", listener.Name)
                );
        }

        static string ToLabelValue(string text) => text.Length == 0 ? "unknown" : Quote.Of(text)!;
    }

    private void AddPerListener(ISamples samples, Func<Listener, double> value)
    {
        foreach (var listener in listeners)
            samples.Add(value(listener), new Label("listener", listener.Name));
    }
}
