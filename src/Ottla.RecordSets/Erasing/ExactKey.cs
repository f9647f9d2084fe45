using System.Text;
using System.Text.Json;
using Ottla.RecordSets.Decoding;
using Ottla.Schemas.Text;

namespace Ottla.RecordSets.Erasing;

/// <summary>A key that a user has named, by its bytes or as searches show it.</summary>
public sealed class ExactKey
{
    private static readonly JsonDocumentOptions _options = new() { MaxDepth = SchemaLimits.ValueDepthMax };

    private readonly byte[] _bytes;
    private readonly JsonElement? _json;

    private ExactKey(string name, byte[] bytes, bool isText)
    {
        (Name, _bytes, IsText) = (name, bytes, isText);
        _json = isText && CompactJson.IsJson(bytes) ? JsonElement.Parse(bytes) : null;
    }

    public string Name { get; }

    /// <summary>Whether stored keys must be decoded before they are compared.</summary>
    public bool IsText { get; }

    /// <summary>Matches a key with this text, or one that decodes to it with any version of its schema.</summary>
    public static ExactKey OfText(string text) => new(text, Encoding.UTF8.GetBytes(text), isText: true);

    public static ExactKey OfBytes(byte[] bytes) => new($"0x{Convert.ToHexStringLower(bytes)}", bytes, isText: false);

    internal bool Matches(ReadOnlySpan<byte> stored, DecodedField decoded)
    {
        if (!IsText || decoded.Text is not { } text)
            return stored.SequenceEqual(_bytes);
        if (text.Span.SequenceEqual(_bytes))
            return true;
        if (!CompactJson.IsJson(text.Span))
            return false;

        // A user types a decoded string without its quotes, and an object with any spacing and order of members.
        using var document = JsonDocument.Parse(text, _options);
        if (document.RootElement.ValueKind == JsonValueKind.String)
            return document.RootElement.ValueEquals(_bytes);
        return _json is { } json && JsonElement.DeepEquals(json, document.RootElement);
    }
}
