using Ottla.Protocol.Primitives;

namespace Ottla.Log.Directories;

/// <summary>
/// Takes logs out of service, and renames their folders to `topic-0.ID-delete`. A folder holds one partition, and a
/// directory is an entry of `log.dirs`. If the disk is stalled (its calls are not returning), the rename follows later.
/// </summary>
/// <remarks>
/// Thread-safe. The pending set is bounded by the number of logs on the stalled disk. After a crash, startup finds them
/// as stray logs.
/// </remarks>
internal sealed class LogDeletion(HostedDirectories directories, LogMover mover)
{
    /// <summary>The logs that are out of service, but whose folders are not renamed yet.</summary>
    private readonly HashSet<HostedLog> _awaitingRename = [];

    /// <summary>
    /// Takes a log out of service at once. If its disk is stalled or its writer lock cannot be taken, the call still
    /// succeeds, and a later retry renames the folder.
    /// </summary>
    public ErrorCode Delete(HostedLog log)
    {
        // The caller has just found the log, so it can only be gone because its directory has failed meanwhile.
        if (!directories.Logs.TryRemove(log))
            return ErrorCode.KafkaStorageError;
        lock (_awaitingRename)
            _awaitingRename.Add(log);
        var error = ErrorCode.None;
        if (!IsOnStalledDisk(log))
            log.TryRunUnderWriterLock(() => error = CloseAndRenameIfPending(log));
        return error;
    }

    /// <summary>Completes the deletions in a directory, as far as their disks allow.</summary>
    public void Retry(LogDirectory directory)
    {
        foreach (var log in PendingIn(directory).Where(log => !IsOnStalledDisk(log)))
            log.TryRunUnderWriterLock(() => CloseAndRenameIfPending(log));
    }

    /// <summary>
    /// Completes any pending deletion of this partition in the directory, so that a new log can use the folder name.
    /// Returns false if one is still pending.
    /// </summary>
    public bool TryFreeFolderName(LogDirectory directory, TopicPartition partition)
    {
        foreach (var log in PendingIn(directory))
        {
            if (log.Partition != partition)
                continue;

            var gotWriterLock = log.TryRunUnderWriterLock(() => CloseAndRenameIfPending(log));
            if (!gotWriterLock)
                return false;
        }

        return true;
    }

    /// <summary>Completes all pending deletions, even if that blocks on a stalled disk.</summary>
    public void CompleteAll()
    {
        foreach (var log in directories.All.SelectMany(PendingIn))
        {
            lock (log.Writer)
                CloseAndRenameIfPending(log);
        }
    }

    private bool IsOnStalledDisk(HostedLog log) =>
        directories.ShouldSkipAsStalled(log.Directory)
        || (log.Future is { } futureReplica && directories.ShouldSkipAsStalled(futureReplica.Directory));

    private HostedLog[] PendingIn(LogDirectory directory)
    {
        lock (_awaitingRename)
            return [.. _awaitingRename.Where(log => log.Future?.Directory == directory || log.Directory == directory)];
    }

    /// <summary>
    /// Closes a log, cancels any move to another directory, and renames its folder for deletion. Does nothing if
    /// another caller has already done so.
    /// </summary>
    private ErrorCode CloseAndRenameIfPending(HostedLog log)
    {
        Invariant.That(log.Writer.IsHeldByCurrentThread);
        lock (_awaitingRename)
        {
            if (!_awaitingRename.Contains(log))
                return ErrorCode.None;
        }

        HostedLogs.DetachFromDirectory(log);
        mover.Cancel(log);
        var error = directories.CloseAndRename(log.Place, DirectoryKind.Deleted);
        // The log stays pending until after the rename, so that TryFreeFolderName does not report its name as free too
        // early.
        lock (_awaitingRename)
            _awaitingRename.Remove(log);
        return error;
    }
}
