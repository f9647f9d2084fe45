using Ottla.Balancing.Model;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Admin;

/// <summary>
/// Indexes DescribeLogDirs responses by partition, to find each partition's size and the progress of its reassignment.
/// </summary>
/// <remarks>
/// While a replica moves between a broker's directories, that broker has two logs for it: the current one and the
/// future one (KIP-113).
/// </remarks>
internal sealed class ReplicaLogIndex(IReadOnlyDictionary<int, IReadOnlyList<LogDirDescription>> directories)
{
    private readonly ILookup<TopicPartition, ReplicaLog> _logsByPartition = (
        from broker in directories
        from directory in broker.Value
        from replica in directory.Replicas
        select (
            replica.Partition,
            ReplicaLog: new ReplicaLog(broker.Key, directory.Path, replica.Bytes, replica.IsFuture)
        )
    ).ToLookup(found => found.Partition, found => found.ReplicaLog);

    private readonly record struct ReplicaLog(int Broker, string Path, long Bytes, bool IsFuture);

    /// <summary>The size of the largest replica.</summary>
    public long SizeOf(TopicPartition partition) =>
        _logsByPartition[partition].Select(log => log.Bytes).DefaultIfEmpty().Max();

    public bool HasFailedDirectory(int broker) =>
        directories.GetValueOrDefault(broker, []).Any(found => found.Error != ErrorCode.None);

    /// <summary>Whether the broker has a failed log directory, and the replica is in none of its other ones.</summary>
    public bool IsInFailedDirectory(TopicPartition partition, int broker) =>
        HasFailedDirectory(broker) && !_logsByPartition[partition].Any(log => log.Broker == broker && !log.IsFuture);

    /// <summary>Whether the directory that the replica is in, or its target directory, has failed.</summary>
    public bool HasFailed(TopicPartition partition, DiskMove move) =>
        IsInFailedDirectory(partition, move.Broker)
        || directories
            .GetValueOrDefault(move.Broker, [])
            .Any(found => found.Path == move.To && found.Error != ErrorCode.None);

    public long CopiedBytes(PartitionMove move) =>
        move.Receivers.Sum(broker => Math.Min(move.Bytes, SmallestLogBytes(move.Partition, broker)));

    /// <summary>
    /// During a move between log directories, a broker has two logs, and the smaller one shows the progress.
    /// </summary>
    private long SmallestLogBytes(TopicPartition partition, int broker) =>
        _logsByPartition[partition].Where(log => log.Broker == broker).Select(log => log.Bytes).DefaultIfEmpty().Min();

    /// <summary>Whether the replica is in its target directory and nowhere else on that broker.</summary>
    public bool IsInTargetDirectory(TopicPartition partition, DiskMove move)
    {
        var logsOnBroker = _logsByPartition[partition].Where(log => log.Broker == move.Broker).ToList();
        if (logsOnBroker.Count != 1)
            return false;

        return !logsOnBroker[0].IsFuture && logsOnBroker[0].Path == move.To;
    }

    /// <summary>Whether the broker has the replica, but neither it nor a copy is in the target directory.</summary>
    public bool IsOnlyOutsideTargetDirectory(TopicPartition partition, DiskMove move)
    {
        var logsOnBroker = _logsByPartition[partition].Where(log => log.Broker == move.Broker).ToList();
        return logsOnBroker.Count > 0 && logsOnBroker.TrueForAll(log => log.Path != move.To);
    }

    /// <summary>The reassignments, and the moves between log directories.</summary>
    public List<ActiveMove> ActiveMoves(
        IReadOnlyDictionary<TopicPartition, Reassignment> reassignments,
        ClusterMetadata metadata
    )
    {
        var changingDirectory = _logsByPartition.Where(logs => logs.Any(log => log.IsFuture)).Select(logs => logs.Key);
        var moving = reassignments.Keys.Union(changingDirectory);

        List<ActiveMove> moves = [];
        foreach (var partition in moving.OrderBy(one => one.Topic).ThenBy(one => one.Partition))
        {
            if (metadata.Partition(partition) is not { } described)
                continue;

            // A partition that only changes its log directory keeps its replicas.
            var reassignment = reassignments.GetValueOrDefault(partition)
                ?? new Reassignment(described.Replicas, Adding: [], Removing: []);
            var move = MoveOf(partition, reassignment);
            moves.Add(new ActiveMove(move, CopiedBytes(move)));
        }

        return moves;
    }

    private PartitionMove MoveOf(TopicPartition partition, Reassignment reassignment)
    {
        var logs = _logsByPartition[partition].ToList();
        var (replicas, adding, removing) = reassignment;
        return new PartitionMove(
            partition,
            [.. replicas.Except(adding)],
            [.. replicas.Except(removing)],
            SizeOf(partition)
        )
        {
            Disks =
            [
                .. from future in logs
                from current in logs
                where future.IsFuture && !current.IsFuture && future.Broker == current.Broker
                select new DiskMove(future.Broker, current.Path, future.Path),
            ],
        };
    }
}
