using System.Text;
using Ottla.Client.Consuming;

namespace Ottla.Console.Records;

/// <param name="Text">Where the bytes are UTF-8, their beginning.</param>
/// <param name="Hex">Where they are not.</param>
/// <param name="Size">Of the whole, in bytes.</param>
internal sealed record FieldText(string? Text, string? Hex, int Size)
{
    /// <summary>What is shown without being asked for; the whole can be loaded.</summary>
    public const int ShownMax = 4096;

    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The beginning of a key or value; of what is no text, a quarter of that. Null is none.</summary>
    public static FieldText? Of(ReadOnlyMemory<byte>? bytes)
    {
        if (bytes is not { } whole) return null;
        var shown = whole.Span[..Math.Min(whole.Length, ShownMax)];
        // a cut must not fall into a letter
        while (shown.Length < whole.Length && shown.Length > 0 && (whole.Span[shown.Length] & 0xC0) == 0x80) shown = shown[..^1];
        try
        {
            return new FieldText(Strict.GetString(shown), null, whole.Length);
        }
        catch (DecoderFallbackException)
        {
            return new FieldText(null, Convert.ToHexStringLower(whole.Span[..Math.Min(whole.Length, ShownMax / 4)]), whole.Length);
        }
    }
}

internal sealed record HeaderText(string Key, FieldText? Value);

/// <summary>A line of an answer: a record, or how far the search is.</summary>
internal sealed record RecordLine
{
    public int? Partition { get; init; }

    public long? Offset { get; init; }

    /// <summary>In ms since 1970.</summary>
    public long? Time { get; init; }

    /// <summary>Null is none.</summary>
    public FieldText? Key { get; init; }

    /// <summary>Null is a tombstone.</summary>
    public FieldText? Value { get; init; }

    public HeaderText[]? Headers { get; init; }

    /// <summary>`aborted`, or of what a marker says, `commit` or `abort`; null for a record that counts.</summary>
    public string? Transaction { get; init; }

    /// <summary>The value is not of the schema that was given, and shown as it is.</summary>
    public bool? IsUnfit { get; init; }

    /// <summary>The key does not match the key schema and is shown as it is.</summary>
    public bool? IsKeyUnfit { get; init; }

    /// <summary>The key or the value is shown as JSON that differs from the stored bytes.</summary>
    public bool? IsDecoded { get; init; }

    /// <summary>From the Schema Registry prefix of a decoded value.</summary>
    public int? SchemaId { get; init; }

    /// <summary>The <see cref="SortKey.Time"/> of the record, if it is not its timestamp.</summary>
    public long? SortTime { get; init; }

    /// <summary>In the last line of an ordered search: the `cursor` that repeats it.</summary>
    public string? Cursor { get; init; }

    /// <summary>Records that were looked at so far.</summary>
    public long? Read { get; init; }

    /// <summary>Offsets that there are to look at; null while the reading has no end.</summary>
    public long? Total { get; init; }

    /// <summary>Records that came too fast to be shown.</summary>
    public long? Passed { get; init; }

    /// <summary>What keeps the search from being whole.</summary>
    public string? Problem { get; init; }

    public bool? IsDone { get; init; }

    /// <summary>Null for a record that counts.</summary>
    public static string? NameOf(TransactionMark mark) => mark switch
    {
        TransactionMark.Aborted => "aborted",
        TransactionMark.CommitMarker => "commit",
        TransactionMark.AbortMarker => "abort",
        _ => null,
    };

    /// <summary>The record, cut to what is shown at first.</summary>
    public static RecordLine Of(DecodedRecord decoded, long sortTime) => Of(decoded.Shown) with
    {
        IsUnfit = decoded.IsValueUnfit ? true : null,
        IsKeyUnfit = decoded.IsKeyUnfit ? true : null,
        IsDecoded = ReferenceEquals(decoded.Shown, decoded.Stored) ? null : true,
        SchemaId = decoded.SchemaId,
        SortTime = sortTime == decoded.Stored.TimestampMs ? null : sortTime,
    };

    private static RecordLine Of(ConsumedRecord record) => new()
    {
        Partition = record.Partition,
        Offset = record.Offset.Value,
        Time = record.TimestampMs,
        Key = FieldText.Of(record.Key),
        Value = FieldText.Of(record.Value),
        Transaction = NameOf(record.Transaction),
        Headers = record.Headers.Length == 0 ? null
            : [.. record.Headers.Select(header => new HeaderText(header.Key, header.Value is null ? null : FieldText.Of(header.Value)))],
    };
}

internal sealed record NewHeader(string Key, string Value);

/// <param name="Key">Null is none.</param>
/// <param name="Value">Null is a tombstone.</param>
/// <param name="Headers">In their order; a key may come several times.</param>
internal sealed record NewRecord(string? Key, string? Value, NewHeader[]? Headers);

/// <summary>With a subject, keys or values are JSON, and are encoded with its latest schema.</summary>
internal sealed record ProduceRequest(
    string Topic, int? Partition, NewRecord[] Records, string? KeySubject = null, string? ValueSubject = null, string? ValueMessage = null);
