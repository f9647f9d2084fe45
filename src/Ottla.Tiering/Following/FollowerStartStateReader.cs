using Ottla.Log.Checkpoints;
using Ottla.Log.Producers;
using Ottla.Log.Tiering;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Following;

/// <summary>
/// Reads the leader epochs and the producer state at an offset from remote storage. A follower needs them to start its
/// local log at that offset, without fetching the earlier records (the prefix of the log).
/// </summary>
/// <remarks>Each instance is used once. Every failure is a <see cref="RemoteStorageException"/>.</remarks>
internal sealed class FollowerStartStateReader(
    SegmentObjects objects,
    RemoteSegmentList segments,
    long logStartOffset,
    CancellationToken cancellation
)
{
    /// <summary>
    /// Reads the leader epochs and the producer snapshot that describe the log below <paramref name="end"/>.
    /// </summary>
    /// <param name="segment">The segment that contains the offset before <paramref name="end"/>.</param>
    /// <param name="end">The offset to read the state for. It must be a batch boundary.</param>
    public async Task<RemotePrefix> Read(RemoteSegment segment, long end)
    {
        var manifest = await objects.ReadManifest(segment, cancellation).ConfigureAwait(false);
        var checkpoint = await objects
            .ReadIndex(segment, manifest, IndexKind.LeaderEpoch, cancellation)
            .ConfigureAwait(false);
        if (!LeaderEpochCheckpoint.TryParse(checkpoint, out var epochs, out var problem))
            throw new RemoteStorageException($"the leader epochs of segment {segment} are invalid: {problem}");
        epochs.RemoveAll(entry => entry.StartOffset.Value >= end);
        var producers =
            end == segment.NextOffset
                ? await ReadSnapshot(segment, manifest).ConfigureAwait(false)
                : await RebuildProducerState(new EpochHistory(epochs, end)).ConfigureAwait(false);
        return new RemotePrefix(
            new Offset(logStartOffset),
            new Offset(end),
            epochs,
            ProducerSnapshot.Format(producers)
        );
    }

    /// <summary>
    /// Applies a block's batches to the producer state, if they have a producer ID and end within the part.
    /// </summary>
    /// <param name="block">A run of whole batches of a remote segment.</param>
    /// <param name="part">The segment's offset range that matches the leader's epoch history.</param>
    private static void ReplayBlock(ReadOnlySpan<byte> block, SegmentPart part, ProducerState producers)
    {
        var batches = new BatchReader(block);
        while (batches.Next())
        {
            var header = batches.Header;
            var endsInPart = header.NextOffset.Value > part.From && header.NextOffset.Value <= part.End;
            if (!header.HasProducerId || !endsInPart)
                continue;

            TransactionMarker? marker = null;
            if (header.IsControl && TransactionMarker.TryRead(batches.Current, out var found))
                marker = found;
            producers.Apply(header, marker, header.BaseOffset.Value, undo: null);
        }
    }

    /// <summary>
    /// Rebuilds the producer state for an offset inside a segment. Snapshots exist only for segment ends, so this loads
    /// the last earlier one and replays the batches after it.
    /// </summary>
    /// <param name="epochHistory">The leader epoch history, which ends at that offset.</param>
    private async Task<ProducerState> RebuildProducerState(EpochHistory epochHistory)
    {
        // A part is the offset range of a remote segment that belongs to this epoch history.
        var parts = segments.ConsecutiveParts(logStartOffset, epochHistory).ToList();
        var coveredEnd = parts is [.., var last] ? last.End : logStartOffset;
        if (coveredEnd < epochHistory.LogEndOffset)
            throw new RemoteStorageException($"no remote segment has offset {coveredEnd}");

        // Start from the last usable snapshot, or from an empty state if there is none. A segment's snapshot describes
        // its end, so it is usable only if the part reaches that end.
        var lastSnapshotIndex = parts.FindLastIndex(static part => part.End == part.Segment.NextOffset);
        var producers = new ProducerState();
        if (lastSnapshotIndex >= 0)
        {
            var segment = parts[lastSnapshotIndex].Segment;
            var manifest = await objects.ReadManifest(segment, cancellation).ConfigureAwait(false);
            producers = await ReadSnapshot(segment, manifest).ConfigureAwait(false);
        }

        foreach (var part in parts.Skip(lastSnapshotIndex + 1))
        {
            var manifest = await objects.ReadManifest(part.Segment, cancellation).ConfigureAwait(false);
            await ReplayPart(part, manifest, producers).ConfigureAwait(false);
        }

        return producers;
    }

    private async Task ReplayPart(SegmentPart part, SegmentManifest manifest, ProducerState producers)
    {
        await foreach (var block in objects.ReadAllBlocks(part.Segment, manifest, cancellation).ConfigureAwait(false))
            ReplayBlock(block.Span, part, producers);
    }

    private async Task<ProducerState> ReadSnapshot(RemoteSegment segment, SegmentManifest manifest)
    {
        var bytes = await objects
            .ReadIndex(segment, manifest, IndexKind.ProducerSnapshot, cancellation)
            .ConfigureAwait(false);
        var entries = ProducerSnapshot.Parse(bytes, out var problem)
            ?? throw new RemoteStorageException($"the producer snapshot of segment {segment} is invalid: {problem}");
        var producers = new ProducerState();
        foreach (var entry in entries)
            producers.Load(entry);
        return producers;
    }
}
