using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Leading;

/// <summary>Deletes remote segments of one partition. Every step can be repeated, by this broker or another.</summary>
/// <remarks>
/// A deletion can be delayed for a long time, so callers must pass only segments that no config change can make
/// necessary again. The broker limits concurrent deletions with a fixed number of slots. Each step takes and releases a
/// slot, so that a partition with many segments does not starve the others. Failures are logged, and the next call
/// retries.
/// </remarks>
internal static class SegmentDeleter
{
    /// <summary>The most metadata records in one batch: about 350 KB with the longest topic name.</summary>
    private const int StartedRecordsPerBatchMax = 1_000;

    /// <summary>DELETE_SEGMENT_FINISHED is committed after at most this many segments have been deleted.</summary>
    private const int DeletionsPerCommitMax = 50;

    /// <summary>
    /// After this many consecutive failures, the store is assumed to be unavailable, rather than single objects to be
    /// bad.
    /// </summary>
    private const int FailuresInRowMax = 3;

    /// <summary>
    /// Deletes the segments. It commits DELETE_SEGMENT_STARTED for all of them first, so that after a crash the next
    /// leader can complete the deletion.
    /// </summary>
    public static async Task Delete(LeaderContext context, IReadOnlyList<RemoteSegment> segments)
    {
        if (segments.Count == 0)
            return;
        try
        {
            var notStarted = segments.Where(static segment => segment.State != SegmentState.DeleteStarted);
            foreach (var chunk in notStarted.Chunk(StartedRecordsPerBatchMax))
                await CommitStateChange(context, chunk, SegmentState.DeleteStarted).ConfigureAwait(false);
            await DeleteObjectsAndCommitFinished(context, segments).ConfigureAwait(false);
        }
        catch (RemoteStorageException failure)
        {
            context.Activity.RecordFailure(segments[0].Name, RemoteOperation.Delete, failure);
        }
    }

    private static async Task DeleteObjectsAndCommitFinished(
        LeaderContext context,
        IReadOnlyList<RemoteSegment> segments
    )
    {
        // Begin at a random segment, so that a few objects that can never be deleted do not end every attempt before it
        // reaches the others.
        var randomBits = context.Host.NewId().Low;
        var startIndex = (int)(randomBits % (ulong)segments.Count);
        var deletedCount = 0;
        var failuresInRow = 0;
        var rotated = segments.Skip(startIndex).Concat(segments.Take(startIndex));
        foreach (var chunk in rotated.Chunk(DeletionsPerCommitMax))
        {
            var deleted = new List<RemoteSegment>();
            for (var i = 0; i < chunk.Length && failuresInRow < FailuresInRowMax; i++)
            {
                if (await TryDeleteObjects(context, chunk[i]).ConfigureAwait(false))
                {
                    failuresInRow = 0;
                    deleted.Add(chunk[i]);
                }
                else
                {
                    failuresInRow++;
                }
            }

            // Give up if a whole chunk has deleted nothing. After too many consecutive failures, that is true of the
            // next chunk at the latest, because the loop above then skips all of it.
            if (deleted.Count == 0)
                break;
            await CommitStateChange(context, [.. deleted], SegmentState.DeleteFinished).ConfigureAwait(false);
            deletedCount += deleted.Count;
        }

        if (deletedCount > 0)
            TieringMessages.Deleted(context.Host.Log, segments[0].Name, deletedCount);
    }

    private static async Task<bool> TryDeleteObjects(LeaderContext context, RemoteSegment segment)
    {
        using var slot = await context.DeletionSlots.Take(segment.Topic, context.Stopping).ConfigureAwait(false);
        try
        {
            context.Activity.RecordRequest(segment.Topic, RemoteOperation.Delete);
            await context.Objects.Delete(segment, context.Stopping).ConfigureAwait(false);
            return true;
        }
        catch (RemoteStorageException failure)
        {
            context.Activity.RecordFailure(segment.Name, RemoteOperation.Delete, failure);
            return false;
        }
    }

    private static async Task CommitStateChange(LeaderContext context, RemoteSegment[] segments, SegmentState state)
    {
        Invariant.That(Array.TrueForAll(segments, segment => segment.Partition == segments[0].Partition));
        using var slot = await context.DeletionSlots.Take(segments[0].Topic, context.Stopping).ConfigureAwait(false);
        var records = Array.ConvertAll(segments, segment =>
            SegmentRecords.EncodeStateChange(segment, state, context.Host.Self, context.Host.NowMs)
        );
        await context.Metadata.Write(segments[0].Partition, records, context.Stopping).ConfigureAwait(false);
    }
}
