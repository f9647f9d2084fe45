using System.Text.Json.Nodes;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Values.JsonValues;

namespace Ottla.Schemas.Protobuf;

/// <summary>
/// Converts one value in Protobuf's wire format to JSON. Fields are named as in the .proto file, and unknown ones are
/// left out.
/// </summary>
/// <remarks>
/// On the wire, a message is a list of fields in any order. Each starts with a tag: a varint that holds the field's
/// number and, in its low three bits, the wire type, which tells a reader how to find the end of the value.
/// </remarks>
/// <param name="addsDefaults">
/// Whether to add the default values that the wire format omits. It also turns maps into JSON objects, and unwraps
/// Struct, ListValue and Value.
/// </param>
internal sealed class ProtobufDecoder(bool addsDefaults = true)
{
    /// <summary>
    /// The most message types to try for a value whose type is unknown. Each may cost one pass over the value.
    /// </summary>
    public const int CandidatesMax = 16;

    /// <summary>
    /// Limits the total number of declared fields in the decoded messages, as a multiple of the item limit. An item is
    /// a decoded message or field value. The item limit alone is not enough, because default values use memory but no
    /// bytes on the wire.
    /// </summary>
    private const int DeclaredFieldsPerItem = 5;

    private static readonly long _memoryBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    private long _itemsMax;
    private int _itemCount;
    private int _declaredFieldCount;
    private int _unknownFieldCount;

    /// <exception cref="InvalidDataException">The value does not match the type.</exception>
    public JsonObject Decode(ProtoMessage message, ReadOnlySpan<byte> value)
    {
        // An item takes at least one byte on the wire, and about a hundred in memory. The limit therefore grows with
        // the value's length, but stays at a few percent of the available memory.
        const long itemsAlwaysAllowed = 100_000;
        var limitByLength = itemsAlwaysAllowed + value.Length;
        var limitByMemory = Math.Max(itemsAlwaysAllowed, _memoryBytes / 4_096);
        _itemsMax = Math.Min(limitByLength, limitByMemory);
        return DecodeInto(message, value, depth: 0, result: []);
    }

    /// <summary>
    /// Decodes a value of unknown type with each candidate type, and returns the first result with the fewest unknown
    /// fields.
    /// </summary>
    public static (ProtoMessage Type, JsonObject Json) DecodeBestFit(
        List<ProtoMessage> candidates,
        ReadOnlySpan<byte> value
    )
    {
        (ProtoMessage, JsonObject)? best = null;
        var fewestUnknown = int.MaxValue;
        foreach (var candidate in candidates)
        {
            try
            {
                var decoder = new ProtobufDecoder();
                var decoded = (candidate, decoder.Decode(candidate, value));
                if (decoder._unknownFieldCount == 0)
                    return decoded;

                // The message itself is one item. With no known field, the result would be nothing but default values.
                var hasKnownField = decoder._itemCount > 1;
                if (hasKnownField && decoder._unknownFieldCount < fewestUnknown)
                    (best, fewestUnknown) = (decoded, decoder._unknownFieldCount);
            }
            catch (InvalidDataException)
            {
                // Try the next candidate.
            }
        }

        return best ?? throw new InvalidDataException("No message type matches the value.");
    }

    /// <summary>
    /// Whether the type is Struct, ListValue or Value. Such a message represents JSON, and is shown as the value of the
    /// one field that is set.
    /// </summary>
    public static bool IsJsonWrapperType(ProtoMessage message) =>
        message.FullName is "google.protobuf.Struct" or "google.protobuf.ListValue" or "google.protobuf.Value";

    public static (int Number, int WireType) ReadTag(ref BinaryCursor cursor)
    {
        var tag = cursor.ReadVarint();
        var fieldNumber = tag >> 3;
        if (fieldNumber is 0 or > int.MaxValue)
            throw new InvalidDataException("There is no such field.");
        return ((int)fieldNumber, (int)(tag & 7));
    }

    public static void Skip(ref BinaryCursor cursor, int wireType)
    {
        switch (wireType)
        {
            case ProtoWireType.Varint:
                cursor.ReadVarint();
                break;
            case ProtoWireType.Fixed64:
                cursor.ReadBytes(8);
                break;
            case ProtoWireType.LengthPrefixed:
                cursor.ReadBytes((long)cursor.ReadVarint());
                break;
            case ProtoWireType.Fixed32:
                cursor.ReadBytes(4);
                break;
            default:
                throw new InvalidDataException("The value is not Protobuf.");
        }
    }

    /// <summary>
    /// Returns the bytes of a group, which is a message between a start tag and an end tag. The start tag was already
    /// read, and the cursor moves past the end tag.
    /// </summary>
    private static ReadOnlySpan<byte> TakeGroup(scoped ref BinaryCursor cursor, int number)
    {
        var start = cursor.Rest;
        var openGroups = 1;
        while (true)
        {
            var bytesBeforeTag = start.Length - cursor.Rest.Length;
            var tag = ReadTag(ref cursor);
            if (tag.WireType == ProtoWireType.StartGroup)
                openGroups++;
            else if (tag.WireType == ProtoWireType.EndGroup)
                openGroups--;
            else
                Skip(ref cursor, tag.WireType);

            if (openGroups > 0)
                continue;
            if (tag.Number != number)
                throw new InvalidDataException("A group has no end.");
            return start[..bytesBeforeTag];
        }
    }

    /// <summary>
    /// Merges the fields into <paramref name="result"/>: an embedded message may come in several parts.
    /// </summary>
    private JsonObject DecodeInto(ProtoMessage message, ReadOnlySpan<byte> bytes, int depth, JsonObject result)
    {
        if (depth > DepthMax)
            throw new InvalidDataException("The value is too deep.");
        CountItem();
        var cursor = new BinaryCursor(bytes);
        Dictionary<ProtoOneof, string>? setFieldByOneof = null;
        while (!cursor.IsAtEnd)
        {
            var (number, wireType) = ReadTag(ref cursor);
            if (!message.FieldsByNumber.TryGetValue(number, out var field))
            {
                SkipUnknownField(ref cursor, number, wireType);
            }
            else if (field.IsMap && addsDefaults)
            {
                ReadMapEntry(field, wireType, ref cursor, depth, result);
            }
            else if (!field.IsRepeated)
            {
                // Of the fields of a oneof, only the last one on the wire is kept.
                if (field.Oneof is not null)
                {
                    setFieldByOneof ??= [];
                    if (setFieldByOneof.TryGetValue(field.Oneof, out var previous) && previous != field.Name)
                        result.Remove(previous);
                    setFieldByOneof[field.Oneof] = field.Name;
                }

                ReadSingular(field, wireType, ref cursor, depth, result);
            }
            else
            {
                ReadRepeated(field, wireType, ref cursor, depth, result);
            }
        }

        return addsDefaults ? AddDefaults(message, result) : result;
    }

    private void SkipUnknownField(ref BinaryCursor cursor, int number, int wireType)
    {
        _unknownFieldCount++;
        if (wireType == ProtoWireType.StartGroup)
            TakeGroup(ref cursor, number);
        else
            Skip(ref cursor, wireType);
    }

    private void ReadMapEntry(ProtoField field, int wireType, ref BinaryCursor cursor, int depth, JsonObject result)
    {
        var entry = (JsonObject)ReadValue(field, wireType, ref cursor, depth)!;
        if (result[field.Name] is not JsonObject map)
            result[field.Name] = map = [];
        var value = entry["value"];
        // A JsonNode can have only one parent, so the value is detached from its entry first.
        entry.Remove("value");
        map[entry["key"]?.ToString() ?? ""] = value;
    }

    private void ReadSingular(ProtoField field, int wireType, ref BinaryCursor cursor, int depth, JsonObject result)
    {
        var value = ReadValue(field, wireType, ref cursor, depth, result[field.Name] as JsonObject);
        // If a message field occurs again, ReadValue merges into the object that is already in the result. That object
        // has a parent, and must not be added again.
        if (value?.Parent is null)
            result[field.Name] = value;
    }

    private void ReadRepeated(ProtoField field, int wireType, ref BinaryCursor cursor, int depth, JsonObject result)
    {
        if (result[field.Name] is not JsonArray list)
            result[field.Name] = list = [];
        var isPacked = wireType == ProtoWireType.LengthPrefixed && field.IsNumeric;
        if (!isPacked)
        {
            list.Add(ReadValue(field, wireType, ref cursor, depth));
            return;
        }

        // Packed numbers share one tag and length, and follow each other without tags.
        var packed = new BinaryCursor(cursor.ReadBytes((long)cursor.ReadVarint()));
        while (!packed.IsAtEnd)
            list.Add(ReadValue(field, field.WireType, ref packed, depth));
    }

    /// <summary>Adds the default values of missing fields, and puts the fields in declaration order.</summary>
    private JsonObject AddDefaults(ProtoMessage message, JsonObject result)
    {
        _declaredFieldCount += message.Fields.Count;
        if (_declaredFieldCount > DeclaredFieldsPerItem * _itemsMax)
            throw new InvalidDataException("The value has too many fields.");
        var present = result.ToDictionary();
        result.Clear();
        foreach (var field in message.Fields)
        {
            if (present.Remove(field.Name, out var value))
                result[field.Name] = value;
            else if (field.IsMap)
                result[field.Name] = new JsonObject();
            else if (field.IsRepeated)
                result[field.Name] = new JsonArray();
            else if (field.HasImplicitPresence && field.Message is null)
                result[field.Name] = DefaultValueOf(field);
        }

        return result;
    }

    private static JsonValue DefaultValueOf(ProtoField field) =>
        field.Kind switch
        {
            "string" or "bytes" => JsonValue.Create(""),
            "bool" => JsonValue.Create(false),
            "enum" => JsonValue.Create(field.Enum!.NameOf(0)),
            _ => JsonValue.Create(0),
        };

    private JsonNode? ReadValue(
        ProtoField field,
        int wireType,
        ref BinaryCursor cursor,
        int depth,
        JsonObject? mergeTarget = null
    )
    {
        if (wireType != field.WireType)
            throw new InvalidDataException($"The field {field.Name} is not of type {field.Type.Text}.");
        CountItem();
        switch (field.Kind)
        {
            case "int32":
                return JsonValue.Create((int)cursor.ReadVarint());
            case "uint32":
                return JsonValue.Create((uint)cursor.ReadVarint());
            case "int64":
                return JsonValue.Create((long)cursor.ReadVarint());
            case "uint64":
                return JsonValue.Create(cursor.ReadVarint());
            case "sint32" or "sint64":
                return JsonValue.Create(cursor.ReadZigZag());
            case "bool":
                return JsonValue.Create(cursor.ReadVarint() != 0);
            case "fixed32":
                return JsonValue.Create(cursor.ReadFixed32());
            case "sfixed32":
                return JsonValue.Create((int)cursor.ReadFixed32());
            case "fixed64":
                return JsonValue.Create(cursor.ReadFixed64());
            case "sfixed64":
                return JsonValue.Create((long)cursor.ReadFixed64());
            case "float":
                return Number(BitConverter.UInt32BitsToSingle(cursor.ReadFixed32()));
            case "double":
                return Number(BitConverter.UInt64BitsToDouble(cursor.ReadFixed64()));
            case "string":
                return JsonValue.Create(Utf8Text(cursor.ReadBytes((long)cursor.ReadVarint())));
            case "bytes":
                return JsonValue.Create(Convert.ToBase64String(cursor.ReadBytes((long)cursor.ReadVarint())));
            case "enum":
                return JsonValue.Create(field.Enum!.NameOf((int)cursor.ReadVarint()));
        }

        // The only remaining kind is a message.
        return ReadMessage(field, ref cursor, depth, mergeTarget);
    }

    private JsonNode? ReadMessage(ProtoField field, ref BinaryCursor cursor, int depth, JsonObject? mergeTarget)
    {
        var bytes = field.IsGroupEncoded
            ? TakeGroup(ref cursor, field.Number)
            : cursor.ReadBytes((long)cursor.ReadVarint());
        if (!addsDefaults || !IsJsonWrapperType(field.Message!))
            return DecodeInto(field.Message!, bytes, depth + 1, mergeTarget ?? []);
        // Unwrap the only field. Clearing the wrapper detaches it, so that it can get a new parent.
        var wrapper = DecodeInto(field.Message!, bytes, depth + 1, []);
        var (name, value) = wrapper.FirstOrDefault();
        wrapper.Clear();
        return name == "null_value" ? null : value;
    }

    private void CountItem()
    {
        if (++_itemCount > _itemsMax)
            throw new InvalidDataException("The value has too many items.");
    }
}
