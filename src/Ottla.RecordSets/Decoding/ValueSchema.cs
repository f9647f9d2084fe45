using Ottla.Schemas;
using Ottla.Schemas.Protobuf;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.RecordSets.Decoding;

/// <summary>
/// A schema that the user pasted into the web console to decode keys or values. If a value starts with a Schema
/// Registry prefix (a zero byte and a schema ID), the prefix is skipped, and the pasted schema is still used.
/// </summary>
public sealed class ValueSchema(Schema schema)
{
    public bool IsProtobuf => schema is ProtobufSchema;

    /// <summary>
    /// Parses an Avro schema (JSON) or the text of a `.proto` file. Returns null if the text is empty.
    /// </summary>
    /// <exception cref="RecordSetException">The schema is invalid. The message has the position.</exception>
    public static ValueSchema? Parse(string text, string message = "")
    {
        try
        {
            return string.IsNullOrWhiteSpace(text) ? null : new(SchemaLoader.LoadPasted(text).ForMessage(message));
        }
        catch (SchemaException invalid)
        {
            throw new RecordSetException(invalid.Message);
        }
    }

    /// <summary>The value as JSON in UTF-8; null if it does not match the schema.</summary>
    public ReadOnlyMemory<byte>? ToJson(ReadOnlySpan<byte> value) => ToJson(value, out _);

    /// <summary>
    /// Decodes a value, and also returns the schema ID from its prefix. A value without a prefix may start with a zero
    /// byte too, so if decoding after the prefix fails, the whole value is tried.
    /// </summary>
    public ReadOnlyMemory<byte>? ToJson(ReadOnlySpan<byte> value, out int? schemaId)
    {
        schemaId = SchemaId.Read(value)?.Id;
        if (schemaId is not null && schema.TryToJson(value[SchemaId.IdBytes..], isRegistered: true) is { } json)
            return json;
        schemaId = null;
        return schema.TryToJson(value, isRegistered: false);
    }
}
