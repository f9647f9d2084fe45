using System.Diagnostics.Metrics;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics;

/// <summary>
/// Exposes the node's metrics as a .NET <see cref="Meter"/>, for exporters that push them. A collection is one pass of
/// an exporter over all instruments.
/// </summary>
/// <remarks>
/// The exporter reads the instruments sequentially on its own thread, so this class may block while it computes the
/// metrics. The first instrument of a collection computes all metrics, and the others take their values from that
/// result.
/// .NET has no summaries, so a summary becomes a gauge of its quantiles and two counters.
/// </remarks>
public sealed class NodeMeter : IDisposable
{
    public const string Name = "Ottla";

    private readonly Meter _meter = new(Name);
    private readonly NodeMetrics _metrics;
    private readonly Dictionary<string, List<Measurement<double>>> _unreadMeasurements = [];

    /// <summary>The instruments that have been read in the current collection.</summary>
    private readonly HashSet<string> _readInstruments = [];

    public NodeMeter(NodeMetrics metrics)
    {
        _metrics = metrics;
        foreach (var metric in metrics.All)
        {
            var (name, kind, help, _) = metric;
            if (metric.Convention is { } convention)
            {
                // The conventions define sizes as sums that can fall, not as gauges.
                if (kind == MetricKind.Counter)
                    _meter.CreateObservableCounter(convention.Name, () => Observe(name), convention.Unit, help);
                else
                    _meter.CreateObservableUpDownCounter(convention.Name, () => Observe(name), convention.Unit, help);
                continue;
            }

            if (kind == MetricKind.Counter)
            {
                _meter.CreateObservableCounter(name, () => Observe(name), description: help);
                continue;
            }

            _meter.CreateObservableGauge(name, () => Observe(name), description: help);
            if (kind != MetricKind.Summary)
                continue;
            _meter.CreateObservableCounter(name + "_sum", () => Observe(name + "_sum"), description: help);
            _meter.CreateObservableCounter(name + "_count", () => Observe(name + "_count"), description: help);
        }
    }

    public void Dispose() => _meter.Dispose();

    private List<Measurement<double>> Observe(string name)
    {
        // .NET does not signal the start of a collection. A repeated read of an instrument shows that a new one has
        // begun.
        var isNewCollection = _readInstruments.Count == 0 || _readInstruments.Contains(name);
        if (isNewCollection)
        {
            _unreadMeasurements.Clear();
            _metrics.Read(CollectMeasurements, CancellationToken.None).GetAwaiter().GetResult();
            _readInstruments.Clear();
        }

        _readInstruments.Add(name);
        return _unreadMeasurements.Remove(name, out var measurements) ? measurements : [];
    }

    private Task CollectMeasurements()
    {
        foreach (var metric in _metrics.All)
            metric.Read(new MeasurementSink(metric, _unreadMeasurements));
        return Task.CompletedTask;
    }

    private sealed class MeasurementSink(Metric metric, Dictionary<string, List<Measurement<double>>> measurements)
        : ISamples
    {
        public void Add(double value, params ReadOnlySpan<Label> labels) => Add(metric.Name, value, labels);

        public void Add(in Summary summary, params ReadOnlySpan<Label> labels)
        {
            Span<Label> withQuantile = [.. labels, default];
            for (var i = 0; i < QuantileLevels.All.Length; i++)
            {
                withQuantile[^1] = new("quantile", QuantileLevels.All[i].Name);
                Add(metric.Name, summary.Quantiles[i], withQuantile);
            }

            Add(metric.Name + "_sum", summary.Sum, labels);
            Add(metric.Name + "_count", summary.Count, labels);
        }

        private void Add(string instrument, double value, ReadOnlySpan<Label> labels)
        {
            if (!measurements.TryGetValue(instrument, out var list))
                measurements.Add(instrument, list = []);
            var tags = new KeyValuePair<string, object?>[labels.Length];
            for (var i = 0; i < tags.Length; i++)
            {
                var key = metric.Convention is null ? labels[i].Name : labels[i].Name.Replace('_', '.');
                tags[i] = new(key, labels[i].Text ?? (object)labels[i].Number);
            }

            list.Add(new Measurement<double>(value, tags));
        }
    }
}
