using Ottla.Log.Checkpoints;
using Ottla.Log.Directories;
using Ottla.Metadata.Log;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Metadata.Formatting;

/// <summary>
/// Detects partitions that would belong to no known topic if the node started with an empty or different metadata log.
/// The metadata log is in the first log directory by default, so this can happen after <c>log.dirs</c> was reordered, a
/// directory was added in front, or <c>metadata.log.dir</c> was changed.
/// </summary>
/// <remarks>
/// It reads only directory names and the small topic ID files, and changes nothing. Disk errors throw
/// <see cref="IOException"/>.
/// </remarks>
public static class OrphanedData
{
    /// <summary>
    /// Returns an error message if a metadata log exists in a directory other than the configured one, otherwise null.
    /// </summary>
    public static string? MetadataElsewhere(IFileSystem files, IEnumerable<string> logDirs, string metadataLogDir)
    {
        foreach (var directory in logDirs)
        {
            var metadataLogPath = Path.Combine(directory, MetadataLog.DirectoryName);
            var isMisplaced =
                directory != metadataLogDir
                && ExistsOrDefault(files.DirectoryExists, metadataLogPath, ifUnreadable: false);
            if (!isMisplaced)
                continue;
            return $"Found unexpected metadata location in data directory {metadataLogPath} (the configured metadata directory is {metadataLogDir}). Nothing was changed. "
                + $"Set metadata.log.dir={directory}, or restore the original order of log.dirs.";
        }

        return null;
    }

    /// <summary>
    /// For a node whose metadata log is empty, returns an error message if there are partitions on disk, otherwise
    /// null.
    /// </summary>
    public static string? PartitionsWithoutMetadata(
        IFileSystem files,
        IEnumerable<string> logDirs,
        string metadataLogDir
    )
    {
        foreach (var directory in logDirs)
        {
            if (!files.DirectoryExists(directory) || FirstPartition(files, directory) is not { } partition)
                continue;
            return $"The metadata log in {metadataLogDir} is empty, but {Path.Combine(directory, partition)} holds a partition of an unknown "
                + "topic. Nothing was changed. Set metadata.log.dir to the metadata's location, or restore it; to discard the data, remove the partition directories.";
        }

        return null;
    }

    /// <summary>
    /// Returns an error message if there are partitions on disk and the metadata log mentions none of their topics,
    /// which means that they belong to another log. Otherwise returns null.
    /// </summary>
    /// <param name="files">The disk.</param>
    /// <param name="logDirs">The log directories.</param>
    /// <param name="metadataLogDir">For the message.</param>
    /// <param name="isTold">
    /// Whether the metadata log mentions a topic ID. Deleted topics count too, because a crash may have left their
    /// partitions behind.
    /// </param>
    public static string? PartitionsOfOtherMetadata(
        IFileSystem files,
        IEnumerable<string> logDirs,
        string metadataLogDir,
        Func<Uuid, bool> isTold
    )
    {
        string? firstUnknownPath = null;
        foreach (var directory in logDirs)
        {
            if (!files.DirectoryExists(directory))
                continue;
            foreach (var partition in PartitionDirectoryNames(files, directory, withUnreadable: false))
            {
                var path = Path.Combine(directory, partition);
                var file = files.ReadAll(
                    Path.Combine(path, PartitionMetadataFile.FileName),
                    PartitionMetadataFile.FileBytesMax
                );
                if (!PartitionMetadataFile.TryParse(file, out var topicId, out _))
                    continue;
                // One known topic proves that the metadata log belongs to this data.
                var isKnownTopic = isTold(topicId);
                if (isKnownTopic)
                    return null;
                firstUnknownPath ??= path;
            }
        }

        return firstUnknownPath is null
            ? null
            : $"The metadata log in {metadataLogDir} contains none of the topics in log.dirs (for example {firstUnknownPath}): it does not belong to this "
                + "data. Nothing was changed. Set metadata.log.dir to the right log, or restore it; to discard the data, remove the partition directories.";
    }

    /// <summary>
    /// The name of any partition directory, or null. An unreadable one counts, because it may hold data too.
    /// </summary>
    private static string? FirstPartition(IFileSystem files, string directory) =>
        PartitionDirectoryNames(files, directory, withUnreadable: true).FirstOrDefault();

    /// <summary>
    /// Returns the sorted names of the partition directories that have a <c>partition.metadata</c> file, optionally
    /// with those where that cannot be checked.
    /// </summary>
    private static IEnumerable<string> PartitionDirectoryNames(IFileSystem files, string directory, bool withUnreadable)
    {
        var names = new List<string>();
        foreach (var entry in files.List(directory))
        {
            if (!entry.IsDirectory || entry.Name == MetadataLog.DirectoryName)
                continue;
            if (DirectoryName.TryParse(entry.Name, out var parsed) && parsed.Value.Kind == DirectoryKind.Current)
                names.Add(entry.Name);
        }

        names.Sort(StringComparer.Ordinal);
        return names.Where(name =>
            ExistsOrDefault(
                files.FileExists,
                Path.Combine(directory, name, PartitionMetadataFile.FileName),
                withUnreadable
            )
        );
    }

    /// <summary>
    /// Tests whether a path exists, without throwing. An unreadable path must not stop startup: its log directory goes
    /// offline later, when the logs are loaded.
    /// </summary>
    private static bool ExistsOrDefault(Func<string, bool> exists, string path, bool ifUnreadable)
    {
        try
        {
            return exists(path);
        }
        catch (IOException)
        {
            return ifUnreadable;
        }
    }
}
