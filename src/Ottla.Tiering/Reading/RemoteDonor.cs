using Ottla.Log;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Reading;

/// <summary>What remote storage has supplied for a damaged offset. It is empty if the store has failed.</summary>
/// <param name="Records">The batches from that offset on.</param>
/// <param name="MissingUpTo">Set if the store certainly lacks the offset: the first later one that it may have.</param>
public readonly record struct RemoteDonorReply(DonorRecords? Records = null, long? MissingUpTo = null);

/// <summary>Reads the remote copies of local records, to repair a segment that no replica can supply.</summary>
internal sealed class RemoteDonor(ReadContext context, PartitionKey key, RemoteReader reader)
{
    private const int FetchBytes = 1 << 20;

    public async Task<RemoteDonorReply> Fetch(PartitionLog log, Offset from, int timeoutMs)
    {
        var deadlineMs = context.Host.Time.MonotonicMs() + timeoutMs;
        while (context.Host.Time.MonotonicMs() < deadlineMs && !context.Stopping.IsCancellationRequested)
        {
            var segments = context.Metadata.Catalog.Of(key);
            var epochs = EpochHistory.Of(log);
            if (segments.Find(from.Value, epochs) is not { } part)
                return new(MissingUpTo: segments.FirstCopiedOffset(from.Value, epochs) ?? long.MaxValue);

            // Only committed records are uploaded.
            var committedEnd = new Offset(part.End);
            var request = new RemoteRequest(from, FetchBytes, committedEnd, AtLeastOneBatch: true, IsCommitted: false)
            {
                IsLookup = true,
                IncludesLocalOffsets = true,
            };
            var slice = await reader.ReadOrAwaitLoad(log, request, context.Stopping).ConfigureAwait(false);
            if (slice.Records is { } records)
                return new(new DonorRecords(CopyAndRelease(records), committedEnd, SharesHistory: false));

            // Compaction can have removed the last offsets of a remote segment.
            from = slice.Outcome == ReadOutcome.End ? committedEnd : slice.NextOffset;
        }

        return new();
    }

    private static byte[] CopyAndRelease(RemoteRecords records)
    {
        using (records)
        {
            records.MarkConsumed();
            return records.Span.ToArray();
        }
    }
}
