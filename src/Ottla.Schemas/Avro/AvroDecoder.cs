using System.Text;
using System.Text.Json.Nodes;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Values.JsonValues;

namespace Ottla.Schemas.Avro;

/// <summary>Converts Avro's binary encoding to JSON. A union is shown as its value, and a logical type as what it stands for.</summary>
internal static class AvroDecoder
{
    /// <exception cref="InvalidDataException">The value does not match the type.</exception>
    public static JsonNode? Decode(AvroType type, ReadOnlySpan<byte> value)
    {
        var cursor = new BinaryCursor(value);
        var items = 0;
        var node = Decode(type, ref cursor, ref items, 0);
        return cursor.IsAtEnd ? node : throw new InvalidDataException("The value is longer than its schema.");
    }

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
            case "string": return JsonValue.Create(Utf8Text(cursor.Take(cursor.ZigZag())));
            case "bytes" or "fixed":
                var bytes = cursor.Take(type.Kind == "fixed" ? type.Size : cursor.ZigZag());
                // Avro's JSON encoding has one character for each byte.
                return type.Logical?.Decode(bytes) ?? JsonValue.Create(Encoding.Latin1.GetString(bytes));
            case "enum": return JsonValue.Create(At(type.Symbols, cursor.ZigZag()));
            case "union": return Decode(At(type.Branches, cursor.ZigZag()), ref cursor, ref items, depth + 1);
            case "array":
                var array = new JsonArray();
                while (Block(ref cursor) is > 0 and var count)
                {
                    while (count-- > 0) array.Add(Decode(type.Items!, ref cursor, ref items, depth + 1));
                }

                return array;
            case "map":
                var map = new JsonObject();
                while (Block(ref cursor) is > 0 and var count)
                {
                    while (count-- > 0) map[Utf8Text(cursor.Take(cursor.ZigZag()))] = Decode(type.Items!, ref cursor, ref items, depth + 1);
                }

                return map;
            default:
                var record = new JsonObject();
                foreach (var field in type.Fields) record[field.Name] = Decode(field.Type, ref cursor, ref items, depth + 1);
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

    private static T At<T>(List<T> list, long index) =>
        index >= 0 && index < list.Count ? list[(int)index] : throw new InvalidDataException("There is no such branch.");
}
