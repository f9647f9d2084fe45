using System.Globalization;
using System.Text;
using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Shares.InFlight;
using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Shares.DeadLettering;

/// <summary>
/// Builds one batch of dead letters, the records for a share group's dead-letter topic (KIP-1191), from the records of
/// a source partition.
/// </summary>
/// <remarks>
/// It reads and decompresses the source log. Transaction markers and offsets that compaction has removed get no letter.
/// A record that was deleted, cannot be decoded or is too large for the dead-letter topic gets a letter without its
/// contents.
/// </remarks>
/// <param name="key">The share partition.</param>
/// <param name="source">Its log.</param>
/// <param name="settings">Determines which parts of a record are copied.</param>
/// <param name="bytesMax">The size limit of the batch.</param>
/// <param name="nowMs">The timestamp of the letters.</param>
internal sealed class DeadLetterBatch(
    SharePartitionKey key,
    PartitionLog source,
    ShareGroupSettings settings,
    int bytesMax,
    long nowMs
) : IDisposable
{
    /// <summary>
    /// An upper bound on the bytes that a record or a header needs besides its key and value, such as length fields.
    /// </summary>
    private const int FramingBytes = 36;

    /// <summary>A batch is filled up to this size; a single letter can be as large as its topic allows.</summary>
    private const int TargetBatchBytes = 1 << 20;

    private readonly BatchBuilder _builder = new(new BatchOptions());
    private long _estimatedBatchBytes = BatchHeader.Size;

    public int Count => _builder.RecordCount;

    /// <summary>The last source offset that this batch covers, or -1 before the first range is added.</summary>
    public long LastProcessedOffset { get; private set; } = -1;

    /// <summary>
    /// Whether a source record is damaged on disk. Its letter must then wait until the broker has repaired the log from
    /// another replica.
    /// </summary>
    public bool AwaitsRepair { get; private set; }

    /// <summary>Adds letters until the batch is full. It always processes at least one offset.</summary>
    /// <exception cref="IOException">The source cannot be read.</exception>
    public void Add(IEnumerable<InFlightRange> ranges)
    {
        foreach (var range in ranges)
        {
            LastProcessedOffset = range.First - 1;
            while (LastProcessedOffset < range.Last)
            {
                if (!AddLettersForNextSourceBatch(range))
                    return;
            }
        }
    }

    public byte[] Build() => _builder.Build().ToArray();

    public void Dispose() => _builder.Dispose();

    /// <summary>Adds the letters for the next batch of the source log.</summary>
    /// <returns>False if the batch of letters is full, or the source awaits a repair.</returns>
    private bool AddLettersForNextSourceBatch(in InFlightRange range)
    {
        // A limit of one byte reads exactly one batch.
        var slice = source.ReadToEnd(new Offset(LastProcessedOffset + 1), 1, atLeastOneBatch: true);
        AwaitsRepair = slice.Error == ErrorCode.KafkaStorageError;
        if (AwaitsRepair)
            return false;
        // The offset is no longer in the log, for example because retention has deleted it.
        if (slice.Error != ErrorCode.None)
            return TryAddWithoutContents(range, LastProcessedOffset + 1);
        if (slice.Records is { } file)
        {
            var bytes = new byte[file.Length];
            using (file)
                file.ReadInto(bytes);
            if (!TryAddLettersForSourceBatch(range, bytes, lastBatchOffset: slice.NextOffset.Value - 1))
                return false;
        }

        // Skip the offsets of this source batch that got no letter. If the read found nothing more, the rest of the
        // range has no records, so skip all of it.
        var readHasAdvanced = slice.NextOffset.Value > LastProcessedOffset + 1 || slice.Records is not null;
        LastProcessedOffset = readHasAdvanced ? Math.Min(range.Last, slice.NextOffset.Value - 1) : range.Last;
        return true;
    }

    /// <summary>
    /// Adds the letters for one source batch. If it cannot be decoded, each of its remaining offsets gets a letter
    /// without contents. Returns false if the batch of letters is full.
    /// </summary>
    private bool TryAddLettersForSourceBatch(in InFlightRange range, byte[] batch, long lastBatchOffset)
    {
        try
        {
            return TryAddLettersForRecords(range, batch);
        }
        catch (MalformedMessageException)
        {
            while (LastProcessedOffset < Math.Min(range.Last, lastBatchOffset))
            {
                if (!TryAddWithoutContents(range, LastProcessedOffset + 1))
                    return false;
            }

            return true;
        }
    }

    /// <summary>
    /// Adds a letter for each unprocessed record of a source batch that is in the range. Returns false if the batch of
    /// letters is full.
    /// </summary>
    private bool TryAddLettersForRecords(in InFlightRange range, byte[] batch)
    {
        using var records = BatchRecords.Open(batch);
        if (records.Header.IsControl)
            return true;
        foreach (var record in records)
        {
            if (record.Offset.Value <= LastProcessedOffset || record.Offset.Value > range.Last)
                continue;
            var headers = settings.DeadLettersCopyHeaders ? WithoutDeadLetterHeaders(record.Headers.ToArray()) : [];
            var recordKey = settings.DeadLettersCopyRecord ? record.Key : default;
            var value = settings.DeadLettersCopyRecord ? record.Value : default;
            if (!TryAddLetter(range, record.Offset.Value, recordKey, value, headers))
                return false;
        }

        return true;
    }

    /// <summary>
    /// Adds one letter and marks its offset as processed. Returns false if the batch is full. A letter that is too
    /// large even for an empty batch is added without its contents.
    /// </summary>
    private bool TryAddLetter(
        in InFlightRange range,
        long offset,
        NullableBytes recordKey,
        NullableBytes value,
        RecordHeader[] originalHeaders
    )
    {
        RecordHeader[] headers =
        [
            .. originalHeaders,
            Header(DeadLetters.TopicHeader, source.Partition.Topic),
            Header(DeadLetters.PartitionHeader, key.Partition.ToString(CultureInfo.InvariantCulture)),
            Header(DeadLetters.OffsetHeader, offset.ToString(CultureInfo.InvariantCulture)),
            Header(DeadLetters.GroupHeader, key.Group),
            Header(DeadLetters.DeliveryCountHeader, range.DeliveryCount.ToString(CultureInfo.InvariantCulture)),
            Header(
                DeadLetters.MessageHeader,
                range.IsRejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold."
            ),
        ];
        var size = MaxRecordSize(recordKey, value, headers);
        var batchBytesWithLetter = _estimatedBatchBytes + size;
        var isBatchFull = Count > 0 && batchBytesWithLetter > Math.Min(bytesMax, TargetBatchBytes);
        if (isBatchFull)
            return false;
        var hasContents = !recordKey.IsNull || !value.IsNull || originalHeaders.Length > 0;
        if (hasContents && batchBytesWithLetter > bytesMax)
            return TryAddWithoutContents(range, offset);
        _builder.Append(nowMs, recordKey, value, headers);
        _estimatedBatchBytes += size;
        LastProcessedOffset = offset;
        return true;
    }

    private bool TryAddWithoutContents(in InFlightRange range, long offset) =>
        TryAddLetter(range, offset, recordKey: default, value: default, []);

    /// <summary>
    /// A source record can itself be a dead letter. Its old dead-letter headers are dropped, because the new letter
    /// gets its own.
    /// </summary>
    private static RecordHeader[] WithoutDeadLetterHeaders(RecordHeader[] headers) =>
        Array.FindAll(headers, static header =>
            !header.Key.StartsWith(DeadLetters.HeaderPrefix, StringComparison.Ordinal)
        );

    private static long MaxRecordSize(NullableBytes recordKey, NullableBytes value, RecordHeader[] headers)
    {
        var size = (long)FramingBytes + recordKey.Span.Length + value.Span.Length;
        foreach (var header in headers)
            size += (long)FramingBytes + Encoding.UTF8.GetByteCount(header.Key) + (header.Value?.Length ?? 0);

        return size;
    }

    private static RecordHeader Header(string name, string text) => new(name, Encoding.UTF8.GetBytes(text));
}
