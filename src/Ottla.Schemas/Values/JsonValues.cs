using System.Buffers;
using System.Globalization;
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
    /// <summary>Records may come from anybody: deeper ones are refused before they take the stack.</summary>
    public const int DepthMax = 64;

    /// <summary>Of one value. Each takes a hundred times the memory of its byte, and an array of nulls takes no bytes at all.</summary>
    public const int ItemsMax = 100_000;

    private static readonly JsonWriterOptions _readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static ReadOnlyMemory<byte> ToUtf8(JsonNode? node)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json, _readable))
        {
            if (node is null) writer.WriteNullValue();
            else node.WriteTo(writer);
        }

        return json.WrittenMemory;
    }

    /// <summary>JSON has no NaN or infinity, so these become strings.</summary>
    public static JsonNode Number(double value) =>
        double.IsFinite(value) ? JsonValue.Create(value) : JsonValue.Create(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Not widened to a double, which would show 0.1 as 0.10000000149011612.</summary>
    public static JsonNode Number(float value) => float.IsFinite(value) ? JsonValue.Create(value) : Number((double)value);

    /// <summary>The reverse of <see cref="Number(double)"/>; null for any other value.</summary>
    public static double? RealOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number => double.Parse(value.GetRawText(), CultureInfo.InvariantCulture),
        JsonValueKind.String when value.GetString() is "NaN" or "Infinity" or "-Infinity" => double.Parse(value.GetString()!, CultureInfo.InvariantCulture),
        _ => null,
    };

    public static string Utf8Text(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : throw new InvalidDataException("A string is not valid UTF-8.");

    public static string Expected(string path, string what, JsonElement found) =>
        $"{path}: expected {what} but found {SchemaException.Excerpt(found.GetRawText())}.";
}
