using Ottla.Log.Handles;
using Ottla.Log.Segments;
using Ottla.Runtime.Files;

namespace Ottla.Log.Recovery;

/// <summary>Completes or rolls back a segment swap that a crash interrupted.</summary>
/// <remarks>
/// Compaction writes `.cleaned` files, renames them to `.swap` once all are complete, removes the originals, and
/// renames to the final names. A `.swap` file therefore replaces every segment in its offset range, and a `.cleaned`
/// file is discarded. If both exist, the renaming to `.swap` was interrupted and the originals are intact, so every
/// `.swap` at or after the first `.cleaned` is discarded too.
/// </remarks>
internal static class InterruptedSwap
{
    /// <summary>Returns true if files were changed, so that the directory must be listed again.</summary>
    public static bool Complete(LogContext context, string directory, List<FileEntry> entries)
    {
        var cleaned = entries
            .Where(entry => entry.Name.EndsWith(SegmentFiles.Cleaned, StringComparison.Ordinal))
            .ToList();
        var swaps = entries.Where(entry => entry.Name.EndsWith(SegmentFiles.Swap, StringComparison.Ordinal)).ToList();
        if (cleaned.Count + swaps.Count == 0)
            return false;

        // The swap was not committed from the first `.cleaned` file on.
        var firstCleaned = cleaned.Count == 0 ? long.MaxValue : cleaned.Min(entry => OffsetOf(entry.Name));
        var uncommittedSwaps = swaps.FindAll(entry => OffsetOf(entry.Name) >= firstCleaned);
        var committedSwaps = swaps.FindAll(entry => OffsetOf(entry.Name) < firstCleaned);

        // Delete the `.cleaned` files after the `.swap` files. Otherwise another crash could leave an incomplete set of
        // `.swap` files that looks complete.
        foreach (var entry in uncommittedSwaps.Concat(cleaned))
            context.Files.DeleteFile(Path.Combine(directory, entry.Name));

        ReplaceOriginals(context, directory, entries, committedSwaps);
        return true;
    }

    /// <summary>Deletes the segments that the `.swap` files replace, and gives those files their final names.</summary>
    private static void ReplaceOriginals(
        LogContext context,
        string directory,
        List<FileEntry> entries,
        List<FileEntry> swaps
    )
    {
        foreach (var swap in swaps)
        {
            var isLogFile = swap.Name.EndsWith(SegmentFiles.Log + SegmentFiles.Swap, StringComparison.Ordinal);
            if (isLogFile)
                RemoveOriginals(context, directory, entries, swap);
        }
        foreach (var entry in swaps)
        {
            var path = Path.Combine(directory, entry.Name);
            context.Files.Rename(path, path[..^SegmentFiles.Swap.Length]);
        }
    }

    /// <summary>
    /// Deletes the log and index files of the segments that a `.log.swap` file replaces. Its offset range is found by
    /// scanning its batch headers.
    /// </summary>
    private static void RemoveOriginals(LogContext context, string directory, List<FileEntry> entries, FileEntry swap)
    {
        var baseOffset = OffsetOf(swap.Name);
        var nextOffset = baseOffset;
        using (var file = context.Files.Open(Path.Combine(directory, swap.Name), OpenFor.Reading))
        {
            var scanner = new HeaderScanner(
                file,
                0,
                (int)Math.Min(int.MaxValue, swap.Length),
                stackalloc byte[HeaderScanner.BufferBytes]
            );
            while (scanner.Next())
                nextOffset = scanner.Header.NextOffset.Value;
        }

        foreach (var entry in entries)
        {
            if (!SegmentFiles.TryParse(entry.Name, out var offset, out var suffix))
                continue;

            // An empty swap file still replaces the segment with its base offset.
            var isReplaced = offset == baseOffset || (offset > baseOffset && offset < nextOffset);
            if (!isReplaced)
                continue;

            foreach (var (_, name) in SegmentFiles.Parts)
            {
                if (suffix.SequenceEqual(name))
                    context.Files.DeleteFile(Path.Combine(directory, entry.Name));
            }
        }
    }

    /// <summary>
    /// The base offset in a file name. An invalid name gives the maximum, so that such a `.swap` file is always
    /// discarded.
    /// </summary>
    private static long OffsetOf(string name) =>
        SegmentFiles.TryParse(name, out var offset, out _) ? offset : long.MaxValue;
}
