using Ottla.Log.Checkpoints;
using Ottla.Log.Segments;

namespace Ottla.Log.Epochs;

/// <summary>`leader-epoch-checkpoint` has no checksum: where a disk has made one digit another, only the batches tell.</summary>
/// <remarks>A wrong epoch or offset shows at a batch on one side of where an epoch is said to begin. Those are looked at once in a log's life, and
/// only when somebody is about to cut a log by them; the last batch each time.</remarks>
internal static class EpochRepair
{
    /// <summary>Takes all epochs from the batches where one of those has another epoch than the file says; true then. Writer.</summary>
    public static bool Run(LogState log)
    {
        if (log.End <= log.Start) return false;
        IEnumerable<long> borders = log.Epochs.AreCompared ? []
            : [log.Start, .. log.Epochs.Entries.SelectMany(static entry => new[] { entry.StartOffset.Value - 1, entry.StartOffset.Value })];
        var wrong = borders.Append(log.End - 1).Select(offset => WrongAt(log, offset)).FirstOrDefault(static why => why is not null);
        log.Epochs.AreCompared = true;
        if (wrong is null) return false;

        var rebuilt = new LeaderEpochCache();
        rebuilt.TakeFrom(log.Segments, log.Start);
        if (rebuilt.Entries.AsSpan().SequenceEqual(log.Epochs.Entries)) return false;
        LogMessages.FileSetAside(log.Context.Logger, log.Folder.Path, LeaderEpochCheckpoint.FileName, wrong);
        log.Epochs.Restore(rebuilt.Entries);
        log.Epochs.Save(log.Context, log.Folder, durable: true);
        return true;
    }

    /// <summary>How the file differs from the batch at that offset, or the next one where compaction took it; null where it does not.</summary>
    private static string? WrongAt(LogState log, long offset)
    {
        if (offset < log.Start || offset >= log.End) return null;
        var segment = log.Segments[LogState.FloorIndex(log.Segments, offset)];
        if (segment.Bytes == 0) return null;
        using var lease = segment.Acquire();
        try
        {
            if (!segment.TryLocate(lease.File, offset, segment.End, out _, out var header)) return null;
            var at = Math.Max(offset, header.BaseOffset.Value);
            var (written, noted) = (header.PartitionLeaderEpoch, log.Epochs.EpochAt(new(at)));
            return written.Value < 0 || written == noted ? null : $"it has epoch {noted} for offset {at}, which is of {written}";
        }
        catch (CorruptBatchException)
        {
            // then the batches are no better witness than the file
            return null;
        }
    }
}
