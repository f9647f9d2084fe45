using System.Globalization;
using System.Text.RegularExpressions;
using Ottla.RecordSets.Filters;

namespace Ottla.Cli.Options;

/// <summary>Parses the times that users type, and prints times with their zone.</summary>
/// <remarks>A time without a zone is in UTC, as in filters, so a command means the same on every machine.</remarks>
internal static partial class TypedTime
{
    public const string Forms =
        "2026-01-31, '2026-01-31 14:00+01:00', 14:00Z (today), 'yesterday 14:00Z', 2h (ago; also 90s, 15m, 1d12h, 2w) "
        + "or milliseconds since 1970. The default zone is UTC";

    /// <summary>Returns null for an invalid time, and for one before 1970, which ListOffsets cannot express.</summary>
    public static DateTimeOffset? Parse(string text, DateTimeOffset now)
    {
        text = text.Trim();
        var time = ParseMilliseconds(text) ?? ParseAgo(text, now) ?? ParseDateAndTime(text, now);
        return time >= DateTimeOffset.UnixEpoch ? time : null;
    }

    /// <summary>Prints a time in a form that <see cref="Parse"/> accepts.</summary>
    public static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss.fff 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>Prints a record's timestamp, which can be any number.</summary>
    public static string Format(long timestampMs) =>
        timestampMs >= 0 && timestampMs <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? Format(DateTimeOffset.FromUnixTimeMilliseconds(timestampMs))
            : $"timestamp {timestampMs}";

    /// <summary>A shorter number is probably seconds or a date, and is refused.</summary>
    private static DateTimeOffset? ParseMilliseconds(string text) =>
        text.Length is 12 or 13 && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var ms)
            ? DateTimeOffset.FromUnixTimeMilliseconds(ms)
            : null;

    private static DateTimeOffset? ParseAgo(string text, DateTimeOffset now)
    {
        if (Ago().Match(text) is not { Success: true } ago)
            return null;
        var amounts = ago.Groups["amount"].Captures.Zip(ago.Groups["unit"].Captures);
        var seconds = amounts.Sum(part => long.Parse(part.First.ValueSpan) * SecondsOf(part.Second.Value));
        return seconds <= now.ToUnixTimeSeconds() ? now.AddSeconds(-seconds) : null;
    }

    private static long SecondsOf(string unit) =>
        unit switch
        {
            "s" => 1,
            "m" => TimeSpan.SecondsPerMinute,
            "h" => TimeSpan.SecondsPerHour,
            "d" => TimeSpan.SecondsPerDay,
            _ => 7 * TimeSpan.SecondsPerDay,
        };

    private static DateTimeOffset? ParseDateAndTime(string text, DateTimeOffset now)
    {
        if (DateAndTime().Match(text) is not { Success: true } parts)
            return null;
        var clock = parts.Groups["clock"].Success ? parts.Groups["clock"].Value.Replace(',', '.') : "00:00";
        var zone = parts.Groups["offset"].Success ? parts.Groups["offset"].Value : "Z";
        var day = parts.Groups["day"].Value;
        if (day is not ("" or "today" or "yesterday"))
            return FilterTime.Parse($"{day}T{clock}{zone}");

        // Today is the current day in the zone that was typed.
        if (FilterTime.Parse($"2000-01-01T{clock}{zone}") is not { } timeOfDay)
            return null;
        var date = now.ToOffset(timeOfDay.Offset).Date.AddDays(day == "yesterday" ? -1 : 0);
        return new DateTimeOffset(date + timeOfDay.TimeOfDay, timeOfDay.Offset);
    }

    [GeneratedRegex(@"^(?:(?<amount>[0-9]{1,9}) ?(?<unit>[smhdw]) ?){1,5}(?:ago)?\z")]
    private static partial Regex Ago();

    [GeneratedRegex(
        @"^(?=[0-9ty])(?<day>[0-9]{4}-[0-9]{2}-[0-9]{2}|today|yesterday)?[T ]?"
            + @"(?<clock>[0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:[.,][0-9]{1,7})?)?)? ?(?:Z|UTC|(?<offset>[+-][0-9]{2}:?[0-9]{2}))?\z"
    )]
    private static partial Regex DateAndTime();
}
