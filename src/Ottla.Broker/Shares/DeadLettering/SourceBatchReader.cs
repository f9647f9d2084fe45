using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Reading;

namespace Ottla.Broker.Shares.DeadLettering;

internal enum SourceReadOutcome
{
    /// <summary>The read has returned a batch, or has found a gap up to the next offset.</summary>
    Read,

    /// <summary>The offset is no longer in the log, because retention or a truncation has removed it.</summary>
    Deleted,

    /// <summary>The batch is being loaded from remote storage, or is damaged and awaits a repair.</summary>
    Unavailable,
}

/// <param name="Outcome">Whether the other two values are set.</param>
/// <param name="Batch">A copy of the batch, or null if there is none before the next offset.</param>
/// <param name="NextOffset">Where the next read begins.</param>
internal readonly record struct SourceRead(SourceReadOutcome Outcome, byte[]? Batch = null, long NextOffset = -1);

/// <summary>Reads the batches that dead letters are made from, in the local log or in remote storage.</summary>
/// <remarks>It blocks on the local disk, but never waits for remote storage.</remarks>
internal sealed class SourceBatchReader(Partition partition, PartitionLog log)
{
    /// <summary>A limit of one byte reads exactly one batch.</summary>
    private const int OneBatch = 1;

    public string Topic => log.Partition.Topic;

    /// <summary>A small heap does not lower this, because a larger batch gets letters without contents.</summary>
    public int DecompressedBytesMax =>
        Math.Max(log.Settings.DecompressedBytesMax, BatchRecords.DecompressedBytesMaxDefault);

    /// <summary>Reads the batch that contains the offset, or else the next one.</summary>
    /// <exception cref="IOException">The local log cannot be read.</exception>
    public SourceRead Read(Offset from)
    {
        var slice = log.Read(from, OneBatch, new HighWatermark(log.LogEndOffset), atLeastOneBatch: true);
        if (slice.Outcome is ReadOutcome.Records or ReadOutcome.Gap)
            return Copy(slice.Records, slice.NextOffset);
        if (slice.Outcome == ReadOutcome.NothingYet || slice.Error == ErrorCode.KafkaStorageError)
            return new SourceRead(SourceReadOutcome.Unavailable);

        // Checked after the local read, because local retention can delete the segment at any moment.
        var localStart = log.LocalLogStartOffset;
        if (from < log.LogStartOffset || from >= localStart || partition.Remote is not { } remote)
            return new SourceRead(SourceReadOutcome.Deleted);

        var request = new RemoteRequest(from, OneBatch, localStart, AtLeastOneBatch: true, IsCommitted: false);
        var loaded = remote.Read(log, request);
        var hasAdvanced = loaded.Outcome is ReadOutcome.Records or ReadOutcome.Gap;
        return hasAdvanced ? Copy(loaded.Records, loaded.NextOffset) : new SourceRead(SourceReadOutcome.Unavailable);
    }

    private static SourceRead Copy(IRecordsSource? records, Offset nextOffset)
    {
        if (records is null)
            return new SourceRead(SourceReadOutcome.Read, Batch: null, nextOffset.Value);

        using (records)
        {
            var batch = new byte[records.Length];
            records.ReadInto(batch);
            return new SourceRead(SourceReadOutcome.Read, batch, nextOffset.Value);
        }
    }
}
