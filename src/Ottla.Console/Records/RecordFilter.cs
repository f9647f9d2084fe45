using System.Globalization;
using System.Text;
using System.Text.Json;
using Ottla.Client.Consuming;
using Ottla.Console.Http;

namespace Ottla.Console.Records;

/// <summary>Which records a search wants: terms joined by `and`, each a comparison (`value.customer.city = Paris`, `key != 7`, `offset &gt;=
/// 100`) or a text that key or value has to contain.</summary>
/// <remarks>There is nothing to execute, and no term looks at a record more than once: time is linear in the record's size. A path into a value that
/// is no JSON, or lacks it, matches nothing but `!=`.</remarks>
internal sealed class RecordFilter
{
    private const int TextMax = 2_000;
    private static readonly string[] Operators = ["!=", ">=", "<=", "==", "=", ">", "<", "~"];

    private readonly List<Term> _terms = [];

    public bool IsEmpty => _terms.Count == 0;

    /// <exception cref="RefusedException">It is too long, or compares what no record has.</exception>
    public static RecordFilter Parse(string text)
    {
        if (text.Length > TextMax) throw new RefusedException($"A filter has at most {TextMax} letters.");
        var filter = new RecordFilter();
        foreach (var part in text.Split(" and ", StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)) filter._terms.Add(ParseTerm(part));
        return filter;
    }

    public bool Matches(ConsumedRecord record) => _terms.TrueForAll(term => Matches(term, record));

    private static Term ParseTerm(string text)
    {
        var (at, sign) = (-1, "");
        foreach (var candidate in Operators)
        {
            var found = text.IndexOf(candidate, StringComparison.Ordinal);
            if (found > 0 && (at < 0 || found < at)) (at, sign) = (found, candidate);
        }

        var path = at < 0 ? [] : text[..at].Trim().Split('.');
        if (path.Length == 0 || path[0] is not ("key" or "value" or "offset" or "partition" or "time" or "header")) return new Term([], "~", Encoding.UTF8.GetBytes(text), text);
        if (path[0] == "header" && path.Length == 1) throw new RefusedException("Which header? header.NAME = TEXT.");
        var wanted = text[(at + sign.Length)..].Trim();
        if (wanted.Length > 1 && wanted[0] == '"' && wanted[^1] == '"') wanted = wanted[1..^1];
        return new Term(path, sign == "==" ? "=" : sign, Encoding.UTF8.GetBytes(wanted), wanted);
    }

    private static bool Matches(Term term, ConsumedRecord record)
    {
        if (term.Path.Length == 0) return Contains(record.Key, term.Bytes) || Contains(record.Value, term.Bytes);
        if (term.Path.Length == 1 && term.Sign == "~") return Contains(term.Path[0] == "key" ? record.Key : record.Value, term.Bytes);
        var actual = term.Path[0] switch
        {
            "offset" => record.Offset.Value.ToString(CultureInfo.InvariantCulture),
            "partition" => record.Partition.ToString(CultureInfo.InvariantCulture),
            "time" => record.TimestampMs.ToString(CultureInfo.InvariantCulture),
            "header" => Text(Array.Find(record.Headers, header => header.Key == string.Join('.', term.Path[1..])).Value),
            "key" => Find(record.Key, term),
            _ => Find(record.Value, term),
        };
        return Compare(actual, term.Sign, term.Text);
    }

    private static bool Contains(ReadOnlyMemory<byte>? bytes, byte[] wanted) => bytes is { } some && some.Span.IndexOf(wanted) >= 0;

    private static string? Text(ReadOnlyMemory<byte>? bytes) => bytes is { } some ? Encoding.UTF8.GetString(some.Span) : null;

    /// <summary>What lies at a path, read no further than there; null where nothing does, or the bytes are no JSON.</summary>
    private static string? Find(ReadOnlyMemory<byte>? bytes, Term term)
    {
        if (bytes is not { } some || term.Path.Length == 1) return Text(bytes);
        try
        {
            var reader = new Utf8JsonReader(some.Span);
            if (!reader.Read()) return null;
            foreach (var name in term.Path.AsSpan(1))
            {
                if (!Enter(ref reader, name)) return null;
            }

            if (reader.TokenType == JsonTokenType.String) return reader.GetString();
            var from = (int)reader.TokenStartIndex;
            reader.Skip();
            return Encoding.UTF8.GetString(some.Span[from..(int)reader.BytesConsumed]);
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            // no JSON, or a text in it that is half a letter: `"\ud800"`
            return null;
        }
    }

    /// <summary>Goes to a property of the object, or an item of the array, at which the reader stands.</summary>
    private static bool Enter(ref Utf8JsonReader reader, string name)
    {
        if (reader.TokenType == JsonTokenType.StartArray)
        {
            if (!int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var left)) return false;
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                if (left-- == 0) return true;
                reader.Skip();
            }

            return false;
        }

        if (reader.TokenType != JsonTokenType.StartObject) return false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isFound = reader.ValueTextEquals(name);
            reader.Read();
            if (isFound) return true;
            reader.Skip();
        }

        return false;
    }

    private static bool Compare(string? actual, string sign, string wanted)
    {
        if (actual is null) return sign == "!=";
        if (sign == "~") return actual.Contains(wanted, StringComparison.OrdinalIgnoreCase);
        var areNumbers = double.TryParse(actual, CultureInfo.InvariantCulture, out var left) & double.TryParse(wanted, CultureInfo.InvariantCulture, out var right);
        var order = areNumbers ? left.CompareTo(right) : string.CompareOrdinal(actual, wanted);
        return sign switch
        {
            "=" => order == 0,
            "!=" => order != 0,
            ">" => order > 0,
            "<" => order < 0,
            ">=" => order >= 0,
            _ => order <= 0,
        };
    }

    private sealed record Term(string[] Path, string Sign, byte[] Bytes, string Text);
}
