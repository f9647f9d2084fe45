using Ottla.Log;
using Ottla.Log.Checkpoints;
using Ottla.Protocol.Primitives;

namespace Ottla.Tiering.Segments;

/// <summary>
/// A snapshot of a replica's leader epoch history, up to its log end offset. Two logs with the same epoch at an
/// offset have the same records up to that offset. Tiered storage uses this to ignore remote records that an unclean
/// leader election has discarded.
/// </summary>
internal readonly record struct EpochHistory(IReadOnlyList<EpochStart> Epochs, long LogEndOffset)
{
    /// <summary>The first offset on the replica's disk.</summary>
    public long LocalLogStartOffset { get; init; }

    public static EpochHistory Of(PartitionLog log) =>
        new(log.EpochStarts, log.LogEndOffset.Value) { LocalLogStartOffset = log.LocalLogStartOffset.Value };

    /// <summary>
    /// Returns the leader epoch at an offset (None before the first epoch), and the start offset of the next epoch
    /// (long.MaxValue if there is none).
    /// </summary>
    public static (LeaderEpoch Epoch, long Next) FindEpochAt(IReadOnlyList<EpochStart> epochs, long offset)
    {
        var next = Search.FirstAbove(epochs, offset, static entry => entry.StartOffset.Value);
        var epoch = next == 0 ? LeaderEpoch.None : epochs[next - 1].Epoch;
        var nextEpochStart = next < epochs.Count ? epochs[next].StartOffset.Value : long.MaxValue;
        return (epoch, nextEpochStart);
    }

    /// <summary>
    /// The offset up to which a segment, from <paramref name="offset"/> on, has the same records as this replica.
    /// </summary>
    /// <remarks>
    /// Offsets before the replica's first known epoch match any segment. That happens if the leader epoch checkpoint
    /// was lost, and the remote segments are then the only source for those records.
    /// </remarks>
    public long MatchingEndOffset(RemoteSegment segment, long offset)
    {
        var end = Math.Min(segment.NextOffset, LogEndOffset);
        while (offset < end)
        {
            var (local, remote) = (FindEpochAt(Epochs, offset), FindEpochAt(segment.Epochs, offset));
            if (local.Epoch != LeaderEpoch.None && local.Epoch != remote.Epoch)
                break;
            offset = Math.Min(end, Math.Min(local.Next, remote.Next));
        }

        return offset;
    }
}
