using Ottla.Balancing.Execution;
using Ottla.Balancing.Model;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Balancing.Admin;

/// <summary>The progress of a list of moves.</summary>
public readonly record struct MoveProgress(int Completed, int Total, long CopiedBytes, long TotalBytes);

/// <summary>
/// Executes a rebalance plan's moves (partition reassignments and log directory moves) in throttled batches, using only
/// Kafka's admin API.
/// </summary>
/// <remarks>
/// <para>
/// It keeps no state outside of the cluster. If its process ends, the current batch continues with its throttle, and
/// the next executor finishes it with <see cref="Resume"/> and removes the throttle.
/// </para>
/// <para>
/// Executors and the controller's automatic balancer mark their entries in a topic's throttled replicas config. That
/// mark (<c>IsThrottledByBalancer</c>) distinguishes their moves from an operator's reassignments.
/// </para>
/// <para>
/// One caller at a time. A failed request throws <see cref="BrokerException"/>. If another client cancels a move, the
/// executor starts no further one, and throws <see cref="MovesCancelledException"/>.
/// </para>
/// </remarks>
public sealed class PlanExecutor
{
    /// <summary>
    /// Bounds the wait for a cancellation to show in the metadata, which never happens if another client restarts the
    /// move.
    /// </summary>
    private const int RevertPollsMax = 40;

    private static readonly TimeSpan _pollIntervalMin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _pollIntervalMax = TimeSpan.FromMilliseconds(500);

    private readonly AdminClient _admin;
    private readonly ClusterThrottles _throttles;
    private readonly TimeProvider _time;
    private readonly long _bytesPerSecond;

    private PlanExecutor(AdminClient admin, ClusterThrottles throttles, TimeProvider time, long bytesPerSecond) =>
        (_admin, _throttles, _time, _bytesPerSecond) = (admin, throttles, time, bytesPerSecond);

    /// <summary>Called after each poll.</summary>
    public Action<MoveProgress>? Progressed { get; set; }

    /// <summary>
    /// Called with a message for the operator, such as what the moves are waiting for. The same message may be reported
    /// many times.
    /// </summary>
    public Action<string>? Warned { get; set; }

    /// <summary>
    /// Whether throttle rates remain on a broker that was offline when they should have been removed.
    /// </summary>
    public bool HasLeftRates { get; private set; }

    /// <summary>
    /// Topics whose configs the user may not describe. Their throttles can be neither set nor removed.
    /// </summary>
    public IReadOnlyCollection<string> DeniedTopics => _throttles.DeniedTopics;

    public static async Task<PlanExecutor> Create(
        AdminClient admin,
        ClusterMetadata metadata,
        TimeProvider time,
        long bytesPerSecond,
        CancellationToken cancellation
    ) =>
        new(
            admin,
            await ClusterThrottles.Read(admin, metadata, cancellation).ConfigureAwait(false),
            time,
            bytesPerSecond
        );

    /// <summary>
    /// Waits for the moves that are already in progress. The moves that an earlier rebalance started are given this
    /// executor's throttle rate.
    /// </summary>
    public async Task Resume(IReadOnlyList<ActiveMove> active, CancellationToken cancellation)
    {
        var moves = active.Select(found => found.Move).ToList();
        await ReplaceThrottles(moves.FindAll(move => _throttles.IsThrottledByBalancer(move.Partition)), cancellation)
            .ConfigureAwait(false);
        await WaitForBatch(MoveBatch.InProgress(_admin, moves), InitialProgress(moves), cancellation)
            .ConfigureAwait(false);
    }

    /// <returns>
    /// The number of moves that were left out, because their partition was deleted or reassigned after the plan was
    /// made.
    /// </returns>
    public async Task<int> Execute(IReadOnlyList<PartitionMove> moves, CancellationToken cancellation)
    {
        var progress = InitialProgress(moves);
        var queue = new MoveQueue(moves);
        while (queue.Count > 0)
        {
            // Every queued move is eligible for the batch.
            var planned = queue.TakeBatch(_ => true);
            var current = await MoveBatch.DescribePartitions(_admin, planned, cancellation).ConfigureAwait(false);
            // Skip partitions that were deleted or reassigned since the plan was made.
            planned.RemoveAll(move =>
                !current.TryGetValue(move.Partition, out var now) || !now.Replicas.SequenceEqual(move.From)
            );
            await ReplaceThrottles(planned, cancellation).ConfigureAwait(false);
            var batch = new MoveBatch(_admin, planned);
            await batch.Start(cancellation).ConfigureAwait(false);
            progress = await WaitForBatch(batch, progress, cancellation).ConfigureAwait(false);
            await ElectPreferred([.. batch.Completed.Select(move => move.Partition)], cancellation)
                .ConfigureAwait(false);
        }

        return progress.Total - progress.Completed;
    }

    /// <summary>Gives leadership to the preferred replica wherever that is in sync and does not lead.</summary>
    /// <returns>The number of leaders that changed.</returns>
    public Task<int> ElectPreferred(ClusterMetadata metadata, CancellationToken cancellation) =>
        ElectPreferred(
            [
                .. from topic in metadata.Topics.Values
                from partition in topic.Partitions
                where partition.Replicas is [var preferred, ..] && preferred != partition.Leader
                select new TopicPartition(topic.Name, partition.Index),
            ],
            cancellation
        );

    /// <summary>
    /// Cancels those of the moves that an executor or the controller's balancer started, and returns their number.
    /// </summary>
    public async Task<int> Cancel(IReadOnlyList<ActiveMove> active, CancellationToken cancellation)
    {
        var own = active
            .Select(found => found.Move)
            .Where(move => _throttles.IsThrottledByBalancer(move.Partition))
            .ToList();
        await Revert(own, cancellation).ConfigureAwait(false);
        return own.Count;
    }

    /// <summary>
    /// Cancels moves in progress, regardless of who started them, and waits until the metadata reflects the
    /// cancellation.
    /// </summary>
    public async Task Revert(IReadOnlyList<PartitionMove> moves, CancellationToken cancellation)
    {
        // A null replica list cancels a reassignment (KIP-455).
        var reassignments = moves
            .Where(move => !move.From.SequenceEqual(move.To))
            .ToDictionary(move => move.Partition, IReadOnlyList<int>? (_) => null);
        var results = await _admin
            .Replicas.Reassign(reassignments, mayChangeFactor: true, cancellation)
            .ConfigureAwait(false);
        foreach (var result in results.Values)
        {
            if (result.Error is not (ErrorCode.NoReassignmentInProgress or ErrorCode.UnknownTopicOrPartition))
                result.ThrowIfFailed();
        }

        // Moving a replica to the directory that it is in cancels its move.
        var originalDirectories =
            from move in moves
            from disk in move.Disks
            select KeyValuePair.Create(new PlacedReplica(move.Partition, disk.Broker), disk.From!);
        var errors = await _admin
            .Replicas.MoveToDirectories(originalDirectories.ToDictionary(), cancellation)
            .ConfigureAwait(false);
        foreach (var (replica, error) in errors)
        {
            if (error is ErrorCode.None or ErrorCode.ReplicaNotAvailable or ErrorCode.UnknownTopicOrPartition)
                continue;
            throw new BrokerException(
                error,
                $"Cannot cancel the log directory move of {replica.Partition} on broker {replica.Broker}: {error.ProtocolName()}"
            );
        }

        if (reassignments.Count > 0)
            await WaitUntilReverted(moves, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// The metadata of a moving partition lists its old and new replicas together, so a cancellation shows as the
    /// original replica count.
    /// </summary>
    private async Task WaitUntilReverted(IReadOnlyList<PartitionMove> moves, CancellationToken cancellation)
    {
        for (var polls = 0; polls < RevertPollsMax; polls++)
        {
            var current = await MoveBatch.DescribePartitions(_admin, moves, cancellation).ConfigureAwait(false);
            var areAllReverted = moves.All(move =>
                !current.TryGetValue(move.Partition, out var now) || now.Replicas.Count == move.From.Count
            );
            if (areAllReverted)
                return;
            await Task.Delay(_pollIntervalMin, _time, cancellation).ConfigureAwait(false);
        }
    }

    public Task RemoveThrottles(CancellationToken cancellation) => ReplaceThrottles([], cancellation);

    private static MoveProgress InitialProgress(IReadOnlyList<PartitionMove> moves) =>
        new(Completed: 0, Total: moves.Count, CopiedBytes: 0, TotalBytes: moves.Sum(move => move.BytesToCopy));

    /// <summary>Throttles these moves, and removes the throttles of earlier batches.</summary>
    private async Task ReplaceThrottles(IReadOnlyList<PartitionMove> moves, CancellationToken cancellation)
    {
        var offlineBrokers = await _throttles.Update(moves, _bytesPerSecond, cancellation).ConfigureAwait(false);
        foreach (var broker in offlineBrokers)
        {
            HasLeftRates = true;
            Warned?.Invoke(
                $"Broker {broker} is offline, so its throttle rates were not removed. Remove them with ottla configs if it returns."
            );
        }

        if (_throttles.OverrideWarning is { } warning)
            Warned?.Invoke(warning);
    }

    private async Task<MoveProgress> WaitForBatch(MoveBatch batch, MoveProgress before, CancellationToken cancellation)
    {
        var progress = before;
        for (var attempt = 1; batch.RunningCount > 0; attempt++)
        {
            await Task.Delay(ExponentialDelay.After(attempt, _pollIntervalMin, _pollIntervalMax), _time, cancellation)
                .ConfigureAwait(false);
            try
            {
                foreach (var obstacle in await batch.Poll(cancellation).ConfigureAwait(false))
                    Warned?.Invoke(obstacle);
            }
            catch (BrokerException failed) when (failed.IsRetriable)
            {
                // The moves continue while a broker or the controller restarts.
                Warned?.Invoke($"Cannot read the progress, retrying: {failed.Message}");
            }

            progress = before with
            {
                Completed = before.Completed + batch.Completed.Count,
                CopiedBytes = before.CopiedBytes + batch.Completed.Sum(move => move.BytesToCopy) + batch.CopiedBytes,
            };
            Progressed?.Invoke(progress);
        }

        return progress;
    }

    private async Task<int> ElectPreferred(TopicPartition[] partitions, CancellationToken cancellation)
    {
        var elected = 0;
        foreach (var chunk in partitions.Chunk(MoveQueue.BatchMax))
        {
            var results = await _admin
                .Replicas.ElectLeaders(ElectionType.Preferred, chunk, cancellation)
                .ConfigureAwait(false);
            foreach (var result in results.Values)
            {
                if (result.Error == ErrorCode.None)
                    elected++;
                else if (!IsHarmlessElectionError(result.Error))
                    result.ThrowIfFailed();
            }
        }

        return elected;
    }

    private static bool IsHarmlessElectionError(ErrorCode error) =>
        error
            is ErrorCode.ElectionNotNeeded
                or ErrorCode.PreferredLeaderNotAvailable
                or ErrorCode.UnknownTopicOrPartition;
}
