using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Erasing;
using Ottla.RecordSets.Reading;

namespace Ottla.Console.Records;

/// <summary>Sends a tombstone to the partitions that hold its key, as `ottla records erase` does.</summary>
internal sealed class TombstonePlacer(ConsoleCluster cluster, SearchLimits limits)
{
    /// <summary>Returns a tombstone for each place of the key, and so none if the topic lacks the key.</summary>
    /// <param name="spellings">The ways in which the key may be stored.</param>
    /// <exception cref="RefusedException">A partition or a key cannot be read.</exception>
    public async Task<List<ProducerRecord>> Place(
        ProducerRecord tombstone,
        ExactKey[] spellings,
        TopicDescription topic,
        RecordDecoder decoder,
        CancellationToken cancellation
    )
    {
        try
        {
            var locations = await Locate(spellings, topic, decoder, cancellation).ConfigureAwait(false);
            var tombstones = locations.Select(WithUserHeaders);
            return [.. tombstones.DistinctBy(found => (found.Partition, Convert.ToHexString(found.Key!.Value.Span)))];
        }
        catch (RecordSetException failure)
        {
            throw new RefusedException(
                $"The key's partition is unknown, so nothing was produced. {failure.Message} Retry, or choose the partition."
            );
        }

        ProducerRecord WithUserHeaders(KeyLocation location)
        {
            var added = tombstone.Headers.Where(header => !location.Headers.Any(own => own.Key == header.Key));
            return location.ToTombstone() with { Headers = [.. location.Headers, .. added] };
        }
    }

    private async Task<List<KeyLocation>> Locate(
        ExactKey[] spellings,
        TopicDescription topic,
        RecordDecoder decoder,
        CancellationToken cancellation
    )
    {
        using var slot = limits.Searches.Acquire(null);
        using var memoryGuard = new SearchMemoryGuard(limits.LargeSearches, null);
        var lookup = await RangeLookup
            .Run(cluster.Admin, [topic], new RecordBounds(), cancellation)
            .ConfigureAwait(false);
        lookup.ThrowIfIncomplete();
        await using var consumer = cluster.CreateScanConsumer(
            IsolationLevel.ReadUncommitted,
            showsAborted: false,
            memoryGuard.TryAdmitResponse
        );
        var scan = new RecordScan(consumer, lookup.Ranges, SearchLimits.StallTimeout, cluster.Time)
        {
            OnProgress = _ => memoryGuard.ThrowIfResponseWasRejected(),
        };
        var locator = new KeyLocator(spellings, decoder, problem => throw new RecordSetException(problem));
        return await locator.Find(scan, cancellation).ConfigureAwait(false);
    }
}
