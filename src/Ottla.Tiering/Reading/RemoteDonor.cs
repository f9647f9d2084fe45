using Ottla.Log;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Reading;

/// <summary>What remote storage has supplied for a damaged offset.</summary>
/// <param name="Records">The batches from that offset on, or null if there are none.</param>
/// <param name="IsUnavailable">Whether a copy of the offset is listed, but could not be read in time.</param>
public readonly record struct RemoteDonorReply(DonorRecords? Records, bool IsUnavailable = false);

/// <summary>Reads the remote copies of local records, to repair a segment that no replica can supply.</summary>
internal sealed class RemoteDonor(ReadContext context, PartitionKey key, RemoteReader reader)
{
    private const int FetchBytes = 1 << 20;
    private const int TimeoutMs = 10_000;

    public async Task<RemoteDonorReply> Fetch(PartitionLog log, Offset from)
    {
        if (context.Metadata.Catalog.Of(key).Find(from.Value, EpochHistory.Of(log)) is not { } part)
            return new(Records: null);

        // Only committed records are uploaded.
        var committedEnd = new Offset(part.End);
        var request = new RemoteRequest(from, FetchBytes, committedEnd, AtLeastOneBatch: true, IsCommitted: false)
        {
            IsLookup = true,
            IncludesLocalOffsets = true,
        };
        var deadlineMs = context.Host.Time.MonotonicMs() + TimeoutMs;
        while (context.Host.Time.MonotonicMs() < deadlineMs && !context.Stopping.IsCancellationRequested)
        {
            var slice = await reader.ReadOrAwaitLoad(log, request, context.Stopping).ConfigureAwait(false);
            if (slice.Records is { } records)
                return new(new DonorRecords(CopyAndRelease(records), committedEnd, SharesHistory: false));
            if (slice.Outcome == ReadOutcome.End)
                return new(Records: null);
            request = request with { From = slice.NextOffset };
        }

        return new(Records: null, IsUnavailable: true);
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
