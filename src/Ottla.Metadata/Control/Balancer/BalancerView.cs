using Ottla.Balancing.Execution;
using Ottla.Balancing.Model;
using Ottla.Configuration.Effective;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control.Balancer;

/// <summary>
/// Derives from one metadata image what the automatic balancer needs: the brokers that should have replicas, the
/// current assignment, and the reassignments and throttles in progress. The balancer reassigns partitions when brokers
/// join or leave. To drain a broker means to move all replicas off it.
/// </summary>
internal sealed class BalancerView(MetadataImage image)
{
    /// <summary>The state that the balancer keeps in the cluster-wide broker configs.</summary>
    public BalancerState StoredState { get; } = BalancerState.Of(image);

    /// <summary>
    /// The brokers of the last or the running rebalance. If the balancer has stored no state yet, these are the brokers
    /// that have replicas.
    /// </summary>
    public int[] BrokersOfLastRebalance => StoredState.Brokers ?? BrokersWithReplicas;

    /// <summary>
    /// The brokers that should have replicas: <see cref="EligibleBrokers"/> without <see cref="DrainedBrokers"/>. A
    /// fenced broker stays one of them, so a restart does not change this set.
    /// </summary>
    public int[] TargetBrokers => field ??= [.. EligibleBrokers.Except(DrainedBrokers)];

    /// <summary>The brokers that `ottla rebalance --drain` has emptied or is emptying.</summary>
    public int[] DrainedBrokers =>
        field ??= [.. StateConfigs.Drain.BrokersIn(image.Configs.Of(ConfigResource.DefaultBroker).Keys).Order()];

    /// <summary>The brokers whose joining or leaving starts a rebalance.</summary>
    /// <remarks>
    /// <para>
    /// Cordoned brokers, which accept no new replicas, are left out. A fenced broker is included only if it has
    /// replicas or was in the last rebalance.
    /// </para>
    /// <para>
    /// Unlike <see cref="TargetBrokers"/>, this set includes drained brokers. A drain must not start a rebalance,
    /// because <c>ottla rebalance --drain</c> does the moves itself.
    /// </para>
    /// </remarks>
    public int[] EligibleBrokers =>
        field ??= [
            .. image
                .Cluster.Brokers.Values.Where(broker =>
                    !broker.IsCordoned && (!broker.Fenced || IsInUse(broker.Id.Value))
                )
                .Select(broker => broker.Id.Value)
                .Order(),
        ];

    private int[] BrokersWithReplicas =>
        field ??= [.. Partitions().SelectMany(found => found.Registration.Replicas).Distinct().Order()];

    private bool IsInUse(int broker) => BrokersOfLastRebalance.Contains(broker) || BrokersWithReplicas.Contains(broker);

    public IEnumerable<(TopicPartition Partition, PartitionRegistration Registration)> Partitions()
    {
        foreach (var topic in image.Topics.ById.Values)
        {
            for (var partitionIndex = 0; partitionIndex < topic.PartitionCount; partitionIndex++)
            {
                if (topic.Partition(partitionIndex) is { } partition)
                    yield return (new(topic.Name, partitionIndex), partition);
            }
        }
    }

    /// <summary>
    /// Returns the current assignment as input for the planner. A broker that has replicas but is not a target, such as
    /// a cordoned or unregistered broker, is marked to be drained. The metadata has no partition sizes, so bytes and
    /// log directories are left out.
    /// </summary>
    public ClusterLayout BuildClusterLayout()
    {
        var brokers = TargetBrokers.Union(BrokersWithReplicas).Order().Select(LayoutOf);
        var partitions = Partitions()
            .Select(found => new PartitionLayout(found.Partition, found.Registration.Replicas));
        return new([.. brokers], [.. partitions]);

        BrokerLayout LayoutOf(int id)
        {
            var rack = image.Cluster.Broker(new BrokerId(id))?.Rack;
            var mustBeEmptied = !TargetBrokers.Contains(id);
            return new BrokerLayout(id, rack, mustBeEmptied);
        }
    }

    /// <summary>
    /// The balancer's reassignments in progress. The metadata does not record who started a reassignment, so they are
    /// recognized by their throttle configs.
    /// </summary>
    public List<PartitionMove> RunningBalancerMoves()
    {
        var throttles = Throttles();
        List<PartitionMove> moves = [];
        foreach (var (partition, registration) in Partitions())
        {
            if (!registration.IsReassigning || !MoveThrottles.Covers(throttles, partition))
                continue;

            var originalReplicas = registration.Replicas.Except(registration.AddingReplicas);
            var targetReplicas = registration.Replicas.Except(registration.RemovingReplicas);
            moves.Add(new PartitionMove(partition, [.. originalReplicas], [.. targetReplicas], Bytes: 0));
        }

        return moves;
    }

    /// <summary>
    /// The replication throttle configs in effect: the throttled replica lists of topics, and the rates of brokers.
    /// </summary>
    public Dictionary<ThrottleConfig, string> Throttles()
    {
        var throttles = new Dictionary<ThrottleConfig, string>();
        foreach (var (resource, configs) in image.Configs.ByResource)
        {
            if (resource.Type != ConfigResourceType.Topic)
                continue;

            foreach (var name in ThrottleConfig.TopicNames)
            {
                if (configs.TryGetValue(name, out var list))
                    throttles[ThrottleConfig.OfTopic(resource.Name, name)] = list;
            }
        }

        var allBrokers = BrokersOfLastRebalance
            .Union(BrokersWithReplicas)
            .Union(image.Cluster.Brokers.Values.Select(broker => broker.Id.Value));
        foreach (var id in allBrokers)
        {
            foreach (var name in ThrottleConfig.BrokerNames)
            {
                var rate = image.Configs.Value(ConfigResource.Broker(new BrokerId(id)), name)
                    ?? image.Configs.Value(ConfigResource.DefaultBroker, name);
                if (rate is not null)
                    throttles[ThrottleConfig.OfBroker(id, name)] = rate;
            }
        }

        return throttles;
    }
}
