using System.Collections.Concurrent;
using Ottla.Broker.Cluster;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>
/// Tracks whether a leader may pipeline Produce requests, which means appending up to five requests of a connection
/// before the first is acknowledged. After a leader change, the producer may retry all five batches. So every in-sync
/// follower must be able to recognize those retries as duplicates. Any thread.
/// </summary>
/// <remarks>
/// After a restart, Apache Kafka and Ottla 0.1.0 know only each producer's last batch, which is not enough. A follower
/// that remembers all five adds a tagged field with the byte 1 to its full fetches. An empty field does not count: it
/// comes from an earlier build, which misses a retry that arrives after newer batches.
/// </remarks>
internal sealed class PipeliningSupport(PublishedMetadata cluster)
{
    private const int Tag = 10_003;

    private static readonly byte[] _tagValue = [1];

    /// <summary>Whether each follower announced support in its last full fetch, by broker ID.</summary>
    private readonly ConcurrentDictionary<int, bool> _followers = [];

    /// <summary>Called on a follower, to add the tagged field to an outgoing full fetch.</summary>
    public static void Announce(FetchRequest request)
    {
        if (!IsFullFetch(request))
            return;
        request.UnknownTags ??= [];
        request.UnknownTags.Add(new(Tag, _tagValue));
    }

    /// <summary>
    /// Called on a leader, to record whether a follower's full fetch has the tagged field. Unregistered broker IDs are
    /// ignored, which bounds the table.
    /// </summary>
    public void RecordFollowerSupport(BrokerId follower, FetchRequest request)
    {
        if (!IsFullFetch(request) || cluster.Image.Cluster.Broker(follower) is null)
            return;
        _followers[follower.Value] =
            request.UnknownTags?.Exists(static tag => tag.Tag == Tag && !tag.Data.IsEmpty) == true;
    }

    /// <summary>Whether every follower in the partition's ISR supports pipelining.</summary>
    public bool IsSupportedByIsr(Partition partition)
    {
        foreach (var broker in partition.Registration?.Isr ?? [])
        {
            if (broker != cluster.Self.Value && !_followers.GetValueOrDefault(broker))
                return false;
        }

        return true;
    }

    private static bool IsFullFetch(FetchRequest request) => request.SessionEpoch <= 0;
}
