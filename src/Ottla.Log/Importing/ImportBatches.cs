using System.Buffers.Binary;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Log.Importing;

/// <summary>
/// Adapts batches that a mirror or a restore imports from another cluster (the source). The results are ordinary
/// batches that Apache Kafka can read.
/// </summary>
/// <remarks>
/// To avoid collisions with local producers, producer IDs are moved to a range that no controller allocates. No
/// producer can use those IDs, so their sequence numbers have no purpose. The base sequence field therefore holds the
/// source's leader epoch, which a mirror needs to detect truncation at the source. That epoch is thereby replicated and
/// truncated together with its batch.
/// </remarks>
public static class ImportBatches
{
    /// <summary>
    /// The start of the ID range for imported producers. A controller that allocates 100,000 IDs a second reaches this
    /// after 89 years.
    /// </summary>
    public const long FirstProducerId = 1L << 48;

    /// <summary>
    /// Moves a source's producer ID into the import range by adding the range's start. This also applies to an ID that
    /// the source had itself imported, which thereby stays distinct from the source's own IDs. If the sum would
    /// overflow, the ID is lowered instead.
    /// </summary>
    public static long MapProducerId(long id) =>
        id <= long.MaxValue - FirstProducerId ? id + FirstProducerId : id - (long.MaxValue / 2);

    /// <summary>Rewrites the header of a source's batch in place.</summary>
    public static void RewriteHeader(Span<byte> batch, in BatchHeader header)
    {
        if (header.HasProducerId)
            BinaryPrimitives.WriteInt64BigEndian(
                batch[BatchHeader.ProducerIdPosition..],
                MapProducerId(header.ProducerId.Value)
            );
        SetSourceEpoch(batch, header.PartitionLeaderEpoch);
    }

    /// <summary>
    /// The leader epoch that a stored batch had at the source; none if it is unknown. The base sequence field holds
    /// that epoch plus one.
    /// </summary>
    public static LeaderEpoch SourceEpochOf(in BatchHeader stored) => new(Math.Max(stored.BaseSequence, 0) - 1);

    /// <summary>
    /// Creates a batch without records that fills an offset gap of the source, such as compaction leaves, so that later
    /// records keep their offsets.
    /// </summary>
    public static byte[] CreateGapBatch(int offsetCount, LeaderEpoch sourceEpoch) =>
        CreateEmptyBatch(offsetCount, GapHeader.BaseTimestamp, sourceEpoch);

    /// <summary>Creates a batch of one offset, in the form that compaction leaves when it removes the record.</summary>
    public static byte[] CreateEmptiedBatch(Offset offset, LeaderEpoch sourceEpoch)
    {
        var batch = CreateEmptyBatch(offsetCount: 1, BatchHeader.NoTimestamp, sourceEpoch);
        BatchHeader.SetBaseOffset(batch, offset);
        return batch;
    }

    internal static byte[] CreateEmptyBatch(int offsetCount, long baseTimestamp, LeaderEpoch sourceEpoch)
    {
        Invariant.That(offsetCount > 0);
        var batch = new byte[BatchHeader.Size];
        BinaryPrimitives.WriteInt32BigEndian(
            batch.AsSpan(BatchHeader.LengthPosition),
            BatchHeader.Size - BatchHeader.OverheadBytes
        );
        batch[BatchHeader.MagicPosition] = BatchHeader.MagicLatest;
        BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(BatchHeader.LastOffsetDeltaPosition), offsetCount - 1);
        BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(BatchHeader.BaseTimestampPosition), baseTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(BatchHeader.MaxTimestampPosition), BatchHeader.NoTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(BatchHeader.ProducerIdPosition), ProducerId.None.Value);
        BinaryPrimitives.WriteInt16BigEndian(batch.AsSpan(BatchHeader.ProducerEpochPosition), BatchHeader.None);
        SetSourceEpoch(batch, sourceEpoch);
        return batch;
    }

    /// <summary>
    /// Builds a batch of the records from <paramref name="from"/> up to, but not including, <paramref name="upTo"/>.
    /// Null if there are none.
    /// </summary>
    /// <exception cref="MalformedMessageException">
    /// The batch cannot be cut, because its records are invalid or decompress to more than the limit.
    /// </exception>
    public static byte[]? Slice(ReadOnlySpan<byte> batch, Offset from, Offset upTo)
    {
        if (upTo <= from)
            return null;
        using var records = BatchRecords.Open(batch);
        var header = records.Header;
        using var builder = new BatchBuilder(
            new BatchOptions
            {
                BaseOffset = Offset.Max(from, header.BaseOffset),
                PartitionLeaderEpoch = header.PartitionLeaderEpoch,
                Compression = header.Compression,
                LogAppendTimeMs = header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : null,
                ProducerId = header.ProducerId,
                ProducerEpoch = header.ProducerEpoch,
                BaseSequence = header.BaseSequence,
                IsTransactional = header.IsTransactional,
                IsControl = header.IsControl,
            }
        );
        var minNextOffset = header.BaseOffset;
        foreach (var record in records)
        {
            if (record.Offset < minNextOffset || record.Offset > header.LastOffset)
                throw new MalformedMessageException(
                    $"the batch at offset {header.BaseOffset} has a record with an invalid offset"
                );
            minNextOffset = record.Offset + 1;
            if (record.Offset >= from && record.Offset < upTo)
                builder.Append(record);
        }

        if (builder.RecordCount == 0)
            return null;
        if (!builder.TryBuild(out var built))
            throw new MalformedMessageException($"the batch at offset {header.BaseOffset} cannot be compressed again");
        return built.ToArray();
    }

    /// <summary>
    /// Returns the offset at which a copy of these batches must begin so that it has every record from the log start
    /// offset on. That is the log start offset itself, unless it lies inside a batch that cannot be cut. Such a batch
    /// is copied whole, as the source has it. For example, if the log starts at 15 and the batch 10-19 cannot be
    /// decompressed, the result is 10.
    /// </summary>
    public static Offset FirstOffsetToCopy(ReadOnlySpan<byte> batches, Offset logStart)
    {
        var reader = new BatchReader(batches);
        while (reader.Next() && reader.Header.BaseOffset < logStart)
        {
            var header = reader.Header;
            var containsLogStart = header.NextOffset > logStart;
            if (containsLogStart && !CanSlice(reader.Current, logStart, header.NextOffset))
                return header.BaseOffset;
        }

        return logStart;
    }

    private static bool CanSlice(ReadOnlySpan<byte> batch, Offset from, Offset upTo)
    {
        try
        {
            _ = Slice(batch, from, upTo);
            return true;
        }
        catch (MalformedMessageException)
        {
            return false;
        }
    }

    /// <summary>
    /// Stores the source's leader epoch in the base sequence field, and updates the CRC. The stored value is the epoch
    /// plus one, because an unknown epoch is -1, and Kafka's cleaner refuses a producer's batch with a negative
    /// sequence.
    /// </summary>
    private static void SetSourceEpoch(Span<byte> batch, LeaderEpoch epoch)
    {
        BinaryPrimitives.WriteInt32BigEndian(
            batch[BatchHeader.BaseSequencePosition..],
            Math.Clamp(epoch.Value, -1, int.MaxValue - 1) + 1
        );
        BatchHeader.SetCrc(batch);
    }
}
