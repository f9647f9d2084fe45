using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;

namespace Ottla.Broker.Wiring.Features;

/// <summary>
/// What the broker remembers of its clients, groups and traffic for `ottla clients`, `ottla doctor` and the console.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "StopBackgroundWork disposes of the history.")]
internal sealed class ActivityFeature : BrokerFeature
{
    private readonly TrafficHistory? _traffic;

    public ActivityFeature(
        NodeParts node,
        ReplicationFeature replication,
        GroupFeature groups,
        TransactionFeature transactions,
        ShareFeature shares,
        TopicFeature topics,
        RegistryFeature registry
    )
    {
        var time = node.Host.Time;
        _traffic = node.Host.IsMeasured ? new TrafficHistory(replication.Partitions.GetTotalTraffic, time) : null;
        Clients = new ClientRegistry(node.Settings.NodeId.Value, time, id =>
            node.PublishedMetadata.Image.Topics.Find(id)?.Name
        );
        Service = new ActivityService(
            Clients,
            groups.Coordinator,
            transactions.Coordinator.Timeouts,
            shares.Partitions,
            replication.Logs.Cleaner,
            topics.Creation.Recreations,
            registry.Refusals,
            node.Host.Status.Connect,
            _traffic,
            node.ClusterMember.ReachabilityWait,
            time
        );
    }

    public ClientRegistry Clients { get; }

    public ActivityService Service { get; }

    public override Task StopBackgroundWork()
    {
        _traffic?.Dispose();
        return Task.CompletedTask;
    }
}
