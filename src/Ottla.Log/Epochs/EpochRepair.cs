using Ottla.Log.Checkpoints;
using Ottla.Log.Segments;

namespace Ottla.Log.Epochs;

/// <summary>`leader-epoch-checkpoint` has no checksum: where a disk has made one digit another, only the batches tell.</summary>
internal static class EpochRepair
{
    /// <summary>Takes all epochs from the batches where the last batch has another one than the file says; true then. Writer.</summary>
    public static bool Run(LogState log)
    {
        if (log.End <= log.Start) return false;
        var last = log.End - 1;
        var segment = log.Segments[LogState.FloorIndex(log.Segments, last)];
        if (segment.Bytes == 0) return false;
        using var lease = segment.Acquire();
        try
        {
            if (!segment.TryLocate(lease.File, last, segment.End, out _, out var header)) return false;
            var (written, noted) = (header.PartitionLeaderEpoch, log.Epochs.EpochAt(new(last)));
            if (written.Value < 0 || written == noted) return false;
            LogMessages.FileSetAside(log.Context.Logger, log.Folder.Path, LeaderEpochCheckpoint.FileName, $"it has epoch {noted} for offset {last}, which is of {written}");
        }
        catch (CorruptBatchException)
        {
            // then the batches are no better witness than the file
            return false;
        }

        var rebuilt = new LeaderEpochCache();
        rebuilt.TakeFrom(log.Segments, log.Start);
        if (rebuilt.Entries.AsSpan().SequenceEqual(log.Epochs.Entries)) return false;
        log.Epochs.Restore(rebuilt.Entries);
        log.Epochs.Save(log.Context, log.Folder, durable: true);
        return true;
    }
}
