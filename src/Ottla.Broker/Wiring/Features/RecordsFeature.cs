using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Fetching;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.Producing;
using Ottla.Broker.Replication;
using Ottla.Broker.Transactions;
using Ottla.Configuration.Limits;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>Producing and fetching records, and looking up and deleting them by offset.</summary>
internal sealed class RecordsFeature(
    NodeParts node,
    ReplicationFeature replication,
    TransactionGate transactions,
    RegistryFeature registry,
    MetadataBarrier barrier
) : BrokerFeature
{
    private readonly FetchSessionCache _sessions = new(
        node.Settings.Requests.FetchSessionCacheSlots,
        node.Host.Time,
        node.Host.Random
    )
    {
        Memory = node.Memory,
    };
    private readonly ExpirationCounters _expirations = new();

    /// <summary>
    /// Decides whether a leader may append several Produce requests of a connection before the first is acknowledged.
    /// That needs followers that could deduplicate the retries of those requests if they became leader, which they
    /// report in their fetches.
    /// </summary>
    private readonly PipeliningSupport _pipelining = new(node.PublishedMetadata);

    /// <summary>
    /// Limits the Produce requests that wait for a hung log to a third of the request memory, so that requests for
    /// healthy logs keep the rest.
    /// </summary>
    private readonly AppendBackPressure _backPressure = new(
        ConnectionLimits.RequestBytesMax(node.Settings.Network, node.Host.Memory) / 6,
        node.Host.Time
    );

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            CreateProduceEndpoint(),
            Serve.With<FetchRequest, FetchResponse, Fetch>(
                new(replication.Finder, _sessions, node.Host.Time, () =>
                    node.DynamicSettings.Current.Requests.FetchMaxBytes
                )
                {
                    Expirations = _expirations,
                    Pipelining = _pipelining,
                    Waiting = new(node.Memory),
                    Delays = replication.Delays,
                    LeadershipProof = new(barrier.WaitUntilCurrent, node.Host.Time),
                    OpenFiles = replication.Logs.All[0].Context.Handles,
                }
            ),
            Serve.With<ListOffsetsRequest, ListOffsetsResponse, ListOffsets>(
                new(replication.Finder, replication.LogSummaries)
            ),
            Serve.With<DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecords>(
                new(replication.Finder, replication.Logs, node.Host.Time)
            ),
            Serve.With<DescribeProducersRequest, DescribeProducersResponse, DescribeProducers>(new(replication.Finder)),
        ];

    public override IEnumerable<IMetricSource> MetricSources() =>
        [
            new TopicMetrics(replication.Partitions, node.Settings.Node.Metrics.PartitionsMax),
            new ReplicaMetrics(
                replication.Partitions,
                replication.IsrChangeCounters,
                _sessions,
                _expirations,
                node.Settings.Transactions.MaxTimeoutMs,
                node.Host.Time
            ),
        ];

    private ProduceEndpoint CreateProduceEndpoint()
    {
        var slots = new CodecSlots(node.Memory, node.Host.Time, Environment.ProcessorCount);
        var codecs = new CodecAdmission(slots, replication.Finder, node.Host.Time);
        var produce = new Produce(replication.Finder, transactions, _backPressure, codecs, node.Host.Time)
        {
            Expirations = _expirations,
            Pipelining = _pipelining,
            ProducerLimit = node.Limits[StateKind.ProducerIds],
        };
        var withSchemaValidation = new ProduceValidated(
            produce,
            replication.Finder,
            replication.Policies,
            codecs,
            registry.GetOrCreateService,
            node.Host.Time
        );
        return new(Produce.Versions, withSchemaValidation.Handle);
    }
}
