using Ottla.Broker.Coordination;
using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Wiring;

/// <summary>The partitions of a coordinator's topic as its log.</summary>
/// <remarks>
/// Any thread; appends and reads of one partition come from its shard's loop alone. Nothing is shared between calls: a read's bytes, and
/// the keys and values that are copied out of them, belong to whoever asked. Failure: an append that the disk or the partition refuses is
/// an error; a log that cannot be read to its end must not pass for a shorter one, or groups and transactions would lose their state.
/// Damage makes the load wait for a repair or an accepted loss, and any other failure throws.
/// </remarks>
/// <param name="find">The partition of that number, if this broker hosts it.</param>
/// <param name="time">Of the records.</param>
/// <param name="loadBytes">What one read brings at most, as users say; never more than a step of the loop should take.</param>
internal sealed class CoordinatorLog(Func<int, Partition?> find, TimeProvider time, int loadBytes = Limits.LoadReadBytes) : ICoordinatorLog
{
    public int BatchBytesMax(int partition) => find(partition)?.Topic.Policy.Rules.MessageBytesMax ?? Limits.BytesPerAppendMax;

    public ValueTask<LogAppend> Append(int partition, LeaderEpoch epoch, IReadOnlyList<RawRecord> records, TransactionalWrite? transaction = null)
    {
        if (find(partition) is not { } found) return new(LogAppend.Refused(ErrorCode.NotLeaderOrFollower));
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        var batch = transaction is { End: { } end }
            ? ControlRecord.EndTransactionMarker(end.Commits, transaction.Producer, transaction.ProducerEpoch, end.CoordinatorEpoch, now, epoch)
            : Batch(records, transaction, now);
        if (batch.Length > found.Topic.Policy.Rules.MessageBytesMax) return new(LogAppend.Refused(ErrorCode.MessageTooLarge));
        Invariant.That(BatchHeader.TryRead(batch, out var header));
        var pending = new PendingBatch(batch, header)
        {
            Verification = transaction?.Verification,
            TransactionVersion = transaction?.End?.TransactionVersion ?? 0,
        };
        // in this epoch alone: what was decided in another may not be so any more
        var appended = found.Append(new Span<PendingBatch>(ref pending), wantsAllReplicas: true, AppendOrigin.Coordinator, epoch);
        var error = appended.Error == ErrorCode.None ? pending.Error : appended.Error;
        return new(error == ErrorCode.None
            ? new LogAppend(ErrorCode.None, pending.BaseOffset, CommittedBy(appended.Committed))
            : LogAppend.Refused(error));
    }

    public (ErrorCode Error, TransactionVerification? Verification) BeginVerification(int partition, ProducerId producer, short epoch, bool raisesEpochs) =>
        find(partition)?.BeginVerification(producer, epoch, BatchHeader.None, raisesEpochs) ?? (ErrorCode.NotLeaderOrFollower, null);

    public Task<ErrorCode> ConfirmLeadership(int partition, LeaderEpoch epoch) =>
        find(partition)?.Leader.Checks.Confirm(epoch) ?? Task.FromResult(ErrorCode.NotLeaderOrFollower);

    public void EndVerification(int partition, TransactionVerification verification) => find(partition)?.EndVerification(verification);

    public LogRead Read(int partition, LeaderEpoch epoch, Offset from)
    {
        if (find(partition) is not { } found) return LogRead.Refused(ErrorCode.NotLeaderOrFollower);
        if (found.CheckLeader(epoch) is not ErrorCode.None and var refusal) return LogRead.Refused(refusal);
        if (found.Log is not { } log) return LogRead.Refused(ErrorCode.KafkaStorageError);
        // appends come from the shard that reads, so the end stands still while it does
        var (next, end) = (from == Offset.None ? log.LogStartOffset : from, log.LogEndOffset);
        if (next >= end) return new(ErrorCode.None, [], next, CommittedBy(found.Leader.WhenCommitted(epoch)));
        try
        {
            return ReadBatches(found, log, epoch, next, end);
        }
        catch (Exception damage) when (damage is MalformedMessageException or FileNotFoundException)
        {
            log.Integrity.Suspect(next.Value);
            return LogRead.Refused(ErrorCode.KafkaStorageError);
        }
    }

    private LogRead ReadBatches(Partition found, PartitionLog log, LeaderEpoch epoch, Offset next, Offset end)
    {
        var slice = log.ReadToEnd(next, Math.Min(loadBytes, Limits.LoadReadBytes), atLeastOneBatch: true);
        if (slice.Error is ErrorCode.KafkaStorageError or ErrorCode.CorruptMessage) return LogRead.Refused(ErrorCode.KafkaStorageError);
        if (slice.Error == ErrorCode.None && slice.Records is null && slice.NextOffset > next)
        {
            // what was there, compaction has taken away
            return new(ErrorCode.None, [], slice.NextOffset, slice.NextOffset >= end ? CommittedBy(found.Leader.WhenCommitted(epoch))
                : null);
        }

        if (slice.Error != ErrorCode.None || slice.Records is not { } range)
            throw new IOException($"cannot read {log.Partition} at offset {next} ({slice.Error.ProtocolName()})");
        var bytes = new byte[range.Length];
        using (range)
        {
            if (range.ReadInto(bytes) != bytes.Length) throw new IOException($"{log.Partition} ends at offset {next}, before its log end offset {end}");
        }
        return new(ErrorCode.None, Batches(log, bytes), slice.NextOffset,
            slice.NextOffset >= end ? CommittedBy(found.Leader.WhenCommitted(epoch)) : null);
    }

    /// <summary>That too few replicas were in sync when the high watermark passed makes the records no less committed.</summary>
    private static Task<ErrorCode> CommittedBy(Task<ErrorCode> passed)
    {
        return passed.IsCompletedSuccessfully && passed.Result == ErrorCode.None ? passed : Later(passed);

        static async Task<ErrorCode> Later(Task<ErrorCode> passed) =>
            await passed.ConfigureAwait(false) is not ErrorCode.NotEnoughReplicasAfterAppend and var error ? error : ErrorCode.None;
    }

    private static List<LogBatch> Batches(PartitionLog log, ReadOnlyMemory<byte> bytes)
    {
        var batches = new List<LogBatch>();
        while (!bytes.IsEmpty)
        {
            if (!BatchHeader.TryRead(bytes.Span, out var header) || header.SizeInBytes > bytes.Length)
                throw new MalformedMessageException($"{log.Partition}: corrupt data after {batches.Count} batches");
            var batch = bytes.Span[..header.SizeInBytes];
            if (header.Magic >= BatchHeader.MagicLatest && !header.HasValidCrc(batch))
                throw new MalformedMessageException($"{log.Partition}: the batch at offset {header.BaseOffset} has an invalid checksum");
            batches.Add(header.IsControl ? Marker(header, batch) : Batch(header, batch));
            bytes = bytes[header.SizeInBytes..];
        }

        if (!bytes.IsEmpty) throw new IOException($"corrupt data after {batches.Count} batches; the rest of the log is unreadable");
        return batches;
    }

    private static byte[] Batch(IReadOnlyList<RawRecord> records, TransactionalWrite? transaction, long now)
    {
        var options = transaction is null
            ? new BatchOptions()
            : new BatchOptions { ProducerId = transaction.Producer, ProducerEpoch = transaction.ProducerEpoch, IsTransactional = true };
        using var builder = new BatchBuilder(options);
        foreach (var record in records)
            builder.Append(now, new NullableBytes(record.Key.Span), record.Value is { } value ? new NullableBytes(value.Span) : default);
        return builder.Build().ToArray();
    }

    private static LogBatch Batch(in BatchHeader header, ReadOnlySpan<byte> bytes)
    {
        var records = new List<(Offset, RawRecord)>(Math.Max(0, header.RecordCount));
        using var opened = BatchRecords.Open(bytes);
        foreach (var record in opened)
        {
            if (record.Key.IsNull) continue;
            // not by "? null :", which would make an array of null an empty value, and of a tombstone something malformed
            ReadOnlyMemory<byte>? value = null;
            if (!record.Value.IsNull) value = record.Value.Span.ToArray();
            records.Add((record.Offset, new RawRecord(record.Key.Span.ToArray(), value)));
        }

        return new(header.BaseOffset, header.IsTransactional ? header.ProducerId : ProducerId.None, null, records);
    }

    private static LogBatch Marker(in BatchHeader header, ReadOnlySpan<byte> bytes)
    {
        using var opened = BatchRecords.Open(bytes);
        foreach (var record in opened)
        {
            var type = ControlRecord.TypeOf(record.Key);
            if (type is ControlRecordType.Commit or ControlRecordType.Abort) return new(header.BaseOffset, header.ProducerId, type == ControlRecordType.Commit, []);
        }

        // compaction leaves the header of a marker of whose transaction nothing is left
        return new(header.BaseOffset, ProducerId.None, null, []);
    }
}
