using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Values.JsonValues;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Converts JSON to Protobuf's wire format. It takes what the decoder returns, and also camel-case names and quoted
/// integers.
/// </summary>
/// <remarks>
/// On the wire, each field is a tag, which holds its number and wire type, followed by its value. A oneof is a set of
/// fields of which at most one may have a value.
/// </remarks>
internal static class ProtobufEncoder
{
    /// <summary>The member that names the message type of a whole value, as in the JSON form of an Any.</summary>
    public const string TypeMember = "@type";

    /// <summary>Finds a field by its declared name, or else by its JSON name. Returns null if there is none.</summary>
    public static ProtoField? FieldOf(ProtoMessage message, string name) =>
        message.Fields.Find(field => field.Name == name)
        ?? message.Fields.Find(field =>
            (field.FindOption("json_name")?.DecodeUtf8() ?? ProtoField.CamelCase(field.Name)) == name
        );

    /// <exception cref="InvalidDataException">The value does not match the type.</exception>
    public static BinaryOutput Encode(ProtoMessage message, JsonElement value, string path = "$")
    {
        if (value.ValueKind != JsonValueKind.Object)
            throw new InvalidDataException(MismatchMessage(path, message.FullName, value));
        var output = new BinaryOutput();
        var setFieldsAndOneofs = new HashSet<ProtoElement>();
        foreach (var member in value.EnumerateObject())
        {
            var name = member.Name;
            var isRootMessage = path == "$";
            if (name == TypeMember && isRootMessage)
                continue;
            var field = FieldOf(message, name)
                ?? throw new InvalidDataException($"{path}.{name}: {message.FullName} has no such field.");
            var acceptsNull = !field.IsRepeated && field.Message?.FullName == "google.protobuf.Value";
            if (member.Value.ValueKind == JsonValueKind.Null && !acceptsNull)
                continue;
            var isAlreadySet =
                !setFieldsAndOneofs.Add(field) || (field.Oneof is { } oneof && !setFieldsAndOneofs.Add(oneof));
            if (isAlreadySet)
                throw new InvalidDataException(
                    $"{path}.{name}: the field, or another field of its oneof, is already set."
                );
            var omitsDefault = field.HasImplicitPresence && !field.IsRepeated && field.Message is null;
            if (omitsDefault)
                WriteUnlessDefault(output, field, member.Value, $"{path}.{name}");
            else
                WriteField(output, field, member.Value, $"{path}.{name}");
        }

        var missing = message.Fields.Find(field => field.IsRequired && !setFieldsAndOneofs.Contains(field));
        if (missing is not null)
            throw new InvalidDataException($"{path}.{missing.Name}: the field is required.");

        return output;
    }

    public static void WriteField(BinaryOutput output, ProtoField field, JsonElement value, string path)
    {
        if (field.IsMap && value.ValueKind == JsonValueKind.Object)
        {
            WriteMap(output, field, value, path);
        }
        else if (field.IsRepeated)
        {
            WriteRepeated(output, field, value, path);
        }
        else
        {
            WriteValue(output.WriteTag(field.Number, field.WireType), field, value, path);
        }
    }

    /// <summary>
    /// Writes a scalar field for which a missing value means the default, such as 0 or "". The decoder shows such
    /// defaults, but serializers omit them, so they are omitted here too.
    /// </summary>
    private static void WriteUnlessDefault(BinaryOutput output, ProtoField field, JsonElement value, string path)
    {
        var encoded = new BinaryOutput();
        WriteValue(encoded, field, value, path);
        var isDefault = !encoded.Written.ContainsAnyExcept((byte)0);
        if (!isDefault)
            output.WriteTag(field.Number, field.WireType).WriteRaw(encoded.Written);
    }

    /// <summary>On the wire, a map is a repeated message with a key field and a value field.</summary>
    private static void WriteMap(BinaryOutput output, ProtoField field, JsonElement value, string path)
    {
        var key = field.Message!.Fields[0];
        var item = field.Message.Fields[1];
        foreach (var member in value.EnumerateObject())
        {
            var entry = new BinaryOutput();
            // JSON keys are always strings. Integers may stay quoted, but a Boolean must be unquoted.
            var isBooleanKey = key.Kind == "bool" && (member.Name is "true" or "false");
            var keyJson = JsonElement.Parse(isBooleanKey ? member.Name : $"\"{JsonEncodedText.Encode(member.Name)}\"");
            WriteField(entry, key, keyJson, path);
            WriteField(entry, item, member.Value, $"{path}.{member.Name}");
            output.WriteField(field.Number, entry.Written);
        }
    }

    private static void WriteRepeated(BinaryOutput output, ProtoField field, JsonElement value, string path)
    {
        if (value.ValueKind != JsonValueKind.Array)
            throw new InvalidDataException(MismatchMessage(path, field.IsMap ? "an object" : "an array", value));
        var packed = field.IsPacked ? new BinaryOutput() : null;
        foreach (var (index, item) in value.EnumerateArray().Index())
        {
            // Packed items share one tag; otherwise each has its own.
            var target = packed ?? output.WriteTag(field.Number, field.WireType);
            WriteValue(target, field, item, $"{path}[{index}]");
        }

        if (packed is { Written.Length: > 0 })
            output.WriteField(field.Number, packed.Written);
    }

    /// <summary>Writes one value without its tag.</summary>
    private static void WriteValue(BinaryOutput output, ProtoField field, JsonElement value, string path)
    {
        var text = value.ValueKind == JsonValueKind.String ? value.GetString() : null;
        switch (field.Kind)
        {
            // A group has an end tag instead of a length.
            case "message" when field.IsGroupEncoded:
                output.WriteRaw(EncodeEmbedded(field.Message!, value, path).Written);
                output.WriteTag(field.Number, ProtoWireType.EndGroup);
                break;
            case "message":
                WriteLengthPrefixed(output, EncodeEmbedded(field.Message!, value, path).Written);
                break;
            case "string" when text is not null:
                WriteLengthPrefixed(output, Encoding.UTF8.GetBytes(text));
                break;
            case "bytes" when text is not null && Base64.IsValid(text):
                WriteLengthPrefixed(output, Convert.FromBase64String(text));
                break;
            case "bool" when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                output.WriteVarint(value.GetBoolean() ? 1UL : 0);
                break;
            case "float" when FloatOf(value) is { } real:
                output.WriteFixed32(BitConverter.SingleToUInt32Bits(real));
                break;
            case "double" when DoubleOf(value) is { } real:
                output.WriteFixed64(BitConverter.DoubleToUInt64Bits(real));
                break;
            // An enum value is given by its name, or else by its number.
            case "enum" when field.Enum!.Values.Find(known => known.Name == text) is { } named:
                output.WriteVarint((ulong)named.Number);
                break;
            case "enum" when ParseInteger(field.Kind, value) is { } number:
                output.WriteVarint((ulong)number);
                break;
            case "int32" or "int64" or "uint32" or "uint64" when ParseInteger(field.Kind, value) is { } number:
                output.WriteVarint((ulong)number);
                break;
            case "sint32" or "sint64" when ParseInteger(field.Kind, value) is { } number:
                output.WriteZigZag((long)number);
                break;
            case "fixed32" or "sfixed32" when ParseInteger(field.Kind, value) is { } number:
                output.WriteFixed32((uint)number);
                break;
            case "fixed64" or "sfixed64" when ParseInteger(field.Kind, value) is { } number:
                output.WriteFixed64((ulong)number);
                break;
            default:
                var expected = field.Kind == "bytes" ? "Base64" : field.Type.Text;
                throw new InvalidDataException(MismatchMessage(path, expected, value));
        }
    }

    /// <summary>
    /// Encodes a nested message. Google's types Struct, ListValue and Value stand for any JSON object, array and value.
    /// For these, the JSON is the content of one field rather than an object of fields.
    /// </summary>
    private static BinaryOutput EncodeEmbedded(ProtoMessage message, JsonElement value, string path)
    {
        if (!ProtobufDecoder.IsJsonWrapperType(message))
            return Encode(message, value, path);
        // Struct and ListValue have only field 1.
        var isValueMessage = message.Name == "Value";
        var number = isValueMessage ? ValueFieldNumberOf(value.ValueKind) : 1;
        var output = new BinaryOutput();

        // JSON null is encoded as the enum value NULL_VALUE, which is 0.
        var isNullValue = isValueMessage && value.ValueKind == JsonValueKind.Null;
        if (isNullValue)
            return output.WriteField(number, 0);
        var field = message.FieldsByNumber.GetValueOrDefault(number)
            ?? throw new InvalidDataException(MismatchMessage(path, message.FullName, value));
        WriteField(output, field, value, path);
        return output;
    }

    /// <summary>
    /// Parses a quoted or unquoted integer. Returns null if it is invalid or outside the type's range.
    /// </summary>
    private static Int128? ParseInteger(string kind, JsonElement value)
    {
        if (
            !Int128.TryParse(
                value.ToString(),
                NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture,
                out var number
            )
        )
            return null;
        return IsInRange(kind, number) ? number : null;
    }

    public static bool IsInRange(string kind, Int128 number)
    {
        var bits = kind.EndsWith("64", StringComparison.Ordinal) ? 64 : 32;
        // The unsigned types are uint32, uint64, fixed32 and fixed64.
        var isUnsigned = kind[0] is 'u' or 'f';
        var min = isUnsigned ? 0 : -(Int128.One << (bits - 1));
        return number >= min && number < min + (Int128.One << bits);
    }

    /// <summary>
    /// The field of google.protobuf.Value that holds this kind of JSON value. Field 4 is for booleans.
    /// </summary>
    private static int ValueFieldNumberOf(JsonValueKind kind) =>
        kind switch
        {
            JsonValueKind.Null => 1,
            JsonValueKind.Number => 2,
            JsonValueKind.String => 3,
            JsonValueKind.Object => 5,
            JsonValueKind.Array => 6,
            _ => 4,
        };

    private static BinaryOutput WriteLengthPrefixed(BinaryOutput output, ReadOnlySpan<byte> bytes) =>
        output.WriteVarint((ulong)bytes.Length).WriteRaw(bytes);
}
