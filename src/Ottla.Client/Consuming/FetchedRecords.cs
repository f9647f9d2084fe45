using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Consuming;

/// <summary>A batch with a valid checksum whose records cannot be decoded.</summary>
internal sealed record UnreadableBatch(long FirstOffset, long LastOffset, string Message);

/// <summary>One partition's records in a fetch response, decoded lazily batch by batch.</summary>
/// <remarks>
/// It borrows the response buffer until all records are read, and copies keys and values to <see cref="RecordMemory"/>.
/// A partial batch at the end is left for the next fetch. With <see cref="IsolationLevel.ReadCommitted"/>, the response
/// lists the aborted transactions, and a producer's records are skipped from the first offset of such a transaction to
/// its abort marker.
/// </remarks>
/// <param name="responseBuffer">Released once, when the bytes are no longer needed.</param>
/// <param name="showsAborted">
/// Whether to return aborted records and markers too, each with its <see cref="TransactionMark"/>.
/// </param>
internal sealed class FetchedRecords(
    TopicPartition partition,
    Offset fetchOffset,
    ReadOnlyMemory<byte> bytes,
    List<FetchResponse.AbortedTransaction>? aborted,
    bool checkCrcs,
    RecordMemory memory,
    SharedResponseBuffer? responseBuffer = null,
    bool showsAborted = false
)
{
    private readonly Offset _fetchOffset = fetchOffset;

    /// <summary>The aborted transactions that begin after the batches read so far, earliest first.</summary>
    private readonly Queue<FetchResponse.AbortedTransaction> _abortedTransactions = new(
        (aborted ?? []).OrderBy(a => a.FirstOffset)
    );

    /// <summary>The producers whose aborted transaction has begun, and whose abort marker is still to come.</summary>
    private readonly HashSet<long> _abortedProducerIds = [];
    private readonly (Offset Offset, LeaderEpoch Epoch) _lastBatchEnd = FindLastBatchEnd(bytes.Span, fetchOffset);
    private readonly Queue<ConsumedRecord> _decodedRecords = new();
    private int _bytePosition;
    private bool _isExhausted;

    /// <summary>
    /// If set, a batch whose records cannot be decoded is reported here and skipped, instead of throwing.
    /// </summary>
    public Action<UnreadableBatch>? OnUnreadableBatch { get; init; }

    /// <summary>The offset after the last batch that was read, even if all its records were skipped.</summary>
    public Offset NextOffset { get; private set; } = fetchOffset;

    /// <summary>The offset after the last complete batch. It is available before any record is decoded.</summary>
    public Offset EndOffset => _lastBatchEnd.Offset;

    /// <summary>
    /// The leader epoch of the last complete batch, or <see cref="LeaderEpoch.None"/> if there is none.
    /// </summary>
    public LeaderEpoch EndEpoch => _lastBatchEnd.Epoch;

    /// <summary>Returns the next record, or null at the end.</summary>
    /// <exception cref="BrokerException">CORRUPT_MESSAGE: a batch is malformed or has a wrong checksum.</exception>
    public ConsumedRecord? Next()
    {
        while (_decodedRecords.Count == 0)
        {
            if (_isExhausted || !ReadBatch())
                return null;
        }

        return _decodedRecords.Dequeue();
    }

    private static (Offset Offset, LeaderEpoch Epoch) FindLastBatchEnd(ReadOnlySpan<byte> batches, Offset from)
    {
        var reader = new BatchReader(batches, checkCrc: false);
        var epoch = LeaderEpoch.None;
        var end = from;
        while (reader.Next())
        {
            end = Offset.Max(end, reader.Header.NextOffset);
            epoch = reader.Header.PartitionLeaderEpoch;
        }

        return (end, epoch);
    }

    /// <summary>
    /// Decodes the next batch into the queue, which stays empty if its records are skipped. After the last complete
    /// batch, releases the response buffer and returns false.
    /// </summary>
    private bool ReadBatch()
    {
        var reader = new BatchReader(bytes.Span[_bytePosition..], checkCrcs);
        if (!reader.Next())
        {
            _isExhausted = true;
            responseBuffer?.Release();
            if (reader.End is BatchesEnd.Malformed or BatchesEnd.WrongCrc)
                throw new BrokerException(
                    ErrorCode.CorruptMessage,
                    $"Record batch for partition {partition} at offset {NextOffset} is invalid: {reader.End}"
                );
            return false;
        }

        var header = reader.Header;
        var batch = bytes.Span.Slice(_bytePosition, reader.Position);
        _bytePosition += reader.Position;
        try
        {
            var mark = TrackAbortsAndClassifyBatch(header, batch);
            if (mark == TransactionMark.None || showsAborted)
                Decode(header, batch, mark);
        }
        catch (MalformedMessageException unreadable)
        {
            // The checksum matches, so either the producer wrote a malformed batch or the codec's library is missing
            // here.
            var message =
                $"Record batch for partition {partition} at offset {header.BaseOffset} cannot be read: "
                + $"{unreadable.Message} The next batch begins at offset {header.NextOffset}.";
            if (OnUnreadableBatch is null)
                throw new BrokerException(ErrorCode.CorruptMessage, message, unreadable);
            _decodedRecords.Clear();
            OnUnreadableBatch(new UnreadableBatch(header.BaseOffset.Value, header.LastOffset.Value, message));
        }

        NextOffset = Offset.Max(NextOffset, header.NextOffset);
        return true;
    }

    /// <summary>
    /// Tracks aborted transactions and returns the batch's mark, which is None unless it is a marker or was aborted.
    /// </summary>
    private TransactionMark TrackAbortsAndClassifyBatch(in BatchHeader header, ReadOnlySpan<byte> batch)
    {
        while (_abortedTransactions.TryPeek(out var next) && next.FirstOffset <= header.LastOffset.Value)
            _abortedProducerIds.Add(_abortedTransactions.Dequeue().ProducerId);
        if (header.IsControl)
        {
            // Every control batch that is not an abort marker counts as a commit marker.
            if (!header.HasProducerId || ReadControlType(batch) != ControlRecordType.Abort)
                return TransactionMark.CommitMarker;
            _abortedProducerIds.Remove(header.ProducerId.Value);
            return TransactionMark.AbortMarker;
        }

        return header.IsTransactional && _abortedProducerIds.Contains(header.ProducerId.Value)
            ? TransactionMark.Aborted
            : TransactionMark.None;
    }

    private static ControlRecordType ReadControlType(ReadOnlySpan<byte> batch)
    {
        using var records = BatchRecords.Open(batch);
        foreach (var record in records)
            return ControlRecord.TypeOf(record.Key);
        return ControlRecordType.Unknown;
    }

    private void Decode(in BatchHeader header, ReadOnlySpan<byte> batch, TransactionMark mark)
    {
        using var records = BatchRecords.Open(batch);
        foreach (var record in records)
        {
            // A broker returns whole batches, so the first one can start before the requested offset.
            if (record.Offset < _fetchOffset)
                continue;
            _decodedRecords.Enqueue(
                new ConsumedRecord(partition.Topic, partition.Partition, record.Offset)
                {
                    TimestampMs = record.Timestamp,
                    TimestampType = header.TimestampType,
                    Key = memory.Copy(record.Key),
                    Value = memory.Copy(record.Value),
                    Headers = record.Headers.Count == 0 ? [] : record.Headers.ToArray(),
                    Transaction = mark,
                    TransactionalProducer = showsAborted && header.IsTransactional ? header.ProducerId : null,
                    LeaderEpoch = header.PartitionLeaderEpoch,
                }
            );
        }
    }
}
