using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Leading;

/// <summary>Deletes remote segments of one partition. Every step can be repeated, by this broker or another.</summary>
internal static class SegmentDeleter
{
    /// <summary>Records of one batch: about 350 KB with the longest topic name.</summary>
    private const int MarkedAtOnce = 1_000;

    private const int DeletedAtOnce = 50;

    /// <summary>Commits DELETE_SEGMENT_STARTED for all segments first, so that whoever leads after a kill can complete the deletion.</summary>
    public static async Task Delete(LeaderContext context, IReadOnlyList<RemoteSegment> segments)
    {
        var name = new TopicPartition(segments[0].Topic, segments[0].Partition.Partition);
        await context.Deletions.WaitAsync(context.Stopping).ConfigureAwait(false);
        try
        {
            foreach (var chunk in segments.Where(static segment => segment.State != SegmentState.DeleteStarted).Chunk(MarkedAtOnce))
                await Commit(context, chunk, SegmentState.DeleteStarted).ConfigureAwait(false);
            foreach (var chunk in segments.Chunk(DeletedAtOnce))
            {
                foreach (var segment in chunk)
                {
                    context.Activity.Requested(name.Topic, RemoteOperation.Delete);
                    await context.Objects.Delete(segment, context.Stopping).ConfigureAwait(false);
                }

                await Commit(context, chunk, SegmentState.DeleteFinished).ConfigureAwait(false);
            }

            TieringMessages.Deleted(context.Host.Log, name, segments.Count);
        }
        catch (RemoteStorageException failure)
        {
            context.Activity.Failed(name, RemoteOperation.Delete, failure);
        }
        finally
        {
            context.Deletions.Release();
        }
    }

    private static Task<SegmentList> Commit(LeaderContext context, RemoteSegment[] segments, SegmentState state) => context.Metadata.Write(
        segments[0].Partition, segments.Select(segment => SegmentRecords.Update(segment, state, context.Host.Self, context.Host.NowMs)), context.Stopping);
}
