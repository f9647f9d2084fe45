using System.Buffers.Binary;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Fetching;

/// <summary>Marks a consumer's Fetch as another broker's repair. It needs ClusterAction, and Apache Kafka ignores it.</summary>
internal enum RepairRead : byte
{
    None,
    BelowHighWatermark,
    ToLogEnd,

    /// <summary>The records at the fetch offset were invalid, so the replica should check their segment.</summary>
    AfterInvalidRecords,
}

/// <summary>What a replica adds to its response to a repair.</summary>
/// <param name="LastEpoch">The leader epoch of its last record.</param>
/// <param name="DamagedUpTo">The end of its own damage at the fetch offset; 0 if it has none there.</param>
/// <param name="HasDamagedSegments">Whether it has known damage anywhere. Null from a version that cannot settle a loss.</param>
internal sealed record DonorNotice(LeaderEpoch LastEpoch, long DamagedUpTo, bool? HasDamagedSegments);

/// <summary>The tagged fields for both: one on the request, and one on the partition of the response.</summary>
internal static class RepairTags
{
    private const int Tag = 10_002;
    private const int NoticeBytes = sizeof(int) + sizeof(long);

    public static UnknownTag Write(RepairRead read) => new(Tag, new[] { (byte)read });

    public static RepairRead Read(FetchRequest request) => Find(request.UnknownTags) is [var read, ..] ? (RepairRead)read : RepairRead.None;

    public static UnknownTag Describe(PartitionLog log, Offset fetchOffset)
    {
        var bytes = new byte[NoticeBytes + 1];
        bytes[NoticeBytes] = log.Integrity.HasDamagedSegments ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32BigEndian(bytes, log.State.LoadedEpochs?.EpochAt(log.LogEndOffset - 1).Value ?? LeaderEpoch.None.Value);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(sizeof(int)), log.Integrity.DamageAt(fetchOffset.Value)?.To ?? 0);
        return new(Tag, bytes);
    }

    /// <summary>Null for a response of Apache Kafka or an earlier version.</summary>
    public static DonorNotice? Read(FetchResponse.PartitionData response)
    {
        var bytes = Find(response.UnknownTags);
        if (bytes.Length < NoticeBytes)
            return null;

        var lastEpoch = new LeaderEpoch(BinaryPrimitives.ReadInt32BigEndian(bytes));
        var damagedUpTo = BinaryPrimitives.ReadInt64BigEndian(bytes[sizeof(int)..]);
        return new(lastEpoch, damagedUpTo, bytes.Length > NoticeBytes ? bytes[NoticeBytes] != 0 : null);
    }

    private static ReadOnlySpan<byte> Find(List<UnknownTag>? tags) => tags is null ? [] : tags.Find(static tag => tag.Tag == Tag).Data.Span;
}
