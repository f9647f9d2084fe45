using System.Text.Json;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas;

/// <summary>A parsed schema, with its references resolved. Thread-safe.</summary>
public abstract class Schema
{
    public const string AvroFormat = "AVRO";
    public const string JsonFormat = "JSON";
    public const string ProtobufFormat = "PROTOBUF";

    private protected Schema() { }

    /// <summary>The `schemaType` of the REST API.</summary>
    public abstract string Format { get; }

    /// <summary>
    /// The names from which a subject can be derived: of the Avro record, of each Protobuf message, or the JSON title.
    /// </summary>
    public abstract IReadOnlyList<string> RecordNames { get; }

    /// <summary>The names of the fields of the top-level types.</summary>
    public abstract IEnumerable<string> FieldNames { get; }

    /// <summary>
    /// Applies the additional rules for new schemas. Parsing does not apply them, because schemas that a registry has
    /// already stored may break them and must still load.
    /// </summary>
    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public abstract void Validate();

    /// <summary>
    /// The text of an Avro schema with the types of its references written out. Other formats keep their references.
    /// </summary>
    public virtual string ToResolvedText() => ToText();

    /// <summary>
    /// The text used to look up an already registered schema. It is the same for all forms in which client libraries
    /// may send this schema.
    /// </summary>
    /// <param name="inlinesReferences">As in <see cref="ToResolvedText"/>.</param>
    public virtual string ToLookupText(bool inlinesReferences) => ToText();

    /// <summary>
    /// The text that is stored. It is the same for all spellings that differ only in spacing and comments.
    /// </summary>
    /// <param name="normalize">
    /// Whether to also sort the elements whose order has no meaning, and to fully qualify names.
    /// </param>
    public abstract string ToText(bool normalize = false);

    /// <summary>Why this schema cannot read all data that another one wrote. Empty if it can.</summary>
    /// <param name="writer">The other schema.</param>
    /// <param name="readerName">How the reasons name this schema.</param>
    /// <param name="writerName">How they name the other.</param>
    /// <exception cref="SchemaException">The schemas are too complex to compare.</exception>
    public IReadOnlyList<string> WhyCannotRead(Schema writer, string readerName, string writerName)
    {
        if (writer.Format != Format)
            return [$"SCHEMA_TYPE_CHANGED: {readerName} is {Format}, but {writerName} is {writer.Format}."];
        var comparison = new Comparison(readerName, writerName);
        Compare(writer, comparison);
        return comparison.Reasons;
    }

    /// <summary>Converts a payload to JSON in UTF-8.</summary>
    /// <param name="payload">The bytes after the schema ID, if there is one.</param>
    /// <param name="isRegistered">There was a schema ID, so a Protobuf payload starts with its message indexes.</param>
    /// <exception cref="InvalidDataException">The payload does not match the schema.</exception>
    public abstract ReadOnlyMemory<byte> ToJson(ReadOnlySpan<byte> payload, bool isRegistered);

    /// <summary>Like <see cref="ToJson"/>, but returns null for a payload that does not match.</summary>
    public ReadOnlyMemory<byte>? TryToJson(ReadOnlySpan<byte> payload, bool isRegistered)
    {
        try
        {
            return ToJson(payload, isRegistered);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Converts JSON, in the form that <see cref="ToJson"/> returns, to a record's key or value.</summary>
    /// <exception cref="InvalidDataException">
    /// The text is not JSON or does not match the schema. The message has the path.
    /// </exception>
    public byte[] FromJson(ReadOnlyMemory<byte> json, int schemaId)
    {
        try
        {
            using var document = JsonDocument.Parse(json, new() { MaxDepth = SchemaLimits.ValueDepthMax });
            return SchemaId.Prepend(schemaId, Encode(document.RootElement));
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            throw new InvalidDataException($"Invalid JSON: {invalid.Message}", invalid);
        }
    }

    /// <summary>The same schema for one of its Protobuf message types. Other formats ignore the name.</summary>
    /// <param name="name">A full or short name; null or empty for the default.</param>
    /// <exception cref="SchemaException">There is no such type.</exception>
    public virtual Schema ForMessage(string? name) => this;

    /// <summary>The same schema for the Protobuf message type that a registered payload has.</summary>
    /// <exception cref="InvalidDataException">The payload does not match the schema.</exception>
    public virtual Schema ForTypeOf(ReadOnlySpan<byte> payload) => this;

    private protected abstract void Compare(Schema writer, Comparison comparison);

    private protected abstract byte[] Encode(JsonElement value);
}
