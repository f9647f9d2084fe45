using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Console.Http;

namespace Ottla.Console.Records.Schemas;

/// <summary>Avro's binary encoding, by a schema in JSON (Avro 1.12).</summary>
internal sealed class AvroSchema : ValueSchema
{
    private readonly Dictionary<string, AvroType> _named = new(StringComparer.Ordinal);
    private AvroType _root = new("null");

    private AvroSchema()
    {
    }

    public static AvroSchema Parse(string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            var schema = new AvroSchema();
            schema._root = schema.Read(json.RootElement, "");
            return schema;
        }
        catch (KeyNotFoundException)
        {
            throw new RefusedException("Invalid Avro schema: a required attribute is missing (type, name, fields, symbols, size, items or values).");
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException or FormatException)
        {
            throw new RefusedException($"Invalid Avro schema: {wrong.Message}");
        }
    }

    protected override JsonNode? Decode(ReadOnlySpan<byte> value, bool isRegistered)
    {
        var cursor = new BinaryCursor(value);
        var items = 0;
        var node = Decode(_root, ref cursor, ref items, 0);
        return cursor.IsAtEnd ? node : throw new InvalidDataException("The value is longer than its schema.");
    }

    private AvroType Read(JsonElement of, string space)
    {
        if (of.ValueKind == JsonValueKind.String) return Named(of.GetString()!, space);
        if (of.ValueKind == JsonValueKind.Array) return new AvroType("union") { Parts = [.. of.EnumerateArray().Select(part => ("", Read(part, space)))] };
        var kind = of.GetProperty("type");
        // {"type": {"type": "string"}} is a type in a wrapper
        if (kind.ValueKind != JsonValueKind.String) return Read(kind, space);
        var type = new AvroType(kind.GetString()!);
        if (type.Kind is "record" or "error" or "enum" or "fixed")
        {
            var name = of.GetProperty("name").GetString()!;
            if (of.TryGetProperty("namespace", out var own)) space = own.GetString() ?? "";
            else if (name.Contains('.', StringComparison.Ordinal)) space = name[..name.LastIndexOf('.')];
            // before its fields, which may be of this type themselves
            _named[FullName(name, space)] = type;
        }

        switch (type.Kind)
        {
            case "record" or "error":
                type.Parts = [.. of.GetProperty("fields").EnumerateArray().Select(field => (field.GetProperty("name").GetString()!, Read(field.GetProperty("type"), space)))];
                break;
            case "enum":
                type.Symbols = [.. of.GetProperty("symbols").EnumerateArray().Select(symbol => symbol.GetString()!)];
                break;
            case "fixed":
                type.Size = of.GetProperty("size").GetInt32();
                type.Logical = AvroLogicalType.Of(of, type.Kind, type.Size);
                break;
            case "array":
                type.Parts = [("", Read(of.GetProperty("items"), space))];
                break;
            case "map":
                type.Parts = [("", Read(of.GetProperty("values"), space))];
                break;
            default:
                type.Logical = AvroLogicalType.Of(of, type.Kind, 0);
                return type.Logical is null ? Named(type.Kind, space) : type;
        }

        return type;
    }

    private AvroType Named(string name, string space)
    {
        if (name is "null" or "boolean" or "int" or "long" or "float" or "double" or "bytes" or "string") return new AvroType(name);
        return _named.TryGetValue(FullName(name, space), out var type) || _named.TryGetValue(name, out type) ? type : throw new FormatException($"unknown type {name}.");
    }

    private static string FullName(string name, string space) => space.Length == 0 || name.Contains('.', StringComparison.Ordinal) ? name : $"{space}.{name}";

    private static JsonNode? Decode(AvroType type, ref BinaryCursor cursor, ref int items, int depth)
    {
        if (depth > DepthMax || ++items > ItemsMax) throw new InvalidDataException("The value is too deep, or has too many items.");
        switch (type.Kind)
        {
            case "null": return null;
            case "boolean":
                var flag = cursor.Take(1)[0];
                return flag <= 1 ? JsonValue.Create(flag == 1) : throw new InvalidDataException("Invalid boolean.");
            case "int" or "long":
                var number = cursor.ZigZag();
                if (type.Kind == "int" && number != (int)number) throw new InvalidDataException("An int has more than 32 bits.");
                return type.Logical?.Decode(number) ?? JsonValue.Create(number);
            case "float": return Number(BitConverter.UInt32BitsToSingle(cursor.Fixed32()));
            case "double": return Number(BitConverter.UInt64BitsToDouble(cursor.Fixed64()));
            case "string": return JsonValue.Create(Text(cursor.Take(cursor.ZigZag())));
            case "bytes" or "fixed":
                var bytes = cursor.Take(type.Kind == "fixed" ? type.Size : cursor.ZigZag());
                // Avro's JSON encoding has one character for each byte.
                return type.Logical?.Decode(bytes) ?? JsonValue.Create(Encoding.Latin1.GetString(bytes));
            case "enum": return JsonValue.Create(At(type.Symbols, cursor.ZigZag()));
            case "union": return Decode(At(type.Parts, cursor.ZigZag()).Type, ref cursor, ref items, depth + 1);
            case "array":
                var array = new JsonArray();
                while (Block(ref cursor) is > 0 and var count)
                {
                    while (count-- > 0) array.Add(Decode(type.Parts[0].Type, ref cursor, ref items, depth + 1));
                }

                return array;
            case "map":
                var map = new JsonObject();
                while (Block(ref cursor) is > 0 and var count)
                {
                    while (count-- > 0) map[Text(cursor.Take(cursor.ZigZag()))] = Decode(type.Parts[0].Type, ref cursor, ref items, depth + 1);
                }

                return map;
            default:
                var record = new JsonObject();
                foreach (var (name, part) in type.Parts) record[name] = Decode(part, ref cursor, ref items, depth + 1);
                return record;
        }
    }

    /// <summary>How many items follow; with a negative count comes the size of the block in bytes.</summary>
    private static long Block(ref BinaryCursor cursor)
    {
        var count = cursor.ZigZag();
        if (count >= 0) return count;
        cursor.ZigZag();
        return -count;
    }

    private static T At<T>(IReadOnlyList<T> list, long index) => index >= 0 && index < list.Count ? list[(int)index] : throw new InvalidDataException("There is no such branch.");

    /// <param name="kind">As schemas name it; `union` is none of them, but an array there.</param>
    private sealed class AvroType(string kind)
    {
        public string Kind => kind;

        /// <summary>Fields of a record, branches of a union, or what an array or a map has.</summary>
        public IReadOnlyList<(string Name, AvroType Type)> Parts { get; set; } = [];

        public IReadOnlyList<string> Symbols { get; set; } = [];

        public int Size { get; set; }

        public AvroLogicalType? Logical { get; set; }
    }
}
