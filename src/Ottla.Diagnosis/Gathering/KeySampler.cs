using Ottla.Client.Admin;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Placement;

namespace Ottla.Diagnosis.Gathering;

/// <summary>Looks for keys that are in several partitions of the topic that the user asked about.</summary>
internal sealed class KeySampler(ReadScope scope)
{
    private const int PartitionsMax = 64;
    private const int RecordsPerPartition = 1_000;
    private const int BytesPerPartition = 256 << 10;

    public async Task Read()
    {
        if (scope.Cluster.Options.Topic is { } topic && scope.Cluster.Metadata.Topic(topic)?.Partitions.Count > 1)
            await scope.RunOptionalRead($"the keys of {topic}", RequiredPermission.ReadTopics, () => Sample(topic));
    }

    /// <summary>With a single 32-bit hash, two of the sampled keys would often collide.</summary>
    private static (uint, int) HashOf(ReadOnlySpan<byte> key)
    {
        var hash = new HashCode();
        hash.AddBytes(key);
        return (PartitionHash.Murmur2(key), hash.ToHashCode());
    }

    private async Task Sample(string topic)
    {
        var readable = await new TopicPermissions(scope).FilterAuthorized([topic], AclOperation.Read, "the keys");
        var partitions = scope.Cluster.Offsets.Partitions.Where(entry =>
            readable.Contains(entry.Key.Topic) && entry.Value.Count > 0
        );
        var reader = new RecordReader(scope);
        HashSet<(uint, int)> keys = [];
        HashSet<(uint, int)> splitKeys = [];
        foreach (var (partition, range) in partitions.Take(PartitionsMax))
        {
            HashSet<(uint, int)> ownKeys = [];
            var position = new Position(partition, Math.Max(range.Start, range.LastStable - RecordsPerPartition));
            await reader.Visit(position, BytesPerPartition, record =>
            {
                if (
                    !record.Key.Span.IsEmpty
                    && record.Offset.Value >= position.Offset
                    && ownKeys.Count < RecordsPerPartition
                )
                    ownKeys.Add(HashOf(record.Key.Span));
            });
            splitKeys.UnionWith(ownKeys.Where(keys.Contains));
            keys.UnionWith(ownKeys);
        }

        scope.Cluster.KeySample = new KeySample(topic, keys.Count, splitKeys.Count);
    }
}
