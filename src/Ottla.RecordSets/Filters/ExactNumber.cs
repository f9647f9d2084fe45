using System.Globalization;

namespace Ottla.RecordSets.Filters;

/// <summary>
/// A decimal number of any length, stored as Sign × 0.Digits × 10^Exponent. For example, -12.5 has the sign -1, the
/// digits "125" and the exponent 2. Record filters compare with it, because a double cannot distinguish adjacent 64-bit
/// IDs.
/// </summary>
internal readonly record struct ExactNumber(int Sign, long Exponent, string Digits)
{
    /// <summary>Null if the text is not a number.</summary>
    public static ExactNumber? Parse(ReadOnlySpan<char> text)
    {
        text = text.Trim();
        var sign = text is ['-', ..] ? -1 : 1;
        if (text is ['-' or '+', ..])
            text = text[1..];
        var exponent = 0;
        var exponentAt = text.IndexOfAny('e', 'E');
        if (exponentAt >= 0)
        {
            if (
                !int.TryParse(
                    text[(exponentAt + 1)..],
                    NumberStyles.AllowLeadingSign,
                    CultureInfo.InvariantCulture,
                    out exponent
                )
            )
                return null;
            text = text[..exponentAt];
        }

        var point = text.IndexOf('.');
        var whole = point < 0 ? text : text[..point];
        var fraction = point < 0 ? [] : text[(point + 1)..];
        if (whole.Length + fraction.Length == 0)
            return null;
        if (whole.ContainsAnyExceptInRange('0', '9') || fraction.ContainsAnyExceptInRange('0', '9'))
            return null;
        var digits = string.Concat(whole, fraction).TrimStart('0');
        if (digits.Length == 0)
            return new ExactNumber(Sign: 0, Exponent: 0, Digits: "");
        return new ExactNumber(sign, (long)exponent + digits.Length - fraction.Length, digits.TrimEnd('0'));
    }

    public int Compare(ExactNumber other)
    {
        if (Sign != other.Sign)
            return Sign.CompareTo(other.Sign);
        var magnitudeOrder =
            Exponent != other.Exponent
                ? Exponent.CompareTo(other.Exponent)
                : string.CompareOrdinal(Digits, other.Digits);
        return Sign * magnitudeOrder;
    }
}
