using System.Text;
using Microsoft.AspNetCore.Http;
using Ottla.Client.Consuming;
using Ottla.Console.Http;
using Ottla.Schemas.Remote;
using Ottla.Schemas.Text;

namespace Ottla.Console.Records;

/// <summary>A record in the three forms that the web console needs.</summary>
/// <param name="Stored">The record as it is in the log.</param>
/// <param name="ForDisplay">What the page shows and filters see; the same object if nothing was decoded.</param>
/// <param name="ForExport">
/// The record for exports and downloads. It is decoded only with a format or a schema that the user chose.
/// </param>
internal readonly record struct DecodedRecord(
    ConsumedRecord Stored,
    ConsumedRecord ForDisplay,
    ConsumedRecord ForExport,
    bool HasKeySchemaMismatch = false,
    bool HasValueSchemaMismatch = false,
    int? SchemaId = null
);

/// <summary>
/// Decodes keys and values for the web console. It uses the first that applies: the user's format, the user's schema,
/// the record types of a coordinator's topic, or the record's schema ID in the schema registry.
/// A field that cannot be decoded is left unchanged.
/// </summary>
/// <remarks>
/// Belongs to one request; not thread-safe. If the registry fails, the remaining records are decoded without it.
/// </remarks>
internal sealed class RecordDecoder(
    ValueSchema? keySchema,
    ValueSchema? valueSchema,
    RegistrySchemas? registry = null,
    FieldFormats formats = default
)
{
    /// <summary>Why records with a schema ID are not decoded; null if they are.</summary>
    public string? RegistryProblem { get; private set; }

    /// <summary>
    /// Why the last skipped batch could not be decoded; null if none was skipped. The decoder only stores this for its
    /// caller.
    /// </summary>
    public string? BatchProblem { get; set; }

    /// <summary>
    /// Creates a decoder from the form fields `schema` and `message` (a Protobuf message name) for values, and
    /// `keySchema` and `keyMessage` for keys. If only `keyMessage` is given for keys, it names a message in the value's
    /// Protobuf schema.
    /// </summary>
    /// <param name="form">The request's form.</param>
    /// <param name="client">Null if the console has no registry.</param>
    /// <param name="isKeyOnly">
    /// The request is for a key, so `schema` applies to it unless there is a `keySchema` field.
    /// </param>
    /// <exception cref="RefusedException">A schema is invalid.</exception>
    public static RecordDecoder From(
        IFormCollection form,
        RegistryClient? client,
        bool isKeyOnly = false,
        FieldFormats formats = default
    )
    {
        var schema = form["schema"].ToString();
        var keySchema = form["keySchema"].ToString();
        var keyMessage = form["keyMessage"].ToString();
        var parsedValueSchema = ValueSchema.Parse(schema, form["message"].ToString());
        var registry = client is null ? null : new RegistrySchemas(client);
        var appliesSchemaToKey = isKeyOnly && !form.ContainsKey("keySchema") && keyMessage.Length == 0;
        if (appliesSchemaToKey)
            return new RecordDecoder(keySchema: parsedValueSchema, valueSchema: null, registry, formats);
        try
        {
            var isKeyTypeInValueSchema =
                string.IsNullOrWhiteSpace(keySchema)
                && keyMessage.Length > 0
                && parsedValueSchema is { IsProtobuf: true };
            return new RecordDecoder(
                ValueSchema.Parse(isKeyTypeInValueSchema ? schema : keySchema, keyMessage),
                parsedValueSchema,
                registry,
                formats
            );
        }
        catch (RefusedException invalid)
        {
            throw new RefusedException($"Key schema: {invalid.Message}");
        }
    }

    public async ValueTask<DecodedRecord> Decode(ConsumedRecord record, CancellationToken cancellation = default)
    {
        if (record.Transaction is TransactionMark.CommitMarker or TransactionMark.AbortMarker)
            return new DecodedRecord(record, record, record);
        var (key, _) = await DecodeField(record, isKey: true, cancellation).ConfigureAwait(false);
        var (value, schemaId) = await DecodeField(record, isKey: false, cancellation).ConfigureAwait(false);
        var forDisplay = WithDecoded(record, key, value);
        var hasKeyChoice = keySchema is not null || formats.Key is not null;
        var hasValueChoice = valueSchema is not null || formats.Value is not null;
        var forExport = WithDecoded(record, hasKeyChoice ? key : null, hasValueChoice ? value : null);
        return new DecodedRecord(
            record,
            forDisplay,
            forExport,
            HasKeySchemaMismatch: hasKeyChoice && record.Key is not null && key is null,
            HasValueSchemaMismatch: hasValueChoice && record.Value is not null && value is null,
            schemaId
        );
    }

    private static ConsumedRecord WithDecoded(
        ConsumedRecord record,
        ReadOnlyMemory<byte>? key,
        ReadOnlyMemory<byte>? value
    ) => key is null && value is null ? record : record with { Key = key ?? record.Key, Value = value ?? record.Value };

    /// <summary>Decodes the key or the value. The text is null if the field is null or cannot be decoded.</summary>
    private async ValueTask<(ReadOnlyMemory<byte>? Text, int? SchemaId)> DecodeField(
        ConsumedRecord record,
        bool isKey,
        CancellationToken cancellation
    )
    {
        if ((isKey ? record.Key : record.Value) is not { } bytes)
            return default;
        var format = isKey ? formats.Key : formats.Value;
        if (format is not null)
        {
            if (format.Decode(bytes.Span) is not { } text)
                return default;
            return (Encoding.UTF8.GetBytes(text), null);
        }

        var userSchema = isKey ? keySchema : valueSchema;
        if (userSchema is not null)
        {
            var userJson = userSchema.ToJson(bytes.Span, out var id);
            return (userJson, id);
        }

        if (CoordinatorTopicDecoder.LogOf(record.Topic) is { } log)
            return (CoordinatorTopicDecoder.Decode(log, record, isKey), null);

        // A framed field has a schema ID, in a prefix or in a header.
        if (FramedField.Of(bytes, record.Headers, isKey) is not { } framed)
            return default;
        framed = framed with { Topic = record.Topic };
        try
        {
            if (registry is not null && RegistryProblem is null)
            {
                var decoded = await registry.Decode(framed, cancellation).ConfigureAwait(false);
                if (decoded is { } json)
                    return (json, framed.Id.Id);
            }
        }
        catch (RegistryException failure)
        {
            RegistryProblem = $"Messages with a schema ID are not decoded. {failure.Message}";
        }

        // A JSON payload can be shown without its schema. Bare numbers do not count, because a big-endian long can look
        // like a schema ID prefix followed by three digits.
        var isJson =
            framed.Payload.Span is [(byte)'{' or (byte)'[' or (byte)'"', ..] && CompactJson.IsJson(framed.Payload.Span);
        if (!isJson)
            return default;
        return (framed.Payload, framed.Id.Id);
    }
}
