using System.Text;
using System.Text.Json;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;
using static Ottla.Schemas.Values.JsonValues;

namespace Ottla.Schemas.Avro;

/// <summary>Converts one JSON value to Avro's binary encoding.</summary>
/// <remarks>
/// A union is a choice of types, which are called its branches. A union value can be wrapped in an object that names
/// its branch, as in Avro's JSON encoding: {"long": 5}. It can also be unwrapped, as <see cref="AvroDecoder"/> writes
/// it, and must then fit exactly one branch. The encoder tries each branch, so its methods do not throw on a mismatch:
/// they return its error message, or null if the value was written.
/// </remarks>
/// <param name="stepsMax">
/// Bounds the number of values visited, because trying the branches of nested unions can take exponential time.
/// </param>
internal sealed class AvroEncoder(long stepsMax)
{
    private long _steps;

    /// <summary>
    /// Whether a field's default is being written. A default never names its union branch, and takes the first that
    /// fits.
    /// </summary>
    private bool _isInDefault;

    /// <summary>
    /// The error for the first value that fits several branches. It is discarded if an enclosing branch turns out not
    /// to fit.
    /// </summary>
    private string? _ambiguityError;

    /// <exception cref="InvalidDataException">The value does not match the type.</exception>
    public static byte[] Encode(AvroType type, JsonElement value)
    {
        var output = new BinaryOutput();
        var encoder = new AvroEncoder(StepLimitFor(value));
        var problem = encoder.Write(output, type, value, path: "$", depth: 0) ?? encoder._ambiguityError;
        return problem is null ? output.ToArray() : throw new InvalidDataException(problem);
    }

    /// <returns>Why the value does not match; null if it was written.</returns>
    private string? Write(BinaryOutput output, AvroType type, JsonElement value, string path, int depth)
    {
        if (depth > SchemaLimits.ValueDepthMax || ++_steps > stepsMax)
            throw new InvalidDataException("The value is too deep, or has too many items.");
        switch (type.Kind, value.ValueKind)
        {
            case ("union", _):
                return WriteUnion(output, type, value, path, depth);
            case ("record" or "error", JsonValueKind.Object):
                return WriteRecord(output, type, value, path, depth + 1);
            case ("array", JsonValueKind.Array):
                return WriteArray(output, type.Items!, value, path, depth + 1);
            case ("map", JsonValueKind.Object):
                return WriteMap(output, type.Items!, value, path, depth + 1);
            default:
                var isWritten = !LooksLikeTypedText(type, value) && TryWriteScalar(output, type, value) is not null;
                return isWritten ? null : MismatchMessage(path, NameOf(type), value);
        }
    }

    private static string NameOf(AvroType type) => type.Logical?.Description ?? type.FullName;

    /// <summary>
    /// In Avro's JSON encoding, a string holds the bytes of a decimal, so "12.50" would be stored as 2112952865.76.
    /// Only a default, and a string with a control character, clearly mean bytes.
    /// </summary>
    private bool LooksLikeTypedText(AvroType type, JsonElement value) =>
        !_isInDefault
        && type is { Kind: "bytes" or "fixed", Logical: { } logical }
        && value.ValueKind == JsonValueKind.String
        && logical.Encode(value, size: null) is null
        && !value.GetString()!.Any(char.IsControl);

    /// <summary>Writes all items as one block, followed by the count 0 that ends the array.</summary>
    private string? WriteArray(BinaryOutput output, AvroType itemType, JsonElement value, string path, int depth)
    {
        if (value.GetArrayLength() > 0)
            output.WriteZigZag(value.GetArrayLength());

        foreach (var (index, item) in value.EnumerateArray().Index())
        {
            if (Write(output, itemType, item, $"{path}[{index}]", depth) is { } mismatch)
                return mismatch;
        }

        output.WriteZigZag(0);
        return null;
    }

    private string? WriteMap(BinaryOutput output, AvroType valueType, JsonElement value, string path, int depth)
    {
        if (value.GetPropertyCount() > 0)
            output.WriteZigZag(value.GetPropertyCount());

        foreach (var entry in value.EnumerateObject())
        {
            WriteBytes(output, Encoding.UTF8.GetBytes(entry.Name));
            if (Write(output, valueType, entry.Value, $"{path}.{entry.Name}", depth) is { } mismatch)
                return mismatch;
        }

        output.WriteZigZag(0);
        return null;
    }

    /// <summary>
    /// Writes a primitive, enum or fixed value and returns the output. Returns null if the value does not match the
    /// type.
    /// </summary>
    public static BinaryOutput? TryWriteScalar(BinaryOutput output, AvroType type, JsonElement value)
    {
        var text = value.ValueKind == JsonValueKind.String ? value.GetString() : null;
        switch (type.Kind)
        {
            case "null" when value.ValueKind == JsonValueKind.Null:
                return output;
            case "boolean" when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                return output.WriteVarint(value.GetBoolean() ? 1UL : 0);
            case "int" or "long":
                return IntegerOf(type, value, text) is { } integer ? output.WriteZigZag(integer) : null;
            case "float" when FloatOf(value) is { } real:
                return output.WriteFixed32(BitConverter.SingleToUInt32Bits(real));
            case "double" when DoubleOf(value) is { } real:
                return output.WriteFixed64(BitConverter.DoubleToUInt64Bits(real));
            case "string" when text is not null:
                return WriteBytes(output, Encoding.UTF8.GetBytes(text));
            case "enum" when text is not null:
                var index = type.Symbols.IndexOf(text);
                return index >= 0 ? output.WriteZigZag(index) : null;
            case "bytes" or "fixed":
                var bytes = BytesOf(type, value, text);
                if (bytes is null)
                    return null;
                if (type.Kind == "bytes")
                    return WriteBytes(output, bytes);
                return bytes.Length == type.Size ? output.WriteRaw(bytes) : null;
            default:
                return null;
        }
    }

    /// <summary>Converts a JSON number, or the text of a date or time. Null if it does not fit the type.</summary>
    private static long? IntegerOf(AvroType type, JsonElement value, string? text)
    {
        long? number = null;
        if (text is not null)
            number = type.Logical?.Encode(text);
        else if (value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var integer))
            number = integer;

        var overflowsInt = type.Kind == "int" && number is < int.MinValue or > int.MaxValue;
        return overflowsInt ? null : number;
    }

    /// <summary>Converts a logical value, such as a decimal, or else a string. Null if the value is neither.</summary>
    private static byte[]? BytesOf(AvroType type, JsonElement value, string? text)
    {
        int? fixedSize = type.Kind == "fixed" ? type.Size : null;
        if (type.Logical?.Encode(value, fixedSize) is { } logicalBytes)
            return logicalBytes;

        // Avro's JSON encoding has one character for each byte.
        if (text is not null && text.All(letter => letter <= byte.MaxValue))
            return Encoding.Latin1.GetBytes(text);
        return null;
    }

    private string? WriteRecord(BinaryOutput output, AvroType type, JsonElement value, string path, int depth)
    {
        var remainingMembers = new Dictionary<string, JsonElement>();
        foreach (var member in value.EnumerateObject())
            remainingMembers[member.Name] = member.Value;
        foreach (var field in type.Fields)
        {
            var isGiven = remainingMembers.Remove(field.Name, out var memberValue);
            var valueOrDefault = isGiven ? memberValue : field.Default;
            if (valueOrDefault is not { } item)
                return $"{path}.{field.Name}: the field is missing and has no default.";
            var wasInDefault = _isInDefault;
            _isInDefault |= !isGiven;
            var mismatch = Write(output, field.Type, item, $"{path}.{field.Name}", depth);
            _isInDefault = wasInDefault;
            if (mismatch is not null)
                return mismatch;
        }

        return remainingMembers.Count == 0
            ? null
            : $"{path}.{remainingMembers.Keys.First()}: {type.FullName} has no such field.";
    }

    /// <summary>
    /// Writes the branch that the value names, or else the branch that it fits. Returns an error message if there is
    /// none.
    /// </summary>
    private string? WriteUnion(BinaryOutput output, AvroType type, JsonElement value, string path, int depth)
    {
        // The first mismatch inside a branch, such as in a record's field. It is reported if no branch fits.
        string? nestedMismatch = null;

        // First, try the value as a wrapper: {"branch": value}.
        var mayNameBranch = !_isInDefault && value.ValueKind == JsonValueKind.Object && value.GetPropertyCount() == 1;
        if (mayNameBranch)
        {
            var onlyMember = value.EnumerateObject().First();
            var namedBranchIndex = type.Branches.FindIndex(branch => onlyMember.NameEquals(branch.FullName));
            if (namedBranchIndex >= 0 && TryWriteBranch(namedBranchIndex, onlyMember.Value))
                return null;
        }

        // Otherwise, try it with each branch. A default takes the first that fits. For any other value, a second match
        // is an ambiguity. The output then holds both matches, but is never used, because the encoding fails or an
        // enclosing branch is discarded.
        List<string> fittingBranches = [];
        var matchesMax = _isInDefault ? 1 : 2;
        for (var index = 0; index < type.Branches.Count && fittingBranches.Count < matchesMax; index++)
        {
            var branch = type.Branches[index];
            var nullnessMatches = (branch.Kind == "null") == (value.ValueKind == JsonValueKind.Null);
            if (nullnessMatches && TryWriteBranch(index, value))
                fittingBranches.Add(branch.FullName);
        }

        if (fittingBranches is [var one, var other])
            _ambiguityError ??=
                $"{path}: the value fits both {one} and {other}. Name the branch, as in {{\"{one}\": VALUE}}.";
        if (fittingBranches.Count > 0)
            return null;
        return nestedMismatch ?? MismatchMessage(path, string.Join(" or ", type.Branches.Select(NameOf)), value);

        bool TryWriteBranch(int index, JsonElement item)
        {
            // Write to a separate buffer, so that a branch that does not fit leaves nothing in the output.
            var trial = new BinaryOutput().WriteZigZag(index);
            var ambiguityBefore = _ambiguityError;
            if (Write(trial, type.Branches[index], item, path, depth) is not { } mismatch)
            {
                output.WriteRaw(trial.Written);
                return true;
            }

            _ambiguityError = ambiguityBefore;
            // A mismatch starts with its path and a colon. A longer path points inside the branch, which is the more
            // useful error.
            var isNestedMismatch = mismatch[path.Length] != ':';
            if (isNestedMismatch)
                nestedMismatch ??= mismatch;
            return false;
        }
    }

    private static BinaryOutput WriteBytes(BinaryOutput output, byte[] bytes) =>
        output.WriteZigZag(bytes.Length).WriteRaw(bytes);
}
