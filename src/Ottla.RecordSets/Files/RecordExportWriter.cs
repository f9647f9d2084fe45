using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Ottla.Client.Consuming;
using Ottla.Schemas.Values;

namespace Ottla.RecordSets.Files;

/// <summary>
/// Exports records as JSON Lines or CSV (RFC 4180). Keys and values are written in full: UTF-8 as text, and other bytes
/// as hex. JSON Lines is lossless. CSV is for spreadsheets: it has a byte order mark, and an apostrophe before text
/// that would run as a formula.
/// </summary>
/// <remarks>
/// Large fields are written in chunks with backpressure, so that a 100 MB record needs no extra memory.
/// </remarks>
public sealed class RecordExportWriter(PipeWriter output, bool isCsv, CancellationToken cancellation)
{
    private const int ChunkBytes = 32 << 10;

    private static readonly JsonWriterOptions _jsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private bool _hasWrittenColumnNames;

    /// <summary>The output is flushed after a record once it has this many bytes.</summary>
    public int BufferBytes { get; init; }

    /// <summary>Returns null for a record that is neither aborted nor a marker.</summary>
    public static string? TransactionMarkName(TransactionMark mark) =>
        mark switch
        {
            TransactionMark.Aborted => "aborted",
            TransactionMark.CommitMarker => "commit",
            TransactionMark.AbortMarker => "abort",
            _ => null,
        };

    /// <summary>Ends the file. A CSV file without records still gets its column names.</summary>
    public async Task Complete()
    {
        if (isCsv)
            AppendColumnNamesOnce();
        await output.FlushAsync(cancellation).ConfigureAwait(false);
    }

    /// <param name="labels">They are written only to JSON Lines.</param>
    public async Task Write(ConsumedRecord record, RecordLabels labels = default)
    {
        if (isCsv)
            await WriteCsvRow(record).ConfigureAwait(false);
        else
            await WriteJsonLine(record, labels).ConfigureAwait(false);
        if (BufferBytes == 0 || output.UnflushedBytes >= BufferBytes)
            await output.FlushAsync(cancellation).ConfigureAwait(false);
    }

    private async Task WriteJsonLine(ConsumedRecord record, RecordLabels labels)
    {
        using var json = new Utf8JsonWriter(output, _jsonOptions);
        json.WriteStartObject();
        if (labels.Topic is { } topic)
            json.WriteString("topic", topic);
        json.WriteNumber("partition", record.Partition);
        json.WriteNumber("offset", record.Offset.Value);
        json.WriteNumber("timestamp", record.TimestampMs);
        if (TransactionMarkName(record.Transaction) is { } transaction)
            json.WriteString("transaction", transaction);
        if (record.Headers.Length > 0)
        {
            json.WritePropertyName("headers");
            await WriteHeaders(json, record).ConfigureAwait(false);
        }

        await WriteJsonField(json, "key", record.Key).ConfigureAwait(false);
        await WriteJsonField(json, "value", record.Value).ConfigureAwait(false);
        WriteLabels(json, labels);
        json.WriteEndObject();
        json.Flush();
        Append("\n"u8);
    }

    private static void WriteLabels(Utf8JsonWriter json, RecordLabels labels)
    {
        if (labels.PartitionCount is { } partitionCount)
            json.WriteNumber("partitionCount", partitionCount);
        if (labels.Schemas.Key is { } keySchema)
            json.WriteString("keySchema", keySchema);
        if (labels.Schemas.Value is { } valueSchema)
            json.WriteString("valueSchema", valueSchema);
        if (labels.IsDecoded)
            json.WriteBoolean("decoded", true);
    }

    private async Task WriteHeaders(Utf8JsonWriter json, ConsumedRecord record)
    {
        json.WriteStartArray();
        foreach (var header in record.Headers)
        {
            json.WriteStartObject();
            json.WriteString("key", header.Key);
            // The cast keeps a null array from being converted to empty memory.
            await WriteJsonField(json, "value", header.Value is null ? (ReadOnlyMemory<byte>?)null : header.Value)
                .ConfigureAwait(false);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Writes UTF-8 text as a string, and other bytes as `{"hex":"00ff"}`.</summary>
    private async Task WriteJsonField(Utf8JsonWriter json, string name, ReadOnlyMemory<byte>? bytes)
    {
        json.WritePropertyName(name);
        if (bytes is not { } whole)
        {
            json.WriteNullValue();
            return;
        }

        var isText = Utf8.IsValid(whole.Span);
        if (!isText)
        {
            json.WriteStartObject();
            json.WritePropertyName("hex");
        }

        foreach (var chunk in Chunks(whole))
        {
            if (isText)
                json.WriteStringValueSegment(chunk.Span, isFinalSegment: false);
            else
                json.WriteStringValueSegment(
                    Encoding.ASCII.GetBytes(Convert.ToHexStringLower(chunk.Span)),
                    isFinalSegment: false
                );
            // A last, partial chunk is flushed with the record.
            if (chunk.Length < ChunkBytes)
                continue;
            json.Flush();
            await output.FlushAsync(cancellation).ConfigureAwait(false);
        }

        json.WriteStringValueSegment(""u8, isFinalSegment: true);
        if (!isText)
            json.WriteEndObject();
    }

    private async Task WriteCsvRow(ConsumedRecord record)
    {
        AppendColumnNamesOnce();
        long? timestamp = record.TimestampMs < 0 ? null : record.TimestampMs;
        Append(string.Create(CultureInfo.InvariantCulture, $"{record.Partition},{record.Offset},{timestamp},"));
        await WriteCsvCell(record.Key).ConfigureAwait(false);
        Append(",");
        await WriteCsvCell(record.Value).ConfigureAwait(false);
        var isoTimestamp = timestamp is { } ms ? IsoTime.Timestamp(ms, digits: 3, "Z") : null;
        Append($",{isoTimestamp},");
        if (record.Headers.Length > 0)
            await WriteHeadersCell(record).ConfigureAwait(false);
        Append("\r\n");
    }

    private void AppendColumnNamesOnce()
    {
        if (!_hasWrittenColumnNames)
            Append("\uFEFFpartition,offset,timestamp,key,value,timestamp_iso,headers\r\n");
        _hasWrittenColumnNames = true;
    }

    /// <summary>
    /// Writes the headers into one CSV cell as a JSON array, as in JSON Lines, because header names may repeat and
    /// contain any character.
    /// </summary>
    private async Task WriteHeadersCell(ConsumedRecord record)
    {
        var cell = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(cell, _jsonOptions))
            await WriteHeaders(json, record).ConfigureAwait(false);
        await WriteCsvCell(cell.WrittenMemory).ConfigureAwait(false);
    }

    /// <summary>Writes null as an empty cell, text in quotes, and other bytes as `0x00ff`.</summary>
    private async Task WriteCsvCell(ReadOnlyMemory<byte>? bytes)
    {
        if (bytes is not { } whole)
            return;
        var isText = Utf8.IsValid(whole.Span);
        Append(isText ? "\"" : "0x");
        if (isText && StartsLikeFormula(whole.Span))
            Append("'");
        foreach (var chunk in Chunks(whole))
        {
            if (isText)
                AppendCsvEscaped(chunk.Span);
            else
                Append(Convert.ToHexStringLower(chunk.Span));
            if (chunk.Length == ChunkBytes)
                await output.FlushAsync(cancellation).ConfigureAwait(false);
        }

        if (isText)
            Append("\"");
    }

    /// <summary>
    /// Whether a spreadsheet could run the text as a formula. Leading spaces are skipped, because some spreadsheets
    /// trim them on import.
    /// </summary>
    private static bool StartsLikeFormula(ReadOnlySpan<byte> text) =>
        text.TrimStart((byte)' ') is [var first, ..] && "=+-@\t\r\n"u8.Contains(first);

    private static IEnumerable<ReadOnlyMemory<byte>> Chunks(ReadOnlyMemory<byte> whole)
    {
        for (var at = 0; at < whole.Length; at += ChunkBytes)
            yield return whole[at..Math.Min(at + ChunkBytes, whole.Length)];
    }

    /// <summary>Writes text with each quote doubled.</summary>
    private void AppendCsvEscaped(ReadOnlySpan<byte> text)
    {
        while (text.IndexOf((byte)'"') is >= 0 and var quote)
        {
            Append(text[..(quote + 1)]);
            Append("\""u8);
            text = text[(quote + 1)..];
        }

        Append(text);
    }

    private void Append(string text) => Append(Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Appends bytes to the response. GetSpan is given the exact size, because without a size hint, ASP.NET returns an
    /// empty span until the response has started.
    /// </summary>
    private void Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(output.GetSpan(bytes.Length));
        output.Advance(bytes.Length);
    }
}
