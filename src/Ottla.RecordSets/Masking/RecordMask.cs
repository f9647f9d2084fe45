using System.Text;
using System.Text.Unicode;
using Ottla.Client.Consuming;
using Ottla.Protocol.Batches;
using Ottla.RecordSets.Decoding;
using Ottla.Schemas.KafkaFormats;
using Ottla.Schemas.Remote;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.RecordSets.Masking;

/// <summary>
/// Replaces fields of records with <see cref="Pseudonyms"/>. A key or value with a schema ID is decoded, masked and
/// encoded with the same schema. A record is never returned with a named field unchanged. Not thread-safe.
/// </summary>
public sealed class RecordMask(
    IReadOnlyList<MaskedField> fields,
    Pseudonyms pseudonyms,
    RegistryLookup registry,
    FieldFormats formats
)
{
    private readonly MaskedField[] _keyFields = [.. fields.Where(field => field.Part == RecordPart.Key)];
    private readonly MaskedField[] _valueFields = [.. fields.Where(field => field.Part == RecordPart.Value)];
    private readonly MaskedField[] _headerFields = [.. fields.Where(field => field.Part == RecordPart.Header)];
    private readonly HashSet<MaskedField> _unseen = [.. fields];

    /// <summary>The fields that no record has had so far. A mistyped name stays among them.</summary>
    public IReadOnlyCollection<MaskedField> UnseenFields => _unseen;

    /// <exception cref="RecordSetException">The record cannot be masked.</exception>
    public async ValueTask<ConsumedRecord> Apply(ConsumedRecord record, CancellationToken cancellation)
    {
        var part = "key";
        try
        {
            var key = await MaskKeyOrValue(record, isKey: true, cancellation).ConfigureAwait(false);
            part = "value";
            var value = await MaskKeyOrValue(record, isKey: false, cancellation).ConfigureAwait(false);
            part = "headers of the record";
            return record with { Key = key, Value = value, Headers = MaskHeaders(record.Headers) };
        }
        catch (Exception failure) when (failure is InvalidDataException or RegistryException)
        {
            throw new RecordSetException(
                $"Cannot mask the {part} at offset {record.Offset} of {record.Topic}-{record.Partition}: "
                    + $"{failure.Message.TrimEnd('.')}."
            );
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>?> MaskKeyOrValue(
        ConsumedRecord record,
        bool isKey,
        CancellationToken cancellation
    )
    {
        var (stored, named) = isKey ? (record.Key, _keyFields) : (record.Value, _valueFields);
        if (stored is not { } bytes || named.Length == 0)
            return stored;
        if (formats.FindSchemaId(record, isKey) is { } framed)
            return await MaskWithSchema(bytes, framed, named, cancellation).ConfigureAwait(false);

        var isWhole = Array.Exists(named, field => field.Path.Length == 0);
        if (isWhole)
            _unseen.ExceptWith(named);
        if (formats.Of(isKey) is { } format)
            return isWhole ? MaskWithFormat(bytes.Span, format) : throw new InvalidDataException("it has no fields");
        return isWhole && !IsStructuredJson(bytes.Span)
            ? MaskText(bytes.Span)
            : new JsonMask(bytes, pseudonyms, _unseen).Apply(named);
    }

    private static bool IsStructuredJson(ReadOnlySpan<byte> bytes) =>
        bytes.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[' or (byte)'"', ..] && CompactJson.IsJson(bytes);

    private async ValueTask<byte[]> MaskWithSchema(
        ReadOnlyMemory<byte> stored,
        FramedField framed,
        MaskedField[] named,
        CancellationToken cancellation
    )
    {
        var registered = await registry.Find(framed, cancellation).ConfigureAwait(false)
            ?? throw new InvalidDataException($"the schema registry does not have its schema {framed.Id}");
        var schema = registered.Schema.ForTypeOf(framed.Payload.Span);
        var json = schema.ToJson(framed.Payload.Span, isRegistered: true);
        var masked = new JsonMask(json, pseudonyms, _unseen).Apply(named);
        var payload = schema.FromJson(masked, schemaId: 0).AsSpan(SchemaId.IdBytes);

        // The stored bytes are longer than the payload by an ID in front, or shorter by the indexes in a header.
        var prefixBytes = stored.Length - framed.Payload.Length;
        return prefixBytes >= 0 ? [.. stored.Span[..prefixBytes], .. payload] : payload[-prefixBytes..].ToArray();
    }

    private byte[] MaskWithFormat(ReadOnlySpan<byte> bytes, IFieldFormat format)
    {
        var text = format.Decode(bytes) ?? throw new InvalidDataException($"it is not {format.Expected}");
        return format.Encode(pseudonyms.OfText(text))
            ?? throw new InvalidDataException($"its replacement is not {format.Expected}");
    }

    /// <summary>Binary data is refused, because its readers could not parse a replacement.</summary>
    private byte[] MaskText(ReadOnlySpan<byte> bytes)
    {
        if (!Utf8.IsValid(bytes) || bytes.Contains((byte)0))
            throw new InvalidDataException("the bytes are neither text nor in a known format");
        return Encoding.UTF8.GetBytes(pseudonyms.OfText(Encoding.UTF8.GetString(bytes)));
    }

    private RecordHeader[] MaskHeaders(RecordHeader[] headers)
    {
        if (_headerFields.Length == 0)
            return headers;
        foreach (var field in _headerFields)
        {
            if (Array.Exists(headers, header => header.Key == field.Path[0]))
                _unseen.Remove(field);
            else if (!field.IsOptional)
                throw field.MissingError();
        }

        return Array.ConvertAll(headers, header =>
        {
            var isNamed = Array.Exists(_headerFields, field => field.Path[0] == header.Key);
            return isNamed && header.Value is { } value ? header with { Value = MaskText(value) } : header;
        });
    }
}
