using Microsoft.Extensions.Logging;

namespace Ottla.Log.Directories;

/// <summary>
/// The log messages of the log directories. None is logged per request, and per-partition messages are for exceptional
/// events.
/// </summary>
internal static partial class DirectoryMessages
{
    [LoggerMessage(
        3101,
        LogLevel.Error,
        "Log directory {Directory} is offline: {Cause}. {Partitions} partitions are affected ({Examples}); other directories are still served. "
            + "Its files are unchanged; repair the disk and restart."
    )]
    public static partial void DirectoryFailed(
        ILogger logger,
        string directory,
        string cause,
        int partitions,
        string examples
    );

    /// <summary>For failures during startup, when the directory's partitions are not known yet.</summary>
    [LoggerMessage(
        3112,
        LogLevel.Error,
        "Log directory {Directory} is offline: {Cause}. Its partitions are unavailable; other directories are still served. "
            + "Its files are unchanged; repair the disk and restart."
    )]
    public static partial void DirectoryUnusable(ILogger logger, string directory, string cause);

    [LoggerMessage(
        3102,
        LogLevel.Warning,
        "Log directory {Directory}: {What} failed because the disk is full; retrying. Existing data is safe."
    )]
    public static partial void DiskFull(ILogger logger, string directory, string what);

    [LoggerMessage(
        3113,
        LogLevel.Warning,
        "Log directory {Directory}: {What} failed ({Cause}); retrying. Existing data is safe. Raise the open file limit (ulimit -n), "
            + "or lower max.connections."
    )]
    public static partial void Shortage(ILogger logger, string directory, string what, string cause);

    [LoggerMessage(
        3114,
        LogLevel.Warning,
        "Log directory {Directory}: {What} failed because {Cause}. No data is lost. If this continues, exclude the directory from virus scans and backups."
    )]
    public static partial void InUse(ILogger logger, string directory, string what, string cause);

    [LoggerMessage(
        3115,
        LogLevel.Error,
        "Cannot create {Partition} in {Directory}: this file system ignores case, and {Owner} already has that name. {Owner} is not affected. "
            + "Delete one of the two topics, or use a case-sensitive file system."
    )]
    public static partial void NameTaken(ILogger logger, string partition, string directory, string owner);

    [LoggerMessage(
        3119,
        LogLevel.Error,
        "Log directory {Directory}: {What} failed because {Cause}. Other topics are not affected. "
            + "Delete the topic, and use another name."
    )]
    public static partial void ReservedName(ILogger logger, string directory, string what, string cause);

    [LoggerMessage(3103, LogLevel.Information, "Loading logs: {Loaded} of {Total} partitions.")]
    public static partial void Loading(ILogger logger, int loaded, int total);

    [LoggerMessage(
        3104,
        LogLevel.Information,
        "{Partitions} partitions in {Directories} log directories loaded in {ElapsedMs} ms ({Recovered} of them recovered after an unclean stop)."
    )]
    public static partial void Loaded(ILogger logger, int partitions, int directories, long elapsedMs, int recovered);

    [LoggerMessage(3105, LogLevel.Warning, "{Path} is corrupt ({Problem}) and is ignored. Consequence: {Cost}.")]
    public static partial void CheckpointIgnored(ILogger logger, string path, string problem, string cost);

    [LoggerMessage(
        3106,
        LogLevel.Warning,
        "{Path} is not a partition directory and is ignored. Do not store other files in log directories."
    )]
    public static partial void UnknownDirectory(ILogger logger, string path);

    [LoggerMessage(
        3107,
        LogLevel.Warning,
        "{Partition} exists in both {Kept} (end offset {KeptEnd}) and {Other} (end offset {OtherEnd}). The first is used; "
            + "the other was renamed to {Renamed} and can be removed after you have checked it."
    )]
    public static partial void Duplicate(
        ILogger logger,
        string partition,
        string kept,
        long keptEnd,
        string other,
        long otherEnd,
        string renamed
    );

    [LoggerMessage(
        3108,
        LogLevel.Warning,
        "{Partition} in {Directory} (topic id {TopicId}) no longer belongs to any topic on this node; "
            + "renamed to {Renamed}, where it stays until you remove it."
    )]
    public static partial void Stray(
        ILogger logger,
        string partition,
        string directory,
        string topicId,
        string renamed
    );

    [LoggerMessage(
        3109,
        LogLevel.Information,
        "{Path} was marked as a stray partition earlier; it stays until you remove it."
    )]
    public static partial void StrayFound(ILogger logger, string path);

    [LoggerMessage(3110, LogLevel.Information, "{Partition} moved from {From} to {To} ({Bytes} bytes).")]
    public static partial void Moved(ILogger logger, string partition, string from, string to, long bytes);

    [LoggerMessage(3111, LogLevel.Information, "Log directories closed: {Partitions} partitions in {ElapsedMs} ms.")]
    public static partial void Closed(ILogger logger, int partitions, long elapsedMs);

    [LoggerMessage(
        3118,
        LogLevel.Error,
        "{Partition} was not moved to {To}: the batch at offset {Offset} is corrupt, and a copy would lose the records after it. "
            + "It remains unchanged in {From}; check the disk, or restore it from another replica."
    )]
    public static partial void MoveGivenUp(ILogger logger, string partition, string to, long offset, string from);

    [LoggerMessage(
        3116,
        LogLevel.Warning,
        "{Partition} had records at the last shutdown, but its directory is missing. "
            + "The broker registers as it does after a crash, so that complete replicas are elected first."
    )]
    public static partial void Missing(ILogger logger, string partition);

    [LoggerMessage(
        3117,
        LogLevel.Information,
        "ottla.log.cache has no effect in {Directory}, because its file system or sandbox does not support sync_file_range. "
            + "The operating system decides when to write and evict records."
    )]
    public static partial void NoWriteback(ILogger logger, string directory);
}
