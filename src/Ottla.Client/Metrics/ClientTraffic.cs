using System.Globalization;
using Ottla.Network.Links;
using Ottla.Runtime;

namespace Ottla.Client.Metrics;

/// <summary>A client's network metrics, in total and per node.</summary>
/// <remarks>
/// It is thread-safe. Node entries are never removed, so their number is bounded by the nodes that the cluster has ever
/// had.
/// </remarks>
/// <param name="kind">The prefix of the metric groups: <c>producer</c> or <c>consumer</c>.</param>
internal sealed class ClientTraffic(string kind, TimeProvider time)
{
    /// <summary>The node ID that Kafka's clients use for bootstrap servers.</summary>
    public const int BootstrapNodeId = -1;

    private readonly SharedTable<int, NodeTraffic> _nodes = new();
    private readonly Sensor _opened = new(time);
    private readonly Sensor _closed = new(time);
    private readonly Sensor _sent = new(time);
    private readonly Sensor _received = new(time);
    private readonly Sensor _latencyMs = new(time);

    public NodeTraffic ForNode(int id) => _nodes.GetOrAdd(id, static (_, traffic) => new NodeTraffic(traffic), this);

    public void AddTo(MetricList list)
    {
        var group = kind + "-metrics";
        list.AddCount(group, "connection-creation", _opened);
        list.AddCount(group, "connection-close", _closed);
        list.Add(group, "connection-count", _opened.Read().SampleCount - _closed.Read().SampleCount);
        AddTrafficMetrics(list, group, _sent, _received);
        list.AddAverageAndMax(group, "request-latency", _latencyMs);
        foreach (var (id, node) in _nodes.OrderBy(node => node.Key))
        {
            var tag = KeyValuePair.Create("node-id", string.Create(CultureInfo.InvariantCulture, $"node-{id}"));
            AddTrafficMetrics(list, kind + "-node-metrics", node.SentBytes, node.ReceivedBytes, tag);
            list.AddAverageAndMax(kind + "-node-metrics", "request-latency", node.LatencyMs, tag);
        }
    }

    private static void AddTrafficMetrics(
        MetricList list,
        string group,
        Sensor sent,
        Sensor received,
        params KeyValuePair<string, string>[] tags
    )
    {
        list.AddSum(group, "outgoing-byte", sent, tags);
        list.AddSum(group, "incoming-byte", received, tags);
        list.AddCount(group, "request", sent, tags);
        list.AddCount(group, "response", received, tags);
        list.AddAverageAndMax(group, "request-size", sent, tags);
    }

    /// <summary>The network metrics of one node, which its connections update.</summary>
    internal sealed class NodeTraffic(ClientTraffic total) : ILinkTraffic
    {
        public Sensor SentBytes { get; } = new(total.Time);

        public Sensor ReceivedBytes { get; } = new(total.Time);

        public Sensor LatencyMs { get; } = new(total.Time);

        void ILinkTraffic.Opened() => total._opened.Add(1);

        void ILinkTraffic.Closed() => total._closed.Add(1);

        void ILinkTraffic.Sent(int bytes)
        {
            SentBytes.Add(bytes);
            total._sent.Add(bytes);
        }

        void ILinkTraffic.Received(int bytes)
        {
            ReceivedBytes.Add(bytes);
            total._received.Add(bytes);
        }

        /// <summary>Records the latency of a Produce or Fetch request. Other requests are not measured.</summary>
        public void RecordLatency(TimeSpan latency)
        {
            LatencyMs.Add(latency.TotalMilliseconds);
            total._latencyMs.Add(latency.TotalMilliseconds);
        }
    }

    private TimeProvider Time => time;
}
