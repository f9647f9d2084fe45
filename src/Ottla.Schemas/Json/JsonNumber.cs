using System.Globalization;
using System.Numerics;
using System.Text.Json;

namespace Ottla.Schemas.Json;

/// <summary>
/// A JSON number without rounding, because a double cannot tell 64-bit bounds apart. For example, -1.50 has the sign
/// -1, the digits "15" and the exponent -1.
/// </summary>
/// <param name="Sign">-1, 0 or 1.</param>
/// <param name="Digits">Without leading and trailing zeros, so that equal numbers are equal records.</param>
/// <param name="Exponent">The power of ten by which the digits are multiplied.</param>
internal sealed record JsonNumber(int Sign, string Digits, long Exponent)
{
    /// <summary>
    /// The maximum number of digits in <see cref="IsMultipleOf"/>, because division takes more than linear time.
    /// </summary>
    private const int DividedDigitsMax = 1_000;

    public static JsonNumber One { get; } = new(Sign: 1, Digits: "1", Exponent: 0);

    public bool IsInteger => Exponent >= 0;

    /// <summary>
    /// The value of a non-negative integer, capped at <see cref="long.MaxValue"/>, which no length or item count
    /// reaches.
    /// </summary>
    public long AsCount =>
        long.TryParse(ToString(), CultureInfo.InvariantCulture, out var count) ? count : long.MaxValue;

    public static JsonNumber Of(JsonElement value)
    {
        var parts = value.GetRawText().Split('e', 'E');
        // Clamp the exponent, so that arithmetic on it cannot overflow.
        var exponent =
            parts.Length == 1 ? 0 : (long)Math.Clamp(double.Parse(parts[1], CultureInfo.InvariantCulture), -1e15, 1e15);
        var mantissa = parts[0];
        var dot = mantissa.IndexOf('.', StringComparison.Ordinal);
        if (dot >= 0)
            exponent -= mantissa.Length - dot - 1;
        var withoutDot = dot < 0 ? mantissa : mantissa.Remove(dot, 1);
        var withTrailingZeros = withoutDot.TrimStart('-', '0');
        var digits = withTrailingZeros.TrimEnd('0');
        if (digits.Length == 0)
            return new JsonNumber(Sign: 0, Digits: "", Exponent: 0);
        var trailingZeros = withTrailingZeros.Length - digits.Length;
        return new(mantissa[0] == '-' ? -1 : 1, digits, exponent + trailingZeros);
    }

    /// <summary>Negative if this number is smaller.</summary>
    public int CompareTo(JsonNumber other)
    {
        if (Sign != other.Sign)
            return Sign - other.Sign;
        // Compare the positions of the leading digits first. If they are the same, the digit strings decide.
        var magnitude = (Digits.Length + Exponent).CompareTo(other.Digits.Length + other.Exponent);
        return Sign * (magnitude != 0 ? magnitude : string.CompareOrdinal(Digits, other.Digits));
    }

    /// <exception cref="InvalidDataException">A number has too many digits.</exception>
    public bool IsMultipleOf(JsonNumber step)
    {
        if (Sign == 0 || this == step)
            return true;
        // The digits have no trailing zeros, so a smaller exponent means a non-zero digit to the right of the step's
        // last digit. No multiple of the step has one: 0.25 cannot be a multiple of 0.5.
        if (Exponent < step.Exponent)
            return false;
        if (Math.Max(Digits.Length, step.Digits.Length) > DividedDigitsMax)
            throw new InvalidDataException("A number has too many digits.");
        var divisor = BigInteger.Parse(step.Digits, CultureInfo.InvariantCulture);
        // The power of ten can be huge, so it is computed modulo the divisor.
        var dividend =
            BigInteger.Parse(Digits, CultureInfo.InvariantCulture)
            * BigInteger.ModPow(10, Exponent - step.Exponent, divisor);
        return (dividend % divisor).IsZero;
    }

    public override string ToString()
    {
        var sign = Sign < 0 ? "-" : "";
        if (Math.Abs(Exponent) > 20)
            return string.Create(CultureInfo.InvariantCulture, $"{sign}{Digits}e{Exponent}");
        if (IsInteger)
            return Sign == 0 ? "0" : sign + Digits + new string('0', (int)Exponent);
        var decimalPlaces = -(int)Exponent;
        var padded = Digits.PadLeft(decimalPlaces + 1, '0');
        return sign + padded.Insert(padded.Length - decimalPlaces, ".");
    }
}
