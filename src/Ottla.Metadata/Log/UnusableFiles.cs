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
/// <param name="keepsCopies">
/// Whether the removed bytes are kept in `.damaged` files, because they may hold records that no other node has.
/// </param>
internal sealed class UnusableFiles(IFileSystem files, string directory, bool keepsCopies)
{
    public const string CopySuffix = ".damaged";

    private const int CopyBufferBytes = 1 << 20;

    private bool _hasRemovedData;

    public static void DeleteDamagedCopies(IFileSystem files, string directory)
    {
        foreach (var entry in files.List(directory).ToList())
        {
            if (entry.Name.EndsWith(CopySuffix, StringComparison.Ordinal))
                files.DeleteFile(Path.Combine(directory, entry.Name));
        }
    }

    public void Remove(string path)
    {
        _hasRemovedData = true;
        if (keepsCopies)
            files.Rename(path, path + CopySuffix);
        else
            files.DeleteFile(path);
    }

    /// <summary>Leaves only the usable range of the segments.</summary>
    public void KeepOnlyUsableRange(SegmentScan scan)
    {
        var usable = scan.UsableRange;
        if (usable is not null)
            TruncateEnd(usable.End, scan.SegmentBytes[usable.End.SegmentBaseOffset]);

        // A range that starts inside a segment is copied to a new segment that is named after its first offset.
        if (usable is { Start.Position: > 0 })
            CopyToNewSegment(usable.Start);

        foreach (var segment in scan.SegmentBytes.Keys)
        {
            if (usable is null || !IsInRange(segment, usable))
                Remove(PathOf(segment));
        }

        if (!_hasRemovedData)
            return;

        // Recovery rebuilds the leader epoch checkpoint from the batches that remain.
        files.DeleteFile(Path.Combine(directory, LeaderEpochCheckpoint.FileName));
        files.FlushDirectory(directory);
    }

    /// <summary>
    /// Whether the segment with this base offset holds a part of the range, once a segment begins exactly at the
    /// range's start.
    /// </summary>
    private static bool IsInRange(long segmentBaseOffset, IntactRange range)
    {
        var firstSegment = range.Start.Offset.Value;

        // If the range was offsets 41 to 149 of segment 0, it has been copied to segment 41. Its end still names
        // segment 0, but the copy is now both the first and the last segment.
        var lastSegment = Math.Max(firstSegment, range.End.SegmentBaseOffset);
        return segmentBaseOffset >= firstSegment && segmentBaseOffset <= lastSegment;
    }

    private void TruncateEnd(FilePosition end, int segmentBytes)
    {
        if (end.Position == segmentBytes)
            return;
        var path = PathOf(end.SegmentBaseOffset);
        if (keepsCopies)
            CopyTail(path, end.Position, PathOf(end.Offset.Value) + CopySuffix);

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
