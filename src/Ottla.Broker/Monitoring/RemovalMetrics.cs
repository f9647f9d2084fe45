using Ottla.Broker.Configs;
using Ottla.Broker.Metrics.Exposition;

namespace Ottla.Broker.Monitoring;

/// <summary>
/// Reports the compacted partitions that this broker leads and that have a replica outside the ISR. In such a
/// partition, Ottla's log cleaner waits with removing tombstones and transaction markers, because the lagging replica
/// must still receive them. The values are computed at each scrape.
/// </summary>
internal sealed class RemovalMetrics : IMetricSource
{
    private readonly Func<IEnumerable<BlockedTombstoneRemoval>> _find;
    private List<BlockedTombstoneRemoval> _waits = [];

    public RemovalMetrics(Func<IEnumerable<BlockedTombstoneRemoval>> find, int seriesMax)
    {
        _find = find;
        Metrics =
        [
            Metric.Gauge(
                "ottla_log_cleaner_waiting_partitions",
                "Compacted partitions led by this broker that keep tombstones and transaction markers because a replica is out of sync.",
                () => _waits.DistinctBy(wait => wait.Partition).Count()
            ),
            Metric.Gauge(
                "ottla_log_cleaner_awaited_replica",
                "1 for each replica that such a partition waits for.",
                samples =>
                {
                    foreach (var (name, broker, _) in _waits.Take(seriesMax))
                        samples.Add(
                            1,
                            new("topic", name.Topic),
                            new("partition", name.Partition),
                            new("broker", broker)
                        );
                }
            ),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    public ValueTask Refresh(CancellationToken cancellation)
    {
        _waits = [.. _find()];
        return ValueTask.CompletedTask;
    }
}
