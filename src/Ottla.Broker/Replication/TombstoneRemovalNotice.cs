using System.Buffers.Binary;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Replication;

/// <summary>
/// A tagged field of a partition's fetch response, in which a leader reports where compaction has removed tombstones
/// and transaction markers. A follower uses it to avoid copying a record without its tombstone, which would bring a
/// deleted key back.
/// </summary>
/// <remarks>Apache Kafka neither sends nor reads it. The default value is not sent.</remarks>
/// <param name="RemovedBelowOffset">
/// Compaction may have removed tombstones or markers between the fetch offset and this offset; 0 if it has not.
/// </param>
/// <param name="Version">
/// A number that changes whenever the leader removes more tombstones or markers. If it changes while a follower copies
/// the offsets below <paramref name="RemovedBelowOffset"/>, the follower starts over. Only valid if that offset is set.
/// </param>
/// <param name="PartitionEpochMin">
/// Set while a replica is outside the ISR, when no replica may remove tombstones. The follower's metadata may still
/// show a full ISR, so it must wait for at least this partition epoch. Otherwise 0.
/// </param>
internal readonly record struct TombstoneRemovalNotice(Offset RemovedBelowOffset, int Version, int PartitionEpochMin)
{
    /// <summary>Far above Kafka's own tags, which count from 0.</summary>
    private const int Tag = 10_001;

    private const int VersionPosition = sizeof(long);
    private const int PartitionEpochPosition = VersionPosition + sizeof(int);
    private const int RequiredBytes = PartitionEpochPosition + sizeof(int);

    /// <summary>
    /// Whether the leader's log has legitimate offset gaps although the topic is not compacted now. The follower then
    /// does not take such gaps for lost records. Encoded as an optional last byte.
    /// </summary>
    public bool HasGaps { get; init; }

    public static TombstoneRemovalNotice Read(List<UnknownTag>? tags)
    {
        if (tags is null)
            return default;
        foreach (var tag in tags)
        {
            if (tag.Tag != Tag || tag.Data.Length < RequiredBytes)
                continue;
            var bytes = tag.Data.Span;
            return new(
                RemovedBelowOffset: new Offset(BinaryPrimitives.ReadInt64BigEndian(bytes)),
                Version: BinaryPrimitives.ReadInt32BigEndian(bytes[VersionPosition..]),
                PartitionEpochMin: BinaryPrimitives.ReadInt32BigEndian(bytes[PartitionEpochPosition..])
            )
            {
                HasGaps = bytes[RequiredBytes..] is [1, ..],
            };
        }

        return default;
    }

    public List<UnknownTag>? Write()
    {
        if (this == default)
            return null;
        var bytes = new byte[HasGaps ? RequiredBytes + 1 : RequiredBytes];
        if (HasGaps)
            bytes[RequiredBytes] = 1;
        BinaryPrimitives.WriteInt64BigEndian(bytes, RemovedBelowOffset.Value);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(VersionPosition), Version);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(PartitionEpochPosition), PartitionEpochMin);
        return [new(Tag, bytes)];
    }
}
