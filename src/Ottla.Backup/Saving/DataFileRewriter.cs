using System.Buffers;
using Ottla.Backup.Format;
using Ottla.Backup.Storage;
using Ottla.Log.Importing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Backup.Saving;

/// <summary>
/// Removes the records below the log start offset from a backup's files, and merges small files. Not thread-safe.
/// </summary>
/// <remarks>It only adds files. Older backups keep theirs until they are pruned.</remarks>
internal sealed class DataFileRewriter(
    BackupStore store,
    Random random,
    List<Note> notes,
    CancellationToken cancellation
)
{
    private const int SmallFileBytes = 1 << 20;

    /// <summary>Fewer consecutive small files than this are merged only if they fill the read buffer.</summary>
    private const int MergedFilesMin = 32;

    /// <summary>
    /// Small files are merged only once their total is this many times the size of the first, which may itself be the
    /// result of a merge. So each byte is rewritten only a few times.
    /// </summary>
    private const int GrowthFactor = 16;

    private readonly FileBuffer _buffer = new(store);

    public async Task<SavedTopic> TrimAndMerge(SavedTopic topic)
    {
        List<SavedPartition> partitions = [];
        foreach (var (index, partition) in topic.Partitions.Index())
        {
            List<DataFile> files = [];
            foreach (var group in GroupForMerging([.. topic.FilesOf(index)]))
                files.AddRange(await Rewrite(group, partition.Start));
            partitions.Add(partition with { Files = files });
        }

        return topic with
        {
            Partitions = partitions,
        };
    }

    /// <summary>Divides a partition's files into groups of neighbors that each become one file.</summary>
    private static IEnumerable<List<StoredFile>> GroupForMerging(List<StoredFile> files)
    {
        for (var groupStart = 0; groupStart < files.Count; )
        {
            var groupSize = CountFilesToMerge(files, groupStart);
            yield return files.GetRange(groupStart, groupSize);
            groupStart += groupSize;
        }
    }

    /// <summary>Returns how many files from this index on become one file, or 1 if merging is not worthwhile.</summary>
    private static int CountFilesToMerge(List<StoredFile> files, int first)
    {
        var count = 0;
        var totalBytes = 0L;
        while (first + count < files.Count && files[first + count].File.Bytes < SmallFileBytes)
        {
            totalBytes += files[first + count].File.Bytes;
            count++;

            var isReadBufferFull = totalBytes + SmallFileBytes > FileBuffer.TargetReadBytes;
            if (isReadBufferFull)
                return count;
        }

        var hasGrownEnough = totalBytes >= (long)files[first].File.Bytes * GrowthFactor;
        return count >= MergedFilesMin && hasGrownEnough ? count : 1;
    }

    /// <summary>Appends the batches without their records below <paramref name="start"/>.</summary>
    private static void AppendFrom(Offset start, ReadOnlySpan<byte> batches, ArrayBufferWriter<byte> target)
    {
        for (var reader = new BatchReader(batches); reader.Next(); )
        {
            var header = reader.Header;
            if (header.BaseOffset >= start)
            {
                target.Write(reader.Current);
                continue;
            }

            if (header.NextOffset <= start)
                continue;

            // The start offset is inside this batch. Slice returns null if the batch has no record from there on.
            var slicedBatch = ImportBatches.Slice(reader.Current, start, header.NextOffset) ?? [];
            target.Write(slicedBatch);

            // Compaction may have removed the batch's last records. The file must still end at the same offset, so an
            // empty batch fills the gap.
            var slicedEndOffset = BatchHeader.TryRead(slicedBatch, out var sliced) ? sliced.NextOffset : start;
            if (slicedEndOffset == header.NextOffset)
                continue;
            var gap = ImportBatches.CreateGapBatch(
                (int)(header.NextOffset - slicedEndOffset),
                header.PartitionLeaderEpoch
            );
            BatchHeader.SetBaseOffset(gap, slicedEndOffset);
            target.Write(gap);
        }
    }

    /// <summary>
    /// Stores the group as one new file that has no records below the log start offset. Returns the old files if that
    /// is unnecessary or they cannot be read.
    /// </summary>
    private async Task<IEnumerable<DataFile>> Rewrite(List<StoredFile> group, long logStartOffset)
    {
        var oldFiles = group.ConvertAll(stored => stored.File);
        if (oldFiles.Count == 1 && oldFiles[0].Start >= logStartOffset)
            return oldFiles;
        var bytes = new ArrayBufferWriter<byte>(oldFiles.Sum(file => file.Bytes));
        long start;
        try
        {
            var contents = await _buffer.Read(group, cancellation);
            start = FirstOffsetToKeep(group[0], contents[0].Span, logStartOffset);
            // The log starts inside the file's first batch, and that batch cannot be cut, so nothing would change.
            if (oldFiles.Count == 1 && oldFiles[0].Start == start)
                return oldFiles;
            foreach (var content in contents)
                AppendFrom(new Offset(start), content.Span, bytes);
        }
        catch (BackupException damaged) when (damaged.IsDamagedData)
        {
            notes.Add(
                new Note(
                    Note.Incomplete,
                    $"{damaged.Message} Delete it, so that the next run copies the partition again."
                )
            );
            return oldFiles;
        }
        catch (Exception unreadable) when (unreadable is BackupException or MalformedMessageException)
        {
            notes.Add(
                new Note(
                    Note.Changed,
                    $"{group[0]} was neither merged nor freed of deleted records: {unreadable.Message}"
                )
            );
            return oldFiles;
        }

        // The random 48-bit tag makes the file's name unique.
        var file = new DataFile(
            Start: start,
            End: oldFiles[^1].End,
            Tag: random.NextInt64(1L << 48),
            Bytes: bytes.WrittenCount,
            Crc32c: Crc32C.Compute(bytes.WrittenSpan),
            MaxTimestamp: oldFiles.Max(one => one.MaxTimestamp)
        );
        var merged = group[0] with { File = file };
        Invariant.That(merged.WhyDamaged(bytes.WrittenSpan) is null);
        await store.Put(merged.Key, bytes.WrittenMemory, cancellation);
        return [file];
    }

    /// <summary>Returns the first offset that a file keeps, and adds a note if deleted records must stay.</summary>
    private long FirstOffsetToKeep(StoredFile stored, ReadOnlySpan<byte> batches, long logStartOffset)
    {
        var start = ImportBatches.FirstOffsetToCopy(batches, new(logStartOffset)).Value;
        if (start < logStartOffset)
        {
            var message =
                $"{stored.Partition}: the log starts inside the batch at offset {start}, which cannot be cut. "
                + $"The backup keeps that whole batch, including its deleted records below offset {logStartOffset}.";
            notes.Add(new Note(Note.Changed, message));
        }

        return Math.Max(stored.File.Start, start);
    }
}
