using System.Globalization;
using System.Numerics;
using Avro;

namespace Ottla.Client.SchemaRegistry;

/// <summary>Converts a decimal to the scale of a schema without changing its value.</summary>
internal static class AvroDecimals
{
    public static int Scale(Schema schema) => Number(schema, "scale");

    public static int Precision(Schema schema) => Number(schema, "precision");

    /// <exception cref="FormatException">The schema cannot represent the value exactly.</exception>
    public static AvroDecimal Convert(AvroDecimal number, Schema target)
    {
        var (scale, precision) = (Scale(target), Precision(target));
        // An Avro decimal is UnscaledValue / 10^Scale. For example, 12.5 is 125 at scale 1 and 1250 at scale 2.
        var (digits, remainder) = BigInteger.DivRem(
            number.UnscaledValue * BigInteger.Pow(10, scale),
            BigInteger.Pow(10, number.Scale)
        );
        if (remainder.IsZero && BigInteger.Abs(digits) < BigInteger.Pow(10, precision))
            return new AvroDecimal(digits, scale);
        throw new FormatException(
            $"A decimal with scale {number.Scale} would lose digits in a schema with precision {precision} and scale {scale}. "
                + "Round the value, or use a schema with enough digits."
        );
    }

    private static int Number(Schema schema, string property) =>
        int.Parse(schema.GetProperty(property) ?? "0", CultureInfo.InvariantCulture);
}
