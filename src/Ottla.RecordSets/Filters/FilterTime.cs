using System.Globalization;

namespace Ottla.RecordSets.Filters;

/// <summary>Parses the times in filters and in the fields that they compare.</summary>
public static class FilterTime
{
    private static readonly string[] _timeFormats =
    [
        "yyyy-MM-dd",
        "yyyy-MM-dd'T'HH:mmK",
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK",
        "yyyy-MM-dd HH:mmK",
        "yyyy-MM-dd HH:mm:ss.FFFFFFFK",
        "yyyy-MM-dd HH:mm:ss.FFFFFFF K",
        "yyyy-MM-dd HH:mm:ss.FFFFFFF 'UTC'",
    ];

    /// <summary>An ISO 8601 date or time; UTC if it has no zone.</summary>
    public static DateTimeOffset? Parse(string text)
    {
        var startsWithYear = text is [_, _, _, _, '-', ..];
        if (!startsWithYear)
            return null;
        return DateTimeOffset.TryParseExact(
            text,
            _timeFormats,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out var time
        )
            ? time
            : null;
    }
}
