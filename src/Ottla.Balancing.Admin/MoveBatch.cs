using Ottla.Balancing.Model;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Admin;

/// <summary>Starts a batch of moves and follows them until each is complete or was overtaken by another change.</summary>
/// <remarks>One caller at a time.</remarks>
internal sealed class MoveBatch(AdminClient admin, IReadOnlyList<PartitionMove> moves)
{
    /// <summary>Polls for which a partition may be neither moving nor at its target. A broker's metadata lags the controller's, but not for this long.</summary>
    private const int MismatchesMax = 20;

    private readonly List<PartitionMove> _running = [.. moves];
    private readonly Dictionary<TopicPartition, int> _mismatches = [];

    public int Running => _running.Count;

    public List<PartitionMove> Completed { get; } = [];

    /// <summary>Bytes that the running moves had copied at the last poll.</summary>
    public long CopiedBytes { get; private set; }

    /// <exception cref="BrokerException">A move was rejected. Others may have started.</exception>
    public async Task Start(CancellationToken cancellation)
    {
        // First, so that a broker creates a new replica in the planned directory.
        await MoveToDirectories(_running, cancellation).ConfigureAwait(false);
        var targets = _running.Where(move => !move.From.SequenceEqual(move.To)).ToDictionary(move => move.Partition, IReadOnlyList<int>? (move) => move.To);
        if (targets.Count == 0) return;
        // The plan keeps every replication factor. Asking the controller to check that would need Kafka 4.1.
        foreach (var result in (await admin.Replicas.Reassign(targets, mayChangeFactor: true, cancellation).ConfigureAwait(false)).Values)
        {
            if (result.Error is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition))
                throw new BrokerException(result.Error, $"Cannot reassign {result.Name}: {result.Message ?? result.Error.ProtocolName()}");
        }
    }

    /// <returns>The offline brokers that the running moves wait for.</returns>
    public async Task<List<int>> Poll(CancellationToken cancellation)
    {
        var reassigning = await admin.ListReassignments(cancellation).ConfigureAwait(false);
        var online = (await admin.DescribeCluster(cancellation).ConfigureAwait(false)).Brokers;
        var replicas = await CurrentReplicas(admin, _running, cancellation).ConfigureAwait(false);
        var copies = new ReplicaCopies(await admin.Replicas.DescribeLogDirs(
            [.. _running.SelectMany(move => move.Receivers).Distinct().Where(online.ContainsKey)], [.. _running.Select(move => move.Partition)], cancellation)
            .ConfigureAwait(false));
        var misplaced = new List<PartitionMove>();
        foreach (var move in _running.Where(move => !reassigning.ContainsKey(move.Partition)).ToList())
        {
            if (!replicas.TryGetValue(move.Partition, out var now)) _running.Remove(move);
            else if (!now.ToHashSet().SetEquals(move.To))
            {
                if ((_mismatches[move.Partition] = _mismatches.GetValueOrDefault(move.Partition) + 1) > MismatchesMax) _running.Remove(move);
            }
            else if (move.Disks.All(disk => copies.HasArrived(move.Partition, disk)))
            {
                _running.Remove(move);
                Completed.Add(move);
            }
            else if (move.Disks.All(disk => online.ContainsKey(disk.Broker))) misplaced.Add(move);
        }

        // A broker forgets the directory for a new replica when it restarts.
        await MoveToDirectories(misplaced, cancellation).ConfigureAwait(false);
        CopiedBytes = _running.Sum(copies.CopiedBytes);
        return [.. _running.SelectMany(move => move.Receivers).Distinct().Where(broker => !online.ContainsKey(broker)).Order()];
    }

    /// <summary>The replicas of the moves' partitions. Those of a deleted topic are missing.</summary>
    public static async Task<Dictionary<TopicPartition, IReadOnlyList<int>>> CurrentReplicas(
        AdminClient admin, IEnumerable<PartitionMove> moves, CancellationToken cancellation)
    {
        var topics = await admin.DescribeTopics([.. moves.Select(move => move.Partition.Topic).Distinct()], cancellation: cancellation).ConfigureAwait(false);
        foreach (var topic in topics.Where(topic => topic.Error != ErrorCode.UnknownTopicOrPartition)) BrokerException.ThrowIf(topic.Error);
        return topics.SelectMany(topic => topic.Partitions, (topic, partition) => (Key: new TopicPartition(topic.Name, partition.Index), partition.Replicas))
            .ToDictionary(partition => partition.Key, partition => partition.Replicas);
    }

    private async Task MoveToDirectories(List<PartitionMove> wanted, CancellationToken cancellation)
    {
        var targets = wanted.SelectMany(move => move.Disks, (move, disk) => (Replica: new PlacedReplica(move.Partition, disk.Broker), disk.To))
            .ToDictionary(target => target.Replica, target => target.To);
        foreach (var (replica, error) in await admin.Replicas.MoveToDirectories(targets, cancellation).ConfigureAwait(false))
        {
            if (error is not (ErrorCode.None or ErrorCode.ReplicaNotAvailable or ErrorCode.UnknownTopicOrPartition))
                throw new BrokerException(error, $"Cannot move {replica.Partition} to {targets[replica]} on broker {replica.Broker}: {error.ProtocolName()}");
        }
    }
}
