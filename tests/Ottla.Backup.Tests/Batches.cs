using System.Buffers.Binary;
using Ottla.Backup.Format;
using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Tests;

/// <summary>Builds batches and backups directly, for logs that a broker would take long to produce.</summary>
internal static class Batches
{
    public static SavedTopic Topic(Dictionary<string, string> configs) =>
        new("orders", new Uuid(1, 2).ToString(), 1, configs, new Dictionary<string, string>(), []);

    public static byte[] Of(long offset, string? value, byte key = 0)
    {
        var options = new BatchOptions { BaseOffset = new(offset), PartitionLeaderEpoch = new(40) };
        return TestRecord.BuildBatch(options, new TestRecord(1_000, $"{(char)key}", value));
    }

    /// <summary>A message of format v0 with an empty key.</summary>
    public static byte[] Legacy(long offset, char value)
    {
        byte[] message = [.. new byte[25], 1, (byte)value];
        BinaryPrimitives.WriteInt64BigEndian(message, offset);
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(8), message.Length - 12);
        BinaryPrimitives.WriteUInt32BigEndian(message.AsSpan(12), BatchHeader.ComputeCrc(message));
        return message;
    }

    /// <summary>Stores a backup of the topic `orders`, as if each response had been fetched from a source.</summary>
    public static async Task<Manifest> Save(TestStore store, long start, long end, params byte[][] responses)
    {
        var topic = Topic(new() { ["retention.ms"] = "-1" });
        var copy = new PartitionCopy(topic, 0, new(start, end, 0), new Random(1), []);
        foreach (var response in responses)
        {
            var file = copy.OnBatchesFetched(response, new(40), end, 0)!.Value;
            await store.Objects.Put(file.Name.Key, file.Bytes, default);
        }

        topic = topic with { Partitions = [copy.Snapshot() with { End = end }] };
        var manifest = new Manifest("20260101T000000Z-00000001", "source", null, [topic], [], [], [], null, []);
        await store.Objects.Put(
            BackupStore.KeyOf(BackupStore.ManifestsFolder, manifest.Id),
            ManifestFile.Write(manifest),
            default
        );
        return manifest;
    }
}
