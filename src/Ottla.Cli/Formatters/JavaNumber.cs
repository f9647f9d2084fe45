using System.Globalization;

namespace Ottla.Cli.Formatters;

/// <summary>Formats numbers as Java does, for scripts that parse the output of Apache Kafka's tools.</summary>
internal static class JavaNumber
{
    /// <summary>Uses an exponent below 0.001 and from ten million on: `2000000.0`, but `1.0E7`.</summary>
    public static string Text(double number)
    {
        if (number == 0)
            return "0.0";
        if (double.IsNaN(number))
            return "NaN";
        if (double.IsInfinity(number))
            return number > 0 ? "Infinity" : "-Infinity";
        var magnitude = Math.Abs(number);
        if (magnitude is >= 1e-3 and < 1e7)
        {
            var plain = ((decimal)number).ToString(CultureInfo.InvariantCulture);
            return plain.Contains('.', StringComparison.Ordinal) ? plain : $"{plain}.0";
        }

        return WithExponent(number);
    }

    private static string WithExponent(double number)
    {
        // .NET writes 1.0000000000000000E+007, so only the exponent is taken from its format.
        var scientific = number.ToString("E16", CultureInfo.InvariantCulture);
        var exponentText = scientific.AsSpan(scientific.IndexOf('E', StringComparison.Ordinal) + 1);
        var exponent = int.Parse(exponentText, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        var roundTripped = double.Parse(
            number.ToString("R", CultureInfo.InvariantCulture),
            CultureInfo.InvariantCulture
        );
        var digits = roundTripped / Math.Pow(10, exponent);
        var mantissa = digits.ToString("0.0##############", CultureInfo.InvariantCulture);
        return $"{mantissa}E{exponent}";
    }
}
