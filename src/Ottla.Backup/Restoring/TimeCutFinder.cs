using Ottla.Backup.Format;
using Ottla.Backup.Storage;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Wire;

namespace Ottla.Backup.Restoring;

/// <summary>
/// Finds where a point-in-time restore (`--until`) ends a partition: before its first record or transaction marker with
/// a later timestamp.
/// </summary>
internal sealed class TimeCutFinder(FileBuffer buffer, long untilMs, CancellationToken cancellation)
{
    /// <summary>
    /// Finds the cut: the offset of the first record whose timestamp is after `--until`. Returns null if there is no
    /// such record.
    /// </summary>
    /// <param name="start">The log start offset. Records below it are ignored.</param>
    /// <returns>
    /// The cut, and the number of later offsets that are left out although their timestamps are known to be in range.
    /// If offsets 0 to 2 have the timestamps 10, 30 and 15, and `--until` is 20, then the cut is at offset 1, and
    /// offset 2 is out of order.
    /// </returns>
    public async Task<(long End, long OutOfOrderCount)?> FindCut(List<StoredFile> files, long start)
    {
        foreach (var file in files.Where(file => file.File.MaxTimestamp > untilMs))
        {
            var contents = await buffer.Read([file], cancellation);

            // Convert message formats v0 and v1 to record batches.
            var batches = BatchEdits.ConvertLegacyMessages(contents[0]);
            if (FindCutInFile(batches.Span, start) is not { } cut)
                continue;
            var (end, outOfOrderCount) = cut;
            var laterFilesWithEarlierTimes = files
                .Select(other => other.File)
                .Where(other => other.Start > end && other.MaxTimestamp <= untilMs);
            return (end, outOfOrderCount + laterFilesWithEarlierTimes.Sum(other => other.End - other.Start));
        }

        return null;
    }

    /// <summary>
    /// Finds the cut in one file's batches, and counts the records after it whose timestamps are in range. Null if the
    /// file has no cut.
    /// </summary>
    private (long End, long OutOfOrderCount)? FindCutInFile(ReadOnlySpan<byte> batches, long start)
    {
        long? end = null;
        var outOfOrderCount = 0L;
        for (var reader = new BatchReader(batches); reader.Next(); )
        {
            if (end is null && reader.Header.MaxTimestamp <= untilMs)
                continue;
            foreach (var (offset, timestamp) in TimestampsOf(reader.Header, reader.Current, start))
            {
                if (timestamp > untilMs && offset >= start)
                    end ??= offset;
                else if (end is not null)
                    outOfOrderCount++;
            }
        }

        return end is null ? null : (end.Value, outOfOrderCount);
    }

    /// <summary>
    /// Lists a batch's records. A batch that cannot be decoded counts as one record with its maximum timestamp, so it
    /// is restored whole or not at all.
    /// </summary>
    private static List<(long Offset, long Timestamp)> TimestampsOf(
        in BatchHeader header,
        ReadOnlySpan<byte> batch,
        long start
    )
    {
        try
        {
            List<(long, long)> timestamps = [];
            using var records = BatchRecords.Open(batch);
            foreach (var record in records)
                timestamps.Add((record.Offset.Value, record.Timestamp));
            return timestamps;
        }
        catch (MalformedMessageException)
        {
            // The caller never cuts below the log start offset. If the log starts inside this batch, use that offset.
            var firstOffset = Math.Clamp(start, header.BaseOffset.Value, header.LastOffset.Value);
            return [(firstOffset, header.MaxTimestamp)];
        }
    }
}
