using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Leading;

/// <summary>Removes the segments of deleted topics from remote storage. Thread-safe.</summary>
/// <remarks>
/// A partition's last leader deletes its segments, as in Apache Kafka. That broker may be down, so the leader of the
/// `__remote_log_metadata` partition that lists the segments deletes them too. A topic can also be missing from this
/// broker's metadata image because it was just created, so its absence alone is no reason to delete.
/// </remarks>
internal sealed class DeletedTopicCleaner(LeaderContext context)
{
    /// <summary>
    /// If the broker did not see the topic's deletion, it waits until a segment has this age, and then confirms the
    /// deletion with the controller.
    /// </summary>
    private const long GracePeriodMs = 10 * 60_000;

    /// <summary>
    /// The deletions that this broker has seen, by topic ID: when it saw each one, and which of the topic's partitions
    /// it led.
    /// </summary>
    private readonly Dictionary<Uuid, (long AtMs, int[] LedPartitions)> _seenDeletions = [];

    private int LocalBrokerId => context.Host.Self.Value;

    public void RecordDeletion(TopicImage topic, long nowMs)
    {
        int[] ledPartitions =
        [
            .. Enumerable
                .Range(0, topic.PartitionCount)
                .Where(partition => topic.Partition(partition)?.Leader == LocalBrokerId),
        ];
        lock (_seenDeletions)
            _seenDeletions[topic.Id] = (nowMs, ledPartitions);
    }

    /// <summary>
    /// Deletes the segments of a partition whose topic is not in the image, if this broker was its last leader or leads
    /// its metadata partition.
    /// </summary>
    public async Task Delete(PartitionKey key, TopicImage metadataTopic)
    {
        int[]? ledPartitions;
        lock (_seenDeletions)
            ledPartitions = _seenDeletions.TryGetValue(key.TopicId, out var deletion) ? deletion.LedPartitions : null;
        var metadataPartition = SegmentRecords.MetadataPartition(key, metadataTopic.PartitionCount);
        var leadsMetadataPartition = metadataTopic.Partition(metadataPartition)?.Leader == LocalBrokerId;
        var sawDeletion = ledPartitions is not null;
        var wasLastLeader = ledPartitions is not null && ledPartitions.Contains(key.Partition);
        if (!leadsMetadataPartition && !wasLastLeader)
            return;
        var segments = context.Metadata.Catalog.Of(key);
        var isDeleted = sawDeletion || await IsDeletionConfirmed(key, segments).ConfigureAwait(false);
        // Even if the topic's deletion is not confirmed, finish the segment deletions that have already started.
        var toDelete = segments.All.Where(segment => isDeleted || segment.State == SegmentState.DeleteStarted);
        await SegmentDeleter.Delete(context, [.. toDelete]).ConfigureAwait(false);
    }

    /// <summary>Forgets deletions that are older than the grace period and have no segments left.</summary>
    public void ForgetOldDeletions(IEnumerable<PartitionKey> withSegments, long nowMs)
    {
        lock (_seenDeletions)
        {
            var oldTopicIds = _seenDeletions
                .Where(entry => nowMs - entry.Value.AtMs > GracePeriodMs)
                .Select(static entry => entry.Key);
            foreach (var id in oldTopicIds.Except(withSegments.Select(static key => key.TopicId)).ToArray())
                _seenDeletions.Remove(id);
        }
    }

    /// <summary>
    /// Confirms a deletion that this broker did not see: a live segment is older than the grace period, and the topic
    /// is still absent after the image has caught up with the controller.
    /// </summary>
    private async Task<bool> IsDeletionConfirmed(PartitionKey key, RemoteSegmentList segments)
    {
        var hasOldSegment = segments.All.Any(segment =>
            segment.State != SegmentState.DeleteStarted && segment.StartedMs < context.Host.NowMs - GracePeriodMs
        );
        if (!hasOldSegment)
            return false;

        var isCaughtUp = await context.CatchUpWithController().ConfigureAwait(false);
        return isCaughtUp && context.Host.Image().Topics.Find(key.TopicId) is null;
    }
}
