using System.Buffers.Binary;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Metadata;

/// <summary>A catalog, and the offsets of the metadata topic up to which it is complete.</summary>
/// <param name="TopicId">Of the metadata topic: offsets mean nothing in another one of the same name.</param>
/// <param name="Positions">The next offset to replay, by partition.</param>
/// <param name="Catalog">The segments.</param>
internal sealed record CatalogSnapshot(Uuid TopicId, Dictionary<int, long> Positions, SegmentCatalog Catalog)
{
    /// <summary>A file in the first log directory. It is only a cache, and Apache Kafka ignores it.</summary>
    public const string FileName = "ottla-remote-log-metadata.snapshot";

    private const short Version = 1;

    public static CatalogSnapshot Empty(Uuid topicId) => new(topicId, [], new());

    /// <summary>Null if the bytes are damaged or of another version.</summary>
    public static CatalogSnapshot? Parse(byte[] bytes)
    {
        if (bytes.Length < sizeof(uint) || BinaryPrimitives.ReadUInt32BigEndian(bytes) != Crc32C.Compute(bytes.AsSpan(sizeof(uint)))) return null;
        try
        {
            var reader = new MessageReader(bytes.AsMemory(sizeof(uint)));
            if (reader.ReadInt16() != Version) return null;
            var snapshot = Empty(reader.ReadUuid());
            for (var count = reader.ReadInt32(); count > 0; count--) snapshot.Positions[reader.ReadInt32()] = reader.ReadInt64();
            while (reader.Remaining > 0) snapshot.Catalog.Replay(reader.ReadBytes(flexible: true));
            return snapshot;
        }
        catch (Exception damage) when (damage is MalformedMessageException or UnsupportedVersionException)
        {
            return null;
        }
    }

    /// <summary>CRC-32C of the rest, version, topic ID, positions, and one record of the metadata topic for each segment.</summary>
    public byte[] Format()
    {
        using var writer = new MessageWriter();
        writer.WriteUInt32(0);
        writer.WriteInt16(Version);
        writer.WriteUuid(TopicId);
        writer.WriteInt32(Positions.Count);
        foreach (var (partition, position) in Positions)
        {
            writer.WriteInt32(partition);
            writer.WriteInt64(position);
        }

        foreach (var segment in Catalog.Partitions.SelectMany(partition => Catalog.Of(partition).All))
            writer.WriteBytes(SegmentRecords.Describe(segment), flexible: true);
        writer.PatchInt32(0, unchecked((int)Crc32C.Compute(writer.WrittenSpan[sizeof(uint)..])));
        return writer.WrittenSpan.ToArray();
    }
}
