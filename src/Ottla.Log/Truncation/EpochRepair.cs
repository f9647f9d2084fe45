using Ottla.Log.Checkpoints;
using Ottla.Log.Epochs;
using Ottla.Log.State;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Truncation;

/// <summary>Verifies `leader-epoch-checkpoint` against the batches, because the file has no checksum.</summary>
/// <remarks>
/// Checking the epoch boundaries is enough: if the file says that epoch 5 follows epoch 3 at offset 100, offset 99 must
/// have epoch 3, and offset 100 epoch 5. After a mismatch, all epochs are rebuilt from the batches. The caller must
/// hold the writer lock.
/// </remarks>
public static class EpochRepair
{
    /// <summary>
    /// Checks the epoch of the last batch, and on the first call also every epoch boundary. Returns true if it repaired
    /// the epochs. A follower calls it before it truncates.
    /// </summary>
    public static bool VerifyAllEpochs(LogState log)
    {
        List<long> offsetsToCheck = [];
        if (!log.Epochs.AreVerified)
        {
            offsetsToCheck.Add(log.LocalLogStartOffset);

            // A boundary is checked on both sides: the last offset of one epoch and the first of the next.
            foreach (var entry in log.Epochs.Entries)
            {
                offsetsToCheck.Add(entry.StartOffset.Value - 1);
                offsetsToCheck.Add(entry.StartOffset.Value);
            }
        }

        offsetsToCheck.Add(log.LogEndOffset - 1);

        var isRepaired = RepairIfMismatched(log, offsetsToCheck);
        log.Epochs.AreVerified = true;
        return isRepaired;
    }

    /// <summary>
    /// Checks the two batches around an epoch's end offset. Returns true if it repaired the epochs. A leader calls it
    /// before it returns that offset.
    /// </summary>
    public static bool VerifyEpochEnd(LogState log, LeaderEpoch requested)
    {
        var (foundEpoch, end) = log.Epochs.EndOffsetFor(requested, new(log.LogEndOffset));
        if (RepairIfMismatched(log, OffsetsAround(log, end)))
            return true;
        // Further requests for this epoch can then skip the disk reads.
        log.Epochs.LastVerifiedEpoch = foundEpoch;
        return false;
    }

    /// <summary>The <see cref="CacheCheck"/> for an epoch whose end offset is not verified again.</summary>
    public static void CheckVerifiedEpochEnd(LogState log, LeaderEpoch requested)
    {
        var (_, end) = log.Epochs.EndOffsetFor(requested, new(log.LogEndOffset));
        var mismatch = FindRepair(log, OffsetsAround(log, end))?.Mismatch;
        CacheCheck.AssertSame($"the verified epoch of {log.Partition}", "no mismatch", mismatch ?? "no mismatch");
    }

    /// <summary>
    /// Checks all boundaries again, even if they were verified before. Scrubs and repairs call it. A leader keeps its
    /// epoch, although it may have written no batch in it yet.
    /// </summary>
    public static void ReverifyAllEpochs(LogState log)
    {
        var entriesBefore = log.Epochs.Entries;
        log.Epochs.AreVerified = false;
        var wasRepaired = VerifyAllEpochs(log);
        if (!wasRepaired || entriesBefore is not [.., var last])
            return;

        // The rebuild knows only epochs with batches, so add the current epoch again if it has none yet.
        var hasNoBatchesYet = last.StartOffset.Value == log.LogEndOffset;
        if (hasNoBatchesYet)
            log.Epochs.Assign(last.Epoch, last.StartOffset);
    }

    /// <summary>For an unknown epoch, which has no end offset, only the last batch is checked.</summary>
    private static long[] OffsetsAround(LogState log, Offset epochEnd) =>
        epochEnd == Offset.None ? [log.LogEndOffset - 1] : [epochEnd.Value - 1, epochEnd.Value];

    private static bool RepairIfMismatched(LogState log, IEnumerable<long> offsets)
    {
        if (FindRepair(log, offsets) is not var (mismatch, rebuilt))
            return false;
        LogMessages.FileRebuilt(log.Context.Logger, log.Folder.Path, LeaderEpochCheckpoint.FileName, mismatch);
        log.Epochs.ReplaceEntries(rebuilt.Entries);
        log.Epochs.Save(log.Context, log.Folder, durable: true);
        return true;
    }

    /// <summary>Returns null if the epochs need no repair, or cannot get one.</summary>
    private static (string Mismatch, LeaderEpochCache Rebuilt)? FindRepair(LogState log, IEnumerable<long> offsets)
    {
        // Epochs must not be rebuilt from the batches of a damaged log. An incomplete transaction index does not matter.
        if (log.Integrity.HasDamagedSegments)
            return null;

        var mismatch = offsets
            .Select(offset => FindMismatchAt(log, offset))
            .FirstOrDefault(static message => message is not null);
        if (mismatch is null)
            return null;
        var rebuilt = RebuildFromBatches(log);

        // If the batches give the same epochs, the file was not the cause of the mismatch.
        return rebuilt.Entries.AsSpan().SequenceEqual(log.Epochs.Entries) ? null : (mismatch, rebuilt);
    }

    private static LeaderEpochCache RebuildFromBatches(LogState log)
    {
        var rebuilt = new LeaderEpochCache();

        // The epochs of remote segments cannot be rebuilt from local batches, so they are kept as they are.
        var hasRemoteOnlyRecords = log.LogStartOffset < log.LocalLogStartOffset;
        if (hasRemoteOnlyRecords)
        {
            var remoteEpochs = log.Epochs.Entries.TakeWhile(entry => entry.StartOffset.Value < log.LocalLogStartOffset);
            rebuilt.ReplaceEntries([.. remoteEpochs]);
        }

        rebuilt.RebuildFrom(log.Segments, log.LogStartOffset);
        return rebuilt;
    }

    /// <summary>
    /// Describes how the file differs from the batch at the offset, or from the next batch if compaction removed it.
    /// Returns null if they agree.
    /// </summary>
    private static string? FindMismatchAt(LogState log, long offset)
    {
        if (offset < log.LocalLogStartOffset || offset >= log.LogEndOffset)
            return null;
        var segment = log.Segments[LogState.FloorSegmentIndex(log.Segments, offset)];
        if (segment.Bytes == 0)
            return null;
        using var lease = segment.LeaseLogFile();
        try
        {
            if (!segment.TryLocate(lease.File, offset, segment.End, out _, out var header))
                return null;
            if (IsImpossible(log, header))
            {
                segment.RequestScrub();
                return null;
            }

            var checkedOffset = Math.Max(offset, header.BaseOffset.Value);
            var batchEpoch = header.PartitionLeaderEpoch;
            var checkpointEpoch = log.Epochs.EpochAt(new(checkedOffset));
            var batchHasNoEpoch = batchEpoch.Value < 0;
            if (batchHasNoEpoch || batchEpoch == checkpointEpoch)
                return null;

            return $"it has epoch {checkpointEpoch} for offset {checkedOffset}, but the log has {batchEpoch}";
        }
        catch (CorruptBatchException)
        {
            // A corrupt batch is no more reliable than the file.
            return null;
        }
    }

    /// <summary>
    /// Whether the header is damaged, whatever the file says: it ends after the log, or it is the last one and has a
    /// later epoch than the current leader. An entry at the log end offset never comes from the file.
    /// </summary>
    private static bool IsImpossible(LogState log, in BatchHeader header)
    {
        var isAfterCurrentEpoch =
            log.Epochs.Entries is [.., var current]
            && current.StartOffset.Value == log.LogEndOffset
            && header.NextOffset == current.StartOffset
            && header.PartitionLeaderEpoch > current.Epoch;
        return isAfterCurrentEpoch || header.LastOffset.Value >= log.LogEndOffset;
    }
}
