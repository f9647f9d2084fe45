using System.Buffers.Binary;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.TestSupport.Nodes;

/// <summary>
/// Compressed batches of three records whose header and checksum are valid, but whose contents are not.
/// </summary>
internal static class FaultyBatch
{
    public static byte[] WithInvalidCompression(long timestampMs, CompressionType codec = CompressionType.Gzip)
    {
        var batch = Build(timestampMs, codec);
        batch.AsSpan(BatchHeader.Size).Fill(0xFF);
        BatchHeader.SetCrc(batch);
        return batch;
    }

    /// <summary>The last record has the offset delta 50, which belongs to a later batch.</summary>
    public static byte[] WithForeignOffset(long timestampMs)
    {
        using var valid = BatchRecords.Open(Build(timestampMs, CompressionType.None));
        using var builder = new BatchBuilder(new BatchOptions { Compression = CompressionType.Gzip });
        foreach (var record in valid)
            builder.Append(record.Offset.Value == 2 ? record with { Offset = new(50) } : record);
        var batch = builder.Build().ToArray();
        BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(BatchHeader.LastOffsetDeltaPosition), 2);
        BatchHeader.SetCrc(batch);
        return batch;
    }

    /// <summary>Writes a batch to the first partition of a topic on a single broker.</summary>
    public static async Task Produce(string address, string topic, byte[] batch)
    {
        using var client = await WireClient.Connect(int.Parse(address.Split(':')[^1]));
        Assert.Equal(ErrorCode.None, (await client.Produce(new(topic, default), new(batch), version: 12)).ErrorCode);
    }

    private static byte[] Build(long timestampMs, CompressionType codec)
    {
        using var builder = new BatchBuilder(new BatchOptions { Compression = codec });
        for (var i = 0; i < 3; i++)
            builder.Append(timestampMs, "key"u8, "faulty"u8);
        return builder.Build().ToArray();
    }
}
