using Microsoft.Extensions.Logging;

namespace Ottla.Log;

/// <summary>The log messages of partition logs. None is logged per batch.</summary>
public static partial class LogMessages
{
    [LoggerMessage(
        3001,
        LogLevel.Warning,
        "{Log}: truncated {Bytes} bytes from offset {Offset} (incomplete batch, probably a crash during a write). All earlier records were kept."
    )]
    public static partial void TailCut(ILogger logger, string log, long bytes, long offset);

    [LoggerMessage(
        3008,
        LogLevel.Warning,
        "{Log}: the records from offset {Offset} to the next segment at {NextOffset} did not reach the disk (probably a power loss); the log ends at offset {Offset}."
    )]
    public static partial void HoleCut(ILogger logger, string log, long offset, long nextOffset);

    [LoggerMessage(
        3012,
        LogLevel.Warning,
        "{Log}: copying offsets {First} to {Last} from the other replicas, because this replica lacks them and its retention keeps them."
    )]
    public static partial void PrefixMissing(ILogger logger, string log, long first, long last);

    [LoggerMessage(3002, LogLevel.Warning, "{Log}: rebuilt missing or invalid index files from the log.")]
    public static partial void IndexRebuilt(ILogger logger, string log);

    [LoggerMessage(
        3003,
        LogLevel.Warning,
        "{Directory}: deleted segment {BaseOffset} ({Bytes} bytes) because it follows a corrupt batch."
    )]
    public static partial void SegmentBehindBreakRemoved(ILogger logger, string directory, long baseOffset, long bytes);

    [LoggerMessage(
        3004,
        LogLevel.Warning,
        "{Directory}: cannot read {File} ({Problem}); it was set aside and rebuilt from the log."
    )]
    public static partial void FileSetAside(ILogger logger, string directory, string file, string problem);

    [LoggerMessage(3013, LogLevel.Warning, "{Directory}: rebuilt {File} from the log, because {Mismatch}.")]
    public static partial void FileRebuilt(ILogger logger, string directory, string file, string mismatch);

    [LoggerMessage(
        3005,
        LogLevel.Warning,
        "{Directory}: log start offset {LogStartOffset} is beyond the log end offset {LogEndOffset}; the log is now empty and begins at its start offset."
    )]
    public static partial void StartBehindEnd(ILogger logger, string directory, long logStartOffset, long logEndOffset);

    [LoggerMessage(
        3006,
        LogLevel.Information,
        "{Directory}: {Segments} segments with {Bytes} bytes deleted by retention; the log starts at offset {LogStartOffset}."
    )]
    public static partial void RetentionDeleted(
        ILogger logger,
        string directory,
        int segments,
        long bytes,
        long logStartOffset
    );

    [LoggerMessage(
        3090,
        LogLevel.Information,
        "{Directory}: {Segments} segments with {Bytes} bytes deleted by local retention; offsets below {LocalLogStartOffset} are in remote storage."
    )]
    public static partial void LocalRetentionDeleted(
        ILogger logger,
        string directory,
        int segments,
        long bytes,
        long localLogStartOffset
    );

    [LoggerMessage(
        3310,
        LogLevel.Error,
        "{Partition} discards the committed offsets {First} to {Last}, because its leader does not have them. "
            + "That happens after an unclean election. The earlier records are kept."
    )]
    public static partial void CommittedRecordsDiscarded(ILogger logger, string partition, long first, long last);

    [LoggerMessage(
        1309,
        LogLevel.Warning,
        "{Partition} is copied again from its start. This replica was out of sync, and compaction may have left it with "
            + "other keys or transaction markers than its leader."
    )]
    public static partial void CopyingAgain(ILogger logger, string partition);

    [LoggerMessage(
        3311,
        LogLevel.Warning,
        "{Directory}: tiering was turned off, so this replica no longer has the offsets {First} to {Last}. "
            + "The partition loses them if this replica leads it, even after tiering is enabled again."
    )]
    public static partial void RemoteOnlyRecordsDropped(ILogger logger, string directory, long first, long last);

    [LoggerMessage(3007, LogLevel.Information, "{Directory}: truncated to offset {Offset}.")]
    public static partial void Truncated(ILogger logger, string directory, long offset);

    [LoggerMessage(
        3009,
        LogLevel.Error,
        "{Path}: corrupt batch at position {Position} ({Why}). It is repaired from another replica if there is one. Otherwise fetching it "
            + "returns CORRUPT_MESSAGE until you accept the loss with "
            + "ottla scrub --bootstrap-server HOST:PORT --accept-loss --topics TOPIC. Check the disk."
    )]
    public static partial void CorruptBatch(
        ILogger logger,
        string path,
        int position,
        Ottla.Protocol.Batches.BatchesEnd why
    );

    [LoggerMessage(
        3203,
        LogLevel.Error,
        "{Path}: invalid index entry (position {Position} for offset {Offset}). The records are still found, but more slowly. "
            + "The index will be rebuilt. Check the disk."
    )]
    public static partial void IndexIsWrong(ILogger logger, string path, long offset, int position);

    [LoggerMessage(
        3010,
        LogLevel.Error,
        "{Log}: closed cleanly at offset {Said}, but its files end at offset {Found}: the disk lost {Lost} records. "
            + "The log continues at offset {Found}; check the disk."
    )]
    public static partial void CleanEndLost(ILogger logger, string log, long said, long found, long lost);

    [LoggerMessage(
        3011,
        LogLevel.Warning,
        "A write to {Path} failed before this start ({Cause}). Only the records that reached the disk are recovered. Check the disk."
    )]
    public static partial void WriteFailedEarlier(ILogger logger, string path, string cause);

    [LoggerMessage(
        3303,
        LogLevel.Warning,
        "{Directory}: the log starts at offset {LogStartOffset}, but its leader epochs show no deletion after offset {EarlierOffset}. "
            + "No replica deletes the offsets in between until the other replicas have confirmed the start."
    )]
    public static partial void StartUnconfirmed(
        ILogger logger,
        string directory,
        long logStartOffset,
        long earlierOffset
    );

    [LoggerMessage(
        3305,
        LogLevel.Information,
        "{Directory}: raised the log start offset from {CheckpointedOffset} to {LogStartOffset}, because its leader epochs and another "
            + "replica show that the records in between were deleted."
    )]
    public static partial void StartRaised(
        ILogger logger,
        string directory,
        long checkpointedOffset,
        long logStartOffset
    );

    [LoggerMessage(
        3304,
        LogLevel.Warning,
        "{Directory} was closed in broker epoch {ClosedIn}, but this broker has run in epoch {LastRun} since, so it may be an older copy. "
            + "Its partitions are compared with their other replicas before this broker leads them."
    )]
    public static partial void DirectoryOutdated(ILogger logger, string directory, long closedIn, long lastRun);
}
