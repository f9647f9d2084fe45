using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>The rules that Confluent publishes for JSON Schema: every value that is valid for the writer must be valid for the reader.</summary>
/// <remarks>
/// That question is undecidable in practice, so the check is conservative: each part of the reader must follow from one part of the writer.
/// As in those rules, a required property with a default may be missing, and `oneOf` counts as `anyOf`.
/// </remarks>
internal sealed class JsonCompatibility(Comparison comparison)
{
    private readonly JsonValidator _validator = new();

    public void Compare(JsonShape reader, JsonShape writer, string path) => comparison.Visit(reader, writer, () =>
    {
        if (writer.IsFalse) return;
        if (reader.Parts is { } parts) parts.ForEach(part => Compare(part, writer, path));
        else if (writer.Parts is { } written) CompareWithAny(reader, writer, written, path);
        else if (writer.Branches is { } branches) CompareWithEach(reader, branches, path);
        else if (writer.Values is { } values) CompareValues(reader, writer, values, path);
        else if (reader.Branches is not null) CompareBranches(reader, writer, path);
        else if (reader.Not is not null) Require(writer.Not is not null && Accepts(writer.Not, reader.Not), "NOT_TYPE_EXTENDED", path, "'not' excludes more");
        else if (reader.Condition is not null) CompareConditions(reader, writer, path);
        else CompareKeywords(reader, writer, path);
    });

    private bool Accepts(JsonShape reader, JsonShape writer) => comparison.Try(() => Compare(reader, writer, ""));

    /// <summary>The writer's values satisfy all of these shapes, so one of them is enough.</summary>
    private void CompareWithAny(JsonShape reader, JsonShape conjunction, List<JsonShape> writers, string path)
    {
        if (writers.Count > 1 && writers.Exists(writer => Accepts(reader, writer))) return;

        // A branch of the reader can itself be a conjunction, of which each part follows from another part of the writer.
        if (writers.Count > 1 && reader.Branches?.Exists(branch => Accepts(branch, conjunction)) == true) return;
        Compare(reader, writers.Find(writer => (writer.Branches is null) == (reader.Branches is null)) ?? writers.FirstOrDefault() ?? JsonShape.Any, path);
    }

    private void CompareWithEach(JsonShape reader, List<JsonShape> writers, string path)
    {
        // Most branches keep their position, which saves comparing every pair.
        foreach (var (at, writer) in writers.Index())
        {
            if (reader.Branches?.ElementAtOrDefault(at) is not { } same || !Accepts(same, writer)) Compare(reader, writer, path);
        }
    }

    private void CompareValues(JsonShape reader, JsonShape writer, List<JsonElement> values, string path)
    {
        var known = reader.Values?.Select(value => CompactJson.Of(value)).ToHashSet();
        var (rest, restOfWriter) = (reader.WithoutValues(), writer.WithoutValues());
        var refused = values.Where(value => _validator.Check(restOfWriter, value) is null)
            .Where(value => _validator.Check(known?.Contains(CompactJson.Of(value)) == true ? rest : reader, value) is not null)
            .Select(value => value.GetRawText()).FirstOrDefault();
        if (refused is not null) Fail("ENUM_ARRAY_NARROWED", path, $"the value {SchemaException.Excerpt(refused)} is invalid");
    }

    private void CompareBranches(JsonShape reader, JsonShape writer, string path)
    {
        var cases = writer.Types is { Count: > 1 } types ? types.Select(writer.WithType) : [writer];
        foreach (var one in cases.Where(one => !reader.Branches!.Exists(branch => Accepts(branch, one))))
        {
            var what = one.Types is null ? "a value" : $"a value of type {one.Types.FirstOrDefault()}";
            Fail(reader.IsFalse ? "TYPE_NARROWED" : "SUM_TYPE_NARROWED", path, $"{what} {(reader.IsFalse ? "is not allowed" : "matches no alternative")}");
        }
    }

    private void CompareConditions(JsonShape reader, JsonShape writer, string path)
    {
        var (test, then, otherwise) = reader.Condition!.Value;
        var isSame = writer.Condition is var (oldTest, oldThen, oldOtherwise)
            && Accepts(test, oldTest) && Accepts(oldTest, test) && Accepts(then, oldThen) && Accepts(otherwise, oldOtherwise);
        Require(isSame || (Accepts(then, writer) && Accepts(otherwise, writer)), "CONDITION_CHANGED", path, "'if', 'then' and 'else' are stricter");
    }

    private void CompareKeywords(JsonShape reader, JsonShape writer, string path)
    {
        if (reader.Types is not null && writer.Types?.All(reader.Allows) != true)
        {
            var written = writer.Types is null ? "unrestricted" : string.Join(" or ", writer.Types);
            var code = writer.Types is null || reader.Types.Any(writer.Allows) ? "TYPE_NARROWED" : "TYPE_CHANGED";
            comparison.Report(code, path, $"the type is {string.Join(" or ", reader.Types)} in {comparison.Reader} but {written} in {comparison.Writer}");
            return;
        }

        Require(reader.Values is null, "ENUM_ARRAY_NARROWED", path, "only the listed values are valid");
        if (writer.Allows("integer")) CompareNumbers(reader, writer, path);
        if (writer.Allows("array")) CompareArrays(reader, writer, path);
        if (writer.Allows("object")) CompareObjects(reader, writer, path);
        if (!writer.Allows("string")) return;
        CompareCounts(reader, writer, "Length", path);
        Require(reader.Pattern is null || reader.Pattern == writer.Pattern, writer.Pattern is null ? "PATTERN_ADDED" : "PATTERN_CHANGED", path, "this pattern applies");
    }

    private void CompareNumbers(JsonShape reader, JsonShape writer, string path)
    {
        foreach (var (inclusive, exclusive, sign) in (ReadOnlySpan<(string, string, int)>)[("minimum", "exclusiveMinimum", -1), ("maximum", "exclusiveMaximum", 1)])
        {
            // With the sign, both are upper bounds.
            double Limit(JsonShape shape, string name) => shape.Bounds.TryGetValue(name, out var value) ? sign * value : double.PositiveInfinity;
            var (upTo, below) = (Limit(writer, inclusive), Limit(writer, exclusive));
            if (Limit(reader, inclusive) < Math.Min(upTo, below)) FailBound(reader, writer, inclusive, path);
            if (Limit(reader, exclusive) < below && Limit(reader, exclusive) <= upTo) FailBound(reader, writer, exclusive, path);
        }

        var step = writer.Bounds.TryGetValue("multipleOf", out var own) ? own : writer.Allows("number") ? double.NaN : 1;
        if (reader.Bounds.TryGetValue("multipleOf", out var divisor) && !JsonShape.IsMultiple(step, divisor)) FailBound(reader, writer, "multipleOf", path);
    }

    private void CompareArrays(JsonShape reader, JsonShape writer, string path)
    {
        CompareCounts(reader, writer, "Items", path);
        Require(!reader.HasUniqueItems || writer.HasUniqueItems, "UNIQUE_ITEMS_ADDED", path, "the items must be unique");
        var count = Math.Max(reader.PrefixItems.Count, writer.PrefixItems.Count);
        for (var at = 0; at <= count && at < writer.Bounds.GetValueOrDefault("maxItems", double.MaxValue); at++)
            Compare(reader.ItemAt(at), writer.ItemAt(at), at < count ? $"{path}[{at}]" : $"{path}[]");
        if (reader.Contains is null) return;
        CompareCounts(reader, writer, "Contains", path);
        Require(writer.Contains is not null && Accepts(reader.Contains, writer.Contains), "CONTAINS_NARROWED", path, "'contains' is stricter");
    }

    private void CompareObjects(JsonShape reader, JsonShape writer, string path)
    {
        CompareCounts(reader, writer, "Properties", path);
        foreach (var name in reader.Required.Except(writer.Required))
            Require(HasDefault(reader.Properties.GetValueOrDefault(name)), "REQUIRED_ATTRIBUTE_ADDED", $"{path}.{name}", "the property is required and has no default");
        foreach (var name in reader.Properties.Keys.Union(writer.Properties.Keys)) CompareProperty(reader, writer, name, $"{path}.{name}");

        var (others, otherWritten) = (reader.AdditionalProperties ?? JsonShape.Any, writer.AdditionalProperties ?? JsonShape.Any);
        foreach (var pattern in reader.PatternProperties.Keys.Union(writer.PatternProperties.Keys))
            Compare(reader.PatternProperties.GetValueOrDefault(pattern, others), writer.PatternProperties.GetValueOrDefault(pattern, otherWritten), $"{path}./{pattern}/");
        if (!others.IsFalse) Compare(others, otherWritten, $"{path}.*");
        else Require(otherWritten.IsFalse, "ADDITIONAL_PROPERTIES_REMOVED", path, "additional properties are invalid");

        foreach (var (name, needed) in reader.Dependencies)
        {
            var holds = (writer.Dependencies.TryGetValue(name, out var known) && Accepts(needed, known)) || writer.ShapesOf(name).Exists(shape => shape.IsFalse);
            Require(holds || Accepts(needed, writer), "DEPENDENCY_ADDED", $"{path}.{name}", "the property has this dependency");
        }

        if (reader.PropertyNames is { } names) Compare(names, writer.PropertyNames ?? JsonShape.Any, $"{path}.propertyNames");
    }

    private void CompareProperty(JsonShape reader, JsonShape writer, string name, string path)
    {
        var written = writer.ShapesOf(name);
        foreach (var shape in reader.ShapesOf(name))
        {
            if (!writer.Properties.ContainsKey(name) && written is [var only] && only == JsonShape.Any && !Accepts(shape, only))
            {
                comparison.Report("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", path,
                    $"{comparison.Reader} restricts the property, but {comparison.Writer} allows any value for it, as it lacks \"additionalProperties\": false");
            }
            else if (shape.IsFalse)
            {
                Require(written.Exists(one => one.IsFalse), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", path, "the property is invalid");
            }
            else
            {
                Compare(shape, written is [var one] ? one : new() { Parts = written }, path);
            }
        }
    }

    private void CompareCounts(JsonShape reader, JsonShape writer, string what, string path)
    {
        var (min, max, least) = ("min" + what, "max" + what, what == "Contains" ? 1 : 0);
        if (reader.Bounds.GetValueOrDefault(min, least) > writer.Bounds.GetValueOrDefault(min, least)) FailBound(reader, writer, min, path);
        if (reader.Bounds.GetValueOrDefault(max, double.MaxValue) < writer.Bounds.GetValueOrDefault(max, double.MaxValue)) FailBound(reader, writer, max, path);
    }

    private static bool HasDefault(JsonShape? shape) => shape is not null && (shape.HasDefault || (shape.Parts is [var only] && HasDefault(only)));

    private void FailBound(JsonShape reader, JsonShape writer, string name, string path)
    {
        var code = string.Concat(name.Select(letter => char.IsUpper(letter) ? $"_{letter}" : $"{char.ToUpperInvariant(letter)}"));
        var change = !writer.Bounds.ContainsKey(name) ? "ADDED" : code.Contains("MAX", StringComparison.Ordinal) ? "DECREASED" : name == "multipleOf" ? "CHANGED" : "INCREASED";
        Fail($"{code}_{change}", path, $"{name} is {reader.Bounds.GetValueOrDefault(name, 1)}");
    }

    private void Require(bool holds, string code, string path, string restriction)
    {
        if (!holds) Fail(code, path, restriction);
    }

    private void Fail(string code, string path, string restriction) => comparison.Report(code, path, $"{restriction} in {comparison.Reader}, unlike in {comparison.Writer}");
}
