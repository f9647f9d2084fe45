using System.Text;
using System.Text.Json;

namespace Ottla.RecordSets.Filters;

/// <summary>
/// Rules out most records without parsing them. It searches the bytes for the last name of a field's path, and tests
/// the value after each occurrence, at any depth. If none passes, the field cannot pass either.
/// </summary>
internal sealed class MemberSearch
{
    /// <summary>Without the opening quote, which is too frequent in JSON for a fast search.</summary>
    private readonly byte[] _nameAndQuote;

    private MemberSearch(string name) => _nameAndQuote = Encoding.UTF8.GetBytes($"{name}\"");

    /// <summary>
    /// Returns null if a search proves nothing: the name may be an array's index, or JSON has a short escape for one
    /// of its characters.
    /// </summary>
    public static MemberSearch? For(string[] path)
    {
        if (path is not [.., var name] || name.All(char.IsAsciiDigit))
            return null;
        var hasShortEscape = name.Any(character => character is '"' or '\\' or '/' || char.IsControl(character));
        return hasShortEscape ? null : new MemberSearch(name);
    }

    /// <param name="test">It must fail for a missing field.</param>
    public bool MayPass(ReadOnlySpan<byte> json, Predicate<string?> test)
    {
        var rest = json;
        while (rest.IndexOf(_nameAndQuote) is >= 0 and var start)
        {
            var isWholeName = start > 0 && rest[start - 1] == '"';
            rest = rest[(start + _nameAndQuote.Length)..];
            if (isWholeName && rest.TrimStart(" \t\r\n"u8) is [(byte)':', .. var value] && MayValuePass(value, test))
                return true;
        }

        // The name may be spelled with Unicode escapes.
        return json.IndexOf("\\u"u8) >= 0;
    }

    private static bool MayValuePass(ReadOnlySpan<byte> value, Predicate<string?> test)
    {
        try
        {
            var reader = new Utf8JsonReader(value);
            reader.Read();
            return reader.TokenType switch
            {
                JsonTokenType.StartObject or JsonTokenType.StartArray => true,
                JsonTokenType.String => test(reader.GetString()),
                _ => test(Encoding.UTF8.GetString(reader.ValueSpan)),
            };
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            return true;
        }
    }
}
