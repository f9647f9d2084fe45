using System.Globalization;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Avro;

/// <summary>
/// Converts values of an Avro 1.12 logical type, such as date or decimal, to and from readable JSON. Decoding returns
/// null for a value that has no readable form, and the caller then shows the value of the underlying type.
/// </summary>
/// <remarks>
/// A logical type gives a meaning to a basic type: a `date` is an int that counts days since 1970. A `decimal` is an
/// integer in bytes (the unscaled value) that is divided by 10^scale, and has at most `precision` digits.
/// </remarks>
internal sealed class AvroLogicalType(string name, int precision, int scale)
{
    /// <summary>Bounds the scale and the bytes of a decimal, because formatting takes more than linear time.</summary>
    private const int DecimalSizeMax = 1_000;

    /// <summary>Null unless it is a decimal.</summary>
    public (int Precision, int Scale)? PrecisionAndScale => name == "decimal" ? (precision, scale) : null;

    public bool IsDuration => name == "duration";

    /// <summary>Names the type and its form in JSON, for an error message.</summary>
    public string Description =>
        name switch
        {
            "decimal" => $"decimal({precision},{scale}) as a number without quotes",
            "big-decimal" => "big-decimal as a number without quotes",
            "duration" => "duration as an object with months, days and milliseconds",
            "uuid" => name,
            "date" => "date such as \"2026-01-31\"",
            _ when IsTimeOfDay => $"{name} such as \"14:30:00\"",
            _ => $"{name} such as \"2026-01-31T14:30:00{(IsLocal ? "" : "Z")}\"",
        };

    private bool IsTimeOfDay => name is "time-millis" or "time-micros";

    private bool IsLocal => name.StartsWith("local-", StringComparison.Ordinal);

    /// <summary>
    /// Reads a schema's `logicalType`. Returns null if the attribute is missing, unknown or invalid, because the
    /// specification requires ignoring such types.
    /// </summary>
    public static AvroLogicalType? Of(JsonElement schema, string kind, int size)
    {
        if (!schema.TryGetProperty("logicalType", out var property) || property.ValueKind != JsonValueKind.String)
            return null;
        var name = property.GetString()!;
        var scale = ReadIntAttribute(schema, "scale");
        var isValid = name switch
        {
            "decimal" => (kind is "bytes" or "fixed")
                && scale >= 0
                && ReadIntAttribute(schema, "precision") >= Math.Max(1, scale),
            "big-decimal" => kind == "bytes",
            // A UUID that is stored as a string is already readable, and needs no conversion.
            "uuid" => kind == "fixed" && size == 16,
            "duration" => kind == "fixed" && size == 12,
            "date" or "time-millis" => kind == "int",
            "time-micros" or "timestamp-millis" or "timestamp-micros" or "timestamp-nanos" => kind == "long",
            "local-timestamp-millis" or "local-timestamp-micros" or "local-timestamp-nanos" => kind == "long",
            _ => false,
        };
        return isValid ? new AvroLogicalType(name, ReadIntAttribute(schema, "precision"), scale) : null;
    }

    /// <summary>
    /// Formats a date or time in ISO 8601, with 3, 6 or 9 fraction digits. The last case is local-timestamp-nanos.
    /// </summary>
    public JsonNode? Decode(long value) =>
        JsonValue.Create(
            name switch
            {
                "date" => IsoTime.Date((int)value),
                "time-millis" => IsoTime.TimeOfDay(value, digits: 3),
                "time-micros" => IsoTime.TimeOfDay(value, digits: 6),
                "timestamp-millis" => IsoTime.Timestamp(value, digits: 3, zone: "Z"),
                "timestamp-micros" => IsoTime.Timestamp(value, digits: 6, zone: "Z"),
                "timestamp-nanos" => IsoTime.Timestamp(value, digits: 9, zone: "Z"),
                "local-timestamp-millis" => IsoTime.Timestamp(value, digits: 3, zone: ""),
                "local-timestamp-micros" => IsoTime.Timestamp(value, digits: 6, zone: ""),
                _ => IsoTime.Timestamp(value, digits: 9, zone: ""),
            }
        );

    public JsonNode? Decode(ReadOnlySpan<byte> bytes)
    {
        var cursor = new BinaryCursor(bytes);
        switch (name)
        {
            case "decimal":
                return FormatDecimal(bytes, scale);
            case "big-decimal":
                var unscaled = cursor.ReadBytes(cursor.ReadZigZag());
                return FormatDecimal(unscaled, cursor.ReadZigZag());
            case "uuid":
                return JsonValue.Create(new Guid(bytes, bigEndian: true).ToString());
            default:
                // The only remaining type is duration.
                return new JsonObject
                {
                    ["months"] = cursor.ReadFixed32(),
                    ["days"] = cursor.ReadFixed32(),
                    ["milliseconds"] = cursor.ReadFixed32(),
                };
        }
    }

    /// <summary>The number for a date or a time in ISO 8601; null if the text is invalid.</summary>
    public long? Encode(string text)
    {
        // A time of day would become one of 1970, and a type without a zone would store another time than was typed.
        var keepsNoZone = IsTimeOfDay || IsLocal || name == "date";
        if (IsoTime.IsTimeOfDay(text) != IsTimeOfDay || (IsoTime.HasOffset(text) && keepsNoZone))
            return null;

        const int secondsPerDay = 86_400;
        if (name == "date")
        {
            if (IsoTime.Parse(text, digits: 0) is not { } seconds)
                return null;
            var isMidnight = seconds % secondsPerDay == 0;
            return isMidnight ? seconds / secondsPerDay : null;
        }

        // The remaining type names end in "millis", "micros" or "-nanos".
        var unitSuffix = name[^6..];
        var fractionDigits = unitSuffix switch
        {
            "millis" => 3,
            "micros" => 6,
            _ => 9,
        };
        return IsoTime.Parse(text, fractionDigits);
    }

    /// <summary>
    /// The bytes for a value in the form that decoding returns; null if it has another form or does not fit.
    /// </summary>
    /// <param name="value">The value.</param>
    /// <param name="size">The size of a fixed type; null for bytes.</param>
    public byte[]? Encode(JsonElement value, int? size)
    {
        return (name, value.ValueKind) switch
        {
            ("uuid", JsonValueKind.String) => Guid.TryParse(value.GetString(), out var uuid)
                ? uuid.ToByteArray(bigEndian: true)
                : null,
            ("duration", JsonValueKind.Object) => EncodeDuration(value),
            ("big-decimal", JsonValueKind.Number) => EncodeBigDecimal(value),
            ("decimal", JsonValueKind.Number) => EncodeDecimal(value, size),
            _ => null,
        };
    }

    private static byte[]? EncodeDuration(JsonElement value)
    {
        var output = new BinaryOutput();
        foreach (var part in (string[])["months", "days", "milliseconds"])
        {
            if (!value.TryGetProperty(part, out var count) || count.ValueKind != JsonValueKind.Number)
                return null;

            if (!count.TryGetUInt32(out var number))
                return null;

            output.WriteFixed32(number);
        }

        return output.ToArray();
    }

    /// <summary>A big-decimal stores its own scale after its digits.</summary>
    private static byte[]? EncodeBigDecimal(JsonElement value)
    {
        if (ParseUnscaled(value.GetRawText()) is not { } number)
            return null;

        var unscaled = number.Unscaled.ToByteArray(isBigEndian: true);
        return new BinaryOutput().WriteZigZag(unscaled.Length).WriteRaw(unscaled).WriteZigZag(number.Places).ToArray();
    }

    private byte[]? EncodeDecimal(JsonElement value, int? fixedSize)
    {
        if (scale > DecimalSizeMax || ParseUnscaled(value.GetRawText()) is not { } number)
            return null;

        // Convert to the schema's scale: with scale 2, 1.5 is stored as 150. A remainder means too many decimal places.
        var (scaled, remainder) = BigInteger.DivRem(
            number.Unscaled * BigInteger.Pow(10, scale),
            BigInteger.Pow(10, number.Places)
        );
        var bytes = scaled.ToByteArray(isBigEndian: true);
        // A `fixed` type is padded at the front to its size. Negative padding means that the number does not fit.
        var padding = (fixedSize ?? bytes.Length) - bytes.Length;
        if (!remainder.IsZero || padding is < 0 or > DecimalSizeMax)
            return null;

        var digitCount = BigInteger.Abs(scaled).ToString(CultureInfo.InvariantCulture).Length;
        if (digitCount > precision)
            return null;

        var signExtension = scaled.Sign < 0 ? byte.MaxValue : (byte)0;
        return [.. Enumerable.Repeat(signExtension, padding), .. bytes];
    }

    /// <summary>
    /// Splits a number into its digits and its count of decimal places, such as 1.50 into (150, 2). Returns null if it
    /// has an exponent or is too long.
    /// </summary>
    private static (BigInteger Unscaled, int Places)? ParseUnscaled(string number)
    {
        if (number.Length > DecimalSizeMax)
            return null;
        var dot = number.IndexOf('.', StringComparison.Ordinal);
        var withoutDot = dot < 0 ? number : number.Remove(dot, 1);
        if (
            !BigInteger.TryParse(
                withoutDot,
                NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture,
                out var digits
            )
        )
            return null;
        var places = dot < 0 ? 0 : number.Length - dot - 1;
        return (digits, places);
    }

    /// <summary>A JSON number with all digits, from a big-endian two's complement integer.</summary>
    private static JsonNode? FormatDecimal(ReadOnlySpan<byte> unscaled, long scale)
    {
        if (unscaled.Length > DecimalSizeMax || scale is > DecimalSizeMax or < -DecimalSizeMax)
            return null;
        // A negative scale appends zeros: 15 is 1500 with scale -2, and 0.15 with scale 2.
        var number =
            new BigInteger(unscaled, isUnsigned: false, isBigEndian: true)
            * BigInteger.Pow(10, (int)Math.Max(0, -scale));
        var places = (int)Math.Max(0, scale);
        var digits = BigInteger.Abs(number).ToString(CultureInfo.InvariantCulture).PadLeft(places + 1, '0');
        var sign = number.Sign < 0 ? "-" : "";
        var magnitude = places == 0 ? digits : digits.Insert(digits.Length - places, ".");
        return JsonNode.Parse(sign + magnitude);
    }

    /// <summary>Reads an integer attribute. Returns 0 if it is missing, and -1 if it is not an integer.</summary>
    private static int ReadIntAttribute(JsonElement schema, string name)
    {
        if (!schema.TryGetProperty(name, out var value))
            return 0;
        return value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var number) ? number : -1;
    }
}
