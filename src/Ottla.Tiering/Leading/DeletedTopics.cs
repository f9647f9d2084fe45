using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Leading;

/// <summary>Decides which segments of deleted topics this broker removes. No I/O; thread-safe.</summary>
/// <remarks>
/// A partition's last leader removes them, as in Apache Kafka. So does the leader of their metadata partition, because the last leader may be
/// down. A topic that is missing from the image may also be too new for it, so absence alone deletes nothing.
/// </remarks>
internal sealed class DeletedTopics(BrokerId self)
{
    /// <summary>An image this much newer than a segment would have its topic. The margin covers clock differences between nodes.</summary>
    private const long MarginMs = 10 * 60_000;

    private readonly Dictionary<Uuid, (long AtMs, int[] Led)> _deleted = [];

    public void Note(TopicImage topic, long nowMs)
    {
        int[] led = [.. Enumerable.Range(0, topic.PartitionCount).Where(partition => topic.Partition(partition)?.Leader == self.Value)];
        lock (_deleted) _deleted[topic.Id] = (nowMs, led);
    }

    /// <summary>The segments to delete of a partition whose topic is not in the image.</summary>
    public List<RemoteSegment> ToDelete(PartitionKey key, SegmentList segments, MetadataImage image, TopicImage metadataTopic)
    {
        int[]? led;
        lock (_deleted) led = _deleted.TryGetValue(key.TopicId, out var deletion) ? deletion.Led : null;
        var leadsMetadata = metadataTopic.Partition(SegmentRecords.MetadataPartition(key, metadataTopic.PartitionCount))?.Leader == self.Value;
        if (!leadsMetadata && led?.Contains(key.Partition) != true) return [];
        if (led is not null || segments.All.Any(segment => segment.StartedMs < image.LastTimestampMs - MarginMs)) return [.. segments.All];
        return [.. segments.All.Where(static segment => segment.State == SegmentState.DeleteStarted)];
    }

    /// <summary>Forgets deletions that are older than the margin and have no segments left.</summary>
    public void Expire(IEnumerable<PartitionKey> withSegments, long nowMs)
    {
        lock (_deleted)
        {
            var old = _deleted.Where(entry => nowMs - entry.Value.AtMs > MarginMs).Select(static entry => entry.Key);
            foreach (var id in old.Except(withSegments.Select(static key => key.TopicId)).ToArray()) _deleted.Remove(id);
        }
    }
}
