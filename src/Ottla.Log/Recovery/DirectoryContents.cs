using Ottla.Log.Checkpoints;
using Ottla.Log.Handles;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Runtime.Files;

namespace Ottla.Log.Recovery;

/// <summary>The files in a partition's directory.</summary>
/// <remarks>
/// They come from the record of a clean shutdown (<see cref="FolderAtShutdown"/>), or from one listing while the log is
/// opened and not yet shared. The listing also removes or completes what a crash left behind.
/// </remarks>
internal sealed class DirectoryContents
{
    /// <summary>
    /// Collects the files by base offset during a listing. The result is copied to <see cref="Segments"/>.
    /// </summary>
    private readonly SortedDictionary<long, SegmentFile> _segments = [];

    public IReadOnlyList<SegmentFile> Segments { get; set; } = [];

    /// <summary>The offsets of the producer snapshots, in ascending order.</summary>
    public List<long> ProducerSnapshotOffsets { get; init; } = [];

    public bool HasEpochFile { get; set; }

    public bool HasPartitionMetadata { get; set; }

    /// <summary>
    /// Whether there is a producer fence file. It is written when producers that could still retry are evicted, and
    /// makes the log reject unknown producers for a while.
    /// </summary>
    public bool HasProducerFenceFile { get; private set; }

    /// <summary>
    /// Whether there is a removal file, in which compaction records that it has removed tombstones or markers.
    /// </summary>
    public bool HasRemovalFile { get; private set; }

    /// <summary>
    /// The offset in the name of the start file, or null if there is none. That file records the first segment's base
    /// offset, so that the loss of that segment is not mistaken for retention.
    /// </summary>
    public long? StartFileOffset { get; set; }

    /// <summary>
    /// Whether there is a segment list file. It names the log's segments, so that a lost one is noticed.
    /// </summary>
    public bool HasSegmentList { get; private set; }

    /// <summary>Whether there was a `.log` file that the log had renamed for deletion.</summary>
    public bool HadDeletedSegment { get; private set; }

    public static DirectoryContents ListAndCleanUp(LogContext context, string directory)
    {
        var contents = new DirectoryContents();
        var entries = context.Files.List(directory).ToList();
        // Finish a segment replacement that a crash interrupted. That renames files, so the directory is listed again.
        var hasCompletedSwap = InterruptedSwap.Complete(context, directory, entries);
        if (hasCompletedSwap)
            entries = context.Files.List(directory).ToList();
        foreach (var entry in entries)
            contents.RecordOrDeleteEntry(context, directory, entry);
        contents.DeleteOrphanedFiles(context, directory);
        contents.Segments = [.. contents._segments.Values];
        contents.ProducerSnapshotOffsets.Sort();
        return contents;
    }

    /// <summary>
    /// Deletes the indexes and length markers whose `.log` file is gone. A length marker is a file whose name records
    /// the size of a rolled segment until that segment is flushed.
    /// </summary>
    private void DeleteOrphanedFiles(LogContext context, string directory)
    {
        foreach (var (offset, file) in _segments.ToArray())
        {
            var hasLogFile = (file.Parts & SegmentParts.Log) != 0;
            if (hasLogFile)
                continue;

            foreach (var (part, suffix) in SegmentFiles.Parts)
            {
                if ((file.Parts & part) != 0)
                    context.Files.DeleteFile(Path.Combine(directory, SegmentFiles.Name(offset, suffix)));
            }

            var hasLengthMarker = file.LengthMarkerBytes > 0;
            if (hasLengthMarker)
                context.Files.DeleteFile(
                    Path.Combine(directory, SegmentLengthMarker.Name(offset, file.LengthMarkerBytes))
                );

            _segments.Remove(offset);
        }
    }

    private static bool IsLeftover(string fileName) =>
        fileName.EndsWith(SegmentFiles.Deleted, StringComparison.Ordinal)
        || fileName.EndsWith(".tmp", StringComparison.Ordinal);

    /// <summary>Records a file by its kind. Leftover `.deleted` and `.tmp` files are deleted.</summary>
    private void RecordOrDeleteEntry(LogContext context, string directory, FileEntry entry)
    {
        // An owner file is named like a leftover, so that Apache Kafka deletes it at startup. It must stay here,
        // because it proves that only Ottla has used the data.
        if (entry.IsDirectory || OwnerFile.Matches(entry.Name))
            return;
        if (entry.Name == LeaderEpochCheckpoint.FileName)
            HasEpochFile = true;
        else if (entry.Name == PartitionMetadataFile.FileName)
            HasPartitionMetadata = true;
        else if (entry.Name == ProducerFence.FileName)
            HasProducerFenceFile = true;
        else if (entry.Name == RemovalFile.Name)
            HasRemovalFile = true;
        else if (entry.Name == SegmentListFile.Name)
            HasSegmentList = true;
        else if (SegmentListStore.ParseStartFileName(entry.Name) is { } start)
            AddStartFile(context, directory, start);
        else if (SegmentLengthMarker.TryParse(entry.Name, out var markerOffset, out var bytes))
            _segments[markerOffset] = _segments.GetValueOrDefault(markerOffset) with { LengthMarkerBytes = bytes };
        else if (IsLeftover(entry.Name))
            DeleteLeftover(context, directory, entry.Name);
        else if (SegmentFiles.TryParse(entry.Name, out var offset, out var suffix))
            AddSegmentFile(directory, entry, offset, suffix);
    }

    private void DeleteLeftover(LogContext context, string directory, string fileName)
    {
        HadDeletedSegment |= fileName.EndsWith(SegmentFiles.Log + SegmentFiles.Deleted, StringComparison.Ordinal);
        context.Files.DeleteFile(Path.Combine(directory, fileName));
    }

    /// <summary>
    /// Records a start file, whose name gives the expected base offset of the first segment. If a manual copy left two,
    /// the lower one is deleted.
    /// </summary>
    private void AddStartFile(LogContext context, string directory, long start)
    {
        if (StartFileOffset is not { } other)
        {
            StartFileOffset = start;
            return;
        }

        context.Files.DeleteFile(Path.Combine(directory, SegmentListStore.StartFileName(Math.Min(start, other))));
        StartFileOffset = Math.Max(start, other);
    }

    private void AddSegmentFile(string directory, FileEntry entry, long offset, ReadOnlySpan<char> suffix)
    {
        if (suffix.SequenceEqual(SegmentFiles.ProducerSnapshot))
        {
            ProducerSnapshotOffsets.Add(offset);
            return;
        }

        foreach (var (part, partSuffix) in SegmentFiles.Parts)
        {
            if (!suffix.SequenceEqual(partSuffix))
                continue;
            _segments.TryGetValue(offset, out var file);
            file = file with { BaseOffset = offset, Parts = file.Parts | part };
            if (part == SegmentParts.Log)
            {
                if (entry.Length > int.MaxValue)
                    throw new IOException(
                        $"{Path.Combine(directory, entry.Name)} has {entry.Length:N0} bytes; a segment cannot exceed 2 GiB"
                    );
                file = file with { LogBytes = entry.Length };
            }

            _segments[offset] = file;
        }
    }
}

/// <summary>A segment as the listing shows it.</summary>
/// <param name="LengthMarkerBytes">
/// The size that the segment's length marker recorded when it was rolled; 0 if it has no marker.
/// </param>
/// <param name="TransactionIndexBytes">
/// The size of the transaction index. Only the record of a clean shutdown has it.
/// </param>
internal readonly record struct SegmentFile(
    long BaseOffset,
    SegmentParts Parts,
    long LogBytes,
    int LengthMarkerBytes = 0,
    int TransactionIndexBytes = 0
);
