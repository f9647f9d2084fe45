using Ottla.Log.Checkpoints;
using Ottla.Log.State;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tiering;

/// <summary>What a log must know about records that it does not hold because they are in remote storage.</summary>
/// <param name="LogStart">The partition's log start offset.</param>
/// <param name="End">The offset after the last of these records.</param>
/// <param name="Epochs">The leader epochs that begin before <paramref name="End"/>.</param>
/// <param name="ProducerSnapshot">A valid `.snapshot` file for <paramref name="End"/>.</param>
public sealed record RemotePrefix(
    Offset LogStart,
    Offset End,
    IReadOnlyList<EpochStart> Epochs,
    ReadOnlyMemory<byte> ProducerSnapshot
)
{
    /// <summary>Everything before the first local segment.</summary>
    internal static RemotePrefix Of(LogState log)
    {
        var segments = log.Segments;
        var end = segments[0].BaseOffset;
        return new(
            new(Math.Min(log.LogStartOffset, end)),
            new(end),
            [.. log.Epochs.Entries.TakeWhile(entry => entry.StartOffset.Value < end)],
            ProducerStateManager.SnapshotBefore(log, segments, 0)
        );
    }
}
