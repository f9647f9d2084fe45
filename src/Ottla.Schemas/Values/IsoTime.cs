using System.Globalization;

namespace Ottla.Schemas.Values;

/// <summary>
/// Converts between ISO 8601 and Avro's dates and times, which count days or fractions of a second since 1970 or since
/// midnight. Each method returns null for a value that is out of range (years 1 to 9999).
/// </summary>
public static class IsoTime
{
    private const long SecondsPerDay = 86_400;

    public static string? Date(int days) => Format(days * SecondsPerDay, "yyyy-MM-dd");

    /// <summary>
    /// Formats a timestamp. <paramref name="digits"/> gives the unit of the count: 3 for milliseconds, 6 for
    /// microseconds, or 9 for nanoseconds.
    /// </summary>
    public static string? Timestamp(long count, int digits, string zone)
    {
        var (seconds, fraction) = Split(count, digits);
        return Format(seconds, "yyyy-MM-dd'T'HH:mm:ss") is { } text ? $"{text}.{fraction}{zone}" : null;
    }

    public static string? TimeOfDay(long count, int digits)
    {
        var (seconds, fraction) = Split(count, digits);
        return seconds is >= 0 and < SecondsPerDay ? $"{Format(seconds, "HH:mm:ss")}.{fraction}" : null;
    }

    /// <summary>
    /// The reverse of the methods above: a date, a time of day or a timestamp as a count. Without a zone it is UTC.
    /// </summary>
    internal static long? Parse(string text, int digits)
    {
        // DateTimeOffset has only seven fractional digits, so the fraction is parsed separately.
        var dot = text.IndexOf('.', StringComparison.Ordinal);
        var fraction = dot < 0 ? "" : string.Concat(text.Skip(dot + 1).TakeWhile(char.IsAsciiDigit));
        var whole = dot < 0 ? text : text.Remove(dot, fraction.Length + 1);
        if (IsTimeOfDay(whole))
            whole = "1970-01-01T" + whole;
        var isTooPrecise = fraction.TrimEnd('0').Length > digits;
        if (isTooPrecise || !TryParseWholeSeconds(whole, out var time))
            return null;

        var unitsPerSecond = (long)Math.Pow(10, digits);
        // With 3 digits, the fraction "5" is 500 units. The leading zero makes an empty fraction parse.
        var fractionUnits = long.Parse("0" + fraction.PadRight(digits, '0')[..digits], CultureInfo.InvariantCulture);
        var count = ((Int128)time.ToUnixTimeSeconds() * unitsPerSecond) + fractionUnits;
        return count >= long.MinValue && count <= long.MaxValue ? (long)count : null;
    }

    internal static bool IsTimeOfDay(string text) => text is [_, _, ':', ..];

    /// <summary>Whether a sign follows the time, as in `14:30:00+01:00`.</summary>
    internal static bool HasOffset(string text) =>
        text.IndexOf(':', StringComparison.Ordinal) is >= 0 and var time && text.AsSpan(time).ContainsAny('+', '-');

    private static bool TryParseWholeSeconds(string text, out DateTimeOffset time)
    {
        string[] formats = ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mm:ssK"];
        return DateTimeOffset.TryParseExact(
            text,
            formats,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out time
        );
    }

    /// <summary>Splits a count into seconds and fraction digits. It rounds down, also before 1970.</summary>
    private static (long Seconds, string Fraction) Split(long count, int digits)
    {
        var perSecond = (long)Math.Pow(10, digits);
        var (seconds, rest) = Math.DivRem(count, perSecond);
        if (rest < 0)
            (seconds, rest) = (seconds - 1, rest + perSecond);
        return (seconds, rest.ToString(CultureInfo.InvariantCulture).PadLeft(digits, '0'));
    }

    private static string? Format(long seconds, string format) =>
        seconds >= DateTimeOffset.MinValue.ToUnixTimeSeconds() && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.FromUnixTimeSeconds(seconds).ToString(format, CultureInfo.InvariantCulture)
            : null;
}
