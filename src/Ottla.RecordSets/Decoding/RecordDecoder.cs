using System.Text;
using Ottla.Client.Consuming;
using Ottla.Schemas.Remote;
using Ottla.Schemas.Text;

namespace Ottla.RecordSets.Decoding;

/// <summary>A record in the three forms that searches and exports need.</summary>
/// <param name="Stored">The record as it is in the log.</param>
/// <param name="ForDisplay">What users and filters see; the same object if nothing was decoded.</param>
/// <param name="ForExport">
/// The record for exports and downloads. It is decoded only with a format or a schema that the user chose.
/// </param>
public readonly record struct DecodedRecord(
    ConsumedRecord Stored,
    ConsumedRecord ForDisplay,
    ConsumedRecord ForExport,
    bool HasKeySchemaMismatch = false,
    bool HasValueSchemaMismatch = false,
    int? SchemaId = null
)
{
    /// <summary>A field that was not decoded because the schema of its ID is unknown or unavailable.</summary>
    public FramedField? FieldWithoutSchema { get; init; }
}

/// <summary>A decoded key or value.</summary>
/// <param name="Text">Null if the field is null or was not decoded.</param>
/// <param name="WithoutSchema">The field, if it has a schema ID whose schema is unknown or unavailable.</param>
public readonly record struct DecodedField(
    ReadOnlyMemory<byte>? Text,
    int? SchemaId = null,
    FramedField? WithoutSchema = null
);

/// <summary>
/// Decodes keys and values. It uses the first that applies: the user's format, the user's schema,
/// the record types of a coordinator's topic, or the record's schema ID in the schema registry.
/// A field that cannot be decoded is left unchanged.
/// </summary>
/// <remarks>
/// Belongs to one search; not thread-safe. If the registry fails, the remaining records are decoded without it.
/// </remarks>
public sealed class RecordDecoder(
    ValueSchema? keySchema,
    ValueSchema? valueSchema,
    RegistryLookup? registry = null,
    FieldFormats formats = default
)
{
    private string? _registryFailure;

    /// <summary>Why records with a schema ID are not decoded; null if they are.</summary>
    public string? RegistryProblem =>
        _registryFailure is null ? null : $"Messages with a schema ID are not decoded. {_registryFailure}";

    /// <summary>
    /// Why the last skipped batch could not be decoded; null if none was skipped. The decoder only stores this for its
    /// caller.
    /// </summary>
    public string? BatchProblem { get; set; }

    /// <summary>Whether <see cref="Decode"/> could change the record. It is much cheaper than that call.</summary>
    public bool AppliesTo(ConsumedRecord record)
    {
        if (keySchema is not null || valueSchema is not null || formats.Key is not null || formats.Value is not null)
            return true;
        return CoordinatorTopicDecoder.LogOf(record.Topic) is not null
            || (record.Key is { } key && FramedField.Of(key, record.Headers, isKey: true) is not null)
            || (record.Value is { } value && FramedField.Of(value, record.Headers, isKey: false) is not null);
    }

    public async ValueTask<DecodedRecord> Decode(ConsumedRecord record, CancellationToken cancellation = default)
    {
        if (record.Transaction is TransactionMark.CommitMarker or TransactionMark.AbortMarker)
            return new DecodedRecord(record, record, record);
        var (key, _, keyWithoutSchema) = await DecodeField(record, isKey: true, cancellation).ConfigureAwait(false);
        var (value, schemaId, valueWithoutSchema) = await DecodeField(record, isKey: false, cancellation)
            .ConfigureAwait(false);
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
        )
        {
            FieldWithoutSchema = valueWithoutSchema ?? keyWithoutSchema,
        };
    }

    /// <summary>Says why a field of a record lacks its schema, as sentences for the user.</summary>
    public string DescribeMissingSchema(ConsumedRecord record, FramedField field) =>
        $"The {(field.IsKey ? "key" : "value")} at offset {record.Offset} of {record.Topic}-{record.Partition} has the "
        + $"schema {field.Id} and cannot be decoded. {_registryFailure ?? "The schema registry does not have that ID."}";

    private static ConsumedRecord WithDecoded(
        ConsumedRecord record,
        ReadOnlyMemory<byte>? key,
        ReadOnlyMemory<byte>? value
    ) => key is null && value is null ? record : record with { Key = key ?? record.Key, Value = value ?? record.Value };

    /// <summary>Decodes only the key or the value.</summary>
    public async ValueTask<DecodedField> DecodeField(ConsumedRecord record, bool isKey, CancellationToken cancellation)
    {
        if ((isKey ? record.Key : record.Value) is not { } bytes)
            return default;
        var format = formats.Of(isKey);
        if (format is not null)
        {
            if (format.Decode(bytes.Span) is not { } text)
                return default;
            return new(Encoding.UTF8.GetBytes(text));
        }

        var userSchema = isKey ? keySchema : valueSchema;
        if (userSchema is not null)
        {
            var userJson = userSchema.ToJson(bytes.Span, out var id);
            return new(userJson, id);
        }

        if (CoordinatorTopicDecoder.LogOf(record.Topic) is { } log)
            return new(CoordinatorTopicDecoder.Decode(log, record, isKey));

        // A framed field has a schema ID, in a prefix or in a header.
        if (FramedField.Of(bytes, record.Headers, isKey) is not { } framed)
            return default;
        framed = framed with { Topic = record.Topic };
        RegisteredSchema? registered = null;
        try
        {
            if (registry is not null && _registryFailure is null)
                registered = await registry.Find(framed, cancellation).ConfigureAwait(false);
        }
        catch (RegistryException failure)
        {
            _registryFailure = failure.Message;
        }

        if (registered?.Schema.TryToJson(framed.Payload.Span, isRegistered: true) is { } json)
            return new(json, framed.Id.Id);

        // A JSON payload can be shown without its schema. Bare numbers do not count, because a big-endian long can look
        // like a schema ID prefix followed by three digits.
        var isJson =
            framed.Payload.Span is [(byte)'{' or (byte)'[' or (byte)'"', ..] && CompactJson.IsJson(framed.Payload.Span);
        if (isJson)
            return new(framed.Payload, framed.Id.Id);
        return new(Text: null, WithoutSchema: registered is null ? formats.FindSchemaId(record, isKey) : null);
    }
}
