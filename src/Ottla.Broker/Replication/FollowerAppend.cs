using System.Runtime.InteropServices;
using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Log.Appending;
using Ottla.Log.Directories;
using Ottla.Log.Importing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>
/// Appends the records of one fetch response to a follower's log, and adopts the leader's high watermark and log start
/// offset. The caller must hold the log's writer lock.
/// </summary>
/// <remarks>
/// <para>
/// Unlike in Kafka, a follower does not copy a gap in the offsets of an uncompacted log. If its log ends at offset 100
/// and the leader's next batch begins at 150, the leader has probably lost a segment. The follower then appends
/// nothing, and requests a repair, which looks for the missing records on the other replicas.
/// </para>
/// <para>
/// If the repair finds them nowhere, it fills offsets 100 to 149 with a gap batch, which has no records. The offsets
/// are then contiguous again, and followers copy that batch like any other.
/// </para>
/// </remarks>
internal readonly struct FollowerAppend(Partition partition, HostedLog hosted, PartitionLog log, ReplicaContext context)
{
    /// <summary>
    /// Appends the fetched records. Returns CORRUPT_MESSAGE if they begin with an offset gap that is refused.
    /// </summary>
    /// <param name="command">
    /// The leader's response for this partition: its records, high watermark and log start offset.
    /// </param>
    /// <param name="batchBuffer">Scratch space. Its length limits how many batches one write appends.</param>
    public ErrorCode Apply(in FollowerCommand command, PendingBatch[] batchBuffer)
    {
        var records = SelectRecordsToAppend(command);
        var refusesAllRecords = records.IsEmpty && !command.Records.IsEmpty;
        if (refusesAllRecords)
            return ErrorCode.CorruptMessage;

        var error = AppendBatches(command with { Records = records }, batchBuffer);
        AdoptLeaderOffsets(command);
        NoteIfCaughtUp(command);
        return error;
    }

    /// <summary>Returns the fetched records up to the first offset gap that compaction does not explain.</summary>
    private ReadOnlyMemory<byte> SelectRecordsToAppend(in FollowerCommand command)
    {
        var records = command.Records;
        var hasBatch = BatchHeader.TryRead(records.Span, out var firstBatch);
        if (hasBatch && RestOfGapBatch(firstBatch) is { } rest)
            return rest;

        var leaderMayHaveGaps = command.RemovalNotice.HasGaps || log.Integrity.MayHaveOffsetGaps;
        var bytesBeforeGap = OffsetGaps.CountAppendableBytes(records.Span, log.LogEndOffset, leaderMayHaveGaps);

        // A gap later in the response needs no repair yet, because the next response will begin with it. If this log
        // may have gaps, a first batch is refused only for a corrupt base offset, and no records are missing.
        var beginsWithGap = hasBatch && bytesBeforeGap == 0;
        if (beginsWithGap && !log.Integrity.MayHaveOffsetGaps)
            RequestRepairOncePerEpoch(gapEnd: firstBatch.BaseOffset, command.Epoch);
        else
            partition.RefusedGap = null;

        return records[..bytesBeforeGap];
    }

    /// <summary>
    /// If this log ends inside the offsets of the leader's gap batch, returns a gap batch for the remaining offsets.
    /// That can happen if this replica was offline during the repair. Otherwise returns null.
    /// </summary>
    private byte[]? RestOfGapBatch(in BatchHeader header) =>
        GapBatch.Clip(header, from: log.LogEndOffset.Value, to: long.MaxValue);

    private void RequestRepairOncePerEpoch(Offset gapEnd, LeaderEpoch epoch)
    {
        if (partition.RefusedGap?.Epoch == epoch)
            return;

        partition.RefusedGap = new RefusedGap(log.LogEndOffset, gapEnd, epoch, context.NowMs);
        log.State.Context.DamageMonitor?.RequestRepair();
    }

    /// <summary>
    /// Appends the leader's batches unchanged. A partial batch at the end of the response is ignored, and the next
    /// fetch starts with it.
    /// </summary>
    private ErrorCode AppendBatches(in FollowerCommand command, PendingBatch[] batchBuffer)
    {
        var records = command.Records;
        while (records.Length > 0)
        {
            var (count, bytes) = SplitBatches(records, batchBuffer);
            if (count == 0)
            {
                var hasAppendedAny = records.Length < command.Records.Length;
                return hasAppendedAny ? ErrorCode.None : ErrorCode.CorruptMessage;
            }

            var batches = batchBuffer.AsSpan(0, count);
            try
            {
                log.AppendAsFollower(batches, command.Epoch);
                foreach (ref readonly var batch in batches)
                {
                    if (batch.Error != ErrorCode.None)
                        return batch.Error;
                }
            }
            finally
            {
                // The batches would keep the response's buffer alive.
                batches.Clear();
            }

            records = records[bytes..];
        }

        return ErrorCode.None;
    }

    private static (int Count, int Bytes) SplitBatches(ReadOnlyMemory<byte> records, PendingBatch[] batchBuffer)
    {
        var reader = new BatchReader(records.Span);
        var count = 0;
        while (count < batchBuffer.Length && reader.Next())
        {
            // The cast is safe: the fetcher owns the buffer, and a follower does not modify batches.
            batchBuffer[count++] = new PendingBatch(
                MemoryMarshal.AsMemory(records[reader.CurrentPosition..reader.Position]),
                reader.Header
            );
        }

        return (count, reader.Position);
    }

    /// <summary>
    /// Raises the high watermark to the leader's, capped at the log end, and the log start offset to the leader's,
    /// capped at the high watermark.
    /// </summary>
    private void AdoptLeaderOffsets(in FollowerCommand command)
    {
        var highWatermark = Offset.Max(hosted.HighWatermark, Offset.Min(command.HighWatermark, log.LogEndOffset));
        hosted.HighWatermark = highWatermark;
        hosted.AdoptLogStart(Offset.Min(command.LogStart, highWatermark));
    }

    /// <summary>
    /// Once this replica has its leader's committed records, clears its <see cref="LostEnd"/>. As a member of the ISR,
    /// it may then lead without a comparison of the logs.
    /// </summary>
    private void NoteIfCaughtUp(in FollowerCommand command)
    {
        // An elected replica that copies a better log is compared again afterwards.
        if (partition.AwaitsLogComparison)
            return;

        partition.Standing.EndChain();
        var logEnd = log.LogEndOffset;
        var hasCommittedRecords = logEnd >= command.HighWatermark;
        var isInSync = hasCommittedRecords && partition.Registration?.Isr.Contains(context.Self.Value) == true;
        if (isInSync)
            partition.Standing.MarkInSync();
        else if (hasCommittedRecords)
            partition.Standing.MarkCaughtUp();
        if (hosted.LostEnd is not { } lost)
            return;

        // The leader's log can end before the former end of this log, so catching up with the leader is enough too.
        var hasReachedLeaderEnd = hasCommittedRecords && command.Records.IsEmpty;
        if (logEnd >= lost.To || isInSync || hasReachedLeaderEnd)
            hosted.ClearLostEnd();
    }
}
