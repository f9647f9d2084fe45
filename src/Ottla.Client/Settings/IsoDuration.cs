using System.Globalization;

namespace Ottla.Client.Settings;

/// <summary>Parses ISO 8601 durations as Java does, such as <c>P1DT2H3M4.5S</c>. Each number may have a sign.</summary>
public static class IsoDuration
{
    /// <summary>Longer durations are clamped to this, about three centuries.</summary>
    private const double SecondsMax = 1e10;

    /// <summary>Returns false if the text is not a valid duration.</summary>
    public static bool TryParse(string text, out TimeSpan duration)
    {
        duration = default;
        // Java accepts a decimal comma.
        var rest = text.Replace(',', '.').AsSpan();
        var isNegative = rest.StartsWith("-");
        if (rest.Length > 0 && rest[0] is '-' or '+')
            rest = rest[1..];

        if (rest.Length < 2 || rest[0] is not ('P' or 'p'))
            return false;

        if (!TrySumComponents(rest[1..], out var totalSeconds))
            return false;

        duration = TimeSpan.FromSeconds(Math.Clamp(isNegative ? -totalSeconds : totalSeconds, -SecondsMax, SecondsMax));
        return true;
    }

    /// <summary>Adds up the components after the P, such as <c>1DT2H</c>.</summary>
    private static bool TrySumComponents(ReadOnlySpan<char> rest, out double totalSeconds)
    {
        totalSeconds = 0;
        var allowedUnits = "DHMS".AsSpan();
        var isAfterT = false;
        while (rest.Length > 0)
        {
            if (!isAfterT && rest[0] is 'T' or 't')
            {
                isAfterT = true;
                rest = rest[1..];
                if (rest.Length == 0)
                    return false;

                continue;
            }

            // A component is a number that is followed by the letter of its unit.
            var unitPosition = rest.IndexOfAnyInRange('A', 'z');
            if (unitPosition <= 0 || !TryParseNumber(rest[..unitPosition], out var number))
                return false;

            var unit = char.ToUpperInvariant(rest[unitPosition]);
            var unitIndex = allowedUnits.IndexOf(unit);

            // Days must come before the T, and all other units after it.
            var isInWrongPart = unit == 'D' ? isAfterT : !isAfterT;
            var hasInvalidFraction = number % 1 != 0 && unit != 'S';
            if (unitIndex < 0 || isInWrongPart || hasInvalidFraction)
                return false;

            totalSeconds += number * SecondsPerUnit(unit);

            // Each unit may appear once, in descending order.
            allowedUnits = allowedUnits[(unitIndex + 1)..];
            rest = rest[(unitPosition + 1)..];
        }

        return true;
    }

    private static bool TryParseNumber(ReadOnlySpan<char> text, out double number) =>
        double.TryParse(
            text,
            NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint,
            CultureInfo.InvariantCulture,
            out number
        );

    private static int SecondsPerUnit(char unit) =>
        unit switch
        {
            'D' => 86_400,
            'H' => 3_600,
            'M' => 60,
            _ => 1,
        };
}
