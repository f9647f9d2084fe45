using System.Text;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>A JSON Schema of draft 4, 6, 7, 2019-09 or 2020-12.</summary>
internal sealed class JsonSchema : Schema
{
    private readonly JsonSource _source;
    private readonly JsonSchemaParser _parser;
    private readonly JsonShape _root;

    /// <param name="text">The schema.</param>
    /// <param name="references">By the name that a `$ref` uses.</param>
    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public JsonSchema(string text, IReadOnlyDictionary<string, JsonSchema> references)
    {
        _source = new("JSON", text);
        _parser = new(_source, references.ToDictionary(entry => entry.Key, entry => entry.Value._parser));
        _root = _parser.Parse();
    }

    public override string Format => JsonFormat;

    public override string ToText(bool normalize = false) => CompactJson.Of(_source.Root, normalize);

    /// <summary>The payload is JSON already. It is not validated against the schema.</summary>
    public override ReadOnlyMemory<byte> ToJson(ReadOnlySpan<byte> payload, bool isRegistered) =>
        CompactJson.IsJson(payload) ? payload.ToArray() : throw new InvalidDataException("The value is not JSON.");

    private protected override void Compare(Schema writer, Comparison comparison)
    {
        try
        {
            new JsonCompatibility(comparison).Compare(_root, ((JsonSchema)writer)._root, "$");
        }
        catch (InvalidDataException failure)
        {
            throw new SchemaException($"The schemas cannot be compared. {failure.Message}");
        }
    }

    private protected override byte[] Encode(JsonElement value) =>
        new JsonValidator().Check(_root, value) is { } problem ? throw new InvalidDataException(problem) : Encoding.UTF8.GetBytes(CompactJson.Of(value));
}
