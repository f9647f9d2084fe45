using System.Buffers.Binary;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Metadata;

/// <summary>
/// The next offset to replay, and the leader epoch of the batch before it, which shows whether the log has been
/// replaced.
/// </summary>
internal readonly record struct ReplayPosition(long Offset, LeaderEpoch LastEpoch)
{
    public static ReplayPosition At(long offset) => new(offset, LeaderEpoch.None);
}

/// <summary>
/// The catalog of remote segments, which a broker builds by replaying `__remote_log_metadata` (the metadata topic),
/// together with the positions up to which it has replayed. It is saved to a local file, so that a restart need not
/// replay the whole topic.
/// </summary>
/// <param name="TopicId">
/// The metadata topic's ID. The offsets are invalid for a recreated topic of the same name.
/// </param>
/// <param name="Positions">The replay position in each partition of the metadata topic.</param>
/// <param name="Catalog">The segments.</param>
internal sealed record CatalogSnapshot(Uuid TopicId, Dictionary<int, ReplayPosition> Positions, SegmentCatalog Catalog)
{
    /// <summary>A file in the first log directory. Apache Kafka ignores it.</summary>
    public const string FileName = "ottla-remote-log-metadata.snapshot";

    /// <summary>
    /// The format version that is written. Version 1 is still read; it lacks the positions' leader epochs, each
    /// partition's highest deleted end offset, and the segments' two flags.
    /// </summary>
    private const short CurrentVersion = 2;

    public static CatalogSnapshot Empty(Uuid topicId) => new(topicId, Positions: [], new SegmentCatalog());

    /// <summary>Null if the bytes are damaged or of a later version.</summary>
    public static CatalogSnapshot? Parse(byte[] bytes)
    {
        if (bytes.Length < sizeof(uint))
            return null;

        var storedCrc = BinaryPrimitives.ReadUInt32BigEndian(bytes);
        if (storedCrc != Crc32C.Compute(bytes.AsSpan(sizeof(uint))))
            return null;
        try
        {
            var reader = new MessageReader(bytes.AsMemory(sizeof(uint)));
            var version = reader.ReadInt16();
            if (version is < 1 or > CurrentVersion)
                return null;
            var snapshot = Empty(reader.ReadUuid());
            snapshot.ReadPositions(ref reader, version);
            if (version >= 2)
                snapshot.ReadDeletedEndOffsets(ref reader);
            snapshot.ReadSegments(ref reader, version);
            return snapshot;
        }
        catch (Exception damage) when (damage is MalformedMessageException or UnsupportedVersionException)
        {
            return null;
        }
    }

    /// <summary>
    /// Writes the CRC-32C of the rest, the version, the topic ID, the positions, each partition's highest deleted end
    /// offset, and each segment's record with its flags.
    /// </summary>
    public byte[] Format()
    {
        using var writer = new MessageWriter();
        // A placeholder for the CRC, which is filled in last.
        writer.WriteUInt32(0);
        writer.WriteInt16(CurrentVersion);
        writer.WriteUuid(TopicId);
        writer.WriteInt32(Positions.Count);
        foreach (var (partition, position) in Positions)
        {
            writer.WriteInt32(partition);
            writer.WriteInt64(position.Offset);
            writer.WriteInt32(position.LastEpoch.Value);
        }

        var partitions = Catalog.Partitions;
        writer.WriteInt32(partitions.Length);
        foreach (var partition in partitions)
        {
            writer.WriteUuid(partition.TopicId);
            writer.WriteInt32(partition.Partition);
            writer.WriteInt64(Catalog.Of(partition).DeletedEnd);
        }

        foreach (var segment in partitions.SelectMany(partition => Catalog.Of(partition).All))
        {
            writer.WriteBytes(SegmentRecords.EncodeSegment(segment), flexible: true);
            writer.WriteBool(segment.IsFenced);
            writer.WriteBool(segment.IsMetadataRecordLost);
        }

        writer.PatchInt32(0, unchecked((int)Crc32C.Compute(writer.WrittenSpan[sizeof(uint)..])));
        return writer.WrittenSpan.ToArray();
    }

    private void ReadPositions(ref MessageReader reader, short version)
    {
        var count = reader.ReadInt32();
        for (var i = 0; i < count; i++)
        {
            var partition = reader.ReadInt32();
            var offset = reader.ReadInt64();
            var lastEpoch = version >= 2 ? new LeaderEpoch(reader.ReadInt32()) : LeaderEpoch.None;
            Positions[partition] = new ReplayPosition(offset, lastEpoch);
        }
    }

    /// <summary>Reads the highest end offset of the deleted segments of each tiered partition.</summary>
    private void ReadDeletedEndOffsets(ref MessageReader reader)
    {
        var count = reader.ReadInt32();
        for (var i = 0; i < count; i++)
        {
            var key = new PartitionKey(reader.ReadUuid(), reader.ReadInt32());
            Catalog.SetDeletedEnd(key, reader.ReadInt64());
        }
    }

    /// <summary>
    /// Reads each segment's record and its two flags: whether it is fenced (it may be deleted because tiering was
    /// disabled), and whether the metadata topic has lost its record.
    /// </summary>
    private void ReadSegments(ref MessageReader reader, short version)
    {
        while (reader.Remaining > 0)
        {
            var segment = SegmentRecords.Read(reader.ReadBytes(flexible: true));
            if (version >= 2)
                segment = segment with { IsFenced = reader.ReadBool(), IsMetadataRecordLost = reader.ReadBool() };
            Catalog.Add(segment);
        }
    }
}
