using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.Metrics.Exposition;

namespace Ottla.Broker.Metrics;

/// <summary>All that a node tells of itself in figures, under the names that Prometheus gives Kafka's.</summary>
/// <remarks>Nothing is worked out before somebody reads. One reading at a time: who comes meanwhile waits, and gets figures of his own.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore holds nothing of the system; a reading may outlive the node.")]
public sealed class NodeMetrics
{
    private readonly IReadOnlyList<IMetricSource> _sources;
    private readonly SemaphoreSlim _turn = new(1);

    internal NodeMetrics(IReadOnlyList<IMetricSource> sources) => _sources = sources;

    /// <summary>Of what <see cref="Write"/> writes.</summary>
    public static string ContentType => PrometheusText.ContentType;

    internal IEnumerable<Metric> All => _sources.SelectMany(static source => source.Metrics);

    /// <summary>Writes all figures in Prometheus's text format.</summary>
    public Task Write(Stream to, CancellationToken cancellation) => Write(to, null, cancellation);

    /// <summary>Writes figures in Prometheus's text format.</summary>
    /// <param name="to">Where they go.</param>
    /// <param name="names">Which alone, as `?name[]=` of Prometheus's client for Java has it; null is all.</param>
    /// <param name="cancellation">Nobody waits for the rest.</param>
    public async Task Write(Stream to, IReadOnlySet<string>? names, CancellationToken cancellation)
    {
        await Read(async () =>
        {
            using var text = new PrometheusText();
            foreach (var metric in All.Where(IsWanted))
            {
                text.Write(metric);
                if (text.Written.Length < PrometheusText.FlushBytes) continue;
                await to.WriteAsync(text.Written, cancellation).ConfigureAwait(false);
                text.Clear();
            }

            await to.WriteAsync(text.Written, cancellation).ConfigureAwait(false);
        }, _sources.Where(source => source.Metrics.Any(IsWanted)), cancellation).ConfigureAwait(false);

        bool IsWanted(Metric metric) => names?.Contains(metric.Name) != false;
    }

    /// <summary>Runs a reader on figures of now.</summary>
    internal Task Read(Func<Task> read, CancellationToken cancellation) => Read(read, _sources, cancellation);

    private async Task Read(Func<Task> read, IEnumerable<IMetricSource> sources, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            // They run at once, so that their timeouts do not add up.
            await Task.WhenAll(sources.Select(source => source.Refresh(cancellation).AsTask())).ConfigureAwait(false);
            await read().ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }
}
