using System.Text;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// One schema or subschema of a JSON Schema, with the differences between drafts 4 to 2020-12 removed.
/// </summary>
/// <remarks>
/// A shape has one of three forms. A plain shape has only keywords that constrain a value directly, such as `type`. A
/// combinator shape has exactly one keyword such as `anyOf`, `not` or `if`. A conjunction has <see cref="Parts"/>,
/// which a value must all satisfy. For example, {"type": "string", "not": {...}} is a conjunction of a plain shape and
/// a combinator shape.
/// Shapes can form cycles through properties and items, but not through parts. Only the parser modifies them.
/// </remarks>
internal sealed class JsonShape
{
    /// <summary>One shared shape for each combination of type flags.</summary>
    private static readonly JsonShape[] _sharedByTypes =
    [
        .. Enumerable.Range(0, (int)JsonTypes.All + 1).Select(types => new JsonShape { Types = (JsonTypes)types }),
    ];

    /// <summary>Accepts every value.</summary>
    public static JsonShape Any => OfTypes(JsonTypes.All);

    /// <summary>The schema `false`, which accepts no value.</summary>
    public static JsonShape False { get; } = new() { Branches = [] };

    /// <summary>
    /// For a conjunction: its own keywords, the target of `$ref`, the members of `allOf`, and one part for each other
    /// combinator.
    /// </summary>
    public List<JsonShape>? Parts { get; set; }

    /// <summary>The alternatives of `anyOf` or `oneOf`. The schema `false` has an empty list.</summary>
    public List<JsonShape>? Branches { get; init; }

    public bool IsOneOf { get; init; }

    public JsonShape? Not { get; init; }

    public (JsonShape If, JsonShape Then, JsonShape Else)? Condition { get; init; }

    /// <summary>
    /// The schemas of `unevaluatedProperties` and `unevaluatedItems`. They apply to the properties and items that are
    /// not covered by the scope, which holds the other keywords of the same schema object.
    /// </summary>
    public (JsonShape Scope, JsonShape? Properties, JsonShape? Items)? Unevaluated { get; init; }

    /// <summary>The URL of a meta-schema that a `$ref` names. Its content is unknown.</summary>
    public string? MetaSchema { get; init; }

    /// <summary>
    /// This shape without the keywords that its draft ignores, such as the siblings of `$ref` in draft 7. Both shapes
    /// are kept, because some validators apply those keywords anyway. Null if there are no such keywords.
    /// </summary>
    public JsonShape? WithoutIgnoredKeywords { get; set; }

    public JsonTypes Types { get; set; } = JsonTypes.All;

    /// <summary>The values that `enum` or `const` allows, by <see cref="EqualityKeyOf"/>. Null allows all.</summary>
    public Dictionary<string, JsonElement>? AllowedValues { get; set; }

    /// <summary>The keywords that have a number, such as `maxLength`.</summary>
    public Dictionary<string, JsonNumber> Bounds { get; } = [];

    public JsonPattern? Pattern { get; set; }

    public Dictionary<string, JsonShape> Properties { get; } = [];

    public List<(JsonPattern Pattern, JsonShape Shape)> PatternProperties { get; } = [];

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

    /// <summary>
    /// Whether it has only keywords that constrain a value directly, and no combinator such as `allOf`, `anyOf`, `not`
    /// or `if`.
    /// </summary>
    public bool IsPlain =>
        this is { Parts: null, Branches: null, Not: null, Condition: null, Unevaluated: null, MetaSchema: null };

    /// <summary>The subschemas that apply to the value itself, rather than to one of its properties or items.</summary>
    public IEnumerable<JsonShape> ShapesOfSameValue =>
        this switch
        {
            { Not: { } not } => [not],
            { Condition: var (test, then, otherwise) } => [test, then, otherwise],
            _ => Parts ?? Branches ?? Dependencies.Values.AsEnumerable(),
        };

    /// <summary>
    /// The canonical form by which shapes are compared for equality. It is built at first use, by any thread.
    /// </summary>
    public CanonicalShape CanonicalForm => field ??= new(this);

    /// <summary>A shared shape that restricts only the type.</summary>
    public static JsonShape OfTypes(JsonTypes types) => _sharedByTypes[(int)types];

    /// <summary>A text that is the same for values that JSON Schema considers equal.</summary>
    public static string EqualityKeyOf(JsonElement value) => AppendKey(new StringBuilder(), value).ToString();

    /// <summary>The value of a keyword such as `minLength`, or its default.</summary>
    /// <param name="keywordSuffix">`Length`, `Items`, `Properties` or `Contains`.</param>
    public long MinCount(string keywordSuffix) =>
        Bounds.GetValueOrDefault("min" + keywordSuffix)?.AsCount ?? (keywordSuffix == "Contains" ? 1 : 0);

    /// <summary>The value of a keyword such as `maxLength`, or <see cref="long.MaxValue"/> if it is not set.</summary>
    public long MaxCount(string keywordSuffix) =>
        Bounds.GetValueOrDefault("max" + keywordSuffix)?.AsCount ?? long.MaxValue;

    public JsonShape ItemAt(int index) => index < PrefixItems.Count ? PrefixItems[index] : Items ?? Any;

    private static StringBuilder AppendKey(StringBuilder key, JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Number => key.Append(JsonNumber.Of(value)),
            JsonValueKind.Array => key.AppendList('[', value.EnumerateArray(), ']', item => AppendKey(key, item)),
            JsonValueKind.Object => key.AppendList('{', CompactJson.Members(value, sortsKeys: true), '}', member =>
                AppendKey(key.AppendQuoted(member.Name), member.Value)
            ),
            _ => key.AppendJson(value, sortsKeys: false),
        };
}
