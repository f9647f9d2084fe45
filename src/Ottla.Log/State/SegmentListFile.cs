using System.Buffers.Binary;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.State;

/// <summary>
/// A closed segment's entry in the segment list: its offsets and sizes when it was flushed, a checksum over its batch
/// headers (the digest), and its ranges that are known to be corrupt or missing.
/// </summary>
internal sealed record ListedSegment(long BaseOffset, SegmentEnd End, int TransactionIndexBytes)
{
    public SegmentDigest Digest { get; init; }

    public DamagedRange[] Damage { get; init; } = [];

    public IndexChecksums Indexes { get; init; }
}

/// <summary>Describes where damage may have removed aborted transactions from the transaction indexes.</summary>
/// <remarks>
/// <para>
/// It holds two ranges that share an end. The indexes from <c>FirstSegmentBaseOffset</c> up to <c>To</c> must be
/// rebuilt. Until then, read_committed fetches from <c>From</c> up to <c>To</c> are refused.
/// </para>
/// <para>
/// For example, the segment with offsets 100-199 loses its index, and a transaction that began at 90 was still open at
/// 100. Its abort may have been in that index, so the values are 90, 100 and 200.
/// </para>
/// </remarks>
/// <param name="From">
/// The first offset of the earliest transaction that may have ended in the affected segments.
/// </param>
/// <param name="FirstSegmentBaseOffset">The base offset of the first segment whose index may be incomplete.</param>
/// <param name="To">
/// The exclusive end of both ranges. It is <see cref="long.MaxValue"/> if the producer state is incomplete too, which
/// affects all later indexes.
/// </param>
internal sealed record UnindexedAbortRange(long From, long FirstSegmentBaseOffset, long To);

/// <summary>
/// The file `ottla-segments` in a partition's directory. It lists the flushed, closed segments, so that startup can
/// detect a segment that was deleted or shortened. `HasGaps` records that compaction has left legitimate gaps in the
/// offsets. The format is little-endian numbers, followed by their CRC-32C.
/// </summary>
/// <remarks>
/// The checksums of all indexes follow the last segment. Ottla 0.5.0 does not write them, and ignores them.
/// It reads <see cref="DamageKind.DeletedByRetention"/> as missing records.
/// </remarks>
internal sealed record SegmentListFile(
    bool HasGaps,
    UnindexedAbortRange? UnindexedAbortRange,
    IReadOnlyList<ListedSegment> Segments
)
{
    public const string Name = "ottla-segments";

    /// <summary>The size limit for reading the file. It is enough for a million segments.</summary>
    public const int BytesMax = 64 << 20;

    private const byte Version = 1;

    public static SegmentListFile Empty { get; } = new(HasGaps: false, UnindexedAbortRange: null, Segments: []);

    /// <summary>Null if the file is damaged or of another version.</summary>
    public static SegmentListFile? Parse(byte[] bytes)
    {
        if (bytes.Length <= sizeof(uint) || bytes[0] != Version)
            return null;
        if (Crc32C.Compute(bytes.AsSpan(..^sizeof(uint))) != ReadStoredChecksum(bytes))
            return null;
        // Start after the version byte.
        using var reader = new BinaryReader(new MemoryStream(bytes, 1, bytes.Length - 1 - sizeof(uint)));
        var hasGaps = reader.ReadBoolean();
        var unindexedRange = reader.ReadBoolean()
            ? new UnindexedAbortRange(
                From: reader.ReadInt64(),
                FirstSegmentBaseOffset: reader.ReadInt64(),
                To: reader.ReadInt64()
            )
            : null;
        var segments = new ListedSegment[reader.ReadInt32()];
        for (var i = 0; i < segments.Length; i++)
            segments[i] = ReadSegment(reader);
        for (var i = 0; reader.BaseStream.Position < reader.BaseStream.Length && i < segments.Length; i++)
            segments[i] = segments[i] with
            {
                Indexes = new(ReadChecksum(reader), ReadChecksum(reader), ReadChecksum(reader)),
            };
        return new(hasGaps, unindexedRange, segments);
    }

    public static uint ReadStoredChecksum(byte[] file) =>
        BinaryPrimitives.ReadUInt32LittleEndian(file.AsSpan(^sizeof(uint)));

    public byte[] Format()
    {
        var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Version);
        writer.Write(HasGaps);
        writer.Write(UnindexedAbortRange is not null);
        if (UnindexedAbortRange is { } unindexedRange)
        {
            writer.Write(unindexedRange.From);
            writer.Write(unindexedRange.FirstSegmentBaseOffset);
            writer.Write(unindexedRange.To);
        }

        writer.Write(Segments.Count);
        foreach (var segment in Segments)
            WriteSegment(writer, segment);
        foreach (var indexes in Segments.Select(segment => segment.Indexes))
        {
            WriteChecksum(writer, indexes.Offsets);
            WriteChecksum(writer, indexes.Times);
            WriteChecksum(writer, indexes.Transactions);
        }

        writer.Write(Crc32C.Compute(bytes.GetBuffer().AsSpan(0, (int)bytes.Length)));
        return bytes.ToArray();
    }

    private static FileChecksum? ReadChecksum(BinaryReader reader) =>
        reader.ReadBoolean() ? new FileChecksum(Bytes: reader.ReadInt32(), Crc: reader.ReadUInt32()) : null;

    private static void WriteChecksum(BinaryWriter writer, FileChecksum? checksum)
    {
        writer.Write(checksum is not null);
        if (checksum is not { } known)
            return;
        writer.Write(known.Bytes);
        writer.Write(known.Crc);
    }

    private static ListedSegment ReadSegment(BinaryReader reader)
    {
        var baseOffset = reader.ReadInt64();
        var end = new SegmentEnd(NextOffset: reader.ReadInt64(), Bytes: reader.ReadInt32());
        var segment = new ListedSegment(baseOffset, end, TransactionIndexBytes: reader.ReadInt32());
        var digest = new SegmentDigest(reader.ReadUInt64());
        var damage = new DamagedRange[reader.ReadInt32()];
        for (var i = 0; i < damage.Length; i++)
            damage[i] = new(
                From: reader.ReadInt64(),
                To: reader.ReadInt64(),
                Position: reader.ReadInt32(),
                EndPosition: reader.ReadInt32(),
                Kind: (DamageKind)reader.ReadByte()
            );
        return segment with { Digest = digest, Damage = damage };
    }

    private static void WriteSegment(BinaryWriter writer, ListedSegment segment)
    {
        writer.Write(segment.BaseOffset);
        writer.Write(segment.End.NextOffset);
        writer.Write(segment.End.Bytes);
        writer.Write(segment.TransactionIndexBytes);
        writer.Write(segment.Digest.Value);
        writer.Write(segment.Damage.Length);
        foreach (var range in segment.Damage)
        {
            writer.Write(range.From);
            writer.Write(range.To);
            writer.Write(range.Position);
            writer.Write(range.EndPosition);
            writer.Write((byte)range.Kind);
        }
    }
}
