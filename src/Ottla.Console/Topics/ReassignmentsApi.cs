using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Placement;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Topics;

/// <summary>A partition's reassignment in progress, which the web console calls a move.</summary>
/// <param name="Copied">The bytes in the new replicas, or null if their brokers did not respond.</param>
internal sealed record MoveRow(IReadOnlyList<int> Adding, IReadOnlyList<int> Removing, long? Copied);

/// <summary>Requests a preview of a reassignment of the topic <paramref name="Name"/>.</summary>
/// <param name="Brokers">The brokers to place the replicas on.</param>
/// <param name="Replicas">The replication factor.</param>
internal sealed record PlanRequest(string Name, int[] Brokers, int Replicas);

internal sealed record PlanRow(int Partition, IReadOnlyList<int> From, IReadOnlyList<int> To);

/// <param name="From">The replicas that the preview showed. The move is refused if they have changed.</param>
internal sealed record TargetRow(int Partition, int[] Replicas, int[]? From);

/// <param name="Targets">The replicas of those partitions that change, the preferred leader first.</param>
internal sealed record MoveRequest(string Name, TargetRow[] Targets);

/// <summary>
/// Elects preferred leaders and reassigns a topic's partitions. The progress of a reassignment comes from
/// DescribeLogDirs.
/// </summary>
internal sealed class ReassignmentsApi(ConsoleCluster cluster)
{
    public async Task<string> ElectPreferredLeaders(NameRequest topic, CancellationToken cancellation)
    {
        var partitions = await DescribePartitions(topic.Name, cancellation).ConfigureAwait(false);
        var nonPreferred = partitions
            .Where(partition => partition.Leader != partition.Replicas[0])
            .Select(partition => new TopicPartition(topic.Name, partition.Index))
            .ToList();
        if (nonPreferred.Count == 0)
            throw new RefusedException($"All partitions of {topic.Name} already have their preferred leader.");
        var results = await cluster
            .Admin.Replicas.ElectLeaders(ElectionType.Preferred, nonPreferred, cancellation)
            .ConfigureAwait(false);
        var failed = results
            .Values.Where(result => result.Error is not (ErrorCode.None or ErrorCode.ElectionNotNeeded))
            .ToList();
        if (failed.Count == nonPreferred.Count)
            failed[0].ThrowIfFailed();
        return failed.Count == 0
            ? $"Elected the preferred leaders of {topic.Name}."
            : $"{nonPreferred.Count - failed.Count} of {nonPreferred.Count} partitions of {topic.Name} have their preferred leader; "
                + $"{failed[0].Name} does not: {failed[0].Error.ProtocolName()}.";
    }

    /// <summary>Returns the partitions that a reassignment would change, without starting it.</summary>
    public async Task<PlanRow[]> PlanReassignment(PlanRequest request, CancellationToken cancellation)
    {
        var metadata = await cluster.Admin.DescribeCluster(cancellation).ConfigureAwait(false);
        PlacementBroker[] brokers =
        [
            .. request
                .Brokers.Distinct()
                .Select(id =>
                    metadata.Brokers.TryGetValue(id, out var node)
                        ? new PlacementBroker(id, node.Rack)
                        : throw new RefusedException($"Broker {id} is offline and cannot take replicas.")
                ),
        ];
        if (request.Replicas < 1 || request.Replicas > brokers.Length)
            throw new RefusedException(
                $"Replication factor {request.Replicas} is larger than the number of selected brokers ({brokers.Length})."
            );
        var partitions = await DescribeAfterMoves(request.Name, cancellation).ConfigureAwait(false);
        var planned = ReplicaAssignor.Rebalance(
            partitions.Select(partition => partition.Replicas),
            brokers,
            request.Replicas
        );
        var rows = partitions.Zip(planned, (partition, newReplicas) =>
            new PlanRow(partition.Index, From: partition.Replicas, To: newReplicas)
        );
        return [.. rows.Where(row => !row.From.SequenceEqual(row.To))];
    }

    public async Task<string> StartReassignment(MoveRequest request, CancellationToken cancellation)
    {
        if (request.Targets.Length == 0)
            throw new RefusedException("The reassignment has no partitions.");
        var partitions = await DescribeAfterMoves(request.Name, cancellation).ConfigureAwait(false);
        var current = partitions.ToDictionary(partition => partition.Index, partition => partition.Replicas);
        foreach (var target in request.Targets)
        {
            if (target.From is { } shown && !shown.SequenceEqual(current.GetValueOrDefault(target.Partition, [])))
                throw RefusedException.Conflict(
                    $"The replicas of {request.Name}-{target.Partition} have changed since the preview. Nothing was reassigned."
                );
        }

        var targets = request
            .Targets.DistinctBy(target => target.Partition)
            .ToDictionary(
                target => new TopicPartition(request.Name, target.Partition),
                IReadOnlyList<int>? (target) => target.Replicas
            );
        await Reassign(targets, cancellation).ConfigureAwait(false);
        return $"Started reassigning {FormatPartitionCount(targets.Count)} of {request.Name}.";
    }

    public async Task<string> CancelReassignment(NameRequest topic, CancellationToken cancellation)
    {
        var moving = (await cluster.Admin.ListReassignments(cancellation).ConfigureAwait(false))
            .Keys.Where(partition => partition.Topic == topic.Name)
            .ToList();
        if (moving.Count == 0)
            throw new RefusedException($"No reassignment of {topic.Name} is in progress.");
        // A null target cancels a partition's reassignment.
        await Reassign(moving.ToDictionary(partition => partition, IReadOnlyList<int>? (_) => null), cancellation)
            .ConfigureAwait(false);
        return $"Cancelled the reassignment of {FormatPartitionCount(moving.Count)} of {topic.Name}.";
    }

    /// <summary>Returns the topic's reassignments in progress, or none if the request fails.</summary>
    public async Task<IReadOnlyDictionary<int, MoveRow>> ListInProgress(string topic, CancellationToken cancellation)
    {
        try
        {
            var reassignments = await cluster.Admin.ListReassignments(cancellation).ConfigureAwait(false);
            var moving = reassignments.Where(entry => entry.Key.Topic == topic).ToList();
            if (moving.Count == 0)
                return new Dictionary<int, MoveRow>();
            int[] addedBrokers = [.. moving.SelectMany(entry => entry.Value.Adding).Distinct()];
            var replicaSizes = await ReadReplicaSizes(
                    addedBrokers,
                    [.. moving.Select(entry => entry.Key)],
                    cancellation
                )
                .ConfigureAwait(false);
            return moving.ToDictionary(
                entry => entry.Key.Partition,
                entry =>
                {
                    var (partition, reassignment) = entry;
                    long? copiedBytes = replicaSizes is null
                        ? null
                        : reassignment.Adding.Sum(id => replicaSizes.GetValueOrDefault((id, partition)));
                    return new MoveRow(reassignment.Adding, reassignment.Removing, copiedBytes);
                }
            );
        }
        catch (BrokerException)
        {
            return new Dictionary<int, MoveRow>();
        }
    }

    private static string FormatPartitionCount(int partitions) =>
        partitions == 1 ? "1 partition" : $"{partitions} partitions";

    /// <summary>Returns the size of each replica in bytes, or null after a broker error or a short timeout.</summary>
    private async Task<Dictionary<(int Broker, TopicPartition Partition), long>?> ReadReplicaSizes(
        int[] brokers,
        TopicPartition[] partitions,
        CancellationToken cancellation
    )
    {
        var described = await cluster
            .AwaitOptionalData(cluster.Admin.Replicas.DescribeLogDirs(brokers, partitions, cancellation))
            .ConfigureAwait(false);
        if (described is null)
            return null;

        var sizes = new Dictionary<(int Broker, TopicPartition Partition), long>();
        foreach (var (brokerId, directories) in described)
        {
            foreach (var replica in directories.SelectMany(directory => directory.Replicas))
            {
                // A future replica is a second copy that is moving to another log directory of the same broker.
                if (!replica.IsFuture)
                    sizes.Add((brokerId, replica.Partition), replica.Bytes);
            }
        }

        return sizes;
    }

    private async Task<IReadOnlyList<PartitionDescription>> DescribePartitions(
        string topic,
        CancellationToken cancellation
    )
    {
        var described = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        if (described is not [{ Error: ErrorCode.None } found, ..])
            throw new RefusedException($"Topic {topic} does not exist.");
        return [.. found.Partitions.OrderBy(partition => partition.Index)];
    }

    /// <summary>Leaves out the replicas that reassignments in progress are removing.</summary>
    private async Task<List<PartitionDescription>> DescribeAfterMoves(string topic, CancellationToken cancellation)
    {
        // The moves come first, so that one which completes in between is not taken for a higher replication factor.
        var moves = await cluster.Admin.ListReassignments(cancellation).ConfigureAwait(false);
        var partitions = await DescribePartitions(topic, cancellation).ConfigureAwait(false);
        return
        [
            .. partitions.Select(partition =>
                moves.TryGetValue(new TopicPartition(topic, partition.Index), out var move)
                    ? partition with
                    {
                        Replicas = [.. move.Replicas.Except(move.Removing)],
                    }
                    : partition
            ),
        ];
    }

    private async Task Reassign(
        IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> targets,
        CancellationToken cancellation
    )
    {
        var results = await cluster
            .Admin.Replicas.Reassign(targets, mayChangeFactor: true, cancellation)
            .ConfigureAwait(false);
        // A reassignment that has completed meanwhile needs no cancellation.
        foreach (var result in results.Values)
        {
            if (result.Error is ErrorCode.None or ErrorCode.NoReassignmentInProgress)
                continue;

            BrokerException.ThrowIf(result.Error, $"{result.Name}: {result.Message ?? result.Error.ProtocolName()}");
        }
    }
}
