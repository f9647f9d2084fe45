using System.Globalization;
using System.Text;
using Ottla.Cli.Options;

namespace Ottla.Cli.Formatters;

/// <summary>Formats a time by a pattern of Java's `SimpleDateFormat` in the US locale, for `--date-format`.</summary>
internal static class JavaDateFormat
{
    /// <exception cref="ToolException">The pattern has a letter that Java does not define.</exception>
    public static string Format(DateTimeOffset time, string pattern)
    {
        var text = new StringBuilder();
        var isQuoted = false;
        for (var at = 0; at < pattern.Length; at++)
        {
            var letter = pattern[at];
            // Two single quotes are one literal quote. A single one starts or ends literal text.
            if (pattern.AsSpan(at).StartsWith("''"))
            {
                text.Append('\'');
                at++;
            }
            else if (letter == '\'')
            {
                isQuoted = !isQuoted;
            }
            else if (isQuoted || !char.IsAsciiLetter(letter))
            {
                text.Append(letter);
            }
            else
            {
                // A run of the same letter is one field, such as `yyyy`.
                var afterRepeats = pattern.AsSpan(at).TrimStart(letter);
                var count = pattern.Length - at - afterRepeats.Length;
                var formatted = FormatField(time, letter, count)
                    ?? throw new ToolException($"Illegal pattern character '{letter}' in --date-format {pattern}");
                text.Append(formatted);
                at += count - 1;
            }
        }

        return text.ToString();
    }

    /// <summary>
    /// Formats a pattern letter that is repeated <paramref name="count"/> times. Returns null for an unknown letter.
    /// </summary>
    private static string? FormatField(DateTimeOffset time, char letter, int count)
    {
        // A week starts on Sunday and belongs to the year of its Saturday.
        var saturday = time.AddDays(DayOfWeek.Saturday - time.DayOfWeek);
        return letter switch
        {
            'G' => "AD",
            'y' => Year(time.Year),
            'Y' => Year(saturday.Year),
            'M' or 'L' when count < 3 => Number(time.Month),
            'M' or 'L' => WithDotNetFormat(count == 3 ? "MMM" : "MMMM"),
            // The week in the year.
            'w' => Number(((saturday.DayOfYear - 1) / 7) + 1),
            'W' => Number(WeekOfMonth(time)),
            'D' => Number(time.DayOfYear),
            'd' => Number(time.Day),
            // The occurrence of the weekday in the month: 2 for the second Tuesday.
            'F' => Number(((time.Day - 1) / 7) + 1),
            'E' => WithDotNetFormat(count < 4 ? "ddd" : "dddd"),
            'u' => Number(time.DayOfWeek == DayOfWeek.Sunday ? 7 : (int)time.DayOfWeek),
            'a' => WithDotNetFormat("tt"),
            // The hour as 0-23, 1-24, 0-11 and 1-12.
            'H' => Number(time.Hour),
            'k' => Number(time.Hour == 0 ? 24 : time.Hour),
            'K' => Number(time.Hour % 12),
            'h' => Number(((time.Hour + 11) % 12) + 1),
            'm' => Number(time.Minute),
            's' => Number(time.Second),
            'S' => Number(time.Millisecond),
            'z' => time.Offset == TimeSpan.Zero ? "UTC" : $"GMT{WithDotNetFormat("zzz")}",
            // ISO 8601 zones: X is +01, XX is +0100, and XXX is +01:00.
            'X' when time.Offset == TimeSpan.Zero => "Z",
            'X' when count != 2 => WithDotNetFormat(count == 1 ? "zz" : "zzz"),
            'Z' or 'X' => WithDotNetFormat("zzz").Replace(":", "", StringComparison.Ordinal),
            _ => null,
        };

        string Year(int year) => Number(count == 2 ? year % 100 : year);
        string Number(int value) => value.ToString(CultureInfo.InvariantCulture).PadLeft(count, '0');
        string WithDotNetFormat(string format) => time.ToString(format, CultureInfo.InvariantCulture);
    }

    /// <summary>Week 1 is the week that contains the first day of the month.</summary>
    private static int WeekOfMonth(DateTimeOffset time)
    {
        // The day of the month on which the week ends. It may lie beyond the end of the month.
        var dayOfSaturday = time.Day + (DayOfWeek.Saturday - time.DayOfWeek);
        return ((dayOfSaturday - 1) / 7) + 1;
    }
}
