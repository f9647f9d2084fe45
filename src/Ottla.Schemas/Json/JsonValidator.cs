using System.Text.Json;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Json;

/// <summary>
/// Validates values against shapes (parsed schemas). `format` is treated as an annotation only, which is the
/// specification's default.
/// </summary>
/// <param name="interpretation">Selects whether the keywords that a schema's draft ignores are applied.</param>
/// <param name="stepsMax">Limits the number of checks, over all calls on this instance.</param>
internal sealed class JsonValidator(KeywordInterpretation interpretation, long stepsMax)
{
    /// <summary>Each level of a value takes a few levels of shapes.</summary>
    private const int DepthMax = 600;

    private long _steps;
    private int _depth;

    /// <summary>A pattern that could not be evaluated, and was taken to match.</summary>
    public JsonPattern? UnsupportedPattern { get; private set; }

    /// <summary>
    /// Whether validation met a `$ref` to a meta-schema. Its content is not available, so it accepted the value
    /// unchecked.
    /// </summary>
    private bool HasReachedMetaSchema { get; set; }

    /// <summary>
    /// Whether the value satisfies the shape. Null if the result depends on a pattern or a meta-schema that cannot be
    /// evaluated.
    /// </summary>
    public bool? IsValid(JsonShape shape, JsonElement value)
    {
        (UnsupportedPattern, HasReachedMetaSchema) = (null, false);
        var isValid = FindProblem(shape, value) is null;
        return UnsupportedPattern is null && !HasReachedMetaSchema ? isValid : null;
    }

    /// <summary>Validates a value. Returns the first problem, or null if the value is valid.</summary>
    /// <exception cref="InvalidDataException">The check exceeds its limits.</exception>
    public string? FindProblem(JsonShape shape, JsonElement value, string path = "$")
    {
        if (++_steps > stepsMax || ++_depth > DepthMax)
            throw new InvalidDataException("The value is too complex to validate.");
        shape = interpretation.Interpret(shape);
        HasReachedMetaSchema |= shape.MetaSchema is not null;

        // A shape is of exactly one kind: parts that must all hold (such as `allOf`), the branches of `anyOf` or
        // `oneOf`, a `not`, an `if`, the `unevaluated` keywords, or plain keywords such as `type`.
        var problem = shape switch
        {
            { Parts: { } parts } => FirstProblem(parts.Select(part => FindProblem(part, value, path))),
            { Branches: { } branches } => CheckBranches(shape, branches, value, path),
            { Not: { } not } => Satisfies(not, value) ? $"{path}: the value must not match the schema in 'not'." : null,
            { Condition: var (test, then, otherwise) } => FindProblem(
                Satisfies(test, value) ? then : otherwise,
                value,
                path
            ),
            { Unevaluated: var (scope, properties, items) } => CheckUnevaluated(scope, properties, items, value, path),
            _ => CheckKeywords(shape, value, path),
        };
        _depth--;
        return problem;
    }

    private bool Satisfies(JsonShape shape, JsonElement value) => FindProblem(shape, value) is null;

    private string? CheckKeywords(JsonShape shape, JsonElement value, string path)
    {
        if (!shape.Types.HasFlag(JsonTypeNames.TypeOf(value)))
            return JsonValues.MismatchMessage(path, shape.Types.Describe(), value);
        if (shape.AllowedValues?.ContainsKey(JsonShape.EqualityKeyOf(value)) == false)
        {
            var allowedList = string.Join(", ", shape.AllowedValues.Values.Take(50).Select(one => one.GetRawText()));
            return JsonValues.MismatchMessage(path, $"one of {SchemaException.Excerpt(allowedList)}", value);
        }

        return value.ValueKind switch
        {
            JsonValueKind.Number when shape.Bounds.Count > 0 => CheckNumber(shape, JsonNumber.Of(value), path),
            JsonValueKind.String => CheckString(shape, value, path),
            JsonValueKind.Array => CheckArray(shape, [.. value.EnumerateArray()], path),
            JsonValueKind.Object => CheckObject(shape, value, path),
            _ => null,
        };
    }

    private string? CheckString(JsonShape shape, JsonElement value, string path)
    {
        var codePoints = value.GetString()!.EnumerateRunes().Count();
        if (CheckCount(shape, "Length", codePoints, path) is { } problem)
            return problem;
        if (shape.Pattern is not { } pattern || Matches(pattern, value.GetString()!))
            return null;
        return JsonValues.MismatchMessage(path, $"a match of {pattern.Text}", value);
    }

    private string? CheckBranches(JsonShape shape, List<JsonShape> branches, JsonElement value, string path)
    {
        // An anyOf needs only its first match. A oneOf must also rule out a second.
        var matchCount = branches.Where(branch => Satisfies(branch, value)).Take(shape.IsOneOf ? 2 : 1).Count();
        if (matchCount == 1)
            return null;
        // The schema `false` is represented as an anyOf without branches.
        if (shape.IsFalse)
            return $"{path}: no value is allowed here.";
        return $"{path}: the value must match {(shape.IsOneOf ? "exactly" : "at least")} one of the alternatives.";
    }

    private static string? CheckNumber(JsonShape shape, JsonNumber number, string path)
    {
        foreach (var bound in shape.Bounds)
        {
            var isSatisfied = bound.Key switch
            {
                "minimum" => number.CompareTo(bound.Value) >= 0,
                "maximum" => number.CompareTo(bound.Value) <= 0,
                "exclusiveMinimum" => number.CompareTo(bound.Value) > 0,
                "exclusiveMaximum" => number.CompareTo(bound.Value) < 0,
                "multipleOf" => number.IsMultipleOf(bound.Value),
                _ => true,
            };
            if (!isSatisfied)
                return $"{path}: {number} violates {bound.Key} {bound.Value}.";
        }

        return null;
    }

    private string? CheckArray(JsonShape shape, List<JsonElement> items, string path)
    {
        if (shape.HasUniqueItems && items.DistinctBy(JsonShape.EqualityKeyOf).Count() < items.Count)
            return $"{path}: the items must be unique.";
        if (shape.Contains is { } contains)
        {
            var count = items.Count(item => Satisfies(contains, item));
            if (count == 0 && !shape.Bounds.ContainsKey("minContains"))
                return $"{path}: no item matches the schema in 'contains'.";
            if (CheckCount(shape, "Contains", count, path) is { } problem)
                return problem;
        }

        return CheckCount(shape, "Items", items.Count, path)
            ?? FirstProblem(items.Select((item, at) => FindProblem(shape.ItemAt(at), item, $"{path}[{at}]")));
    }

    private string? CheckObject(JsonShape shape, JsonElement value, string path)
    {
        if (shape.Required.FirstOrDefault(name => !value.TryGetProperty(name, out _)) is { } missing)
            return $"{path}.{missing}: the property is required.";
        return CheckCount(shape, "Properties", value.GetPropertyCount(), path)
            ?? FirstProblem(value.EnumerateObject().Select(CheckMember));

        string? CheckMember(JsonProperty member)
        {
            var problem = FirstProblem(
                ShapesForProperty(shape, member.Name)
                    .Select(inner => FindProblem(inner, member.Value, $"{path}.{member.Name}"))
            );
            if (problem is null && shape.Dependencies.TryGetValue(member.Name, out var needed))
                problem = FindProblem(needed, value, path);
            // `propertyNames` validates the name itself, as a JSON string.
            if (problem is null && shape.PropertyNames is { } names)
                problem = FindProblem(names, JsonElement.Parse($"\"{JsonEncodedText.Encode(member.Name)}\""), path);
            return problem;
        }
    }

    /// <summary>
    /// Applies `unevaluatedProperties` and `unevaluatedItems` to the members and items that no other keyword in their
    /// scope covers. The scope is the rest of the schema object in which these keywords appear.
    /// </summary>
    private string? CheckUnevaluated(
        JsonShape scope,
        JsonShape? properties,
        JsonShape? items,
        JsonElement value,
        string path
    )
    {
        var applied = new HashSet<JsonShape>();
        CollectAppliedShapes(scope, value, applied);
        if (properties is not null && value.ValueKind == JsonValueKind.Object)
            return CheckUnevaluatedProperties(properties, applied, value, path);
        if (items is not null && value.ValueKind == JsonValueKind.Array)
            return CheckUnevaluatedItems(items, applied, value, path);
        return null;
    }

    private string? CheckUnevaluatedProperties(
        JsonShape properties,
        HashSet<JsonShape> applied,
        JsonElement value,
        string path
    )
    {
        foreach (var member in value.EnumerateObject())
        {
            if (applied.Any(shape => CoversProperty(shape, member.Name)))
                continue;
            if (FindProblem(properties, member.Value, $"{path}.{member.Name}") is { } problem)
                return problem;
        }

        return null;
    }

    private string? CheckUnevaluatedItems(JsonShape items, HashSet<JsonShape> applied, JsonElement value, string path)
    {
        foreach (var (at, item) in value.EnumerateArray().Index())
        {
            if (applied.Any(shape => CoversItem(shape, item, at)))
                continue;
            if (FindProblem(items, item, $"{path}[{at}]") is { } problem)
                return problem;
        }

        return null;
    }

    private bool CoversProperty(JsonShape shape, string name) =>
        shape.Unevaluated?.Properties is not null || ShapesForProperty(shape, name).Count > 0;

    private bool CoversItem(JsonShape shape, JsonElement item, int at)
    {
        var coversAllItems = shape.Items is not null || shape.Unevaluated?.Items is not null;
        if (coversAllItems || at < shape.PrefixItems.Count)
            return true;
        return shape.Contains is { } contains && Satisfies(contains, item);
    }

    /// <summary>
    /// Collects a shape and those of its subschemas that apply to this value: all parts, the matching branches, the
    /// taken side of an `if`, and the dependencies of the properties that are present.
    /// </summary>
    private void CollectAppliedShapes(JsonShape shape, JsonElement value, HashSet<JsonShape> applied)
    {
        shape = interpretation.Interpret(shape);
        if (!applied.Add(shape))
            return;
        var inner = shape switch
        {
            { Parts: { } parts } => parts,
            { Branches: { } branches } => branches.Where(branch => Satisfies(branch, value)),
            { Condition: var (test, then, otherwise) } => Satisfies(test, value) ? [test, then] : [otherwise],
            _ => DependenciesThatApply(shape, value),
        };
        _depth++;
        foreach (var part in inner)
            CollectAppliedShapes(part, value, applied);
        _depth--;
    }

    private static IEnumerable<JsonShape> DependenciesThatApply(JsonShape shape, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Object)
            return [];
        return shape.Dependencies.Where(entry => value.TryGetProperty(entry.Key, out _)).Select(entry => entry.Value);
    }

    /// <summary>The shapes that the value of a property must satisfy.</summary>
    private List<JsonShape> ShapesForProperty(JsonShape shape, string property)
    {
        List<JsonShape> shapes = shape.Properties.TryGetValue(property, out var own) ? [own] : [];
        shapes.AddRange(
            shape.PatternProperties.Where(entry => Matches(entry.Pattern, property)).Select(entry => entry.Shape)
        );
        return shapes.Count == 0 && shape.AdditionalProperties is { } others ? [others] : shapes;
    }

    /// <summary>
    /// Tests a pattern. One that cannot be evaluated counts as matching, and is recorded in
    /// <see cref="UnsupportedPattern"/>.
    /// </summary>
    private bool Matches(JsonPattern pattern, string text)
    {
        var matches = pattern.Matches(text);
        if (matches is null)
            UnsupportedPattern = pattern;
        return matches ?? true;
    }

    /// <summary>
    /// Checks a count against a pair of keywords, such as `minItems` and `maxItems` for the suffix "Items".
    /// </summary>
    private static string? CheckCount(JsonShape shape, string keywordSuffix, int count, string path)
    {
        if (shape.Bounds.TryGetValue("min" + keywordSuffix, out var min) && count < min.AsCount)
            return $"{path}: {count} violates min{keywordSuffix} {min}.";
        if (shape.Bounds.TryGetValue("max" + keywordSuffix, out var max) && count > max.AsCount)
            return $"{path}: {count} violates max{keywordSuffix} {max}.";
        return null;
    }

    private static string? FirstProblem(IEnumerable<string?> problems) =>
        problems.FirstOrDefault(problem => problem is not null);
}
