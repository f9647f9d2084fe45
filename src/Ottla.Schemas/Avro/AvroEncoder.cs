using System.Text;
using System.Text.Json;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Values.JsonValues;

namespace Ottla.Schemas.Avro;

/// <summary>Converts one JSON value to Avro's binary encoding.</summary>
/// <remarks>
/// It takes what <see cref="AvroDecoder"/> returns, and Avro's JSON encoding, where a union is an object with the name of its branch.
/// A plain value takes the first branch that fits, so a mismatch is returned and not thrown.
/// </remarks>
internal sealed class AvroEncoder
{
    /// <summary>Nested unions of similar records can take exponential time.</summary>
    private const int StepsMax = 10 * ItemsMax;

    private int _steps;

    /// <exception cref="InvalidDataException">The value does not match the type.</exception>
    public static byte[] Encode(AvroType type, JsonElement value)
    {
        var output = new BinaryOutput();
        return new AvroEncoder().Write(output, type, value, "$", 0) is { } mismatch ? throw new InvalidDataException(mismatch) : output.ToArray();
    }

    /// <returns>Why the value does not match; null if it was written.</returns>
    private string? Write(BinaryOutput output, AvroType type, JsonElement value, string path, int depth)
    {
        if (depth > DepthMax || ++_steps > StepsMax) throw new InvalidDataException("The value is too deep, or has too many items.");
        switch (type.Kind, value.ValueKind)
        {
            case ("union", _):
                return WriteUnion(output, type, value, path, depth + 1);
            case ("record" or "error", JsonValueKind.Object):
                return WriteRecord(output, type, value, path, depth + 1);
            case ("array", JsonValueKind.Array):
                if (value.GetArrayLength() > 0) output.ZigZag(value.GetArrayLength());
                foreach (var (index, item) in value.EnumerateArray().Index())
                {
                    if (Write(output, type.Items!, item, $"{path}[{index}]", depth + 1) is { } mismatch) return mismatch;
                }

                output.ZigZag(0);
                return null;
            case ("map", JsonValueKind.Object):
                if (value.GetPropertyCount() > 0) output.ZigZag(value.GetPropertyCount());
                foreach (var entry in value.EnumerateObject())
                {
                    WriteBytes(output, Encoding.UTF8.GetBytes(entry.Name));
                    if (Write(output, type.Items!, entry.Value, $"{path}.{entry.Name}", depth + 1) is { } mismatch) return mismatch;
                }

                output.ZigZag(0);
                return null;
            default:
                return WriteScalar(output, type, value) is null ? Expected(path, type.FullName, value) : null;
        }
    }

    /// <summary>Returns null if the value does not match.</summary>
    private static BinaryOutput? WriteScalar(BinaryOutput output, AvroType type, JsonElement value)
    {
        var text = value.ValueKind == JsonValueKind.String ? value.GetString() : null;
        switch (type.Kind)
        {
            case "null" when value.ValueKind == JsonValueKind.Null:
                return output;
            case "boolean" when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                return output.Varint(value.GetBoolean() ? 1UL : 0);
            case "int" or "long":
                var number = text is not null ? type.Logical?.Encode(text)
                    : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var integer) ? integer : null;
                return number is { } fit && (type.Kind == "long" || fit == (int)fit) ? output.ZigZag(fit) : null;
            case "float" when RealOf(value) is { } real:
                return output.Fixed32(BitConverter.SingleToUInt32Bits((float)real));
            case "double" when RealOf(value) is { } real:
                return output.Fixed64(BitConverter.DoubleToUInt64Bits(real));
            case "string" when text is not null:
                return WriteBytes(output, Encoding.UTF8.GetBytes(text));
            case "enum" when text is not null && type.Symbols.IndexOf(text) is >= 0 and var index:
                return output.ZigZag(index);
            case "bytes" or "fixed":
                var bytes = type.Logical?.Encode(value, type.Kind == "fixed" ? type.Size : null)
                    ?? (text?.All(letter => letter <= byte.MaxValue) == true ? Encoding.Latin1.GetBytes(text) : null);
                if (bytes is null) return null;
                return type.Kind == "bytes" ? WriteBytes(output, bytes) : bytes.Length == type.Size ? output.Raw(bytes) : null;
            default:
                return null;
        }
    }

    private string? WriteRecord(BinaryOutput output, AvroType type, JsonElement value, string path, int depth)
    {
        var given = new Dictionary<string, JsonElement>();
        foreach (var member in value.EnumerateObject()) given[member.Name] = member.Value;
        foreach (var field in type.Fields)
        {
            if ((given.Remove(field.Name, out var own) ? own : field.Default) is not { } item) return $"{path}.{field.Name}: the field is missing and has no default.";
            if (Write(output, field.Type, item, $"{path}.{field.Name}", depth) is { } mismatch) return mismatch;
        }

        return given.Count == 0 ? null : $"{path}.{given.Keys.First()}: {type.FullName} has no such field.";
    }

    private string? WriteUnion(BinaryOutput output, AvroType type, JsonElement value, string path, int depth)
    {
        var candidates = type.Branches.Select((branch, index) => (Index: index, Branch: branch, Value: value));
        if (value.ValueKind == JsonValueKind.Object && value.GetPropertyCount() == 1 && value.EnumerateObject().First() is var only
            && type.Branches.FindIndex(branch => only.NameEquals(branch.FullName)) is >= 0 and var named)
            candidates = candidates.Prepend((named, type.Branches[named], only.Value));

        string? deepest = null;
        foreach (var (index, branch, item) in candidates)
        {
            var trial = new BinaryOutput().ZigZag(index);
            if (Write(trial, branch, item, path, depth) is not { } mismatch)
            {
                output.Raw(trial.Written);
                return null;
            }

            if (mismatch[path.Length] != ':') deepest ??= mismatch;
        }

        return deepest ?? Expected(path, string.Join(" or ", type.Branches.Select(branch => branch.FullName)), value);
    }

    private static BinaryOutput WriteBytes(BinaryOutput output, byte[] bytes) => output.ZigZag(bytes.Length).Raw(bytes);
}
