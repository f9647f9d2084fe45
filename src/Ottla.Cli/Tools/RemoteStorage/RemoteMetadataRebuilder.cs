using Ottla.Client.Admin;
using Ottla.Configuration.Settings;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Recovery;
using Ottla.Tiering.Stores;

namespace Ottla.Cli.Tools.RemoteStorage;

/// <summary>
/// One run of `ottla remote-metadata`, which rebuilds lost records of `__remote_log_metadata` from the segments in
/// tiered storage. It only adds metadata records, and never changes the store.
/// </summary>
/// <remarks>
/// A segment is recoverable if its objects are in the store but its metadata is missing. A gap is a range of remote
/// offsets for which the store has no usable segment.
/// </remarks>
internal sealed class RemoteMetadataRebuilder(
    AdminClient admin,
    MetadataTopicClient metadata,
    IObjectStore store,
    RemoteStoreSettings settings,
    CliContext context
)
{
    // Special timestamps of ListOffsets, which select the log start offset and the local log start offset.
    private const long EarliestTimestamp = -2;
    private const long EarliestLocalTimestamp = -4;

    private bool _hasFoundObjects;

    /// <returns>Whether nothing is missing afterwards.</returns>
    public async Task<bool> Run(List<NamedPartition> partitions, bool writesMetadata)
    {
        var results = await Scan(partitions);
        var recoverable = results.Values.SelectMany(static result => result.Recoverable).ToList();
        if (writesMetadata && recoverable.Count > 0)
            await metadata.Write(recoverable);
        foreach (var (name, result) in results)
            Report(name, result, writesMetadata);
        var completePartitions = results.Where(entry => IsComplete(entry.Value)).Select(entry => entry.Key).ToList();

        // Let each leader confirm the result. A leader serves a ListOffsets lookup by timestamp only if its segment
        // metadata covers all remote offsets with the right leader epochs. So only the lookup's success matters, not
        // the timestamp or the returned offset.
        var confirmed = await ListOffsets(completePartitions, long.MaxValue);
        foreach (var name in completePartitions.Where(name => !confirmed.ContainsKey(name)))
            context.Out.WriteLine(
                $"{name}: its leader did not confirm that it finds all remote offsets. See that broker's log."
            );

        context.Out.WriteLine(
            $"The remote metadata are complete for {confirmed.Count} of {partitions.Count} checked partition(s)."
        );
        if (!writesMetadata && recoverable.Count > 0)
            context.Out.WriteLine("Nothing was changed. Add --rebuild to write the missing metadata.");
        if (results.Values.Any(static result => result.Gaps.Count > 0))
            PrintGapAdvice();
        return confirmed.Count == partitions.Count;

        bool IsComplete(ScanResult scan) => scan.Gaps.Count == 0 && (writesMetadata || scan.Recoverable.Count == 0);
    }

    private void PrintGapAdvice()
    {
        context.Out.WriteLine(
            "Check that this is the brokers' store and key.prefix, restore the missing objects, and run this again."
        );
        context.Out.WriteLine(
            _hasFoundObjects
                ? "If they are lost, consumers can seek past the gap. ottla delete-records removes it and all earlier records."
                : "This store has no object of any checked partition, so it is probably the wrong one."
        );
    }

    /// <remarks>
    /// Brokers keep copying and deleting segments during the scan. So that a concurrent copy or deletion is not
    /// mistaken for a loss, the reads must stay in this order: local log start offsets, objects, metadata, log start
    /// offsets.
    /// </remarks>
    private async Task<OrderedDictionary<TopicPartition, ScanResult>> Scan(List<NamedPartition> partitions)
    {
        var localLogStartOffsets = await ListOffsets(
            partitions.Select(static partition => partition.Name),
            EarliestLocalTimestamp
        );
        var objects = new SegmentObjects(store, settings, readBytesMax: Array.MaxLength);
        var scans = new List<PartitionScan>();
        foreach (var (name, key) in partitions)
        {
            var listing = await store.List(
                settings.KeyPrefix + ObjectKeys.FolderOf(name.Topic, key),
                context.Cancelled
            );
            _hasFoundObjects |= listing.Count > 0;
            scans.Add(new PartitionScan(objects, settings.KeyPrefix, name.Topic, key, listing));
        }

        var catalog = await metadata.Read();
        var logStartOffsets = await ListOffsets(localLogStartOffsets.Keys, EarliestTimestamp);
        var results = new OrderedDictionary<TopicPartition, ScanResult>();
        foreach (var ((name, key), scan) in partitions.Zip(scans))
        {
            if (!logStartOffsets.TryGetValue(name, out var start))
            {
                context.Out.WriteLine($"{name}: not checked, because its leader did not return its offsets.");
                continue;
            }

            // The offsets from the log start to the local log start exist only in the store, so segments must cover
            // them.
            var remoteOnlyOffsets = new OffsetRange(start, localLogStartOffsets[name]);
            results[name] = await scan.Run(catalog.Of(key), remoteOnlyOffsets, context.Cancelled);
        }

        return results;
    }

    private void Report(TopicPartition name, ScanResult result, bool wasWritten)
    {
        if (result.Recoverable is [var first, ..] found)
        {
            var range = new OffsetRange(first.FirstOffset, found.Max(static segment => segment.NextOffset));
            context.Out.WriteLine(
                $"{name}: {(wasWritten ? "rebuilt" : "can rebuild")} the metadata of {found.Count} segment(s), {range}."
            );
        }

        foreach (var skipped in result.Skipped)
            context.Out.WriteLine($"{name}: skipped {skipped}.");
        foreach (var gap in result.Gaps)
            context.Out.WriteLine($"{name}: cannot rebuild {gap}: no usable segment was found in the store.");
        if (result.Expired > 0)
            context.Out.WriteLine(
                $"{name}: {result.Expired} unlisted segment(s) are below the log start offset, and were left in the store."
            );
    }

    /// <summary>Lists offsets, omitting the partitions whose leader returns an error.</summary>
    private async Task<Dictionary<TopicPartition, long>> ListOffsets(
        IEnumerable<TopicPartition> partitions,
        long timestamp
    )
    {
        var requested = partitions.ToDictionary(static partition => partition, _ => timestamp);
        var found = await admin.ListOffsets(requested, cancellation: context.Cancelled);
        return found
            .Where(static entry => entry.Value.Error == ErrorCode.None)
            .ToDictionary(static entry => entry.Key, static entry => entry.Value.Offset.Value);
    }
}
