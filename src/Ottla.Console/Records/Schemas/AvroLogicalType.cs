using System.Globalization;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Ottla.Console.Records.Schemas;

/// <summary>A logical type of Avro 1.12. Decoding returns null for a value that it cannot represent; the underlying type is shown then.</summary>
internal sealed class AvroLogicalType(string name, int scale)
{
    /// <summary>Bounds the scale and the bytes of a decimal, because formatting takes more than linear time.</summary>
    private const int DecimalSizeMax = 1_000;

    /// <summary>Null if there is none, or if it is unknown or invalid: the specification says to ignore those.</summary>
    public static AvroLogicalType? Of(JsonElement schema, string kind, int size)
    {
        if (!schema.TryGetProperty("logicalType", out var property) || property.ValueKind != JsonValueKind.String) return null;
        var name = property.GetString()!;
        var scale = Integer(schema, "scale");
        var isValid = name switch
        {
            "decimal" => kind is "bytes" or "fixed" && scale >= 0 && Integer(schema, "precision") >= Math.Max(1, scale),
            "big-decimal" => kind == "bytes",
            "uuid" => kind == "fixed" && size == 16,
            "duration" => kind == "fixed" && size == 12,
            "date" or "time-millis" => kind == "int",
            "time-micros" or "timestamp-millis" or "timestamp-micros" or "timestamp-nanos" => kind == "long",
            "local-timestamp-millis" or "local-timestamp-micros" or "local-timestamp-nanos" => kind == "long",
            _ => false,
        };
        return isValid ? new AvroLogicalType(name, scale) : null;
    }

    public JsonNode? Decode(long value) => JsonValue.Create(name switch
    {
        "date" => IsoTime.Date((int)value),
        "time-millis" => IsoTime.TimeOfDay(value, 3),
        "time-micros" => IsoTime.TimeOfDay(value, 6),
        "timestamp-millis" => IsoTime.Timestamp(value, 3, "Z"),
        "timestamp-micros" => IsoTime.Timestamp(value, 6, "Z"),
        "timestamp-nanos" => IsoTime.Timestamp(value, 9, "Z"),
        "local-timestamp-millis" => IsoTime.Timestamp(value, 3, ""),
        "local-timestamp-micros" => IsoTime.Timestamp(value, 6, ""),
        _ => IsoTime.Timestamp(value, 9, ""),
    });

    public JsonNode? Decode(ReadOnlySpan<byte> bytes)
    {
        var cursor = new BinaryCursor(bytes);
        switch (name)
        {
            case "decimal":
                return Decimal(bytes, scale);
            case "big-decimal":
                var unscaled = cursor.Take(cursor.ZigZag());
                return Decimal(unscaled, cursor.ZigZag());
            case "uuid":
                return JsonValue.Create(new Guid(bytes, bigEndian: true).ToString());
            default:
                return new JsonObject { ["months"] = cursor.Fixed32(), ["days"] = cursor.Fixed32(), ["milliseconds"] = cursor.Fixed32() };
        }
    }

    /// <summary>A JSON number with all digits, from a big-endian two's complement integer.</summary>
    private static JsonNode? Decimal(ReadOnlySpan<byte> unscaled, long scale)
    {
        if (unscaled.Length > DecimalSizeMax || scale is > DecimalSizeMax or < -DecimalSizeMax) return null;
        var number = new BigInteger(unscaled, isUnsigned: false, isBigEndian: true) * BigInteger.Pow(10, (int)Math.Max(0, -scale));
        var places = (int)Math.Max(0, scale);
        var digits = BigInteger.Abs(number).ToString(CultureInfo.InvariantCulture).PadLeft(places + 1, '0');
        return JsonNode.Parse((number.Sign < 0 ? "-" : "") + (places == 0 ? digits : digits.Insert(digits.Length - places, ".")));
    }

    private static int Integer(JsonElement schema, string name)
    {
        if (!schema.TryGetProperty(name, out var value)) return 0;
        return value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var number) ? number : -1;
    }
}
