using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>What the failure detector learns from a heartbeat. A broker that runs Apache Kafka sends no findings and no report.</summary>
/// <param name="Connection">Cancelled when the connection that carried it closes.</param>
internal sealed record AcceptedHeartbeat(
    BrokerId Broker, BrokerEpoch Epoch, IReadOnlyList<FoundTarget>? Findings, HealthReport? Report, CancellationToken Connection);
