using Ottla.Log.Checkpoints;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Directories;

/// <summary>Finds logs that were deleted or shortened while the broker was stopped after a clean shutdown.</summary>
/// <remarks>
/// It runs before the broker registers, so that the broker does not claim a clean shutdown. Otherwise an incomplete
/// replica could become leader, and the other replicas would truncate to match it.
/// </remarks>
internal static class MissingLogDetector
{
    /// <summary>
    /// Reads the state recorded at the clean shutdown, and returns true if a log's last segment is now missing or
    /// shorter.
    /// </summary>
    public static bool HasLostEnds(HostedDirectories directories)
    {
        var hasLostEnds = false;
        foreach (var directory in directories.All)
            HostedDirectories.TryRun(directory, "checking its logs", Check);
        return hasLostEnds;

        void Check(LogDirectory directory)
        {
            // A clean shutdown records the state of each partition's folder. That record is kept on the log directory,
            // because opening the logs needs it again.
            directory.FoldersAtShutdown = directory.ReadFoldersAtShutdown();
            var folders = directory.FoldersAtShutdown.ToList();
            if (folders.Count == 0)
                return;
            // Share is a parallel for loop, which returns when all folders are checked. Its workers only ever set
            // hasLostEnds to true, so they need no lock.
            directories.Options.Loops.Share(folders.Count, directories.Options.Workers, index =>
            {
                var (name, folder) = folders[index];
                var files = directories.Context.Files;
                var path = directory.PathOf(name);

                // Remember the result, so that opening the log does not repeat the comparison.
                var isUnchanged = folder.IsUnchanged(files, path);
                folder.IsKnownUnchanged = isUnchanged;
                if (isUnchanged)
                    return;

                // A folder that is missing entirely is reported as a missing partition instead.
                if (files.DirectoryExists(path) && folder.IsLastSegmentShortened(files, path))
                    hasLostEnds = true;
            });
        }
    }

    /// <summary>
    /// Logs a message for each partition that had records at the clean shutdown and is now in none of the log
    /// directories. Returns true if there is any.
    /// </summary>
    public static bool ReportMissingPartitions(HostedDirectories directories)
    {
        HashSet<string> expected = new(StringComparer.Ordinal);
        foreach (var directory in directories.All)
        {
            if (directory.WasClean)
                HostedDirectories.TryRun(directory, "reading its checkpoint", clean => AddExpected(clean, expected));
        }

        if (expected.Count == 0)
            return false;
        foreach (var directory in directories.All)
            HostedDirectories.TryRun(directory, "listing it", online => RemovePresent(online, expected));
        // The names that remain were found in no log directory.
        foreach (var name in expected)
            DirectoryMessages.Missing(directories.Context.Logger, name);
        return expected.Count > 0;
    }

    /// <summary>
    /// Adds the folder names of the partitions that had records, according to the recovery point checkpoint.
    /// </summary>
    private static void AddExpected(LogDirectory directory, HashSet<string> expected)
    {
        var recoveryPoints = directory.ReadCheckpoint(
            OffsetCheckpoint.RecoveryPointFile,
            costOfLoss: "missing partitions go unnoticed"
        );
        foreach (var (partition, recoveryPoint) in recoveryPoints)
        {
            if (recoveryPoint > Offset.Zero)
                expected.Add(DirectoryName.Current(partition));
        }
    }

    private static void RemovePresent(LogDirectory directory, HashSet<string> expected)
    {
        foreach (var entry in directory.Context.Files.List(directory.Path))
            expected.Remove(entry.Name);
    }
}
