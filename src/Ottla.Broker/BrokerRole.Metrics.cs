using Ottla.Broker.Cluster;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Sources;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Metering;

namespace Ottla.Broker;

/// <content>What a broker tells of itself in figures.</content>
internal sealed partial class BrokerRole
{
    /// <summary>Made when somebody reads them first; to be called once.</summary>
    /// <param name="settings">The node's.</param>
    /// <param name="flushes">How long flushes of its logs took.</param>
    public IEnumerable<IMetricSource> MetricSources(NodeSettings settings, Histogram flushes)
    {
        return
        [
            new TopicMetrics(_partitions, settings.Metrics.PartitionsMax),
            new ReplicaMetrics(_partitions, _isrMoves, _sessions, Served.Expirations, _transactionMsMax, _host.Time),
            new FetcherMetrics(_fetchers, settings.Metrics.PartitionsMax),
            new LogMetrics(_logs, flushes, () => _assignments.Waiting, _host.Time),
            new QuotaMetrics(Quotas),
            new TransactionMetrics(_transactions, _host.Time),
            new GroupMetrics(_groups, new EndOffsets(_partitions, _cluster, _offsetLinks, _host.Time), settings.Metrics.GroupOffsetsMax),
            new PartitionMetrics(_partitions, settings.Metrics.PartitionsMax),
            .. _pushed is null ? (IMetricSource[])[] : [_pushed],
        ];
    }
}
