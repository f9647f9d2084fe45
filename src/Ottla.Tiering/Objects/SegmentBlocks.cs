using System.Buffers.Binary;
using Ottla.Log;
using Ottla.Log.Segments;
using Ottla.Log.Tiering;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Objects;

/// <summary>Where a batch ends within its block, and the offset after it.</summary>
internal readonly record struct BatchEnd(int EndPosition, long NextOffset);

/// <summary>A validated block.</summary>
/// <param name="Batches">At least one.</param>
/// <param name="HasTransactions">
/// Whether a batch is transactional, in which case a read_committed fetch also needs the aborted transactions.
/// </param>
/// <param name="IsFullyVerified">
/// False if the block has no checksum and its offsets are not contiguous. A batch's CRC does not cover its base offset,
/// so the caller must read the block again to tell a real gap from a corrupted read.
/// </param>
internal sealed record BlockContents(List<BatchEnd> Batches, bool HasTransactions, bool IsFullyVerified);

/// <summary>
/// Divides segments into blocks (runs of whole batches, the unit of reading and caching), and validates blocks. No
/// remote I/O.
/// </summary>
/// <remarks>
/// Ottla stores the list of a segment's blocks, each with a checksum, when it uploads the segment. For a segment that
/// Apache Kafka uploaded, the blocks are derived from the offset index and have no checksums, so
/// <see cref="Validate"/> must check their batches instead.
/// </remarks>
internal static class SegmentBlocks
{
    /// <summary>Divides a local segment into blocks with checksums, and validates its batches on the way.</summary>
    /// <exception cref="CorruptBatchException">
    /// A batch is damaged. Copying it would replace intact replicas with a damaged object.
    /// </exception>
    public static BlockRange[] SplitLocalSegment(ClosedSegment segment, CancellationToken cancellation)
    {
        var blocks = new List<BlockRange>();
        using var verifier = new VerifyingScanner(
            segment.File,
            segment.BaseOffset,
            new(segment.NextOffset, segment.Bytes),
            bufferBytes: 1 << 20
        );
        // The verifier moves this cursor to the next batch in each iteration.
        var batch = verifier.Batch;
        var nextOffset = segment.BaseOffset;
        while (verifier.NextUntilDamage())
        {
            cancellation.ThrowIfCancellationRequested();
            var offset = batch.Header.HidesFirstOffset ? nextOffset : batch.Header.BaseOffset.Value;
            nextOffset = batch.Header.NextOffset.Value;
            var startsNewBlock =
                blocks.Count == 0 || (long)blocks[^1].Length + batch.Bytes.Length > BlockRange.TargetBytes;
            if (startsNewBlock)
                blocks.Add(
                    new BlockRange(batch.Position, Length: 0, offset, Checksum: BlockRange.ChecksumSeed(offset))
                );
            var last = blocks[^1];
            blocks[^1] = last with
            {
                Length = last.Length + batch.Bytes.Length,
                Checksum = Crc32C.Append(last.Checksum!.Value, batch.Bytes),
            };
        }

        // In a segment that may have offset gaps, the last batch can end before the next segment's base offset.
        var hasExpectedEndOffset = segment.MayHaveGaps || verifier.NextOffset == segment.NextOffset;
        if (verifier.IsAtEnd && hasExpectedEndOffset)
            return [.. blocks];
        // The scan has stopped early or at the wrong offset. Have the background scrubber verify the segment, unless
        // its damage is already known.
        if (segment.Segment.DamagedRanges.Length == 0)
            segment.Segment.RequestScrub();
        throw new CorruptBatchException(segment.Path, verifier.Position, verifier.Problem);
    }

    /// <summary>
    /// Divides a segment that Apache Kafka copied, and that therefore has no block list, at entries of its offset
    /// index.
    /// </summary>
    public static BlockRange[] SplitByOffsetIndex(RemoteSegment segment, ReadOnlySpan<byte> index)
    {
        var blocks = new List<BlockRange>();
        (int Position, long Offset) blockStart = (0, segment.BaseOffset);
        var previousEntry = blockStart;
        for (; index.Length >= OffsetIndex.EntryBytes; index = index[OffsetIndex.EntryBytes..])
        {
            // An entry has a 4-byte relative offset and a 4-byte position.
            var offset = segment.BaseOffset + BinaryPrimitives.ReadInt32BigEndian(index);
            var position = BinaryPrimitives.ReadInt32BigEndian(index[4..]);

            // An entry for the first batch, or the unused end of a preallocated index.
            if (position == 0)
                continue;
            var isValidEntry =
                position > previousEntry.Position
                && position < segment.Bytes
                && offset > previousEntry.Offset
                && offset < segment.NextOffset;
            if (!isValidEntry)
                throw new RemoteStorageException($"the offset index of segment {segment} is invalid");
            EndBlockIfTooLarge(position);
            previousEntry = (position, offset);
        }

        EndBlockIfTooLarge(segment.Bytes);
        if (segment.Bytes > 0)
            AddBlockUpTo(segment.Bytes);
        return [.. blocks];

        // Ends the current block at the previous index entry, if extending it to this position would make it too large.
        void EndBlockIfTooLarge(int end)
        {
            if (end - blockStart.Position <= BlockRange.TargetBytes || previousEntry == blockStart)
                return;
            AddBlockUpTo(previousEntry.Position);
            blockStart = previousEntry;
        }

        void AddBlockUpTo(int end) =>
            blocks.Add(
                new BlockRange(blockStart.Position, end - blockStart.Position, blockStart.Offset, Checksum: null)
            );
    }

    /// <summary>
    /// Validates a block that was read from the store, and lists its batches. Without a block checksum, it checks each
    /// batch's CRC, offsets and leader epoch instead.
    /// </summary>
    /// <exception cref="RemoteStorageException">The bytes are not those of this block.</exception>
    public static BlockContents Validate(RemoteSegment segment, BlockRange range, ReadOnlySpan<byte> bytes)
    {
        var hasChecksum = range.Checksum is not null;
        if (bytes.Length != range.Length)
            throw Invalid("the object is too short");
        if (hasChecksum && Crc32C.Append(BlockRange.ChecksumSeed(range.Offset), bytes) != range.Checksum)
            throw Invalid("the checksum does not match");

        var batches = new List<BatchEnd>();
        var nextOffset = segment.BaseOffset;
        var hasTransactions = false;
        var hasGaps = false;
        var isFirstBlock = range.Position == 0;

        // In a block that was derived from the offset index, range.Offset comes from an index entry, and is the last
        // offset of one of the block's batches. The first block has no entry.
        var matchesIndexEntry = isFirstBlock;
        var reader = new BatchReader(bytes, checkCrc: !hasChecksum);
        while (reader.Next())
        {
            var header = reader.Header;
            if (!hasChecksum && !HasValidOffsetsAndEpoch(segment, header, nextOffset))
                throw Invalid("a batch has the wrong offset or leader epoch");

            // The expected offset is unknown only for the first batch of a block in the middle of the segment.
            var isExpectedOffsetKnown = batches.Count > 0 || isFirstBlock;
            if (isExpectedOffsetKnown && header.BaseOffset.Value != nextOffset)
                hasGaps = true;
            if (header.LastOffset.Value == range.Offset)
                matchesIndexEntry = true;
            if (header.IsTransactional)
                hasTransactions = true;

            nextOffset = header.NextOffset.Value;
            batches.Add(new BatchEnd(reader.Position, nextOffset));
        }

        if (reader.End == BatchesEnd.WrongCrc)
            throw Invalid("a batch has the wrong checksum");
        if (reader.End != BatchesEnd.Whole)
            throw Invalid("a batch is malformed");
        if (!hasChecksum && !matchesIndexEntry)
            throw Invalid("the batches do not match the offset index");

        var isLastBlock = range.Position + range.Length == segment.Bytes;
        if (isLastBlock && nextOffset != segment.NextOffset)
            hasGaps = true;

        return new BlockContents(batches, hasTransactions, IsFullyVerified: hasChecksum || !hasGaps);

        RemoteStorageException Invalid(string why) =>
            new($"the store returned wrong bytes for segment {segment} from position {range.Position} on: {why}");
    }

    /// <summary>Checks the fields that a batch's own checksum does not cover.</summary>
    private static bool HasValidOffsetsAndEpoch(RemoteSegment segment, in BatchHeader batch, long earliest)
    {
        var epoch = EpochHistory.FindEpochAt(segment.Epochs, batch.LastOffset.Value).Epoch;
        var hasValidOffsets =
            batch.BaseOffset.Value >= earliest
            && batch.BaseOffset.Value < segment.NextOffset
            && batch.NextOffset.Value <= segment.NextOffset;
        if (!hasValidOffsets)
            return false;
        var canCheckEpoch = epoch != LeaderEpoch.None && batch.Magic >= BatchHeader.MagicLatest;
        return !canCheckEpoch || batch.PartitionLeaderEpoch == epoch;
    }
}
