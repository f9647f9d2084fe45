using System.Globalization;
using System.Text;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.RecordSets.Filters;

/// <summary>
/// Tests the values at a path in a JSON text. A name goes through all items of an array, and an index to one.
/// </summary>
internal ref struct JsonValues(ReadOnlySpan<byte> json, string[] path, Predicate<string?> test)
{
    private readonly ReadOnlySpan<byte> _json = WithoutBom(json);
    private bool _hasFoundValue;

    public static Utf8JsonReader ReaderOf(ReadOnlySpan<byte> json) =>
        new(WithoutBom(json), new() { MaxDepth = SchemaLimits.ValueDepthMax });

    /// <summary>Reads no further than needed. If there is no value, or the bytes are not JSON, it tests null.</summary>
    public bool AnyPasses()
    {
        try
        {
            var reader = ReaderOf(_json);
            if (reader.Read() && Visit(ref reader, depth: 0, isInArray: false))
                return true;
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            // Invalid JSON, or a string with an unpaired surrogate: `"\ud800"`
        }

        return !_hasFoundValue && test(null);
    }

    private static ReadOnlySpan<byte> WithoutBom(ReadOnlySpan<byte> json) =>
        json.StartsWith(Encoding.UTF8.Preamble) ? json[Encoding.UTF8.Preamble.Length..] : json;

    /// <param name="isInArray">
    /// Whether later items follow, for which the reader must get to the end of this value.
    /// </param>
    private bool Visit(scoped ref Utf8JsonReader reader, int depth, bool isInArray)
    {
        if (depth == path.Length)
            return TestCurrent(ref reader);
        if (reader.TokenType == JsonTokenType.StartArray)
            return VisitItems(ref reader, depth, isInArray);
        return reader.TokenType == JsonTokenType.StartObject && VisitMembers(ref reader, depth, isInArray);
    }

    private bool VisitMembers(scoped ref Utf8JsonReader reader, int depth, bool isInArray)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isNamed = reader.ValueTextEquals(path[depth]);
            reader.Read();
            if (!isNamed)
                reader.Skip();
            else if (Visit(ref reader, depth + 1, isInArray))
                return true;
            else if (!isInArray)
                return false;
        }

        return false;
    }

    private bool VisitItems(scoped ref Utf8JsonReader reader, int depth, bool isInArray)
    {
        var isIndex = int.TryParse(path[depth], NumberStyles.None, CultureInfo.InvariantCulture, out var named);
        for (var index = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; index++)
        {
            if (isIndex && index != named)
                reader.Skip();
            else if (Visit(ref reader, isIndex ? depth + 1 : depth, isInArray || !isIndex))
                return true;
            else if (isIndex && !isInArray)
                return false;
        }

        return false;
    }

    private bool TestCurrent(scoped ref Utf8JsonReader reader)
    {
        var from = (int)reader.TokenStartIndex;
        var text = reader.TokenType == JsonTokenType.String ? reader.GetString() : null;
        reader.Skip();
        _hasFoundValue = true;
        return test(text ?? Encoding.UTF8.GetString(_json[from..(int)reader.BytesConsumed]));
    }
}
