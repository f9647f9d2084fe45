using Ottla.Balancing.Model;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Admin;

/// <summary>
/// Indexes DescribeLogDirs responses by partition, to find each partition's size and the progress of its reassignment.
/// </summary>
/// <remarks>
/// A copy is a partition's log in one log directory. While a replica moves between a broker's directories, that broker
/// has two copies: the current one and the future one (KIP-113).
/// </remarks>
internal sealed class ReplicaCopies(IReadOnlyDictionary<int, IReadOnlyList<LogDirDescription>> directories)
{
    private readonly ILookup<TopicPartition, Copy> _copies = (
        from broker in directories
        from directory in broker.Value
        from replica in directory.Replicas
        select (replica.Partition, Copy: new Copy(broker.Key, directory.Path, replica.Bytes, replica.IsFuture))
    ).ToLookup(found => found.Partition, found => found.Copy);

    private readonly record struct Copy(int Broker, string Path, long Bytes, bool IsFuture);

    /// <summary>The size of the largest replica.</summary>
    public long SizeOf(TopicPartition partition) =>
        _copies[partition].Select(copy => copy.Bytes).DefaultIfEmpty().Max();

    public bool HasFailedDirectory(int broker) =>
        directories.GetValueOrDefault(broker, []).Any(found => found.Error != ErrorCode.None);

    /// <summary>Whether the broker has a failed log directory, and the replica is in none of its other ones.</summary>
    public bool IsLost(TopicPartition partition, int broker) =>
        HasFailedDirectory(broker) && !_copies[partition].Any(copy => copy.Broker == broker && !copy.IsFuture);

    public long CopiedBytes(PartitionMove move) =>
        move.Receivers.Sum(broker => Math.Min(move.Bytes, SmallestCopyBytes(move.Partition, broker)));

    /// <summary>
    /// During a move between log directories, a broker has two copies, and the smaller one shows the progress.
    /// </summary>
    private long SmallestCopyBytes(TopicPartition partition, int broker) =>
        _copies[partition].Where(copy => copy.Broker == broker).Select(copy => copy.Bytes).DefaultIfEmpty().Min();

    /// <summary>Whether the replica is in its target directory and nowhere else on that broker.</summary>
    public bool HasArrived(TopicPartition partition, DiskMove move)
    {
        var copiesOnBroker = _copies[partition].Where(copy => copy.Broker == move.Broker).ToList();
        if (copiesOnBroker.Count != 1)
            return false;

        return !copiesOnBroker[0].IsFuture && copiesOnBroker[0].Path == move.To;
    }

    /// <summary>The reassignments, and the moves between log directories.</summary>
    public List<ActiveMove> ActiveMoves(
        IReadOnlyDictionary<TopicPartition, Reassignment> reassignments,
        ClusterMetadata metadata
    )
    {
        var changingDirectory = _copies.Where(copies => copies.Any(copy => copy.IsFuture)).Select(copies => copies.Key);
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
        var copies = _copies[partition].ToList();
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
                .. from future in copies
                from current in copies
                where future.IsFuture && !current.IsFuture && future.Broker == current.Broker
                select new DiskMove(future.Broker, current.Path, future.Path),
            ],
        };
    }
}
