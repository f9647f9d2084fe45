using System.Globalization;
using System.Text;
using Ottla.Broker.Shares.InFlight;
using Ottla.Configuration.Settings;
using Ottla.Coordination.ShareState;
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
/// <param name="source">Reads its log.</param>
/// <param name="settings">Determines which parts of a record are copied.</param>
/// <param name="bytesMax">The size limit of the batch.</param>
/// <param name="nowMs">The timestamp of the letters.</param>
internal sealed class DeadLetterBatch(
    SharePartitionKey key,
    SourceBatchReader source,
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

    /// <summary>This batch covers the ranges up to this source offset. It is -1 before the first range.</summary>
    public long LastProcessedOffset { get; private set; } = -1;

    /// <summary>
    /// Adds letters until the batch is full, or until a source batch is unavailable. Only in that case may it process
    /// no offset at all.
    /// </summary>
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
    /// <returns>False if the batch of letters is full, or the source batch is unavailable.</returns>
    private bool AddLettersForNextSourceBatch(in InFlightRange range)
    {
        var (outcome, batch, nextOffset) = source.Read(new Offset(LastProcessedOffset + 1));
        if (outcome == SourceReadOutcome.Deleted)
            return TryAddWithoutContents(range, LastProcessedOffset + 1);
        if (outcome == SourceReadOutcome.Unavailable)
            return false;
        if (batch is not null && !TryAddLettersForSourceBatch(range, batch, lastBatchOffset: nextOffset - 1))
            return false;

        // Skip the offsets of this source batch, or of this gap, that got no letter.
        LastProcessedOffset = Math.Min(range.Last, nextOffset - 1);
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
        using var records = BatchRecords.Open(batch, source.DecompressedBytesMax);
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
            Header(DeadLetters.TopicHeader, source.Topic),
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
