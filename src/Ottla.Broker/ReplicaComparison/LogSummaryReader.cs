using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Log.Checkpoints;
using Ottla.Log.Directories;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.ReplicaComparison;

/// <summary>Reads the summaries of this broker's logs, on the threads of their log directories. Any thread.</summary>
/// <remarks>
/// A summary comes from memory and from the leader epoch checkpoint. That file has no checksum, so it is checked
/// against the last batch before it decides anything. Logs that agree need no check, so a restart of all brokers opens
/// no segment for the comparison.
/// </remarks>
internal sealed class LogSummaryReader(DiskThreads threads)
{
    /// <summary>
    /// Returns REQUEST_TIMED_OUT if the disk hangs, and KAFKA_STORAGE_ERROR if it has failed. A serving leader's log
    /// keeps changing, and is not summarized.
    /// </summary>
    /// <param name="needsCheck">Whether a summary must be checked against the last batch.</param>
    public Task<(ErrorCode Error, LogSummary? Log)> Read(Partition partition, Func<LogSummary, bool> needsCheck)
    {
        if (partition.Hosted is not { } hosted)
            return Task.FromResult(Failed(partition.ClosedErrorOr(ErrorCode.KafkaStorageError)));
        if (hosted.Directory.IsStalled)
            return Task.FromResult(Failed(ErrorCode.RequestTimedOut));

        return threads
            .NewLoop(hosted.Directory, "log-summary")
            .Run(() =>
            {
                var result = Failed(ErrorCode.RequestTimedOut);
                hosted.TryRunUnderWriterLock(() => result = ReadUnderLock(partition, hosted, needsCheck));
                return result;
            });
    }

    private static (ErrorCode Error, LogSummary? Log) Failed(ErrorCode error) => (error, null);

    private static (ErrorCode Error, LogSummary? Log) ReadUnderLock(
        Partition partition,
        HostedLog hosted,
        Func<LogSummary, bool> needsCheck
    )
    {
        if (partition.Log is not { IsClosed: false } log)
            return Failed(partition.ClosedErrorOr(ErrorCode.KafkaStorageError));
        if (partition.IsLeader)
            return Failed(ErrorCode.FencedLeaderEpoch);

        try
        {
            // Time the disk calls, so that a hung disk is detected.
            using var timer = hosted.Directory.MaintenanceIo.Begin();
            var summary = Summarize(hosted, log);
            var wasCheckpointWrong = needsCheck(summary) && log.RepairEndOf(log.LatestEpoch);
            if (wasCheckpointWrong)
                summary = Summarize(hosted, log);
            return (ErrorCode.None, summary);
        }
        catch (IOException fault)
        {
            return Failed(partition.ReportStorageFailure(log, fault, "reading the leader epochs"));
        }
    }

    private static LogSummary Summarize(HostedLog hosted, PartitionLog log)
    {
        var end = log.LogEndOffset;
        var isEmpty = end <= log.LogStartOffset;
        var confirmedStart = log.State.ConfirmedLogStartOffset;

        // Startup does not question the start of an empty log. But if its epochs begin earlier, its segments may have
        // been removed by hand.
        if (isEmpty && confirmedStart > 0)
            confirmedStart = Math.Min(confirmedStart, log.State.ReadFirstEpochOffset() ?? confirmedStart);

        var summary = new LogSummary(
            new Offset(confirmedStart),
            end,
            LastEpoch: isEmpty ? LeaderEpoch.None : log.EpochAt(end - 1),
            Offset.Min(hosted.HighWatermark, end),
            FormerEnd: hosted.LostEnd?.To ?? Offset.Zero
        )
        {
            PublishedStart = hosted.PublishedStart,
        };
        if (!isEmpty)
            return summary with { Epochs = LastEpochsWithRecords(log) };

        var epoch = log.State.Epochs.LatestOrLastRemoved;
        var knowsEpoch = summary.WasEmptiedOnPurpose && epoch != LeaderEpoch.None;
        return knowsEpoch ? summary with { Epochs = [new(epoch, end)] } : summary;
    }

    private static EpochStart[] LastEpochsWithRecords(PartitionLog log) =>
        [.. log.EpochStarts.Where(entry => entry.StartOffset < log.LogEndOffset).TakeLast(LogSummary.EpochsMax)];
}
