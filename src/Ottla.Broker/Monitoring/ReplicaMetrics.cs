using Ottla.Broker.Fetching;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Replication;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Monitoring;

/// <summary>
/// Kafka's ReplicaManager and FetchSessionCache metrics: totals over this broker's replicas and fetch sessions.
/// </summary>
internal sealed class ReplicaMetrics : IMetricSource
{
    /// <summary>The time beyond `transaction.max.timeout.ms` after which Kafka counts a transaction as late.</summary>
    private const long LateTransactionPaddingMs = 5 * 60_000;

    private readonly Partitions _partitions;
    private readonly int _transactionTimeoutMsMax;
    private readonly TimeProvider _time;
    private Counts _counts;

    /// <param name="partitions">The hosted partitions.</param>
    /// <param name="isrChanges">Their ISR change counters.</param>
    /// <param name="sessions">The fetch session cache.</param>
    /// <param name="expirations">The counters of expired delayed requests.</param>
    /// <param name="transactionMsMax">`transaction.max.timeout.ms`.</param>
    /// <param name="time">The clock.</param>
    public ReplicaMetrics(
        Partitions partitions,
        IsrChangeCounters isrChanges,
        FetchSessionCache sessions,
        ExpirationCounters expirations,
        int transactionMsMax,
        TimeProvider time
    )
    {
        (_partitions, _transactionTimeoutMsMax, _time) = (partitions, transactionMsMax, time);
        Metrics =
        [
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("PartitionCount"),
                "Number of partitions with a replica on this broker.",
                () => _counts.All
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("LeaderCount"),
                "Number of partitions that this broker leads.",
                () => _counts.Led
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("OfflineReplicaCount"),
                "Number of replicas on this broker whose log directory is offline.",
                () => _counts.Offline
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("UnderReplicatedPartitions"),
                "Number of under-replicated partitions that this broker leads.",
                () => _counts.UnderReplicated
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("UnderMinIsrPartitionCount"),
                "Number of partitions led by this broker whose ISR is smaller than min.insync.replicas. They reject acks=all.",
                () => _counts.UnderMinIsr
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("AtMinIsrPartitionCount"),
                "Number of partitions led by this broker whose ISR size equals min.insync.replicas.",
                () => _counts.AtMinIsr
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("ReassigningPartitions"),
                "Number of partitions led by this broker that are being reassigned.",
                () => _counts.Reassigning
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("ProducerIdCount"),
                "Number of producer IDs tracked by this broker's logs.",
                () => _counts.Producers
            ),
            Metric.Counter(
                MBeanTypes.ReplicaManager.Meter("IsrShrinksPerSec"),
                "Removals of a running replica from the ISR of a partition that this broker leads.",
                () => isrChanges.Shrinks
            ),
            Metric.Counter(
                MBeanTypes.ReplicaManager.Meter("IsrExpandsPerSec"),
                "ISR expansions in partitions that this broker leads.",
                () => isrChanges.Expands
            ),
            Metric.Counter(
                MBeanTypes.ReplicaManager.Meter("FailedIsrUpdatesPerSec"),
                "ISR updates that the controller did not accept.",
                () => isrChanges.FailedUpdates
            ),
            Metric.Gauge(
                MBeanTypes.ReplicaManager.Value("PartitionsWithLateTransactionsCount"),
                "Number of partitions with a hanging transaction: open for longer than transaction.max.timeout.ms plus five minutes (see ottla transactions).",
                () => _counts.WithLateTransaction
            ),
            Metric.Counter(
                MBeanTypes.DelayedFetchMetrics.Meter("ExpiresPerSec"),
                "Delayed fetch requests whose wait time expired, by fetcher type.",
                samples =>
                {
                    samples.Add(expirations.ConsumerFetches, new Label("fetcherType", "consumer"));
                    samples.Add(expirations.FollowerFetches, new Label("fetcherType", "follower"));
                }
            ),
            Metric.Counter(
                MBeanTypes.DelayedProduceMetrics.Meter("ExpiresPerSec"),
                "Produce requests that timed out waiting for followers (REQUEST_TIMED_OUT), counted per partition.",
                () => expirations.ProducePartitions
            ),
            Metric.Gauge(
                MBeanTypes.FetchSessionCache.Value("NumIncrementalFetchSessions"),
                "Number of consumer and follower fetch sessions (KIP-227).",
                () => sessions.SessionCount
            ),
            Metric.Gauge(
                MBeanTypes.FetchSessionCache.Value("NumIncrementalFetchPartitionsCached"),
                "Number of partitions in all fetch sessions.",
                () => sessions.PartitionCount
            ),
            Metric.Counter(
                MBeanTypes.FetchSessionCache.Meter("IncrementalFetchSessionEvictionsPerSec"),
                "Fetch sessions evicted to make room for new ones.",
                () => sessions.Evictions
            ),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    /// <summary>Counts the hosted partitions in one pass, for all gauges. Called before each scrape.</summary>
    public ValueTask Refresh(CancellationToken cancellation)
    {
        var counts = default(Counts);
        foreach (var partition in _partitions.All)
        {
            counts.All++;
            if (partition.Log is { } log)
            {
                counts.Producers += log.ProducerCount;
                // Only a log with an unstable offset can have an open transaction, so other logs are not locked for the
                // check.
                if (log.FirstUnstableOffset is not null && HasLateTransaction(partition))
                    counts.WithLateTransaction++;
            }
            else
            {
                counts.Offline++;
            }

            if (!partition.IsLeader)
                continue;
            counts.Led++;
            var state = partition.State;
            if (state.IsUnderReplicated)
                counts.UnderReplicated++;
            if (state.IsUnderMinIsr)
                counts.UnderMinIsr++;
            if (state.IsAtMinIsr)
                counts.AtMinIsr++;
            if (partition.Registration is { IsReassigning: true })
                counts.Reassigning++;
        }

        _counts = counts;
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Whether a producer has an open transaction, and last wrote longer ago than the transaction timeout plus the
    /// padding. Returns false if a write is stalled, because the writer lock may never be released.
    /// </summary>
    private bool HasLateTransaction(Partition partition)
    {
        var lateBeforeMs =
            _time.GetUtcNow().ToUnixTimeMilliseconds() - _transactionTimeoutMsMax - LateTransactionPaddingMs;

        // The producer state is guarded by the log's writer lock. Hosted is the local log together with that lock.
        if (partition.Hosted is not { } hosted || !partition.WriteMonitor.TryEnterWriterLockQuickly(hosted))
            return false;
        try
        {
            return partition
                .ActiveProducers()
                .Any(producer =>
                    producer.TransactionStartOffset >= Offset.Zero && producer.LastTimestamp < lateBeforeMs
                );
        }
        finally
        {
            hosted.Writer.Exit();
        }
    }

    private struct Counts
    {
        public int All,
            Led,
            Offline,
            UnderReplicated,
            UnderMinIsr,
            AtMinIsr,
            Reassigning,
            Producers,
            WithLateTransaction;
    }
}
