using Ottla.Log.Importing;

namespace Ottla.Log.State;

/// <summary>
/// Bounds the producer state of a follower, which cannot reject batches. The caller must hold the writer lock.
/// </summary>
/// <remarks>
/// A broker limits its number of producer entries, and normally evicts only producers that have been idle by its own
/// clock. A follower that catches up replays days of producers within minutes, so none of them looks idle. Once the
/// broker is far above its limit, the follower therefore evicts the producers with the oldest offsets. It could no
/// longer recognize their retries if it became the leader, so it stores a <see cref="ProducerFence"/>, which refuses
/// those producer IDs for a while.
/// </remarks>
internal static class FollowerProducerEviction
{
    /// <summary>
    /// Each partition keeps at least this many producers, which are too few to cause the node's excess.
    /// </summary>
    private const int ProducersKeptMin = 32;

    /// <summary>Evicting fewer producers is not worth the segment roll that follows.</summary>
    private const int ProducersEvictedMin = 32;

    /// <summary>
    /// A partition may grow to this percentage of the producers that it loaded at startup, whatever the limit is.
    /// </summary>
    private const long StartupAllowancePercent = 125;

    /// <summary>
    /// Returns true if it evicted producers. The caller then rolls the segment, which stores a snapshot without them.
    /// </summary>
    public static bool EvictIfOverThreshold(LogState log)
    {
        var producers = log.Producers.StateOrNull;

        // An eviction removes at least half of the producers, and must leave the minimum.
        if (producers is null || producers.Count <= 2 * ProducersKeptMin)
            return false;
        if (log.Context.ProducerLimit is not { } limit)
            return false;

        // Up to this count, the node still has its whole room for new producers.
        var excess = limit.UsedItems - limit.UncountedItemsMax;
        var startupAllowance = log.Producers.ProducerCountAtStartup * StartupAllowancePercent / 100;
        if (excess <= 0 || producers.Count <= startupAllowance)
            return false;

        // Evict at least half of the partition's producers, because each eviction costs a segment roll.
        var count = (int)Math.Clamp(excess, producers.Count / 2, producers.Count - ProducersKeptMin);
        // A producer with an open transaction is never evicted.
        var evictable = producers
            .Entries.Where(entry => !entry.HasOpenTransaction)
            .Select(entry => (Id: entry.ProducerId, LastOffset: entry.LastBatch?.LastOffset ?? -1));
        var oldest = evictable.OrderBy(entry => entry.LastOffset).Take(count).Select(entry => entry.Id).ToHashSet();

        if (oldest.Count < ProducersEvictedMin)
            return false;

        Evict(log, oldest);
        return true;
    }

    private static void Evict(LogState log, HashSet<long> producerIds)
    {
        FenceProducers(log, producerIds);
        // The allowance for the producers loaded at startup ends with the first eviction.
        log.Producers.ProducerCountAtStartup = 0;
        log.Producers.StateOrNull!.RemoveWhere(entry => producerIds.Contains(entry.ProducerId));
        log.Producers.UpdateNodeProducerCount(log);
    }

    /// <summary>
    /// Makes the log refuse unknown producers up to the highest evicted ID for a while, including those that an earlier
    /// fence covers.
    /// </summary>
    private static void FenceProducers(LogState log, HashSet<long> evictedIds)
    {
        var highestId = log.Producers.EvictionFence?.HighestId ?? -1;
        foreach (var id in evictedIds)
        {
            // An ID that was imported from another cluster has no producer that could retry here.
            var isImported = id >= ImportBatches.FirstProducerId;
            if (!isImported)
                highestId = Math.Max(highestId, id);
        }

        log.Producers.EvictionFence = ProducerFence.Store(log, highestId);
    }
}
