using Ottla.Broker.Coordination.Transactions;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Transactions;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Sources;

/// <summary>Kafka's TransactionMarkerChannelManager and AddPartitionsToTxnManager: markers that are not where they belong yet, and what transactions' partitions
/// were asked for.</summary>
internal sealed class TransactionMetrics : IMetricSource
{
    private const string OfMarkers = "kafka_coordinator_transaction_transactionmarkerchannelmanager_";
    private const string OfQuestions = "kafka_server_addpartitionstotxnmanager_";

    private readonly RecentSummary _times = new(unit: 1000);

    public TransactionMetrics(TransactionCoordinator coordinator, MarkerSender markers, TransactionVerifier verifier, TimeProvider time) => Metrics =
    [
        Metric.Gauge(OfMarkers + "unknowndestinationqueuesize", "Markers that wait for their partition to have a leader, or for another try.",
            () => markers.Parked),
        Metric.Gauge(OfMarkers + "logappendretryqueuesize", "Transactions that have ended everywhere, whose coordinator could not write that down yet.",
            () => coordinator.Uncompleted),
        Metric.Counter(OfQuestions + "verificationfailurerate_count", "Questions to coordinators whether a partition is part of a transaction that were not answered with yes.",
            () => verifier.Failures),
        Metric.Summary(OfQuestions + "verificationtimems", "How long such questions took, in ms.", samples =>
        {
            var now = new Distribution();
            verifier.Times.AddTo(now);
            samples.Add(_times.Read(now, time));
        }),
    ];

    public IReadOnlyList<Metric> Metrics { get; }
}
