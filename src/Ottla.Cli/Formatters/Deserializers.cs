using System.Globalization;
using System.Text;
using Ottla.Cli.Options;
using Ottla.Schemas.KafkaFormats;

namespace Ottla.Cli.Formatters;

/// <summary>Converts serialized bytes to text.</summary>
/// <exception cref="FormatException">The bytes are invalid for the type.</exception>
internal delegate string Deserializer(ReadOnlySpan<byte> bytes);

/// <summary>Kafka's deserializers by their class names.</summary>
internal static class Deserializers
{
    private static readonly KafkaClasses<Deserializer?> _known = new(
        "deserializer",
        ["org.apache.kafka.common.serialization."],
        new()
        {
            ["StringDeserializer"] = bytes => Encoding.UTF8.GetString(bytes),
            ["IntegerDeserializer"] = Number(NumberFormat.Integer),
            ["LongDeserializer"] = Number(NumberFormat.Long),
            ["ShortDeserializer"] = Number(NumberFormat.Short),
            ["DoubleDeserializer"] = Number(NumberFormat.Double),
            ["FloatDeserializer"] = Number(NumberFormat.Float),
            ["BooleanDeserializer"] = bytes =>
                RequireLength(bytes, 1)[0] switch
                {
                    0 => "false",
                    1 => "true",
                    var other => throw new FormatException($"{other} is no boolean"),
                },
            ["BytesDeserializer"] = Escaped,
            ["UUIDDeserializer"] = bytes => Encoding.UTF8.GetString(bytes),
            ["VoidDeserializer"] = _ => throw new FormatException("a value where VoidDeserializer allows none"),
            ["ByteArrayDeserializer"] = null,
            ["ByteBufferDeserializer"] = null,
        }
    );

    /// <summary>
    /// Finds a deserializer by class name. Returns null if the name is empty or the deserializer leaves bytes
    /// unchanged.
    /// </summary>
    /// <exception cref="ToolException">There is no such deserializer.</exception>
    public static Deserializer? Named(string? name) => string.IsNullOrEmpty(name) ? null : _known.Named(name);

    private static ReadOnlySpan<byte> RequireLength(ReadOnlySpan<byte> bytes, int size) =>
        bytes.Length == size
            ? bytes
            : throw new FormatException($"Size of data received by the deserializer is not {size}: {bytes.Length}");

    private static Deserializer Number(NumberFormat format) =>
        bytes => format.Decode(RequireLength(bytes, format.Size))!;

    /// <summary>Printable ASCII as it is, everything else as \xHH.</summary>
    private static string Escaped(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        foreach (var b in bytes)
        {
            if (b is >= (byte)' ' and <= (byte)'~' and not (byte)'\\')
                text.Append((char)b);
            else
                text.Append(CultureInfo.InvariantCulture, $"\\x{b:X2}");
        }

        return text.ToString();
    }
}
