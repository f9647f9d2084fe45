using System.Buffers.Binary;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Ottla.Client.Consuming;
using Ottla.Console.Http;
using Ottla.Console.Records.Schemas;

namespace Ottla.Console.Records;

/// <param name="Stored">The record as it is in the log.</param>
/// <param name="Shown">What the page shows and filters see; the same object if nothing was decoded.</param>
/// <param name="Exact">Decoded only by the schemas that the user gave.</param>
internal readonly record struct DecodedRecord(
    ConsumedRecord Stored, ConsumedRecord Shown, ConsumedRecord Exact,
    bool IsKeyUnfit = false, bool IsValueUnfit = false, int? SchemaId = null);

/// <summary>Turns keys and values into JSON: by a schema, or by removing the Schema Registry prefix from JSON. Other bytes stay as they are.</summary>
/// <remarks>Belongs to one request; not thread-safe.</remarks>
internal sealed class RecordDecoder(ValueSchema? keySchema, ValueSchema? valueSchema)
{
    /// <summary>Reads `schema` and `message` for values, and `keySchema` and `keyMessage` for keys. A `keyMessage` alone is a type in `schema`.</summary>
    /// <param name="form">The request's form.</param>
    /// <param name="isKeyOnly">The request is for a key, so `schema` applies to it unless there is a `keySchema` field.</param>
    /// <exception cref="RefusedException">A schema is invalid.</exception>
    public static RecordDecoder From(IFormCollection form, bool isKeyOnly = false)
    {
        var (schema, keySchema, keyMessage) = (form["schema"].ToString(), form["keySchema"].ToString(), form["keyMessage"].ToString());
        var values = ValueSchema.Parse(schema, form["message"].ToString());
        if (isKeyOnly && !form.ContainsKey("keySchema") && keyMessage.Length == 0) return new RecordDecoder(values, null);
        try
        {
            var usesValueFile = string.IsNullOrWhiteSpace(keySchema) && keyMessage.Length > 0 && values is ProtobufSchema;
            return new RecordDecoder(ValueSchema.Parse(usesValueFile ? schema : keySchema, keyMessage), values);
        }
        catch (RefusedException invalid)
        {
            throw new RefusedException($"Key schema: {invalid.Message}");
        }
    }

    public DecodedRecord Decode(ConsumedRecord record)
    {
        if (record.Transaction is TransactionMark.CommitMarker or TransactionMark.AbortMarker) return new DecodedRecord(record, record, record);
        var (key, _) = Decode(record.Key, keySchema);
        var (value, schemaId) = Decode(record.Value, valueSchema);
        return new DecodedRecord(
            record,
            With(record, key, value),
            With(record, keySchema is null ? null : key, valueSchema is null ? null : value),
            IsKeyUnfit: keySchema is not null && record.Key is not null && key is null,
            IsValueUnfit: valueSchema is not null && record.Value is not null && value is null,
            schemaId);
    }

    private static ConsumedRecord With(ConsumedRecord record, ReadOnlyMemory<byte>? key, ReadOnlyMemory<byte>? value) =>
        key is null && value is null ? record : record with { Key = key ?? record.Key, Value = value ?? record.Value };

    private static (ReadOnlyMemory<byte>? Json, int? SchemaId) Decode(ReadOnlyMemory<byte>? field, ValueSchema? schema)
    {
        if (field is not { } bytes) return default;
        if (schema is null && !IsRegisteredJson(bytes.Span)) return default;
        if (schema is null) return (bytes[ValueSchema.RegistryBytes..], SchemaId(bytes.Span));
        var json = schema.ToJson(bytes.Span, out var isRegistered);
        return (json, isRegistered ? SchemaId(bytes.Span) : null);
    }

    private static int SchemaId(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32BigEndian(bytes[1..]);

    /// <summary>Bare numbers do not count: a big-endian long can look like a prefix and three digits.</summary>
    private static bool IsRegisteredJson(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not [0, _, _, _, _, (byte)'{' or (byte)'[' or (byte)'"', ..]) return false;
        try
        {
            var reader = new Utf8JsonReader(bytes[ValueSchema.RegistryBytes..]);
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
