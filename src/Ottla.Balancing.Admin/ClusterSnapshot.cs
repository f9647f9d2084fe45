using Ottla.Balancing.Model;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Admin;

/// <summary>A cluster as Kafka's admin API describes it, in the planner's terms.</summary>
/// <remarks>A move in progress counts as complete in <see cref="Layout"/>, so a plan made meanwhile contains what remains to be started. Immutable.</remarks>
public sealed class ClusterSnapshot
{
    private readonly IReadOnlyList<NodeDescription> _registered;
    private readonly IReadOnlyDictionary<int, IReadOnlyList<LogDirDescription>> _directories;
    private readonly List<PartitionLayout> _partitions;

    private ClusterSnapshot(
        ClusterMetadata metadata, IReadOnlyList<NodeDescription> registered, IReadOnlyDictionary<TopicPartition, Reassignment> reassignments,
        IReadOnlyDictionary<int, IReadOnlyList<LogDirDescription>> directories)
    {
        (Metadata, _registered, _directories) = (metadata, registered, directories);
        var copies = new ReplicaCopies(directories);
        _partitions =
        [
            .. from topic in metadata.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)
               from described in topic.Partitions
               let partition = new TopicPartition(topic.Name, described.Index)
               let replicas = reassignments.TryGetValue(partition, out var move) ? [.. move.Replicas.Except(move.Removing)] : described.Replicas
               select new PartitionLayout(partition, replicas, copies.SizeOf(partition)),
        ];
        Active = copies.ActiveMoves(reassignments, metadata);
        OfflineBrokers = [.. _partitions.SelectMany(partition => partition.Replicas).Distinct().Where(id => !directories.ContainsKey(id)).Order()];
    }

    public ClusterMetadata Metadata { get; }

    public IReadOnlyList<ActiveMove> Active { get; }

    /// <summary>Brokers that have replicas and are fenced or not registered.</summary>
    public IReadOnlyList<int> OfflineBrokers { get; }

    /// <exception cref="BrokerException">A request failed.</exception>
    public static async Task<ClusterSnapshot> Read(AdminClient admin, CancellationToken cancellation)
    {
        // Metadata lists the old and new replicas of a moving partition together. Listing the reassignments before and after it catches those that start or end meanwhile.
        var reassignments = await admin.ListReassignments(cancellation).ConfigureAwait(false);
        var metadata = await admin.DescribeAll(cancellation).ConfigureAwait(false);
        var later = await admin.ListReassignments(cancellation).ConfigureAwait(false);
        var registered = await Registered(admin, cancellation).ConfigureAwait(false);
        var directories = await admin.Replicas.DescribeLogDirs([.. metadata.Brokers.Keys], cancellation: cancellation).ConfigureAwait(false);
        return new ClusterSnapshot(metadata, registered, later.UnionBy(reassignments, entry => entry.Key).ToDictionary(), directories);
    }

    public bool Knows(int broker) => _directories.ContainsKey(broker) || OfflineBrokers.Contains(broker) || _registered.Any(node => node.Id == broker);

    /// <param name="drained">Brokers to empty, in addition to those whose log directories are all cordoned.</param>
    public ClusterLayout Layout(IReadOnlyCollection<int> drained, bool ignoreRacks = false)
    {
        return new([.. _directories.Keys.Concat(OfflineBrokers).Order().Select(Broker)], _partitions);

        BrokerLayout Broker(int id)
        {
            var online = _directories.GetValueOrDefault(id, []).Where(directory => directory.Error == ErrorCode.None)
                .OrderBy(directory => directory.Path, StringComparer.Ordinal).ToList();
            var arriving = online.SelectMany(directory => directory.Replicas).Where(replica => replica.IsFuture).Select(replica => replica.Partition).ToHashSet();
            var rack = Metadata.Brokers.GetValueOrDefault(id)?.Rack ?? _registered.FirstOrDefault(node => node.Id == id)?.Rack;
            var isCordoned = online.Count > 0 && online.TrueForAll(directory => directory.IsCordoned);
            return new BrokerLayout(id, ignoreRacks ? null : rack, isCordoned || drained.Contains(id))
            {
                Disks = online.ConvertAll(directory => new DiskLayout(directory.Path, directory.IsCordoned,
                    [.. directory.Replicas.Where(replica => replica.IsFuture || !arriving.Contains(replica.Partition)).Select(replica => replica.Partition)])),
            };
        }
    }

    /// <summary>Free bytes in the log directories that accept replicas; null if the broker does not report them.</summary>
    /// <remarks>An upper bound: directories on one volume each report the whole volume.</remarks>
    public long? UsableBytes(int broker)
    {
        var open = _directories.GetValueOrDefault(broker, []).Where(directory => directory is { Error: ErrorCode.None, IsCordoned: false }).ToList();
        return open.Count > 0 && open.TrueForAll(directory => directory.UsableBytes >= 0) ? open.Sum(directory => directory.UsableBytes) : null;
    }

    /// <summary>Includes fenced brokers, for their racks, if the cluster can list them (Kafka 4.0).</summary>
    private static async Task<IReadOnlyList<NodeDescription>> Registered(AdminClient admin, CancellationToken cancellation)
    {
        try
        {
            return (await admin.Nodes.Describe(includeFenced: true, cancellation).ConfigureAwait(false)).Nodes;
        }
        catch (BrokerException failed) when (failed.Code == ErrorCode.UnsupportedVersion)
        {
            return [];
        }
    }
}
