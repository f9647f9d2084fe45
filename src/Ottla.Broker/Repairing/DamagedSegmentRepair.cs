using Ottla.Broker.Replication;
using Ottla.Log.Directories;
using Ottla.Log.Segments;
using Ottla.Metadata.Control;
using Ottla.Protocol.Extensions;
using Ottla.Runtime;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Repairing;

/// <summary>
/// Repairs logs with damaged segments or transaction indexes. A leader that is not repaired quickly asks the controller
/// to move its leadership to a healthy replica.
/// </summary>
/// <remarks>
/// The missing data comes from the other replicas (the donors). <see cref="Run"/> is called repeatedly, for one
/// partition at a time, and each call continues that partition's <see cref="LogRepair"/>. The log cleaner skips the log
/// from the first call until <see cref="Release"/>.
/// </remarks>
internal sealed class DamagedSegmentRepair(
    DonorClient donors,
    LeadershipWithdrawals withdrawals,
    LogCleaner cleaner,
    AcceptedLosses acceptedLosses,
    TimeProvider time
) : IRepair
{
    /// <summary>
    /// How long a damaged leader tries to repair itself before it requests another leader. A shorter repair is not
    /// worth a leader change.
    /// </summary>
    private const int HandOverAfterMs = 1_500;

    private readonly Dictionary<Partition, OngoingRepair> _repairs = [];

    public bool IsNeeded(Partition partition) => partition.Log?.Integrity.IsDamaged == true;

    /// <summary>
    /// Returns a message for the operator about each damaged range. Without such a range, the damage is in a
    /// transaction index.
    /// </summary>
    /// <param name="obstacle">Why the repair is blocked, or null.</param>
    public IEnumerable<BrokerStatus.LogFault> FaultsOf(Partition partition, string? obstacle)
    {
        var segments = partition.Log?.State.Segments ?? [];
        var faults =
            from segment in segments
            from range in segment.DamagedRanges
            let kind = range.Kind == DamageKind.DeletedByRetention ? LogFaultKind.CopiesPrefix : LogFaultKind.Damaged
            select IRepair.FaultOf(partition, kind, range.Describe(segment.Path), obstacle);
        return faults.DefaultIfEmpty(
            IRepair.FaultOf(partition, LogFaultKind.Damaged, "a transaction index is incomplete", obstacle)
        );
    }

    public async Task<RepairResult> Run(Partition partition, HostedLog hosted, EventLoop disk)
    {
        if (await GetOrBeginRepair(partition, hosted, disk).ConfigureAwait(false) is not { } repair)
            return RepairResult.AttemptFinished;

        RepairResult result;
        try
        {
            result = await repair.Run().ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is IOException or InvalidDataException)
        {
            await DeleteTemporaryFiles(repair).ConfigureAwait(false);
            if (fault is IOException diskFault && !repair.Context.Log.IsClosed)
                partition.ReportStorageFailure(repair.Context.Log, diskFault, "repairing");
            // The obstacle explains to the operator why the repair is blocked.
            result = new RepairResult(Obstacle: fault.Message.TrimEnd('.')) { StartsOver = true };
        }

        await RequestOtherLeaderIfDue(partition, repair).ConfigureAwait(false);
        return result;
    }

    public async Task Release(Partition partition)
    {
        if (!_repairs.Remove(partition, out var entry))
            return;

        await DeleteTemporaryFiles(entry.Repair).ConfigureAwait(false);
        cleaner.Release(entry.Repair.Context.Log);
    }

    private static async Task DeleteTemporaryFiles(LogRepair repair)
    {
        try
        {
            await repair.Release().ConfigureAwait(false);
        }
        catch (IOException fault)
        {
            repair.Context.Partition.ReportStorageFailure(repair.Context.Log, fault, "removing the files of a repair");
        }
    }

    /// <summary>
    /// Returns the partition's ongoing repair, or begins one and reserves the log against the cleaner. Returns null
    /// while the log is being compacted.
    /// </summary>
    private async Task<LogRepair?> GetOrBeginRepair(Partition partition, HostedLog hosted, EventLoop disk)
    {
        if (_repairs.TryGetValue(partition, out var entry) && entry.Repair.Context.Log == hosted.Log)
            return entry.Repair;

        // Release an earlier repair that belongs to a replaced log, if there is one.
        await Release(partition).ConfigureAwait(false);
        var context = new RepairContext(partition, hosted, disk)
        {
            Donors = donors,
            Cleaner = cleaner,
            AcceptedLosses = acceptedLosses,
            Time = time,
        };
        if (!cleaner.TryReserveForRepair(context.Log))
            return null;

        var repair = new LogRepair(context);
        _repairs[partition] = new OngoingRepair(repair, NextHandOverMs: time.MonotonicMs() + HandOverAfterMs);
        return repair;
    }

    /// <summary>
    /// If this broker leads the damaged partition and the repair takes too long, requests another leader. The request
    /// is repeated at the same interval.
    /// </summary>
    private async Task RequestOtherLeaderIfDue(Partition partition, LogRepair repair)
    {
        var epoch = partition.LeaderEpoch;
        if (!partition.IsLeader || time.MonotonicMs() < _repairs[partition].NextHandOverMs)
            return;

        _repairs[partition] = new OngoingRepair(repair, NextHandOverMs: time.MonotonicMs() + HandOverAfterMs);
        var successors = await repair.FindSuccessors().ConfigureAwait(false);
        // Request that the controller moves the leadership to one of these replicas.
        if (successors.Length > 0)
            withdrawals.Withdraw(partition, epoch, WithdrawalReason.Damaged, successors);
    }

    /// <param name="NextHandOverMs">When to request another leader, if this broker then leads the partition.</param>
    private readonly record struct OngoingRepair(LogRepair Repair, long NextHandOverMs);
}
