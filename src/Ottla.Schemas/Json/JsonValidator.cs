using System.Text.Json;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Json;

/// <summary>Validates values against shapes. `format` is an annotation, as the specification has it by default.</summary>
internal sealed class JsonValidator
{
    /// <summary>Alternatives multiply. Each level of a value takes a few levels of shapes.</summary>
    private const int StepsMax = 10 * JsonValues.ItemsMax;
    private const int DepthMax = 8 * JsonValues.DepthMax;

    private int _steps;
    private int _depth;

    /// <summary>Why the value is invalid; null if it is valid.</summary>
    /// <exception cref="InvalidDataException">The check exceeds its limits.</exception>
    public string? Check(JsonShape shape, JsonElement value, string path = "$")
    {
        if (++_steps > StepsMax || ++_depth > DepthMax) throw new InvalidDataException("The value is too complex to validate.");
        var problem = shape switch
        {
            { Parts: { } parts } => First(parts.Select(part => Check(part, value, path))),
            { Branches: { } branches } => branches.Where(branch => Check(branch, value) is null).Take(shape.IsOneOf ? 2 : 1).Count() == 1 ? null
                : shape.IsFalse ? $"{path}: no value is allowed here."
                : $"{path}: the value must match {(shape.IsOneOf ? "exactly" : "at least")} one of the alternatives.",
            { Not: { } not } => Check(not, value) is null ? $"{path}: the value must not match the schema in 'not'." : null,
            { Condition: var (test, then, otherwise) } => Check(Check(test, value) is null ? then : otherwise, value, path),
            _ => CheckKeywords(shape, value, path),
        };
        _depth--;
        return problem;
    }

    private string? CheckKeywords(JsonShape shape, JsonElement value, string path)
    {
        if (!shape.Allows(JsonShape.TypeOf(value))) return JsonValues.Expected(path, string.Join(" or ", shape.Types!), value);
        if (shape.Values?.Exists(known => JsonElement.DeepEquals(known, value)) == false)
            return JsonValues.Expected(path, $"one of {SchemaException.Excerpt(string.Join(", ", shape.Values.Select(known => known.GetRawText())))}", value);
        return value.ValueKind switch
        {
            JsonValueKind.Number => CheckNumber(shape, JsonShape.NumberOf(value), path),
            JsonValueKind.String => CheckCount(shape, "Length", value.GetString()!.EnumerateRunes().Count(), path)
                ?? (shape.Pattern is { } pattern && !JsonShape.Matches(pattern, value.GetString()!) ? JsonValues.Expected(path, $"a match of {pattern}", value) : null),
            JsonValueKind.Array => CheckArray(shape, [.. value.EnumerateArray()], path),
            JsonValueKind.Object => CheckObject(shape, value, path),
            _ => null,
        };
    }

    private static string? CheckNumber(JsonShape shape, double number, string path) => First(shape.Bounds.Select(bound => bound.Key switch
    {
        "minimum" => number >= bound.Value,
        "maximum" => number <= bound.Value,
        "exclusiveMinimum" => number > bound.Value,
        "exclusiveMaximum" => number < bound.Value,
        "multipleOf" => JsonShape.IsMultiple(number, bound.Value),
        _ => true,
    } ? null : $"{path}: {number} violates {bound.Key} {bound.Value}."));

    private string? CheckArray(JsonShape shape, List<JsonElement> items, string path)
    {
        if (shape.HasUniqueItems && items.DistinctBy(item => CompactJson.Of(item, sortsKeys: true)).Count() < items.Count) return $"{path}: the items must be unique.";
        if (shape.Contains is { } wanted)
        {
            var count = items.Count(item => Check(wanted, item) is null);
            if (count == 0 && !shape.Bounds.ContainsKey("minContains")) return $"{path}: no item matches the schema in 'contains'.";
            if (CheckCount(shape, "Contains", count, path) is { } problem) return problem;
        }

        return CheckCount(shape, "Items", items.Count, path) ?? First(items.Select((item, at) => Check(shape.ItemAt(at), item, $"{path}[{at}]")));
    }

    private string? CheckObject(JsonShape shape, JsonElement value, string path)
    {
        if (shape.Required.FirstOrDefault(name => !value.TryGetProperty(name, out _)) is { } missing) return $"{path}.{missing}: the property is required.";
        return CheckCount(shape, "Properties", value.GetPropertyCount(), path) ?? First(value.EnumerateObject().Select(member =>
            First(shape.ShapesOf(member.Name).Select(inner => Check(inner, member.Value, $"{path}.{member.Name}")))
            ?? (shape.Dependencies.TryGetValue(member.Name, out var needed) ? Check(needed, value, path) : null)
            ?? (shape.PropertyNames is { } names ? Check(names, JsonElement.Parse($"\"{JsonEncodedText.Encode(member.Name)}\""), path) : null)));
    }

    private static string? CheckCount(JsonShape shape, string what, int count, string path) =>
        shape.Bounds.TryGetValue("min" + what, out var min) && count < min ? $"{path}: {count} violates min{what} {min}."
        : shape.Bounds.TryGetValue("max" + what, out var max) && count > max ? $"{path}: {count} violates max{what} {max}."
        : null;

    private static string? First(IEnumerable<string?> problems) => problems.FirstOrDefault(problem => problem is not null);
}
