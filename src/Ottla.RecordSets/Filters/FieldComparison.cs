using System.Globalization;
using System.Text;
using Ottla.Client.Consuming;

namespace Ottla.RecordSets.Filters;

/// <summary>
/// One comparison in a filter, such as `value.city = Paris` or `offset &gt; 100`.
/// The field is key, value, headers, offset, partition or timestamp, and the operator `~` means "contains". `!=` and
/// `!~` are the exact negations of `=` and `~`, so they also match a record that lacks the field.
/// </summary>
/// <param name="path">
/// The names after the field, such as ["a", "b"] for `value.a.b`. It is empty for the whole key or value.
/// </param>
internal sealed class FieldComparison(string field, string[] path, string op, string operand, bool isQuoted)
{
    private readonly TextSearch _operandSearch = new(operand);
    private readonly string _headerName = string.Join('.', path);

    /// <summary>
    /// The operand as a number, or null if it is not one. With `=` and `!=`, a quoted operand is never treated as a
    /// number.
    /// </summary>
    private readonly ExactNumber? _operandNumber =
        (isQuoted && op is ("=" or "!=")) ? null : ExactNumber.Parse(operand);
    private readonly DateTimeOffset? _operandTime = FilterTime.Parse(operand);
    private readonly bool _isUnquotedUuid = !isQuoted && Guid.TryParseExact(operand, "D", out _);

    private readonly MemberSearch? _memberSearch = MatchesMissingField(op, operand, isQuoted)
        ? null
        : MemberSearch.For(path);
    private Predicate<string?>? _matchesText;

    /// <summary>Whether the operator is `~` or `!~`.</summary>
    private bool IsSubstringTest => op[^1] == '~';

    public bool Matches(ConsumedRecord record)
    {
        var isNegated = op[0] == '!';
        var matches = field switch
        {
            "offset" => MatchesText(record.Offset.Value.ToString(CultureInfo.InvariantCulture)),
            "partition" => MatchesText(record.Partition.ToString(CultureInfo.InvariantCulture)),
            "timestamp" => MatchesText(record.TimestampMs.ToString(CultureInfo.InvariantCulture)),
            "headers" => MatchesHeaders(record),
            "key" => MatchesKeyOrValue(record.Key),
            _ => MatchesKeyOrValue(record.Value),
        };
        return isNegated ? !matches : matches;
    }

    private bool MatchesKeyOrValue(ReadOnlyMemory<byte>? bytes)
    {
        if (path.Length == 0 && IsSubstringTest)
            return _operandSearch.IsIn(bytes);
        if (bytes is not { Span: var json } || path.Length == 0)
            return MatchesText(DecodeUtf8(bytes));

        _matchesText ??= MatchesText;
        return _memberSearch?.MayPass(json, _matchesText) != false
            && new JsonValues(json, path, _matchesText).AnyPasses();
    }

    /// <summary>
    /// Tests the headers with the filter's name. It may occur several times, and one match is enough. An absent header
    /// is tested as a missing field.
    /// </summary>
    private bool MatchesHeaders(ConsumedRecord record)
    {
        var isPresent = false;
        foreach (var header in record.Headers)
        {
            if (header.Key != _headerName)
                continue;
            if (MatchesText(header.Value is null ? null : DecodeUtf8(header.Value)))
                return true;
            isPresent = true;
        }

        return !isPresent && MatchesText(null);
    }

    /// <summary>A missing field equals only the unquoted operand null.</summary>
    private static bool MatchesMissingField(string op, string operand, bool isQuoted) =>
        op is "=" or "!=" && !isQuoted && operand == "null";

    /// <summary>Applies the operator without its negation.</summary>
    private bool MatchesText(string? actual)
    {
        if (actual is null)
            return MatchesMissingField(op, operand, isQuoted);
        if (IsSubstringTest)
            return actual.Contains(operand, StringComparison.OrdinalIgnoreCase);
        var order = CompareWithOperand(actual);
        return op switch
        {
            ">" => order > 0,
            "<" => order < 0,
            ">=" => order >= 0,
            "<=" => order <= 0,
            _ => order == 0,
        };
    }

    /// <summary>
    /// Compares a field with the operand: as numbers if possible, else as times, else as text. Returns null if an
    /// unquoted number meets a field that is not a number, so that `value.celsius &gt; 20` does not match "unknown".
    /// </summary>
    private int? CompareWithOperand(string actual)
    {
        if (_operandNumber is { } number)
        {
            var actualNumber = ExactNumber.Parse(actual) ?? ParseAsEpochNumber(actual);
            if (actualNumber is not null)
                return actualNumber.Value.Compare(number);
            if (actual is "Infinity" or "-Infinity")
                return actual == "Infinity" ? 1 : -1;
            if (!isQuoted)
                return null;
        }

        if (_isUnquotedUuid)
            return string.Compare(actual, operand, StringComparison.OrdinalIgnoreCase);
        if (_operandTime is { } time && FilterTime.Parse(actual) is { } actualTime)
            return actualTime.CompareTo(time);
        return string.CompareOrdinal(actual, operand);
    }

    /// <summary>
    /// Converts a decoded Avro date or timestamp back to the stored number. A date counts days since 1970. A timestamp
    /// counts milliseconds, microseconds or nanoseconds, depending on its number of fraction digits.
    /// </summary>
    private static ExactNumber? ParseAsEpochNumber(string text)
    {
        var decimalPointAt = text.IndexOf('.', StringComparison.Ordinal);
        return decimalPointAt < 0 ? ParseDateAsDays(text) : ParseTimestampAsUnits(text, decimalPointAt);
    }

    private static ExactNumber? ParseDateAsDays(string text)
    {
        const int DateLength = 10; // yyyy-MM-dd
        if (text.Length != DateLength || FilterTime.Parse(text) is not { } date)
            return null;
        return ExactNumber.Parse(
            string.Create(CultureInfo.InvariantCulture, $"{date.ToUnixTimeSeconds() / TimeSpan.SecondsPerDay}")
        );
    }

    private static ExactNumber? ParseTimestampAsUnits(string text, int decimalPointAt)
    {
        const int NanosecondDigits = 9;
        var fraction = text.AsSpan(decimalPointAt + 1).TrimEnd('Z');
        if (
            fraction.Length > NanosecondDigits
            || !int.TryParse(fraction, NumberStyles.None, CultureInfo.InvariantCulture, out var units)
        )
            return null;
        if (FilterTime.Parse(text[..decimalPointAt]) is not { } time)
            return null;
        var unitsPerSecond = (long)Math.Pow(10, fraction.Length);
        var unitsSinceEpoch = ((Int128)time.ToUnixTimeSeconds() * unitsPerSecond) + units;
        return ExactNumber.Parse(unitsSinceEpoch.ToString(CultureInfo.InvariantCulture));
    }

    private static string? DecodeUtf8(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } data ? Encoding.UTF8.GetString(data.Span) : null;
}
