using System.Runtime.InteropServices;
using Ottla.Broker.Replication.Following;
using Ottla.Broker.Replication.Waiting;
using Ottla.Log;
using Ottla.Log.Appending;
using Ottla.Log.Directories;
using Ottla.Log.Importing;
using Ottla.Log.Retention;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>Applies a fetcher's orders to a partition's log. An order is refused outside the leader epoch in which it was given.</summary>
/// <remarks>Any thread, under the log's writer lock. A follower's state is in its log and its fetcher, so this is only a view.</remarks>
internal readonly struct PartitionFollower(Partition partition, ReplicaContext context)
{
    /// <summary>Where the log stands for one who is about to follow in that epoch; null where this broker has no log, leads, or is of
    /// another epoch.</summary>
    /// <returns>False if a stalled write holds the writer lock.</returns>
    public bool TryGetPosition(LeaderEpoch epoch, out FollowerPosition? position)
    {
        position = null;
        if (partition.Hosted is not { } hosted) return true;
        if (!partition.Stalls.TryEnterWriter(hosted)) return false;
        try
        {
            if (Follows(epoch) && partition.Log is { } log) position = PositionOf(hosted, log);
            return true;
        }
        finally
        {
            hosted.Writer.Exit();
        }
    }

    /// <summary>Does what a fetcher's brain ordered.</summary>
    /// <param name="order">What, in which epoch.</param>
    /// <param name="room">For the batches of an append: as many at a time as there is room for; the caller's, empty before and
    /// after.</param>
    public FollowerOutcome Obey(in FollowerOrder order, PendingBatch[] room)
    {
        if (partition.Hosted is not { } hosted) return new(ErrorCode.NotLeaderOrFollower, default);
        FollowerOutcome outcome;
        HighWatermark before;
        using (partition.Stalls.BeginWrite(hosted, order.Records.Length))
        {
            if (partition.Log is not { } log) return new(ErrorCode.KafkaStorageError, default);
            if (!Follows(order.Epoch)) return new(ErrorCode.NotLeaderOrFollower, PositionOf(hosted, log));
            before = partition.HighWatermark;
            var error = ErrorCode.None;
            try
            {
                error = Obey(order, hosted, log, room);
            }
            catch (IOException fault)
            {
                error = partition.Failed(log, fault, "following its leader");
                // a disk that is only full has room again some time
                if (hosted.Directory.IsOnline) error = ErrorCode.UnknownServerError;
            }

            outcome = new(error, PositionOf(hosted, log));
        }

        if (order.Records.Length > 0 && outcome.Error == ErrorCode.None)
            partition.Topic.Traffic.Replicated(order.Records.Length, partition.IsAdding(context.Self.Value));
        if (order.Action != FollowerAction.Append || outcome.Position.HighWatermark != before.Value)
            partition.Fetches.Wake(FetchSignal.Both);
        return outcome;
    }

    /// <summary>Puts what was appended on the disk where flush.messages asks for it; null where it does not. A disk that refuses is told to
    /// its directory, and to the next order.</summary>
    public Task? FlushIfDue()
    {
        if (partition.Hosted is not { } hosted || partition.Log is not { IsFlushDue: true }) return null;
        // it may lead before that has ended
        partition.Leader.OweFlush();
        return partition.Leader.Flush(hosted);
    }

    private bool Follows(LeaderEpoch epoch) =>
        partition.Registration is { } registration && registration.LeaderEpoch == epoch && !partition.IsLeader;

    /// <summary>Under the writer's lock. A truncation that the disk broke off may have left the end anywhere.</summary>
    private static FollowerPosition PositionOf(HostedLog hosted, PartitionLog log)
    {
        if (hosted.HighWatermark > log.LogEndOffset) hosted.HighWatermark = log.LogEndOffset;
        return new(log.LogEndOffset, log.LatestEpoch, log.LogStartOffset, hosted.HighWatermark);
    }

    private ErrorCode Obey(in FollowerOrder order, HostedLog hosted, PartitionLog log, PendingBatch[] room)
    {
        // the leader has answered to a wrong epoch then: it is asked again before anything is cut
        if (order.Action is FollowerAction.TruncateToEpoch or FollowerAction.TruncateTo && log.RepairEpochs()) return ErrorCode.None;
        switch (order.Action)
        {
            case FollowerAction.TruncateToEpoch:
                // what we have of that epoch beyond the leader's end of it goes; if we have nothing of it, all that is later
                var (epoch, end) = log.EndOffsetFor(order.DivergingEpoch);
                var to = epoch == LeaderEpoch.None ? order.At : epoch == order.DivergingEpoch ? Offset.Min(end, order.At) : end;
                Truncate(hosted, log, to);
                return ErrorCode.None;
            case FollowerAction.TruncateTo:
                Truncate(hosted, log, order.At);
                return ErrorCode.None;
            case FollowerAction.StartAnew:
                log.TruncateFullyAndStartAt(order.At);
                hosted.HighWatermark = order.At;
                return ErrorCode.None;
            case FollowerAction.StartAfterRemote:
                // The leader knows that the topic is tiered; this broker's metadata may not show it yet.
                if (!log.Settings.IsTiered) return ErrorCode.ReplicaNotAvailable;
                log.RestartAfter(order.Prefix!);
                hosted.HighWatermark = log.LogEndOffset;
                hosted.Directory.HasNewLogStarts = true;
                return ErrorCode.None;
            default:
                return Continue(order, hosted, log, room);
        }
    }

    private ErrorCode Continue(in FollowerOrder order, HostedLog hosted, PartitionLog log, PendingBatch[] room)
    {
        switch (partition.Removals.Follow(log, order.Epoch, order.Removals, order.Records.Length > 0))
        {
            case CopyDecision.Wait:
                return ErrorCode.ReplicaNotAvailable;
            case CopyDecision.Restart:
                Truncate(hosted, log, log.LogStartOffset);
                return ErrorCode.None;
            default:
                var trusted = TrustedRecords(log, order);
                if (trusted.IsEmpty && !order.Records.IsEmpty) return ErrorCode.CorruptMessage;
                var error = AppendAsFollower(log, order with { Records = trusted }, room);
                FollowLeader(hosted, log, order);
                if (hosted.LostEnd is { } lost && !partition.AwaitsLostEnd) SettleIfCaughtUp(hosted, lost, order);
                return error;
        }
    }

    /// <summary>The records before the first gap that may be a hole. If they begin with one, the other replicas are consulted.</summary>
    private ReadOnlyMemory<byte> TrustedRecords(PartitionLog log, in FollowerOrder order)
    {
        var records = order.Records;

        // This replica was offline while the others gave up records, and its log ends among them.
        if (BatchHeader.TryRead(records.Span, out var gap) && GapBatch.Clip(gap, log.LogEndOffset.Value, long.MaxValue) is { } rest)
            return rest;

        var bytes = OffsetGaps.TrustedBytes(records.Span, log.LogEndOffset, order.Removals.HasGaps || log.Integrity.MayHaveGaps);
        if (bytes > 0 || log.Integrity.MayHaveGaps || !BatchHeader.TryRead(records.Span, out var first))
        {
            partition.RefusedGap = null;
        }
        else if (partition.RefusedGap?.Epoch != order.Epoch)
        {
            partition.RefusedGap = new(log.LogEndOffset, first.BaseOffset, order.Epoch, context.NowMs);
            log.State.Context.Damage?.RequestRepair();
        }

        return records[..bytes];
    }

    /// <summary>A follower that has all that its leader has is as good as any other replica.</summary>
    private void SettleIfCaughtUp(HostedLog hosted, LostEnd lost, in FollowerOrder order)
    {
        var end = hosted.Log.LogEndOffset;
        var isCaughtUp = order.Records.IsEmpty || partition.Registration?.Isr.Contains(context.Self.Value) == true;
        if (end >= lost.To || (isCaughtUp && end >= order.HighWatermark))
            hosted.SettleLostEnd(loss: null);
    }

    private static void Truncate(HostedLog hosted, PartitionLog log, Offset to)
    {
        // lowered first: nobody may read as committed what is being cut
        hosted.LowerHighWatermark(to);
        log.TruncateTo(to);

        // A damaged segment is cut at its damage, which can be below the high watermark.
        if (hosted.LostEnd is null) hosted.CheckEnd(hosted.HighWatermark, Offset.Zero);
        if (hosted.HighWatermark > log.LogEndOffset) hosted.HighWatermark = log.LogEndOffset;
    }

    /// <summary>Takes the leader's batches as they came. Bytes of a batch that did not fit into the answer are left: the next one begins
    /// there.</summary>
    private static ErrorCode AppendAsFollower(PartitionLog log, in FollowerOrder order, PendingBatch[] room)
    {
        var records = order.Records;
        while (records.Length > 0)
        {
            var (count, bytes) = Cut(records, room);
            if (count == 0) return records.Length < order.Records.Length ? ErrorCode.None : ErrorCode.CorruptMessage;
            var batches = room.AsSpan(0, count);
            try
            {
                log.AppendAsFollower(batches, order.Epoch);
                foreach (ref readonly var batch in batches)
                {
                    if (batch.Error != ErrorCode.None) return batch.Error;
                }
            }
            finally
            {
                // they hold on to the leader's answer
                batches.Clear();
            }

            records = records[bytes..];
        }

        return ErrorCode.None;
    }

    private static (int Count, int Bytes) Cut(ReadOnlyMemory<byte> records, PendingBatch[] room)
    {
        var reader = new BatchReader(records.Span);
        var count = 0;
        while (count < room.Length && reader.Next())
        {
            // the frame is ours, and a follower patches nothing
            room[count++] = new PendingBatch(MemoryMarshal.AsMemory(records[reader.CurrentPosition..reader.Position]), reader.Header);
        }

        return (count, reader.Position);
    }

    /// <summary>The leader's high watermark counts as far as the log goes, and never back; its log start is followed up to there.</summary>
    private static void FollowLeader(HostedLog hosted, PartitionLog log, in FollowerOrder order)
    {
        var highWatermark = Offset.Max(hosted.HighWatermark, Offset.Min(order.HighWatermark, log.LogEndOffset));
        hosted.HighWatermark = highWatermark;
        var start = Offset.Min(order.LogStart, highWatermark);
        LogRetention.ConfirmStart(log.State, start.Value);
        if (start <= log.LogStartOffset) return;
        log.DeleteRecords(start);
        hosted.Directory.HasNewLogStarts = true;
    }
}
