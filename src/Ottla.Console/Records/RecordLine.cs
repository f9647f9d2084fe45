using System.Text;
using Ottla.Client.Consuming;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Files;

namespace Ottla.Console.Records;

/// <summary>The web console's preview of a field: a record's key, its value, or a header value.</summary>
/// <param name="Text">The start of the field, if it is valid UTF-8.</param>
/// <param name="Hex">The start of the field otherwise.</param>
/// <param name="Size">The full size in bytes.</param>
internal sealed record FieldText(string? Text, string? Hex, int Size)
{
    /// <summary>The bytes in a preview. The user can download the whole field.</summary>
    public const int PreviewBytesMax = 4096;

    /// <summary>The size in the log, if the preview and <see cref="Size"/> are those of the decoded field.</summary>
    public int? StoredSize { get; init; }

    private static readonly UTF8Encoding StrictUtf8 = new(
        encoderShouldEmitUTF8Identifier: false,
        throwOnInvalidBytes: true
    );

    /// <summary>Returns the preview of a key or value that may have been decoded.</summary>
    public static FieldText? Of(ReadOnlyMemory<byte>? shown, ReadOnlyMemory<byte>? stored) =>
        Of(shown) is { } preview ? preview with { StoredSize = shown.Equals(stored) ? null : stored?.Length } : null;

    /// <summary>
    /// Returns the preview of a key or value, or null for null. A binary preview has a quarter of the bytes.
    /// </summary>
    public static FieldText? Of(ReadOnlyMemory<byte>? bytes)
    {
        if (bytes is not { } whole)
            return null;
        var shown = whole.Span[..Math.Min(whole.Length, PreviewBytesMax)];
        // Do not cut inside a UTF-8 sequence: step back while the first omitted byte is a continuation byte (10xxxxxx).
        while (shown.Length < whole.Length && shown.Length > 0 && (whole.Span[shown.Length] & 0xC0) == 0x80)
            shown = shown[..^1];
        try
        {
            return new FieldText(StrictUtf8.GetString(shown), Hex: null, whole.Length);
        }
        catch (DecoderFallbackException)
        {
            var binaryPreview = whole.Span[..Math.Min(whole.Length, PreviewBytesMax / 4)];
            return new FieldText(Text: null, Convert.ToHexStringLower(binaryPreview), whole.Length);
        }
    }
}

internal sealed record HeaderText(string Key, FieldText? Value);

/// <summary>One JSON line of a search response: a record or a progress report.</summary>
/// <remarks>Null properties are left out of the JSON, so a flag is either true or null.</remarks>
internal sealed record RecordLine
{
    public int? Partition { get; init; }

    public long? Offset { get; init; }

    /// <summary>The timestamp in Unix milliseconds.</summary>
    public long? Time { get; init; }

    /// <summary>Null if the record has no key.</summary>
    public FieldText? Key { get; init; }

    /// <summary>Null for a tombstone.</summary>
    public FieldText? Value { get; init; }

    public HeaderText[]? Headers { get; init; }

    /// <summary>
    /// `aborted` for an aborted record, `commit` or `abort` for a transaction marker, and otherwise null.
    /// </summary>
    public string? Transaction { get; init; }

    /// <summary>The value does not match the given format or schema and is shown as it is.</summary>
    public bool? IsUnfit { get; init; }

    /// <summary>The key does not match the key format or schema and is shown as it is.</summary>
    public bool? IsKeyUnfit { get; init; }

    /// <summary>The key or the value is shown as JSON that differs from the stored bytes.</summary>
    public bool? IsDecoded { get; init; }

    /// <summary>From the Schema Registry prefix of a decoded value.</summary>
    public int? SchemaId { get; init; }

    /// <summary>
    /// The time by which the page sorts the record: its timestamp, adjusted so that it never decreases within a
    /// partition. Null if it equals the timestamp.
    /// </summary>
    public long? SortTime { get; init; }

    /// <summary>
    /// Set in the last line of a search for the oldest or newest records. Passing it as the `cursor` parameter repeats
    /// the search over the same offsets.
    /// </summary>
    public string? Cursor { get; init; }

    /// <summary>The number of records scanned so far.</summary>
    public long? Read { get; init; }

    /// <summary>The number of offsets to scan, or null while following a topic.</summary>
    public long? Total { get; init; }

    /// <summary>The number of records skipped because they arrived too fast to be shown.</summary>
    public long? Passed { get; init; }

    /// <summary>Why the results are incomplete.</summary>
    public string? Problem { get; init; }

    public bool? IsDone { get; init; }

    /// <summary>Returns the record with previews of its key, value and headers.</summary>
    public static RecordLine Of(DecodedRecord decoded, long sortTime) =>
        Of(decoded.ForDisplay) with
        {
            Key = FieldText.Of(decoded.ForDisplay.Key, decoded.Stored.Key),
            Value = FieldText.Of(decoded.ForDisplay.Value, decoded.Stored.Value),
            IsUnfit = decoded.HasValueSchemaMismatch ? true : null,
            IsKeyUnfit = decoded.HasKeySchemaMismatch ? true : null,
            IsDecoded = ReferenceEquals(decoded.ForDisplay, decoded.Stored) ? null : true,
            SchemaId = decoded.SchemaId,
            SortTime = sortTime == decoded.Stored.TimestampMs ? null : sortTime,
        };

    private static RecordLine Of(ConsumedRecord record) =>
        new()
        {
            Partition = record.Partition,
            Offset = record.Offset.Value,
            Time = record.TimestampMs,
            Transaction = RecordExportWriter.TransactionMarkName(record.Transaction),
            Headers =
                record.Headers.Length == 0
                    ? null
                    : [.. record.Headers.Select(header => PreviewHeader(header.Key, header.Value))],
        };

    private static HeaderText PreviewHeader(string key, byte[]? value) =>
        new(key, value is null ? null : FieldText.Of(value));
}

internal sealed record NewHeader(string Key, string? Value);

/// <param name="Key">Null for no key.</param>
/// <param name="Value">Null for a tombstone.</param>
/// <param name="Headers">The headers in order. A key may occur several times.</param>
internal sealed record NewRecord(string? Key, string? Value, NewHeader[]? Headers);

/// <summary>
/// The browser's request to produce records. If it names a schema registry subject for the keys or the values, they are
/// given as JSON, and are encoded with the subject's latest schema. It may name <see cref="FieldFormats"/> instead.
/// </summary>
internal sealed record ProduceRequest(
    string Topic,
    int? Partition,
    NewRecord[] Records,
    string? KeySubject = null,
    string? ValueSubject = null,
    string? ValueMessage = null,
    string? KeyFormat = null,
    string? ValueFormat = null
);
