using Ottla.Log.Checkpoints;
using Ottla.Log.Directories;
using Ottla.Log.Handles;
using Ottla.Metadata.Log;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Metadata.Formatting;

/// <summary>A partition's directory, as the checks before the first write see it. It changes nothing.</summary>
/// <remarks>Disk errors throw <see cref="IOException"/>.</remarks>
internal sealed record StoredPartition(IFileSystem Files, string Directory, string Topic)
{
    /// <summary>False for the partitions of a ZooKeeper cluster that has no topic IDs.</summary>
    public bool HasTopicIdFile => Files.FileExists(TopicIdPath);

    public bool HasRecords => SegmentFiles.NonEmptyBaseOffsets(Files, Directory).Count > 0;

    private string TopicIdPath => Path.Combine(Directory, PartitionMetadataFile.FileName);

    /// <summary>Lists the current partitions of a log directory by name, without the metadata log.</summary>
    public static List<StoredPartition> List(IFileSystem files, string logDir)
    {
        List<StoredPartition> partitions = [];
        if (!files.DirectoryExists(logDir))
            return partitions;

        foreach (var entry in files.List(logDir).OrderBy(entry => entry.Name, StringComparer.Ordinal))
        {
            if (!entry.IsDirectory || entry.Name == MetadataLog.DirectoryName)
                continue;
            if (DirectoryName.TryParse(entry.Name, out var name) && name.Value.Kind == DirectoryKind.Current)
                partitions.Add(new(files, Path.Combine(logDir, entry.Name), name.Value.Partition.Topic));
        }

        return partitions;
    }

    /// <summary>Returns null if the file is missing or invalid.</summary>
    public Uuid? ReadTopicId()
    {
        if (!HasTopicIdFile)
            return null;

        var file = Files.ReadAll(TopicIdPath, PartitionMetadataFile.FileBytesMax);
        return PartitionMetadataFile.TryParse(file, out var topicId, out _) ? topicId : null;
    }
}
