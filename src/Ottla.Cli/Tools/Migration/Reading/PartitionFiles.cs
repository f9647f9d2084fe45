using Ottla.Log.Handles;
using Ottla.Log.Producers;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Runtime.Files;

namespace Ottla.Cli.Tools.Migration.Reading;

/// <summary>A segment or a producer snapshot, with the offset in its name.</summary>
internal sealed record OffsetFile(long Offset, string Path, long Length);

/// <summary>The files of one partition of a node that may be running. Every read may throw IOException.</summary>
/// <param name="Segments">The segments that are not empty, the oldest first.</param>
internal sealed record PartitionFiles(IFileSystem Files, List<OffsetFile> Segments, OffsetFile? LatestSnapshot)
{
    public static PartitionFiles List(IFileSystem files, string directory)
    {
        List<OffsetFile> segments = [];
        OffsetFile? snapshot = null;
        foreach (var entry in files.List(directory))
        {
            if (entry.Length == 0 || !SegmentFiles.TryParse(entry.Name, out var offset, out var suffix))
                continue;
            if (suffix is SegmentFiles.Log)
                segments.Add(new OffsetFile(offset, Path.Combine(directory, entry.Name), entry.Length));
            else if (suffix is SegmentFiles.ProducerSnapshot && offset > (snapshot?.Offset ?? -1))
                snapshot = new OffsetFile(offset, Path.Combine(directory, entry.Name), entry.Length);
        }

        segments.Sort((a, b) => a.Offset.CompareTo(b.Offset));
        return new PartitionFiles(files, segments, snapshot);
    }

    /// <summary>Whether the oldest or the newest segment begins with message format 0 or 1.</summary>
    public bool HasOldFormat() =>
        Segments.Count > 0
        && (BeginsWithOldFormat(Segments[0]) || (Segments.Count > 1 && BeginsWithOldFormat(Segments[^1])));

    /// <summary>Counts the producers in the latest snapshot and in the batches after it.</summary>
    /// <param name="expiredBeforeMs">Producers whose last record is older have expired.</param>
    /// <param name="bytesMax">How much of the log to read at most.</param>
    /// <returns>The count, and whether batches were left unread, so that there may be more producers.</returns>
    public (int Count, bool IsPartial) CountProducers(long expiredBeforeMs, int bytesMax)
    {
        HashSet<long> producerIds = [];
        if (LatestSnapshot is not null)
        {
            var bytes = Files.ReadAll(LatestSnapshot.Path, ProducerSnapshot.FileBytesMax);
            var entries = ProducerSnapshot.Parse(bytes, out _) ?? [];
            var current = entries.Where(entry => entry.LastTimestamp >= expiredBeforeMs);
            producerIds.UnionWith(current.Select(entry => entry.ProducerId));
        }

        // A broker writes a snapshot whenever it rolls a segment, so only the newest segment can have other producers.
        if (Segments is not [.., var newest])
            return (producerIds.Count, IsPartial: false);

        using var file = Files.Open(newest.Path, OpenFor.Reading);
        using var batches = new BatchScanner(file, 0, (int)Math.Min(newest.Length, bytesMax));
        while (batches.Next())
        {
            var header = batches.Header;
            if (header.ProducerId.Value >= 0 && header.MaxTimestamp >= expiredBeforeMs)
                producerIds.Add(header.ProducerId.Value);
        }

        return (producerIds.Count, IsPartial: newest.Length > bytesMax);
    }

    private bool BeginsWithOldFormat(OffsetFile segment)
    {
        using var file = Files.Open(segment.Path, OpenFor.Reading);
        Span<byte> start = stackalloc byte[BatchHeader.Size];
        var length = file.ReadFully(0, start);
        return IsOldFormat(start[..length]);
    }

    /// <summary>Whether the bytes begin with a message in format 0 or 1. A preallocated file's zeros do not.</summary>
    public static bool IsOldFormat(ReadOnlySpan<byte> batch) =>
        BatchHeader.TryRead(batch, out _) && batch[BatchHeader.MagicPosition] < BatchHeader.MagicLatest;
}
