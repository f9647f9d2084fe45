using Ottla.Client.Clusters;
using Ottla.Console.Clusters;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Text;

namespace Ottla.Console.Live;

/// <param name="At">The Unix time in milliseconds at which the console noticed it.</param>
internal sealed record ClusterEvent(long At, string Text, bool IsBad);

/// <summary>Derives events, such as elections, from the differences between successive metadata responses.</summary>
/// <remarks>It is thread-safe. It sees only what changes while a page of the console is open.</remarks>
internal sealed class ClusterEventDetector(TimeProvider time)
{
    private const int EventsMax = 50;

    /// <summary>
    /// Responses that are further apart are not compared, because the time of a change would be unknown.
    /// </summary>
    private const int ObservationGapMsMax = 60_000;

    private readonly List<ClusterEvent> _events = [];
    private ClusterMetadata? _previous;
    private long _previousAtMs;

    /// <summary>Returns the events, the newest first.</summary>
    public ClusterEvent[] Latest()
    {
        lock (_events)
            return [.. _events];
    }

    public void Observe(ClusterMetadata metadata)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        lock (_events)
        {
            if (_previous is not null && time.MonotonicMs() - _previousAtMs <= ObservationGapMsMax)
                _events.InsertRange(
                    0,
                    Compare(_previous, metadata).Select(change => new ClusterEvent(nowMs, change.Text, change.IsBad))
                );
            if (_events.Count > EventsMax)
                _events.RemoveRange(EventsMax, _events.Count - EventsMax);
            _previous = metadata;
            _previousAtMs = time.MonotonicMs();
        }
    }

    private static IEnumerable<Change> Compare(ClusterMetadata before, ClusterMetadata after)
    {
        foreach (var broker in before.Brokers.Keys.Except(after.Brokers.Keys))
            yield return new Change($"Broker {broker} went offline.", IsBad: true);
        foreach (var broker in after.Brokers.Keys.Except(before.Brokers.Keys))
            yield return new Change($"Broker {broker} came online.", IsBad: false);

        // Partitions with the same change share one event.
        var partitionsByChange = PartitionChanges(before, after)
            .GroupBy(entry => entry.Change, entry => entry.Partition);
        foreach (var partitions in partitionsByChange)
            yield return partitions.Key with
            {
                Text = $"{partitions.Key.Text} {NameList.Of(partitions)}.",
            };
    }

    /// <summary>Each text is completed by the names of the partitions.</summary>
    private static IEnumerable<Change> Compare(PartitionMetadata before, PartitionMetadata after)
    {
        if (after.Leader != before.Leader)
            yield return after.HasLeader
                ? new Change($"Broker {after.Leader} was elected leader of", IsBad: false)
                : new Change("No leader is left for", IsBad: true);
        if (before.InSyncReplicas.SequenceEqual(after.InSyncReplicas))
            yield break;

        foreach (var broker in before.InSyncReplicas.Except(after.InSyncReplicas))
            yield return after.Replicas.Contains(broker)
                ? new Change($"The ISR shrank: broker {broker} left it in", IsBad: true)
                : new Change($"A reassignment removed broker {broker} from", IsBad: false);
        foreach (var broker in after.InSyncReplicas.Except(before.InSyncReplicas))
            yield return new Change($"The ISR grew: broker {broker} joined it in", IsBad: false);
    }

    private static IEnumerable<(TopicPartition Partition, Change Change)> PartitionChanges(
        ClusterMetadata before,
        ClusterMetadata after
    )
    {
        foreach (var topic in after.Topics.Values)
        {
            // A new or recreated topic has no earlier state to compare with.
            var oldTopic = before.Topic(topic.Name);
            if (InternalTopic.Is(topic.Name, topic.IsInternal) || oldTopic is null || oldTopic.Id != topic.Id)
                continue;

            foreach (var (oldPartition, partition) in oldTopic.Partitions.Zip(topic.Partitions))
            {
                foreach (var change in Compare(oldPartition, partition))
                    yield return (new TopicPartition(topic.Name, partition.Index), change);
            }
        }
    }

    private sealed record Change(string Text, bool IsBad);
}
