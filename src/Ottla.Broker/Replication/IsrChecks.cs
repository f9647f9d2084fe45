using Microsoft.Extensions.Logging;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Replication;

/// <summary>
/// Periodically removes lagging followers from ISRs, because no event signals a lag timeout. It also logs
/// under-replicated partitions.
/// </summary>
/// <remarks>
/// It has its own loop, which never waits for a disk. The interval is half of `replica.lag.time.max.ms`, but at most
/// <see cref="IntervalMax"/>. So a follower is removed within 1.5 times the allowed lag. A check logs one line, and
/// only if the result has changed.
/// </remarks>
internal sealed partial class IsrChecks : IDisposable
{
    private static readonly TimeSpan IntervalMax = TimeSpan.FromSeconds(5);

    private readonly EventLoop _loop;
    private readonly Partitions _partitions;
    private readonly ILogger _log;
    private readonly ITimer _timer;
    private UnderReplicatedPartitions _lastLogged = new();

    public IsrChecks(
        Partitions partitions,
        long lagTimeMaxMs,
        TimeProvider time,
        ILogger log,
        Action<Exception> fault,
        ILoopScheduler loops
    )
    {
        (_partitions, _log) = (partitions, log);
        _loop = new EventLoop("isr-checks", fault, loops);
        var interval = TimeSpan.FromMilliseconds(Math.Clamp(lagTimeMaxMs / 2, 1, IntervalMax.TotalMilliseconds));
        _timer = time.CreateTimer(static checks => ((IsrChecks)checks!).ScheduleCheck(), this, interval, interval);
    }

    public void Dispose() => _timer.Dispose();

    /// <summary>Schedules a check now, for example after brokers have joined or left. Any thread.</summary>
    public void ScheduleCheck()
    {
        // A check that is already queued will see the change too.
        var isCheckQueued = _loop.Waiting != 0;
        if (!isCheckQueued)
            _loop.Post(CheckAll);
    }

    private void CheckAll()
    {
        var current = new UnderReplicatedPartitions();
        foreach (var partition in _partitions.All)
        {
            partition.Leader.CheckIsr();
            current.Add(partition);
        }

        if (current.IsSameAs(_lastLogged))
            return;
        if (current.UnderMinIsr > 0)
            LogUnderMinIsr(_log, current.UnderMinIsr, current.OutOfSyncNodes, current.Example);
        else if (current.UnderReplicated > 0)
            LogUnderReplicated(_log, current.UnderReplicated, current.OutOfSyncNodes, current.Example);
        else if (current.LeaderCount > 0)
            LogReplicated(_log);
        else
            LogLeadsNone(_log);
        _lastLogged = current;
    }

    [LoggerMessage(
        EventId = 1202,
        Level = LogLevel.Warning,
        Message = "{Count} partitions led by this node have an ISR smaller than min.insync.replicas ({Example} and others): writes with acks=all are "
            + "rejected, and consumers see no new records. Out of sync: {Missing}. Start these nodes, or check why they lag"
    )]
    private static partial void LogUnderMinIsr(ILogger logger, int count, string missing, string example);

    [LoggerMessage(
        EventId = 1203,
        Level = LogLevel.Warning,
        Message = "{Count} partitions led by this node are under-replicated ({Example} and others). Out of sync: {Missing}. No data is lost; start these "
            + "nodes, or check why they lag"
    )]
    private static partial void LogUnderReplicated(ILogger logger, int count, string missing, string example);

    [LoggerMessage(
        EventId = 1204,
        Level = LogLevel.Information,
        Message = "All partitions led by this node are fully replicated again"
    )]
    private static partial void LogReplicated(ILogger logger);

    [LoggerMessage(
        EventId = 1205,
        Level = LogLevel.Information,
        Message = "This node no longer leads any replicated partition; the new leaders report whether they are still under-replicated"
    )]
    private static partial void LogLeadsNone(ILogger logger);
}
