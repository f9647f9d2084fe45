using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Values.JsonValues;

namespace Ottla.Schemas.Avro;

/// <summary>
/// Converts one value in Avro's binary encoding to JSON. A logical type is shown in readable form, such as an ISO 8601
/// date.
/// </summary>
/// <remarks>
/// <para>
/// The encoding has no names or tags, only values in the order of the schema. Integers, lengths and indexes are zigzag
/// varints, as in Kafka's records. A union is a choice of types (branches), and its value starts with a branch's index.
/// </para>
/// <para>
/// A union value is normally written without a wrapper. If another branch could produce the same JSON, it is wrapped as
/// {"branch": value}. For example, the long 5 is written as 5 for ["null", "long"], but as {"long": 5} for ["int",
/// "long"].
/// </para>
/// </remarks>
internal sealed class AvroDecoder(Utf8JsonWriter json, long outputBytesMax)
{
    private readonly Dictionary<(AvroType Union, AvroType Branch), bool> _isAmbiguousCache = [];

    /// <exception cref="InvalidDataException">The value does not match the type.</exception>
    public static ReadOnlyMemory<byte> Decode(AvroType type, ReadOnlySpan<byte> value)
    {
        // The output needs its own limit: one input byte can expand to a field name and a symbol, and null items take
        // no bytes at all.
        const int baseBytes = 4 << 20;
        const long bytesPerInputByte = 128;
        const int hardLimitBytes = 256 << 20;
        var outputBytesMax = Math.Min(baseBytes + (bytesPerInputByte * value.Length), hardLimitBytes);
        var cursor = new BinaryCursor(value);
        var output = new ArrayBufferWriter<byte>();
        using (var json = WriterFor(output))
            new AvroDecoder(json, outputBytesMax).WriteValue(type, ref cursor);
        return cursor.IsAtEnd
            ? output.WrittenMemory
            : throw new InvalidDataException("The value is longer than its schema.");
    }

    private void WriteValue(AvroType type, ref BinaryCursor cursor)
    {
        var isTooDeep = json.CurrentDepth >= SchemaLimits.ValueDepthMax - 1;
        var isTooLarge = json.BytesCommitted + json.BytesPending > outputBytesMax;
        if (isTooDeep || isTooLarge)
            throw new InvalidDataException("The value is too deep, or has too many items.");
        switch (type.Kind)
        {
            case "union":
                WriteUnion(type, ref cursor);
                break;
            case "array":
                WriteArray(type.Items!, ref cursor);
                break;
            case "map":
                WriteMap(type.Items!, ref cursor);
                break;
            case "record" or "error":
                json.WriteStartObject();
                foreach (var field in type.Fields)
                    WriteMember(field.Name, field.Type, ref cursor);
                json.WriteEndObject();
                break;
            default:
                Write(json, ReadScalar(type, ref cursor));
                break;
        }
    }

    /// <summary>An array is encoded as blocks, each a count and that many items. A count of 0 ends it.</summary>
    private void WriteArray(AvroType itemType, ref BinaryCursor cursor)
    {
        json.WriteStartArray();
        for (var count = ReadBlockCount(ref cursor); count > 0; count = ReadBlockCount(ref cursor))
        {
            for (long i = 0; i < count; i++)
                WriteValue(itemType, ref cursor);
        }

        json.WriteEndArray();
    }

    /// <summary>A map is encoded like an array whose items are a string key and a value.</summary>
    private void WriteMap(AvroType valueType, ref BinaryCursor cursor)
    {
        json.WriteStartObject();
        for (var count = ReadBlockCount(ref cursor); count > 0; count = ReadBlockCount(ref cursor))
        {
            for (long i = 0; i < count; i++)
            {
                var key = ReadString(ref cursor);
                WriteMember(key, valueType, ref cursor);
            }
        }

        json.WriteEndObject();
    }

    private void WriteMember(string name, AvroType type, ref BinaryCursor cursor)
    {
        json.WritePropertyName(name);
        WriteValue(type, ref cursor);
    }

    private void WriteUnion(AvroType union, ref BinaryCursor cursor)
    {
        var branch = ElementAtChecked(union.Branches, cursor.ReadZigZag());
        if (!IsAmbiguous(union, branch, cursor))
        {
            WriteValue(branch, ref cursor);
            return;
        }

        json.WriteStartObject();
        WriteMember(branch.FullName, branch, ref cursor);
        json.WriteEndObject();
    }

    /// <summary>
    /// Whether the branch's JSON could be mistaken for another branch of the union. It reads ahead with a copy of the
    /// cursor.
    /// </summary>
    private bool IsAmbiguous(AvroType union, AvroType branch, BinaryCursor ahead)
    {
        // A union has at most one branch of each of these kinds, and no other kind produces the same JSON type.
        if (branch.Kind is "null" or "boolean" or "array")
            return false;
        // An object whose only key is the name of a branch looks like the wrapper {"branch": value}.
        var isSingleEntryMap = branch.Kind == "map" && ReadBlockCount(ref ahead) == 1;
        if (isSingleEntryMap && HasBranch(union, ReadString(ref ahead)))
            return true;

        var others = union.Branches.Where(other => other != branch && other.Kind != "null");
        if (branch.IsRecordOrMap)
            return IsObjectAmbiguous(union, branch, others);
        if (!others.Any())
            return false;

        // A scalar is ambiguous if another branch can encode its JSON.
        var scalar = ReadScalar(branch, ref ahead);
        var value = JsonElement.Parse(ToUtf8(scalar).Span);
        return others.Any(other => AvroEncoder.TryWriteScalar(new BinaryOutput(), other, value) is not null);
    }

    /// <summary>
    /// Whether the JSON object of a record or map could be mistaken for a wrapper or for one of the other branches.
    /// This depends only on the types, so the result is cached.
    /// </summary>
    private bool IsObjectAmbiguous(AvroType union, AvroType branch, IEnumerable<AvroType> others)
    {
        if (_isAmbiguousCache.TryGetValue((union, branch), out var known))
            return known;
        var looksLikeWrapper = branch.Fields is [var only] && HasBranch(union, only.Name);
        var isAmbiguous = looksLikeWrapper || others.Any(other => MayAcceptJsonOf(other, branch));
        _isAmbiguousCache[(union, branch)] = isAmbiguous;
        return isAmbiguous;
    }

    private static bool HasBranch(AvroType union, string name) =>
        union.Branches.Exists(branch => branch.FullName == name);

    /// <summary>
    /// Whether <paramref name="type"/> could also encode the JSON object of <paramref name="decodedType"/>, judged only
    /// by field names.
    /// </summary>
    private static bool MayAcceptJsonOf(AvroType type, AvroType decodedType)
    {
        // A map can have any keys, so it can be confused with every record or map.
        if (!type.IsRecord || !decodedType.IsRecord)
            return type.IsRecordOrMap;
        var unmatchedNames = decodedType.Fields.Select(field => field.Name).ToHashSet();
        foreach (var expected in type.Fields)
        {
            var isPresent = unmatchedNames.Remove(expected.Name);
            if (!isPresent && expected.Default is null)
                return false;
        }

        return unmatchedNames.Count == 0;
    }

    private static JsonNode? ReadScalar(AvroType type, ref BinaryCursor cursor)
    {
        switch (type.Kind)
        {
            case "null":
                return null;
            case "boolean":
                var flag = cursor.ReadBytes(1)[0];
                return flag <= 1 ? JsonValue.Create(flag == 1) : throw new InvalidDataException("Invalid boolean.");
            case "int" or "long":
                var number = cursor.ReadZigZag();
                if (type.Kind == "int" && number != (int)number)
                    throw new InvalidDataException("An int has more than 32 bits.");
                return type.Logical?.Decode(number) ?? JsonValue.Create(number);
            case "float":
                return Number(BitConverter.UInt32BitsToSingle(cursor.ReadFixed32()));
            case "double":
                return Number(BitConverter.UInt64BitsToDouble(cursor.ReadFixed64()));
            case "string":
                return JsonValue.Create(ReadString(ref cursor));
            case "bytes" or "fixed":
                var bytes = cursor.ReadBytes(type.Kind == "fixed" ? type.Size : cursor.ReadZigZag());
                // Avro's JSON encoding has one character for each byte.
                return type.Logical?.Decode(bytes) ?? JsonValue.Create(Encoding.Latin1.GetString(bytes));
            // The only remaining kind is enum.
            default:
                return JsonValue.Create(ElementAtChecked(type.Symbols, cursor.ReadZigZag()));
        }
    }

    private static string ReadString(ref BinaryCursor cursor)
    {
        var length = cursor.ReadZigZag();
        return Utf8Text(cursor.ReadBytes(length));
    }

    /// <summary>
    /// Reads the item count of an array or map block. A negative count is followed by the block's size in bytes, which
    /// is skipped.
    /// </summary>
    private static long ReadBlockCount(ref BinaryCursor cursor)
    {
        var count = cursor.ReadZigZag();
        if (count >= 0)
            return count;
        cursor.ReadZigZag();
        return -count;
    }

    private static T ElementAtChecked<T>(List<T> list, long index) =>
        index >= 0 && index < list.Count
            ? list[(int)index]
            : throw new InvalidDataException("There is no such branch.");
}
