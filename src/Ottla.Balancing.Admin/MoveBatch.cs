using Ottla.Balancing.Model;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Admin;

/// <summary>
/// Starts a batch of moves (partition reassignments and log directory moves) through the admin API, and polls until
/// each is complete or has been superseded by another change. A move's receivers are the brokers that copy data for it.
/// </summary>
/// <remarks>One caller at a time.</remarks>
internal sealed class MoveBatch(AdminClient admin, IReadOnlyList<PartitionMove> moves)
{
    /// <summary>
    /// A move counts as cancelled or superseded after this many polls in a row in which it was neither in progress nor
    /// complete. A few such polls are normal, because a broker's metadata lags behind the controller's.
    /// </summary>
    private const int MismatchedPollsMax = 20;

    private readonly List<PartitionMove> _running = [.. moves];
    private Dictionary<TopicPartition, int> _mismatchedPolls = [];

    /// <summary>The replicas whose broker has begun to move them to their planned log directory.</summary>
    private readonly HashSet<PlacedReplica> _startedDiskMoves = [];

    public int RunningCount => _running.Count;

    public List<PartitionMove> Completed { get; } = [];

    /// <summary>Bytes that the running moves had copied at the last poll.</summary>
    public long CopiedBytes { get; private set; }

    /// <summary>Returns a batch of moves that were started earlier.</summary>
    public static MoveBatch InProgress(AdminClient admin, IReadOnlyList<PartitionMove> moves)
    {
        var batch = new MoveBatch(admin, moves);
        batch._startedDiskMoves.UnionWith(
            moves.SelectMany(move => move.Disks, (move, disk) => new PlacedReplica(move.Partition, disk.Broker))
        );
        return batch;
    }

    /// <exception cref="BrokerException">A move was rejected. Others may have started.</exception>
    public async Task Start(CancellationToken cancellation)
    {
        // Directories are assigned first, so that a broker creates a new replica in the planned one.
        await MoveToDirectories(_running, cancellation).ConfigureAwait(false);
        var targets = _running
            .Where(move => !move.From.SequenceEqual(move.To))
            .ToDictionary(move => move.Partition, IReadOnlyList<int>? (move) => move.To);
        if (targets.Count == 0)
            return;
        var results = await admin.Replicas.Reassign(targets, mayChangeFactor: true, cancellation).ConfigureAwait(false);
        foreach (var result in results.Values)
        {
            if (result.Error is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition))
                throw new BrokerException(
                    result.Error,
                    $"Cannot reassign {result.Name}: {result.Message ?? result.Error.ProtocolName()}"
                );
        }
    }

    /// <returns>What keeps running moves from completing, as messages for the operator.</returns>
    /// <exception cref="MovesCancelledException">Another client has cancelled a move.</exception>
    public async Task<List<string>> Poll(CancellationToken cancellation)
    {
        var reassigning = await admin.ListReassignments(cancellation).ConfigureAwait(false);
        var online = (await admin.DescribeCluster(cancellation).ConfigureAwait(false)).Brokers;
        var partitions = await DescribePartitions(admin, _running, cancellation).ConfigureAwait(false);
        var onlineReceivers = _running.SelectMany(move => move.Receivers).Distinct().Where(online.ContainsKey);
        var logDirs = await admin
            .Replicas.DescribeLogDirs([.. onlineReceivers], [.. _running.Select(move => move.Partition)], cancellation)
            .ConfigureAwait(false);
        var replicaLogs = new ReplicaLogIndex(logDirs);
        ForgetFailedDiskMoves(replicaLogs);
        var notReassigning = _running.FindAll(move => !reassigning.ContainsKey(move.Partition));
        var cancelled = notReassigning.FindAll(move => SeemsCancelled(move, partitions, replicaLogs));
        var superseded = notReassigning.Except(cancelled).Where(move => SeemsSuperseded(move, partitions)).ToList();
        CountMismatches([.. cancelled, .. superseded]);
        if (cancelled.Exists(IsMismatchConfirmed))
            throw new MovesCancelledException(
                [.. cancelled.Select(move => move.Partition)],
                _running.Except(cancelled).Count(IsInProgress)
            );

        _running.RemoveAll(IsMismatchConfirmed);
        var reassigned = notReassigning.Except(cancelled).Except(superseded);
        var inWrongDirectory = RemoveFinishedMoves(reassigned, partitions, replicaLogs, online.ContainsKey);

        // Request the directories again, because a broker forgets the directory for a new replica when it restarts.
        await MoveToDirectories(inWrongDirectory, cancellation).ConfigureAwait(false);
        CopiedBytes = _running.Sum(replicaLogs.CopiedBytes);

        var obstacles = _running
            .Where(move => partitions.ContainsKey(move.Partition))
            .SelectMany(move => DescribeObstacles(move, partitions[move.Partition], replicaLogs, online.ContainsKey));
        return [.. obstacles.Distinct()];

        bool IsInProgress(PartitionMove move) =>
            reassigning.ContainsKey(move.Partition)
            || !move.Disks.All(disk => replicaLogs.IsInTargetDirectory(move.Partition, disk));
    }

    /// <summary>A copy also ends when a log directory fails. Requesting it again reports that error.</summary>
    private void ForgetFailedDiskMoves(ReplicaLogIndex replicaLogs) =>
        _startedDiskMoves.ExceptWith(
            from move in _running
            from disk in move.Disks
            where replicaLogs.HasFailed(move.Partition, disk)
            select new PlacedReplica(move.Partition, disk.Broker)
        );

    /// <summary>
    /// Whether a partition that is not being reassigned is back at its original replicas, or a broker has dropped the
    /// copy that it was building in another log directory.
    /// </summary>
    private bool SeemsCancelled(
        PartitionMove move,
        Dictionary<TopicPartition, PartitionDescription> partitions,
        ReplicaLogIndex replicaLogs
    )
    {
        if (!partitions.TryGetValue(move.Partition, out var current))
            return false;

        var replicas = current.Replicas.ToHashSet();
        if (!replicas.SetEquals(move.To))
            return replicas.SetEquals(move.From);

        return move.Disks.Any(disk =>
            _startedDiskMoves.Contains(new PlacedReplica(move.Partition, disk.Broker))
            && replicaLogs.IsOnlyOutsideTargetDirectory(move.Partition, disk)
        );
    }

    private static bool SeemsSuperseded(
        PartitionMove move,
        Dictionary<TopicPartition, PartitionDescription> partitions
    ) => partitions.TryGetValue(move.Partition, out var current) && !current.Replicas.ToHashSet().SetEquals(move.To);

    private void CountMismatches(List<PartitionMove> mismatched) =>
        _mismatchedPolls = mismatched.ToDictionary(
            move => move.Partition,
            move => _mismatchedPolls.GetValueOrDefault(move.Partition) + 1
        );

    private bool IsMismatchConfirmed(PartitionMove move) =>
        _mismatchedPolls.GetValueOrDefault(move.Partition) > MismatchedPollsMax;

    /// <summary>Stops tracking the moves that are complete, or whose topic was deleted.</summary>
    /// <returns>The moves that have their planned replicas, but not yet in the planned log directories.</returns>
    private List<PartitionMove> RemoveFinishedMoves(
        IEnumerable<PartitionMove> reassigned,
        Dictionary<TopicPartition, PartitionDescription> partitions,
        ReplicaLogIndex replicaLogs,
        Func<int, bool> isOnline
    )
    {
        var inWrongDirectory = new List<PartitionMove>();
        foreach (var move in reassigned)
        {
            if (!partitions.ContainsKey(move.Partition))
            {
                // The topic was deleted.
                _running.Remove(move);
                continue;
            }

            var isInPlannedDirectories = move.Disks.All(disk => replicaLogs.IsInTargetDirectory(move.Partition, disk));
            if (isInPlannedDirectories)
            {
                _running.Remove(move);
                Completed.Add(move);
            }
            else if (move.Disks.All(disk => isOnline(disk.Broker)))
            {
                inWrongDirectory.Add(move);
            }
        }

        return inWrongDirectory;
    }

    private static IEnumerable<string> DescribeObstacles(
        PartitionMove move,
        PartitionDescription partition,
        ReplicaLogIndex replicaLogs,
        Func<int, bool> isOnline
    )
    {
        if (partition.Leader < 0)
            yield return $"Waiting for {move.Partition}, which has no leader. Start one of its brokers.";
        foreach (var broker in move.Receivers)
        {
            if (isOnline(broker) && !replicaLogs.IsInFailedDirectory(move.Partition, broker))
                continue;

            var what = isOnline(broker) ? "has a failed log directory" : "is offline";
            yield return $"Waiting for broker {broker}, which {what}. "
                + $"If this continues, interrupt this run and use --drain {broker}.";
        }
    }

    /// <summary>The moves' partitions. Those of a deleted topic are missing.</summary>
    public static async Task<Dictionary<TopicPartition, PartitionDescription>> DescribePartitions(
        AdminClient admin,
        IEnumerable<PartitionMove> moves,
        CancellationToken cancellation
    )
    {
        var topics = await admin
            .DescribeTopics([.. moves.Select(move => move.Partition.Topic).Distinct()], cancellation: cancellation)
            .ConfigureAwait(false);
        foreach (var topic in topics.Where(topic => topic.Error != ErrorCode.UnknownTopicOrPartition))
            BrokerException.ThrowIf(topic.Error);
        return topics
            .SelectMany(
                topic => topic.Partitions,
                (topic, partition) => (Key: new TopicPartition(topic.Name, partition.Index), Value: partition)
            )
            .ToDictionary(partition => partition.Key, partition => partition.Value);
    }

    private async Task MoveToDirectories(List<PartitionMove> movesToPlace, CancellationToken cancellation)
    {
        var targets = movesToPlace
            .SelectMany(
                move => move.Disks,
                (move, disk) => (Replica: new PlacedReplica(move.Partition, disk.Broker), disk.To)
            )
            .ToDictionary(target => target.Replica, target => target.To);

        // A repeated request could restart a move that an operator has just cancelled.
        foreach (var started in _startedDiskMoves)
            targets.Remove(started);
        var errors = await admin.Replicas.MoveToDirectories(targets, cancellation).ConfigureAwait(false);
        foreach (var (replica, error) in errors)
        {
            if (error == ErrorCode.None)
                _startedDiskMoves.Add(replica);

            // REPLICA_NOT_AVAILABLE means that the replica does not exist yet. The broker remembers the directory for
            // it.
            if (error is not (ErrorCode.None or ErrorCode.ReplicaNotAvailable or ErrorCode.UnknownTopicOrPartition))
                throw new BrokerException(
                    error,
                    $"Cannot move {replica.Partition} to {targets[replica]} on broker {replica.Broker}: {error.ProtocolName()}"
                );
        }
    }
}
