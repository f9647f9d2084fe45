using Ottla.Broker.Replication;
using Ottla.Log.Directories;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Repairing;

/// <summary>How one attempt at a repair has ended.</summary>
/// <param name="Obstacle">
/// Why the repair cannot continue now, and what the operator can do. Null if nothing blocks it.
/// </param>
/// <param name="CanContinueAtOnce">Whether the repair has only paused, so that other partitions get their turn.</param>
internal sealed record RepairResult(string? Obstacle = null, bool CanContinueAtOnce = false)
{
    /// <summary>The repair is complete, or is attempted again in a second if the partition still needs it.</summary>
    public static RepairResult AttemptFinished { get; } = new();

    /// <summary>Work remains, and the next attempt follows without a backoff.</summary>
    public static RepairResult ContinueAtOnce { get; } = new(CanContinueAtOnce: true);

    /// <summary>The disk cannot hold the copy, so the part that was written has been deleted.</summary>
    public static RepairResult NoSpace { get; } =
        new("the disk has too little free space for a copy. Delete topics or records, never files")
        {
            StartsOver = true,
        };

    /// <summary>Whether the work of the earlier attempts was discarded, so that the repair starts over.</summary>
    public bool StartsOver { get; init; }

    /// <summary>Keeps the first obstacle of an attempt, which starts over if either of its parts does.</summary>
    public RepairResult FollowedBy(RepairResult next) =>
        Obstacle is null ? next : this with { StartsOver = StartsOver || next.StartsOver };
}

/// <summary>
/// One way to repair a local replica with the help of the other replicas, such as replacing corrupt batches or
/// confirming a log start offset. A <see cref="RepairScheduler"/> finds the partitions that need this repair, and calls
/// <see cref="Run"/> for each until it is no longer needed.
/// </summary>
internal interface IRepair
{
    /// <summary>How many partitions are worked on at once.</summary>
    int Parallelism => 1;

    /// <summary>Any thread.</summary>
    bool IsNeeded(Partition partition);

    /// <summary>
    /// Returns what is wrong with a partition that needs this repair, or nothing if the repair is only a routine check.
    /// Any thread.
    /// </summary>
    IEnumerable<BrokerStatus.LogFault> FaultsOf(Partition partition, string? obstacle);

    Task<RepairResult> Run(Partition partition, HostedLog hosted, EventLoop disk);

    /// <summary>
    /// Releases what earlier attempts have kept, because the partition no longer needs the repair or the broker stops.
    /// </summary>
    Task Release(Partition partition) => Task.CompletedTask;

    static BrokerStatus.LogFault FaultOf(
        Partition partition,
        LogFaultKind kind,
        string description,
        string? obstacle
    ) =>
        new()
        {
            Topic = partition.Name.Topic,
            Partition = partition.Name.Partition,
            Kind = kind,
            Description = description,
            Obstacle = obstacle,
        };
}
