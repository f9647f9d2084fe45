using System.Globalization;

namespace Ottla.Console.Records;

/// <summary>Formats counts since 1970 as ISO 8601. Each method returns null for a value that is out of range (years 1 to 9999).</summary>
internal static class IsoTime
{
    private const long SecondsPerDay = 86_400;

    public static string? Date(int days) => Format(days * SecondsPerDay, "yyyy-MM-dd");

    /// <summary>The unit of the count is 10^-digits seconds.</summary>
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

    private static (long Seconds, string Fraction) Split(long count, int digits)
    {
        var perSecond = (long)Math.Pow(10, digits);
        var (seconds, rest) = Math.DivRem(count, perSecond);
        if (rest < 0) (seconds, rest) = (seconds - 1, rest + perSecond);
        return (seconds, rest.ToString(CultureInfo.InvariantCulture).PadLeft(digits, '0'));
    }

    private static string? Format(long seconds, string format) =>
        seconds >= DateTimeOffset.MinValue.ToUnixTimeSeconds() && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.FromUnixTimeSeconds(seconds).ToString(format, CultureInfo.InvariantCulture)
            : null;
}
