using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Ottla.Console.Http;

namespace Ottla.Console.Records.Schemas;

/// <summary>Reads binary values by a schema that somebody gave, and makes JSON of them.</summary>
/// <remarks>Values may begin as those of a schema registry do: a zero byte and the schema's id, which are passed over.</remarks>
internal abstract class ValueSchema
{
    /// <summary>Records may come from anybody: deeper ones are refused before they take the stack.</summary>
    protected const int DepthMax = 64;

    /// <summary>Of one value. Each takes a hundred times the memory of its byte, and an array of nulls takes no bytes at all.</summary>
    protected const int ItemsMax = 100_000;

    public const int RegistryBytes = 5;

    private const int LettersMax = 500_000;
    private static readonly JsonWriterOptions _readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Of Avro, which is JSON, or of Protobuf, the text of a `.proto` file. Null where there is none.</summary>
    /// <exception cref="RefusedException">It is neither; the message says where.</exception>
    public static ValueSchema? Parse(string text, string message = "")
    {
        text = text.Trim();
        if (text.Length == 0) return null;
        if (text.Length > LettersMax) throw new RefusedException($"A schema can have at most {LettersMax} characters.");
        return text[0] is '{' or '[' or '"' ? AvroSchema.Parse(text) : new ProtobufFile(text).Read(message.Trim());
    }

    /// <summary>The value as JSON in UTF-8; null where it is not of this schema.</summary>
    public ReadOnlyMemory<byte>? ToJson(ReadOnlySpan<byte> value) => ToJson(value, out _);

    /// <summary>Also reports whether the value had a Schema Registry prefix. A value without one may start with a zero byte too.</summary>
    public ReadOnlyMemory<byte>? ToJson(ReadOnlySpan<byte> value, out bool isRegistered)
    {
        var json = value.Length >= RegistryBytes && value[0] == 0 ? TryDecode(value[RegistryBytes..], isRegistered: true) : null;
        isRegistered = json is not null;
        return json ?? TryDecode(value, isRegistered: false);
    }

    /// <exception cref="InvalidDataException">The value is not of this schema.</exception>
    protected abstract JsonNode? Decode(ReadOnlySpan<byte> value, bool isRegistered);

    /// <summary>JSON has no NaN or infinity, so these become strings.</summary>
    protected static JsonNode Number(double value) =>
        double.IsFinite(value) ? JsonValue.Create(value) : JsonValue.Create(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Not widened to a double, which would show 0.1 as 0.10000000149011612.</summary>
    protected static JsonNode Number(float value) => float.IsFinite(value) ? JsonValue.Create(value) : Number((double)value);

    protected static string Text(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : throw new InvalidDataException("A string is not valid UTF-8.");

    private ReadOnlyMemory<byte>? TryDecode(ReadOnlySpan<byte> value, bool isRegistered)
    {
        try
        {
            var node = Decode(value, isRegistered);
            var json = new ArrayBufferWriter<byte>();
            using (var writer = new Utf8JsonWriter(json, _readable))
            {
                if (node is null) writer.WriteNullValue();
                else node.WriteTo(writer);
            }

            return json.WrittenMemory;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
