using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Values;

/// <summary>The limits and conversions that the decoders and encoders of all formats share.</summary>
internal static class JsonValues
{
    /// <summary>
    /// The maximum nesting of records and messages. Each takes two levels of JSON if it is in an array or a union.
    /// </summary>
    public const int DepthMax = (SchemaLimits.ValueDepthMax / 2) - 2;

    private static readonly JsonWriterOptions _readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static Utf8JsonWriter WriterFor(IBufferWriter<byte> json) => new(json, _readable);

    /// <summary>The work that one value may take. Nested alternatives could otherwise take exponential time.</summary>
    public static long StepLimitFor(JsonElement value) => 1_000_000 + (16L * JsonMarshal.GetRawUtf8Value(value).Length);

    public static ReadOnlyMemory<byte> ToUtf8(JsonNode? node)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = WriterFor(json))
            Write(writer, node);
        return json.WrittenMemory;
    }

    public static void Write(Utf8JsonWriter writer, JsonNode? node)
    {
        if (node is null)
            writer.WriteNullValue();
        else
            node.WriteTo(writer);
    }

    /// <summary>JSON has no NaN or infinity, so these become strings.</summary>
    public static JsonNode Number(double value) =>
        double.IsFinite(value)
            ? JsonValue.Create(value)
            : JsonValue.Create(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Not widened to a double, which would show 0.1 as 0.10000000149011612.</summary>
    public static JsonNode Number(float value) =>
        float.IsFinite(value) ? JsonValue.Create(value) : Number((double)value);

    /// <summary>The reverse of <see cref="Number(double)"/>; null for any other value.</summary>
    public static double? DoubleOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Number when value.TryGetDouble(out var real) && double.IsFinite(real) => real,

            // .NET's NaN has the sign bit set, unlike that of other languages.
            JsonValueKind.String when value.ValueEquals("NaN") => double.CopySign(double.NaN, 1),
            JsonValueKind.String when value.GetString() is "Infinity" or "-Infinity" => double.Parse(
                value.GetString()!,
                CultureInfo.InvariantCulture
            ),
            _ => null,
        };

    /// <summary>Null also for a number that is too large for a float.</summary>
    public static float? FloatOf(JsonElement value)
    {
        if (DoubleOf(value) is not { } real)
            return null;

        var overflows = double.IsFinite(real) && !float.IsFinite((float)real);
        return overflows ? null : (float)real;
    }

    public static string Utf8Text(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes)
            ? Encoding.UTF8.GetString(bytes)
            : throw new InvalidDataException("A string is not valid UTF-8.");

    public static string MismatchMessage(string path, string what, JsonElement found) =>
        $"{path}: expected {what} but found {SchemaException.Excerpt(found.GetRawText())}.";
}
