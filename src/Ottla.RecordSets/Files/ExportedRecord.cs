using System.Text;
using System.Text.Json;
using Ottla.Client.Consuming;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Decoding;

namespace Ottla.RecordSets.Files;

/// <summary>A line that <see cref="RecordExportWriter"/> or a user has written.</summary>
/// <remarks>
/// Only `value` is required. Unknown members are refused, because a line of another format would otherwise become a
/// record without a key, or a tombstone.
/// </remarks>
/// <param name="Record">Its topic is empty, and its partition and offset are -1, if the line has none.</param>
public sealed record ExportedRecord(ConsumedRecord Record, RecordLabels Labels, bool HasTimestamp)
{
    private static readonly JsonDocumentOptions _options = new() { AllowDuplicateProperties = false };

    /// <exception cref="InvalidDataException">The line is invalid. The message is a clause for the user.</exception>
    public static ExportedRecord Parse(ReadOnlyMemory<byte> line)
    {
        try
        {
            using var document = JsonDocument.Parse(line, _options);
            return Read(document.RootElement);
        }
        catch (JsonException invalid)
        {
            var position = invalid.BytePositionInLine is { } index ? $" at byte {index + 1}" : "";
            throw new InvalidDataException($"invalid JSON{position}. Each line must have one complete object");
        }
        catch (InvalidOperationException)
        {
            throw new InvalidDataException("a string is not valid UTF-8. Save the file as UTF-8");
        }
    }

    private static ExportedRecord Read(JsonElement line)
    {
        if (line.ValueKind != JsonValueKind.Object || !line.TryGetProperty("value", out var value))
            throw new InvalidDataException("expected an object with the member \"value\", as an export has");
        foreach (var member in line.EnumerateObject())
            CheckName(member.Name);

        var topic = ReadText(line, "topic");
        var partition = (int?)ReadNumber(line, "partition", 0, int.MaxValue);
        var partitionCount = (int?)ReadNumber(line, "partitionCount", (partition ?? 0) + 1L, int.MaxValue);
        var offset = ReadNumber(line, "offset", 0, long.MaxValue);
        var timestamp = ReadNumber(line, "timestamp", -1, long.MaxValue);
        var record = new ConsumedRecord(topic ?? "", partition ?? -1, new Offset(offset ?? -1))
        {
            TimestampMs = timestamp ?? -1,
            Key = line.TryGetProperty("key", out var key) ? ToMemory(ReadBytes(key, "key")) : null,
            Value = ToMemory(ReadBytes(value, "value")),
            Headers = line.TryGetProperty("headers", out var headers) ? ReadHeaders(headers) : [],
        };
        var schemas = new SchemaFingerprints(ReadText(line, "keySchema"), ReadText(line, "valueSchema"));
        var labels = new RecordLabels(topic, partition is null ? null : partitionCount, schemas);
        return new ExportedRecord(record, labels, HasTimestamp: timestamp is not null);
    }

    private static void CheckName(string name)
    {
        var problem = name switch
        {
            "topic" or "partition" or "partitionCount" or "offset" or "timestamp" => null,
            "key" or "value" or "headers" or "keySchema" or "valueSchema" => null,
            "decoded" => "the record is decoded, which is only for reading. Export its stored bytes",
            "transaction" => "the record is aborted or a transaction marker. Export only committed records",
            _ => $"unknown member \"{name}\"",
        };
        if (problem is not null)
            throw new InvalidDataException(problem);
    }

    private static string? ReadText(JsonElement parent, string name)
    {
        if (!parent.TryGetProperty(name, out var member))
            return null;
        if (member.ValueKind != JsonValueKind.String)
            throw new InvalidDataException($"\"{name}\" must be a string");
        return member.GetString();
    }

    private static long? ReadNumber(JsonElement line, string name, long least, long most)
    {
        if (!line.TryGetProperty(name, out var member))
            return null;
        // Data frame libraries write 5 as 5.0.
        if (
            member.ValueKind != JsonValueKind.Number
            || !member.TryGetDecimal(out var number)
            || !decimal.IsInteger(number)
        )
            throw new InvalidDataException($"\"{name}\" must be an integer");
        if (number < least || number > most)
            throw new InvalidDataException($"\"{name}\" must be between {least} and {most}");
        return (long)number;
    }

    private static RecordHeader[] ReadHeaders(JsonElement headers)
    {
        const string Expected = "\"headers\" must be an array of objects with \"key\" and \"value\"";
        if (headers.ValueKind != JsonValueKind.Array)
            throw new InvalidDataException(Expected);
        List<RecordHeader> read = [];
        foreach (var header in headers.EnumerateArray())
        {
            var isPair = header.ValueKind == JsonValueKind.Object && header.GetPropertyCount() == 2;
            if (!isPair || ReadText(header, "key") is not { } key || !header.TryGetProperty("value", out var value))
                throw new InvalidDataException(Expected);
            read.Add(new RecordHeader(key, ReadBytes(value, "value")));
        }

        return [.. read];
    }

    private static byte[]? ReadBytes(JsonElement field, string name)
    {
        if (field.ValueKind == JsonValueKind.Null)
            return null;
        if (field.ValueKind == JsonValueKind.String)
            return Encoding.UTF8.GetBytes(field.GetString()!);
        var hasOneMember = field.ValueKind == JsonValueKind.Object && field.GetPropertyCount() == 1;
        if (!hasOneMember || ReadText(field, "hex") is not { } hex)
            throw new InvalidDataException($"\"{name}\" must be a string, null or {{\"hex\":\"00ff\"}}");
        try
        {
            return Convert.FromHexString(hex);
        }
        catch (FormatException)
        {
            throw new InvalidDataException($"\"hex\" of \"{name}\" must have pairs of hexadecimal digits");
        }
    }

    /// <summary>The implicit conversion would turn a null array into empty memory.</summary>
    private static ReadOnlyMemory<byte>? ToMemory(byte[]? bytes) => bytes is null ? (ReadOnlyMemory<byte>?)null : bytes;
}
