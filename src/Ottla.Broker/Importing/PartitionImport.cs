using System.Runtime.InteropServices;
using Ottla.Broker.Replication;
using Ottla.ClusterCopy.Importing;
using Ottla.Log;
using Ottla.Log.Importing;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Importing;

/// <summary>
/// Appends batches at their original offsets to a partition that this broker leads. Mirrors of other clusters and
/// restores from backups both write through it.
/// </summary>
/// <remarks>
/// <para>
/// Any thread. An instance is valid for one leader epoch. The importer is a mirror or a restore, which a topic config
/// must name as the topic's owner. It supplies chunks, each with the source's batches for a range of offsets.
/// </para>
/// <para>
/// An <see cref="ImportPlan"/> lists the batches to append, including empty batches that fill the offsets for which the
/// source has no records. The plan is made outside the writer lock, and is appended only if the log still ends where
/// the plan begins, so two importers cannot shift each other's offsets.
/// </para>
/// <para>
/// To end an import, the importer seals it through a topic config. After that, no batches are imported, and only open
/// transactions may still be aborted.
/// </para>
/// </remarks>
internal sealed class PartitionImport(Partition partition, string owner, TimeProvider time)
{
    public LeaderEpoch Epoch { get; } = partition.LeaderEpoch;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>
    /// Appends a chunk to the leader's log. The chunk's batches are modified in place. They are not committed yet when
    /// this returns.
    /// </summary>
    /// <param name="chunk">What to append.</param>
    /// <param name="sourceEpoch">The source's leader epoch at <see cref="ImportChunk.End"/>.</param>
    /// <param name="committed">
    /// Completes when the batches are replicated, and flushed if the topic requires that.
    /// </param>
    public ImportResult Append(ImportChunk chunk, LeaderEpoch sourceEpoch, out Task<ErrorCode> committed)
    {
        committed = OffsetWaits.Completed;
        if (CheckWritable(out var logEndOffset) is { } refusal)
            return refusal;
        // `From` is the log end offset that the importer last saw. A log that now ends before it has lost records.
        if (logEndOffset < chunk.From)
            return new(
                ErrorCode.OffsetOutOfRange,
                $"The log ends at offset {logEndOffset}, although {chunk.From} had been imported. Run the command again."
            );
        var plan = new ImportPlan(logEndOffset);

        // The source no longer has the offsets below its log start (`Start`), nor those that it has lost (up to
        // `LostUpTo`). If this log ends at 100 and the source's first available offset is 150, it skips 100 to 149.
        var firstToCopy = ImportBatches.FirstOffsetToCopy(chunk.Batches.Span, chunk.Start);
        var firstAvailable = Offset.Max(firstToCopy, chunk.LostUpTo);
        if (firstAvailable > logEndOffset)
            plan.SkipLostRecordsTo(firstAvailable, OpenTransactions(), NowMs);

        // Copy the batches. If they end before the chunk's `End`, empty batches fill the remaining offsets.
        plan.Add(MemoryMarshal.AsMemory(chunk.Batches));
        plan.PadTo(chunk.End, sourceEpoch);
        return AppendPlan(plan, logEndOffset, AppendOrigin.Import, out committed);
    }

    /// <summary>
    /// Checks that this leader's metadata shows the import as sealed, and optionally aborts the open transactions.
    /// Until the metadata shows the seal, the result is a retriable error.
    /// </summary>
    public ImportResult FinishSealedImport(bool abortsOpenTransactions, out Task<ErrorCode> committed)
    {
        committed = OffsetWaits.Completed;
        if (partition.Topic.Policy.Import.IsOpen)
            return new(ErrorCode.LeaderNotAvailable, "The leader has not applied the seal yet.");

        // OpenTransactions takes the writer lock, and so waits for any append that began before the import was sealed.
        // The log end offset that is read next is therefore final.
        var openTransactions = OpenTransactions();
        if (CheckWritable(out var logEndOffset) is { } refusal)
            return refusal;
        var plan = new ImportPlan(logEndOffset);
        if (abortsOpenTransactions)
            plan.AddAbortMarkers(openTransactions, NowMs);
        var result = AppendPlan(plan, logEndOffset, AppendOrigin.ImportAbort, out committed);
        // The plan holds nothing but one abort marker per transaction.
        return result with { Position = result.Position with { AbortedTransactions = plan.Batches.Count } };
    }

    /// <summary>
    /// Moves the log start offset, at most to the high watermark. Completes when every live replica has followed.
    /// </summary>
    public Task<ErrorCode> AdvanceLogStartOffset(Offset start)
    {
        var error = partition.Leader.DeleteRecords(
            Offset.Min(start, partition.HighWatermark.Value).Value,
            out _,
            out var replicated
        );
        return error == ErrorCode.None ? replicated : Task.FromResult(error);
    }

    private ActiveProducer[] OpenTransactions() =>
        [.. partition.ActiveProducers().Where(producer => producer.TransactionStartOffset >= Offset.Zero)];

    /// <summary>
    /// Returns the error result if this importer cannot write to the partition, otherwise null. Also returns the log
    /// end offset.
    /// </summary>
    private ImportResult? CheckWritable(out Offset logEndOffset)
    {
        logEndOffset = partition.Log?.LogEndOffset ?? Offset.None;
        var error = partition.CheckLeader(Epoch);
        if (error != ErrorCode.None)
            return new(error);
        if (logEndOffset == Offset.None)
            return new(ErrorCode.KafkaStorageError);
        if (partition.Topic.Policy.Import.Owner != owner)
            return new(ErrorCode.PolicyViolation, $"The topic is not being imported by {owner}.");
        return null;
    }

    /// <summary>
    /// Appends the plan's batches, provided that the log still ends at the expected offset. Returns the log's new start
    /// and end, or an error for the importer.
    /// </summary>
    private ImportResult AppendPlan(
        ImportPlan plan,
        Offset expectedLogEnd,
        AppendOrigin origin,
        out Task<ErrorCode> committed
    )
    {
        committed = OffsetWaits.Completed;
        if (plan.Error != ErrorCode.None)
            return new(plan.Error, plan.ErrorMessage);
        var batches = CollectionsMarshal.AsSpan(plan.Batches);
        if (!batches.IsEmpty)
        {
            (var error, committed) = partition.Append(batches, wantsAllReplicas: true, origin, Epoch, expectedLogEnd);
            // The log no longer ends at the expected offset. LEADER_NOT_AVAILABLE is used because it is retriable.
            if (error == ErrorCode.OffsetOutOfRange)
                return new(ErrorCode.LeaderNotAvailable, "Another request has appended meanwhile.");
            if (error == ErrorCode.PolicyViolation)
                return new(error, "The import was sealed, and accepts no more records.");
            if (error != ErrorCode.None)
                return new(error);
            ref readonly var lastBatch = ref batches[^1];
            if (lastBatch.Error != ErrorCode.None)
                return new(lastBatch.Error);
            Invariant.That(lastBatch.BaseOffset + lastBatch.Header.LastOffsetDelta + 1 == plan.EndOffset);
        }

        return new ImportResult(
            ErrorCode.None,
            Position: new(partition.Log?.LogStartOffset ?? Offset.Zero, plan.EndOffset, AbortedTransactions: 0)
        );
    }
}
