using System.Globalization;
using System.Text.Json.Nodes;

namespace Ottla.Console.Records.Schemas;

/// <param name="Type">Of the wire, as `.proto` files name it, or the full name of a message or an enum.</param>
/// <param name="Key">Of a map, whose values are of <paramref name="Type"/>; else null.</param>
/// <param name="IsImplicit">A missing scalar or enum means its default value, not "unset".</param>
/// <param name="Oneof">The name of the oneof that the field belongs to.</param>
internal sealed record ProtobufField(string Name, string Type, bool IsRepeated, string? Key, bool IsImplicit = false, string? Oneof = null);

/// <summary>A message: its fields by their numbers, and the messages within it, in their order.</summary>
internal sealed record ProtobufMessage(string FullName, Dictionary<int, ProtobufField> Fields, List<ProtobufMessage> Inner);

/// <summary>Protobuf's wire format, by the text of a `.proto` file.</summary>
/// <remarks>The message type is the chosen one, else the one in the Schema Registry prefix, else the one that fits the value best.
/// Fields that the schema does not have are left out, as everywhere with Protobuf. The names are those of the file.</remarks>
internal sealed class ProtobufSchema(
    List<ProtobufMessage> top, Dictionary<string, ProtobufMessage> messages, Dictionary<string, Dictionary<long, string>> enums, ProtobufMessage? chosen)
    : ValueSchema
{
    /// <summary>Each candidate may cost one pass over the value.</summary>
    private const int CandidatesMax = 16;

    /// <summary>Declared fields of all messages in one value. Default values take memory but no bytes on the wire.</summary>
    private const int DeclaredFieldsMax = 5 * ItemsMax;

    private readonly List<ProtobufMessage> _candidates = Candidates(top, messages);

    // of the value that is being read; one thread
    private int _items;
    private int _declaredFields;
    private int _unknownFields;

    protected override JsonNode Decode(ReadOnlySpan<byte> value, bool isRegistered)
    {
        var cursor = new BinaryCursor(value);
        if (!isRegistered) return chosen is null ? DecodeBestFit(cursor) : DecodeRoot(chosen, cursor);

        // The prefix ends with a count and that many indexes into the nested messages. A count of 0 means the first message.
        var (count, message, inner) = (cursor.ZigZag(), top[0], top);
        for (var at = 0L; at < count; at++)
        {
            var index = cursor.ZigZag();
            if (chosen is not null) continue;
            message = index >= 0 && index < inner.Count ? inner[(int)index] : throw new InvalidDataException("There is no such message.");
            inner = message.Inner;
        }

        return DecodeRoot(chosen ?? message, cursor);
    }

    /// <summary>Top-level messages in file order, those that are not a field of another message first.</summary>
    private static List<ProtobufMessage> Candidates(List<ProtobufMessage> top, Dictionary<string, ProtobufMessage> messages)
    {
        var used = messages.Values.SelectMany(message => message.Fields.Values.Select(field => field.Type).Where(type => type != message.FullName)).ToHashSet();
        return [.. top.OrderBy(message => used.Contains(message.FullName)).Take(CandidatesMax)];
    }

    /// <summary>Uses the first candidate with the fewest unknown fields.</summary>
    private JsonObject DecodeBestFit(BinaryCursor cursor)
    {
        JsonObject? best = null;
        var fewestUnknown = int.MaxValue;
        foreach (var candidate in _candidates)
        {
            try
            {
                var decoded = DecodeRoot(candidate, cursor);
                if (_unknownFields == 0) return decoded;
                // With no known field, the result would be nothing but default values.
                if (_items > 1 && _unknownFields < fewestUnknown) (best, fewestUnknown) = (decoded, _unknownFields);
            }
            catch (InvalidDataException)
            {
                // Try the next candidate.
            }
        }

        return best ?? throw new InvalidDataException("No message type matches the value.");
    }

    private JsonObject DecodeRoot(ProtobufMessage message, BinaryCursor cursor)
    {
        (_items, _declaredFields, _unknownFields) = (0, 0, 0);
        return Decode(message, ref cursor, 0, []);
    }

    /// <summary>Merges the fields into <paramref name="result"/>: an embedded message may come in several parts.</summary>
    private JsonObject Decode(ProtobufMessage message, ref BinaryCursor cursor, int depth, JsonObject result)
    {
        if (depth > DepthMax) throw new InvalidDataException("The value is too deep.");
        Count();
        Dictionary<string, string>? oneofs = null;
        while (!cursor.IsAtEnd)
        {
            var tag = cursor.Varint();
            var (number, wire) = (tag >> 3, (int)(tag & 7));
            if (number is 0 or > int.MaxValue) throw new InvalidDataException("There is no such field.");
            if (!message.Fields.TryGetValue((int)number, out var field))
            {
                _unknownFields++;
                Skip(ref cursor, wire);
            }
            else if (field.Key is not null)
            {
                if (wire != 2) throw new InvalidDataException("The value has no map entry there.");
                Entry(field, cursor.Take((long)cursor.Varint()), result, depth);
            }
            else if (!field.IsRepeated)
            {
                if (field.Oneof is not null)
                {
                    oneofs ??= [];
                    if (oneofs.TryGetValue(field.Oneof, out var previous) && previous != field.Name) result.Remove(previous);
                    oneofs[field.Oneof] = field.Name;
                }

                var value = Value(field.Type, wire, ref cursor, depth, result[field.Name] as JsonObject);
                if (value?.Parent is null) result[field.Name] = value;
            }
            else
            {
                if (result[field.Name] is not JsonArray list) result[field.Name] = list = [];
                if (wire != 2 || !IsPacked(field.Type)) list.Add(Value(field.Type, wire, ref cursor, depth));
                else
                {
                    var packed = new BinaryCursor(cursor.Take((long)cursor.Varint()));
                    while (!packed.IsAtEnd) list.Add(Value(field.Type, WireOf(field.Type), ref packed, depth));
                }
            }
        }

        return AddDefaults(message, result);
    }

    /// <summary>Adds the values that the wire format omits, and puts the fields in declaration order.</summary>
    private JsonObject AddDefaults(ProtobufMessage message, JsonObject result)
    {
        _declaredFields += message.Fields.Count;
        if (_declaredFields > DeclaredFieldsMax) throw new InvalidDataException("The value has too many fields.");
        var present = result.ToDictionary();
        result.Clear();
        foreach (var field in message.Fields.Values)
        {
            if (present.Remove(field.Name, out var value)) result[field.Name] = value;
            else if (field.Key is not null) result[field.Name] = new JsonObject();
            else if (field.IsRepeated) result[field.Name] = new JsonArray();
            else if (field.IsImplicit && !messages.ContainsKey(field.Type)) result[field.Name] = Default(field.Type);
        }

        return result;
    }

    private JsonValue Default(string type) => type switch
    {
        "string" or "bytes" => JsonValue.Create(""),
        "bool" => JsonValue.Create(false),
        _ => enums.TryGetValue(type, out var names) ? JsonValue.Create(names.GetValueOrDefault(0, "0")) : JsonValue.Create(0),
    };

    private void Entry(ProtobufField field, ReadOnlySpan<byte> bytes, JsonObject into, int depth)
    {
        var fields = new Dictionary<int, ProtobufField>
        {
            [1] = new("key", field.Key!, false, null, IsImplicit: true),
            [2] = new("value", field.Type, false, null, IsImplicit: true),
        };
        var entry = Decode(new ProtobufMessage("", fields, []), bytes, depth + 1, []);
        if (into[field.Name] is not JsonObject map) into[field.Name] = map = [];
        var value = entry["value"];
        entry.Remove("value");
        map[entry["key"]?.ToString() ?? ""] = value;
    }

    private JsonObject Decode(ProtobufMessage message, ReadOnlySpan<byte> bytes, int depth, JsonObject into)
    {
        var cursor = new BinaryCursor(bytes);
        return Decode(message, ref cursor, depth, into);
    }

    private JsonNode? Value(string type, int wire, ref BinaryCursor cursor, int depth, JsonObject? earlier = null)
    {
        if (wire != WireOf(type)) throw new InvalidDataException($"The value has no {type} there.");
        Count();
        switch (type)
        {
            case "int32": return JsonValue.Create((int)cursor.Varint());
            case "uint32": return JsonValue.Create((uint)cursor.Varint());
            case "int64": return JsonValue.Create((long)cursor.Varint());
            case "uint64": return JsonValue.Create(cursor.Varint());
            case "sint32" or "sint64": return JsonValue.Create(cursor.ZigZag());
            case "bool": return JsonValue.Create(cursor.Varint() != 0);
            case "fixed32": return JsonValue.Create(cursor.Fixed32());
            case "sfixed32": return JsonValue.Create((int)cursor.Fixed32());
            case "fixed64": return JsonValue.Create(cursor.Fixed64());
            case "sfixed64": return JsonValue.Create((long)cursor.Fixed64());
            case "float": return Number(BitConverter.UInt32BitsToSingle(cursor.Fixed32()));
            case "double": return Number(BitConverter.UInt64BitsToDouble(cursor.Fixed64()));
            case "string": return JsonValue.Create(Text(cursor.Take((long)cursor.Varint())));
            case "bytes": return JsonValue.Create(Convert.ToBase64String(cursor.Take((long)cursor.Varint())));
        }

        if (messages.TryGetValue(type, out var message))
        {
            var bytes = cursor.Take((long)cursor.Varint());
            var isJson = type is "google.protobuf.Struct" or "google.protobuf.ListValue" or "google.protobuf.Value";
            return isJson ? Unwrap(Decode(message, bytes, depth + 1, [])) : Decode(message, bytes, depth + 1, earlier ?? []);
        }

        var number = (long)(int)cursor.Varint();
        return JsonValue.Create(enums[type].GetValueOrDefault(number) ?? number.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Struct, ListValue and Value have one field, which is the JSON that they represent.</summary>
    private static JsonNode? Unwrap(JsonObject wrapper)
    {
        var (name, value) = wrapper.FirstOrDefault();
        wrapper.Clear();
        return name == "null_value" ? null : value;
    }

    private void Count()
    {
        if (++_items > ItemsMax) throw new InvalidDataException("The value has too many items.");
    }

    private bool IsPacked(string type) => WireOf(type) != 2;

    private int WireOf(string type) => type switch
    {
        "fixed64" or "sfixed64" or "double" => 1,
        "fixed32" or "sfixed32" or "float" => 5,
        "string" or "bytes" => 2,
        _ => messages.ContainsKey(type) ? 2 : 0,
    };

    private static void Skip(ref BinaryCursor cursor, int wire)
    {
        switch (wire)
        {
            case 0: cursor.Varint(); break;
            case 1: cursor.Take(8); break;
            case 2: cursor.Take((long)cursor.Varint()); break;
            case 5: cursor.Take(4); break;
            default: throw new InvalidDataException("The value is no Protobuf.");
        }
    }
}
