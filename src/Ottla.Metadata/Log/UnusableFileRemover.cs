using Ottla.Log.Checkpoints;
using Ottla.Log.Handles;
using Ottla.Runtime.Files;

namespace Ottla.Metadata.Log;

/// <summary>
/// Removes corrupt files and unusable batches from the metadata log at startup, before the log is opened. Only the
/// usable range stays: the valid batches that continue the latest intact snapshot without a gap, as found by
/// <see cref="SegmentScan"/>.
/// </summary>
/// <remarks>After a crash at any step, the next <see cref="SegmentScan"/> finds the same usable records.</remarks>
/// <param name="keepsBackups">
/// Whether the removed bytes are backed up in `.damaged` files, because they may hold records that no other node has.
/// </param>
internal sealed class UnusableFileRemover(IFileSystem files, string directory, bool keepsBackups)
{
    public const string BackupSuffix = ".damaged";

    private const int CopyBufferBytes = 1 << 20;

    private bool _hasRemovedData;

    public static void DeleteBackups(IFileSystem files, string directory)
    {
        foreach (var entry in files.List(directory).ToList())
        {
            if (entry.Name.EndsWith(BackupSuffix, StringComparison.Ordinal))
                files.DeleteFile(Path.Combine(directory, entry.Name));
        }
    }

    /// <summary>Deletes a file, or renames it to a backup if backups are kept.</summary>
    public void Remove(string path)
    {
        _hasRemovedData = true;
        if (keepsBackups)
            files.Rename(path, path + BackupSuffix);
        else
            files.DeleteFile(path);
    }

    /// <summary>Leaves only the usable range of the segments.</summary>
    public void KeepOnlyUsableRange(SegmentScan scan)
    {
        // Cut the end first, so that the copy below includes no unusable bytes.
        var usable = scan.UsableRange;
        if (usable is not null)
            TruncateEnd(usable.End, scan.SegmentSizesByBaseOffset[usable.End.SegmentBaseOffset]);

        // A range that starts inside a segment is copied to a new segment that is named after its first offset.
        if (usable is { Start.Position: > 0 })
            CopyToNewSegment(usable.Start);

        foreach (var segment in scan.SegmentSizesByBaseOffset.Keys)
        {
            if (usable is null || !HoldsPartOfRange(segment, usable))
                Remove(PathOf(segment));
        }

        if (!_hasRemovedData)
            return;

        // Recovery rebuilds the leader epoch checkpoint from the batches that remain.
        files.DeleteFile(Path.Combine(directory, LeaderEpochCheckpoint.FileName));
        files.FlushDirectory(directory);
    }

    /// <summary>
    /// Whether a segment must be kept. At this point, the range's first segment is named after the range's first
    /// offset. For example, offsets 41 to 149 of segment 0 are now in segment 41, so segment 0 is not needed.
    /// </summary>
    private static bool HoldsPartOfRange(long segmentBaseOffset, IntactRange range)
    {
        var firstSegment = range.Start.Offset.Value;

        // If the range lies in one segment, that segment may just have been copied under a new name. Its end position
        // still has the old name.
        var isSingleSegment = range.Start.SegmentBaseOffset == range.End.SegmentBaseOffset;
        var lastSegment = isSingleSegment ? firstSegment : range.End.SegmentBaseOffset;
        return segmentBaseOffset >= firstSegment && segmentBaseOffset <= lastSegment;
    }

    private void TruncateEnd(FilePosition end, int segmentBytes)
    {
        if (end.Position == segmentBytes)
            return;
        var path = PathOf(end.SegmentBaseOffset);
        if (keepsBackups)
            CopyTail(path, end.Position, PathOf(end.Offset.Value) + BackupSuffix);

        _hasRemovedData = true;
        using var file = files.Open(path, OpenFor.Writing);
        file.SetLength(end.Position);
        file.Flush();
    }

    private void CopyToNewSegment(FilePosition start) =>
        CopyTail(PathOf(start.SegmentBaseOffset), start.Position, PathOf(start.Offset.Value));

    /// <summary>Copies a file from a position to its end. The target appears atomically and durably.</summary>
    private void CopyTail(string sourcePath, int startPosition, string targetPath)
    {
        var temporaryPath = targetPath + ".tmp";
        using (var source = files.Open(sourcePath, OpenFor.Reading))
        using (var target = files.Open(temporaryPath, OpenFor.WritingOrCreating))
        {
            target.SetLength(0);
            var buffer = new byte[CopyBufferBytes];
            var copied = 0L;
            int read;
            while ((read = source.ReadFully(startPosition + copied, buffer)) > 0)
            {
                target.Write(copied, buffer.AsSpan(0, read));
                copied += read;
            }

            target.Flush();
        }

        files.Rename(temporaryPath, targetPath);
        files.FlushDirectory(directory);
    }

    private string PathOf(long segment) => Path.Combine(directory, SegmentFiles.Name(segment, SegmentFiles.Log));
}
