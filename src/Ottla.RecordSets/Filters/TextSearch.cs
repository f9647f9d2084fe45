using System.Text;
using System.Text.Json;

namespace Ottla.RecordSets.Filters;

/// <summary>Looks for a text in bytes, also where JSON has escaped it, as in `"Jos\u00e9"` or `"a\u002Bb"`.</summary>
internal sealed class TextSearch(string text)
{
    private readonly byte[] _bytes = Encoding.UTF8.GetBytes(text);

    /// <summary>No serializer escapes these, so most searches never parse a record.</summary>
    private readonly bool _mayBeEscaped = !text.All(letter =>
        char.IsAsciiLetterOrDigit(letter) || letter is ' ' or '-' or '_' or '.'
    );

    public bool IsIn(ReadOnlyMemory<byte>? bytes)
    {
        if (bytes is not { Span: var data })
            return false;
        return data.IndexOf(_bytes) >= 0 || (_mayBeEscaped && data.Contains((byte)'\\') && IsInEscapedString(data));
    }

    private bool IsInEscapedString(ReadOnlySpan<byte> data)
    {
        try
        {
            var reader = JsonValues.ReaderOf(data);
            while (reader.Read())
            {
                if (reader.ValueIsEscaped && reader.GetString()!.Contains(text, StringComparison.Ordinal))
                    return true;
            }

            return false;
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            return false;
        }
    }
}
