using System.Buffers;
using Ottla.Log.Importing;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Scrubbing;

/// <summary>
/// Collects replacements for one damaged (corrupt or missing) range of a local segment from other replicas (donors),
/// and decides whether they are exactly the batches that were lost.
/// </summary>
/// <remarks>
/// Without compaction, all replicas have the same batches. Replicas compact independently, though, so a donor may lack
/// a tombstone or marker that local records still need, or may have a record whose tombstone is already gone here.
/// Either could bring deleted or aborted records back, which is why equality must be proven.
/// <para>
/// The range has the offsets <c>From</c> up to the exclusive <c>To</c>, and takes <c>Bytes</c> bytes from
/// <c>Position</c> in the local file. The log's <c>HasOffsetGaps</c> means that it is known to have been compacted, and
/// <c>MayHaveOffsetGaps</c> is also true if its cleanup policy merely allows that. A filler batch
/// (<see cref="GapBatch"/>) has no records, and stands in for lost offsets.
/// </para>
/// </remarks>
/// <param name="damagedFile">
/// The local segment file. Batch headers that survive in the damaged range are compared with the donor's. Null if the
/// caller accepts a copy without proof of equality.
/// </param>
internal sealed class RangeCopy(LogState log, DamagedRange range, IStorageFile? damagedFile, long logStart)
{
    /// <summary>
    /// Whether the donor's batches so far show no sign of compaction: no missing offsets, and no removed records.
    /// </summary>
    private bool _isCopyUncompacted = true;

    /// <summary>
    /// Whether every copied batch had the same base offset and CRC as the header at its place in the damaged file.
    /// </summary>
    private bool _matchesLocalHeaders = true;

    /// <summary>The offset after the last batch or gap that was processed; -1 before the first.</summary>
    private long _processedEndOffset = -1;

    public DamagedRange Range => range;

    /// <summary>The offset to fetch next. Records below the log start are not copied.</summary>
    public long NextOffset => Math.Max(_processedEndOffset, Math.Max(range.From, logStart));

    /// <summary>The size of the batches that were copied so far.</summary>
    public long CopiedBytes { get; private set; }

    /// <summary>
    /// Whether empty filler batches replace some offsets, because no replica has their records. The copy's size and
    /// checksum then cannot match the original's.
    /// </summary>
    public bool HasFillerBatches { get; private set; }

    /// <summary>
    /// Whether the copy has all offsets of the range, or as many bytes. In a compacted log, the last offsets of the
    /// range may have no batch.
    /// </summary>
    public bool IsComplete => NextOffset >= range.To || (CanCompareSizes && CopiedBytes >= range.Bytes);

    /// <summary>
    /// Whether the copy is known to equal the lost batches, because it matches their surviving headers or compaction
    /// can be ruled out.
    /// </summary>
    public bool IsProvenEqual
    {
        get
        {
            // The range is below the log start offset, so there is nothing to copy.
            if (range.To <= logStart)
                return true;
            // Without compaction on either side, the donor has the same batches as this log had.
            var wasNeverCompacted = _isCopyUncompacted && !log.Integrity.HasOffsetGaps;
            if (!CanCompareSizes)
                return wasNeverCompacted;

            // A larger copy suggests that local compaction had removed records that the donor still has.
            if (CopiedBytes > range.Bytes)
                return false;

            var coversAllOffsets = NextOffset == range.To;
            if (CopiedBytes == range.Bytes)
            {
                var hasEveryRecord = _isCopyUncompacted && coversAllOffsets;
                return _matchesLocalHeaders || hasEveryRecord;
            }

            // A smaller copy can be right, because the damage may have added bytes to the local file.
            return coversAllOffsets && (_matchesLocalHeaders || wasNeverCompacted);
        }
    }

    /// <summary>
    /// Whether the copy should have the byte size of the damaged range. That is not so if the range's size is unknown
    /// (0), if its first records are below the log start offset and are not copied, or if the copy has filler batches.
    /// </summary>
    private bool CanCompareSizes =>
        damagedFile is not null && range.Bytes > 0 && range.From >= logStart && !HasFillerBatches;

    /// <summary>Appends the batches that continue the range, up to the first invalid one.</summary>
    public void AppendFromDonor(DonorRecords records, IBufferWriter<byte> output)
    {
        var reader = new BatchReader(records.Bytes.Span, checkCrc: true);
        while (!IsComplete && reader.Next())
        {
            // Only batches that fit this log's leader epochs are copied.
            var header = reader.Header;
            if (!records.MatchesLocalHistory(log, header))
                return;

            var batch = reader.Current;
            // An empty filler batch may reach beyond the range, and is cut to fit.
            if (GapBatch.Clip(header, NextOffset, range.To) is { } clipped)
            {
                batch = clipped;
                var hasHeader = BatchHeader.TryRead(batch, out header);
                Invariant.That(hasHeader);
            }

            if (!ContinuesCopy(header))
                return;

            AppendBatch(header, batch, output);
        }
    }

    /// <summary>Notes that the caller has filled the offsets up to this one.</summary>
    public void RecordFillerUpTo(long to, int fillerBytes)
    {
        Invariant.That(to > NextOffset && to <= range.To);
        _processedEndOffset = to;
        CopiedBytes += fillerBytes;
        HasFillerBatches = true;
    }

    private void AppendBatch(in BatchHeader header, ReadOnlySpan<byte> batch, IBufferWriter<byte> output)
    {
        var wasCompactedByDonor = VerifyingScanner.HasRecordsRemovedByCompaction(header) || SkipsOffsets(header);
        if (wasCompactedByDonor)
            _isCopyUncompacted = false;
        _processedEndOffset = header.NextOffset.Value;
        var localHeader = ReadLocalHeader();
        var wasCompactedLocally = WasRemovedByLocalCompaction(header, localHeader);

        // A batch beyond the range shows that the donor's compaction has removed the rest of the range.
        var isBeyondRange = header.BaseOffset.Value >= range.To;
        if (wasCompactedLocally || isBeyondRange)
        {
            _isCopyUncompacted = false;
            return;
        }

        var matchesLocalHeader = localHeader?.BaseOffset == header.BaseOffset && localHeader?.Crc == header.Crc;
        if (!matchesLocalHeader)
            _matchesLocalHeaders = false;
        // The donor has a filler batch where this log had something else, so the donor has lost those records too.
        var isFillerBatch = GapHeader.Matches(header);
        if (isFillerBatch && !_matchesLocalHeaders)
            HasFillerBatches = true;
        output.Write(batch);
        CopiedBytes += header.SizeInBytes;
    }

    /// <summary>
    /// Whether local compaction had removed the donor's batch, so that it must not be copied. That is the case if the
    /// local header at its place belongs to a later batch of the range.
    /// </summary>
    private bool WasRemovedByLocalCompaction(in BatchHeader donorHeader, BatchHeader? localHeader)
    {
        if (!log.Integrity.MayHaveOffsetGaps || localHeader is not { } local)
            return false;
        return local.BaseOffset > donorHeader.LastOffset && local.LastOffset.Value < range.To;
    }

    /// <summary>
    /// Whether the donor has skipped offsets before this batch. A legacy message has only its last offset, so it cannot
    /// show that.
    /// </summary>
    private bool SkipsOffsets(in BatchHeader header) =>
        header.Magic == BatchHeader.MagicLatest && header.BaseOffset.Value > NextOffset;

    /// <summary>
    /// Whether the batch comes next. Unless the log may be compacted, it must also leave no gap and end within the
    /// range.
    /// </summary>
    private bool ContinuesCopy(in BatchHeader header)
    {
        var overlapsCopied = _processedEndOffset >= 0 && header.BaseOffset.Value < _processedEndOffset;
        if (header.LastOffset.Value < NextOffset || overlapsCopied)
            return false;
        if (log.Integrity.MayHaveOffsetGaps)
            return true;
        return !SkipsOffsets(header) && header.LastOffset.Value < range.To;
    }

    /// <summary>
    /// Reads the header at the copy's current position in the damaged file; null if it is unreadable or the positions
    /// no longer correspond.
    /// </summary>
    private BatchHeader? ReadLocalHeader()
    {
        if (!CanCompareSizes || !_matchesLocalHeaders)
            return null;
        Span<byte> bytes = stackalloc byte[BatchHeader.Size];
        var read = damagedFile!.ReadFully(range.Position + CopiedBytes, bytes);
        return BatchHeader.TryRead(bytes[..read], out var header) ? header : null;
    }
}
