using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Ottla.Schemas.Json;

/// <summary>One schema or subschema of a JSON Schema, with the differences between drafts 4 to 2020-12 removed.</summary>
/// <remarks>
/// A value is valid if it satisfies all <see cref="Parts"/>. A part is a shape with only plain keywords, or with only one of the combinators.
/// Shapes can form cycles through properties and items, but not through parts. Only the parser modifies them.
/// </remarks>
internal sealed class JsonShape
{
    private static readonly TimeSpan _matchTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Accepts every value.</summary>
    public static JsonShape Any { get; } = new();

    /// <summary>For a conjunction: its own keywords, the target of `$ref`, the members of `allOf`, and one part for each other combinator.</summary>
    public List<JsonShape>? Parts { get; set; }

    /// <summary>Of `anyOf` or `oneOf`. The schema `false` has an empty list.</summary>
    public List<JsonShape>? Branches { get; init; }

    public bool IsOneOf { get; init; }

    public JsonShape? Not { get; init; }

    public (JsonShape If, JsonShape Then, JsonShape Else)? Condition { get; init; }

    public bool HasDefault { get; set; }

    /// <summary>Null allows all.</summary>
    public HashSet<string>? Types { get; set; }

    /// <summary>Of `enum` or `const`; null allows all.</summary>
    public List<JsonElement>? Values { get; set; }

    /// <summary>The keywords that have a number, such as `maxLength`.</summary>
    public Dictionary<string, double> Bounds { get; } = [];

    public string? Pattern { get; set; }

    public Dictionary<string, JsonShape> Properties { get; } = [];

    public Dictionary<string, JsonShape> PatternProperties { get; } = [];

    public JsonShape? AdditionalProperties { get; set; }

    public JsonShape? PropertyNames { get; set; }

    public HashSet<string> Required { get; } = [];

    /// <summary>What an object must satisfy if it has a property.</summary>
    public Dictionary<string, JsonShape> Dependencies { get; } = [];

    public List<JsonShape> PrefixItems { get; } = [];

    /// <summary>For the items after <see cref="PrefixItems"/>.</summary>
    public JsonShape? Items { get; set; }

    public JsonShape? Contains { get; set; }

    public bool HasUniqueItems { get; set; }

    public bool IsFalse => Branches is [];

    /// <summary>The shapes that apply to the same value.</summary>
    public IEnumerable<JsonShape> InPlace =>
        Parts ?? Branches ?? (Not is not null ? [Not] : Condition is var (test, then, otherwise) ? [test, then, otherwise] : Dependencies.Values.ToList());

    public bool Allows(string type) => Types is null || Types.Contains(type) || (type == "integer" && Types.Contains("number"));

    /// <summary>A plain shape, narrowed to one of its types.</summary>
    public JsonShape WithType(string type)
    {
        var copy = (JsonShape)MemberwiseClone();
        copy.Types = [type];
        return copy;
    }

    public JsonShape WithoutValues()
    {
        var copy = (JsonShape)MemberwiseClone();
        copy.Values = null;
        return copy;
    }

    /// <summary>The shapes that the value of a property must satisfy.</summary>
    public List<JsonShape> ShapesOf(string property)
    {
        List<JsonShape> shapes = Properties.TryGetValue(property, out var own) ? [own] : [];
        shapes.AddRange(PatternProperties.Where(entry => Matches(entry.Key, property)).Select(entry => entry.Value));
        return shapes.Count > 0 ? shapes : [AdditionalProperties ?? Any];
    }

    public JsonShape ItemAt(int index) => index < PrefixItems.Count ? PrefixItems[index] : Items ?? Any;

    public static string TypeOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number => double.IsInteger(NumberOf(value)) ? "integer" : "number",
        JsonValueKind.True or JsonValueKind.False => "boolean",
        var kind => $"{kind}".ToLowerInvariant(),
    };

    public static double NumberOf(JsonElement value) => double.Parse(value.GetRawText(), CultureInfo.InvariantCulture);

    /// <summary>Allows for the rounding of decimal fractions.</summary>
    public static bool IsMultiple(double value, double of) => Math.Abs((value / of) - Math.Round(value / of)) < 1e-9;

    /// <exception cref="InvalidDataException">.NET does not support the pattern, or the match takes too long.</exception>
    public static bool Matches(string pattern, string text)
    {
        try
        {
            return Regex.IsMatch(text, pattern, RegexOptions.CultureInvariant, _matchTimeout);
        }
        catch (Exception failure) when (failure is ArgumentException or RegexMatchTimeoutException)
        {
            throw new InvalidDataException($"A pattern of the schema cannot be evaluated: {failure.Message}", failure);
        }
    }
}
