using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// The set of values that the writer's schema allows at one JSON path, described by constraints: subschemas that they
/// all satisfy.
/// </summary>
/// <remarks>
/// The JSON Schema compatibility check must prove that the reader accepts all these values. For example, `allOf:
/// [{"type": "string"}, {"maxLength": 5}]` gives two constraints. Omitting a constraint is always safe, because a
/// larger set only makes the proof harder.
/// </remarks>
/// <param name="constraints">
/// The parsed subschemas (shapes) that the values satisfy, with `allOf` and `$ref` already flattened.
/// </param>
internal sealed class WriterValueSet(List<JsonShape> constraints)
{
    public List<JsonShape> Constraints => constraints;

    /// <summary>
    /// The constraints that constrain a value directly, without a combinator such as `anyOf`, `not` or `if`.
    /// </summary>
    public List<JsonShape> PlainConstraints { get; } = constraints.FindAll(constraint => constraint.IsPlain);

    public JsonTypes Types { get; } =
        constraints.Aggregate(JsonTypes.All, (types, constraint) =>
            constraint.IsFalse ? JsonTypes.None : types & constraint.Types
        );

    /// <summary>The constraints that divide the values into cases: `anyOf`, `oneOf` and `if`.</summary>
    public List<JsonShape> Choices { get; } = constraints.FindAll(IsChoice);

    public IEnumerable<JsonShape> WithoutChoices => constraints.Where(constraint => !IsChoice(constraint));

    public IEnumerable<string> Required => PlainConstraints.SelectMany(constraint => constraint.Required).Distinct();

    /// <summary>
    /// The highest of the constraints' minimums for `Length`, `Items` or `Properties`. Required properties count as a
    /// minimum too.
    /// </summary>
    public long MinCount(string keywordSuffix) =>
        PlainConstraints
            .Select(constraint => constraint.MinCount(keywordSuffix))
            .Append(keywordSuffix == "Properties" ? Required.Count() : 0)
            .Max();

    /// <summary>The lowest of the constraints' maximums, or <see cref="long.MaxValue"/> if there is none.</summary>
    public long MaxCount(string keywordSuffix) =>
        PlainConstraints.Select(constraint => constraint.MaxCount(keywordSuffix)).Append(long.MaxValue).Min();

    public IEnumerable<JsonNumber> Bounds(string keyword) =>
        PlainConstraints.Select(constraint => constraint.Bounds.GetValueOrDefault(keyword)).OfType<JsonNumber>();

    private static bool IsChoice(JsonShape constraint) =>
        constraint.Branches is not null || constraint.Condition is not null;
}

/// <summary>
/// Builds the <see cref="WriterValueSet"/> objects of one comparison. Equal sets of constraints give the same object,
/// so that the comparison notices when a recursive schema repeats.
/// </summary>
/// <remarks>
/// A shape is a parsed subschema, and is compared by reference. The shapes that this class derives (unions, negations
/// and approximations) are therefore cached too: a new instance each time would hide the repetition.
/// </remarks>
internal sealed class WriterValueSetCache(KeywordInterpretation interpretation, Comparison comparison)
{
    private readonly Dictionary<JsonShape, int> _shapeIds = [];
    private readonly Dictionary<string, WriterValueSet> _setsByKey = [];
    private readonly Dictionary<string, JsonShape> _unions = [];
    private readonly Dictionary<JsonShape, JsonShape> _negations = [];
    private readonly Dictionary<JsonShape, JsonShape> _looserApproximations = [];

    /// <summary>
    /// The values that satisfy all these shapes. A shape with `Parts`, such as the members of an `allOf`, is replaced
    /// by those parts.
    /// </summary>
    public WriterValueSet Satisfying(params IEnumerable<JsonShape> shapes)
    {
        var pending = new Queue<JsonShape>(shapes);

        // `Any` constrains nothing, so it is marked as seen to leave it out.
        HashSet<JsonShape> seen = [JsonShape.Any];
        List<JsonShape> constraints = [];
        while (pending.TryDequeue(out var shape))
        {
            // Use the variant of the shape that this comparison needs: with or without the keywords that its draft
            // ignores.
            shape = interpretation.Interpret(shape);
            if (!seen.Add(shape))
                continue;
            if (shape.Parts is null)
                constraints.Add(shape);
            else
                shape.Parts.ForEach(pending.Enqueue);

            // `unevaluatedProperties` and `unevaluatedItems` depend on which other subschemas match, so they cannot be
            // compared directly. Add an approximation that allows at least the same values, which is safe for a writer.
            if (shape.Unevaluated is not null)
                pending.Enqueue(LooserApproximationOf(shape));
        }

        // Count this work toward the comparison's step limit, at one step per eight shapes.
        comparison.CountSteps(seen.Count / 8);
        return GetOrAdd(_setsByKey, KeyOf(constraints), _ => new WriterValueSet(constraints));
    }

    public JsonShape Not(JsonShape shape) => GetOrAdd(_negations, shape, one => new JsonShape { Not = one });

    /// <summary>Returns the values that the writer allows for one property of an object.</summary>
    /// <param name="objects">The objects that have the property.</param>
    /// <param name="name">The property's name, or null for any property that is not listed in `properties`.</param>
    /// <param name="matches">Returns whether a pattern matches the property's name, or null if that is unknown.</param>
    public WriterValueSet OfProperty(WriterValueSet objects, string? name, Func<JsonPattern, bool?> matches) =>
        Satisfying(objects.PlainConstraints.SelectMany(constraint => ShapesOfProperty(constraint, name, matches)));

    private JsonShape LooserApproximationOf(JsonShape shape) =>
        GetOrAdd(_looserApproximations, shape, one => UnevaluatedApproximation.Looser(one, interpretation));

    /// <summary>The shapes that one constraint requires of a property's value.</summary>
    /// <remarks>
    /// The value must satisfy its entry in `properties` and every matching entry in `patternProperties`. These are the
    /// certain shapes. If there are none, it satisfies `additionalProperties`, or else the shape of a pattern whose
    /// match is unknown. These are the possible shapes. For example, an unnamed property of `{"patternProperties":
    /// {"^x": A}, "additionalProperties": B}` satisfies `anyOf: [B, A]`.
    /// </remarks>
    private List<JsonShape> ShapesOfProperty(JsonShape constraint, string? name, Func<JsonPattern, bool?> matches)
    {
        List<JsonShape> certain = [];
        if (name is not null && constraint.Properties.TryGetValue(name, out var declared))
            certain.Add(declared);

        List<JsonShape> possible = [constraint.AdditionalProperties ?? JsonShape.Any];
        comparison.CountSteps(constraint.PatternProperties.Count);
        foreach (var (pattern, shape) in constraint.PatternProperties)
        {
            var isMatch = matches(pattern);
            if (isMatch is null)
                possible.Add(shape);
            else if (isMatch == true)
                certain.Add(shape);
        }

        if (certain.Count > 0)
            return certain;
        if (possible.Count == 1)
            return possible;

        // The value satisfies at least one of the shapes that may apply, so they form an `anyOf`.
        return [GetOrAdd(_unions, KeyOf(possible), _ => new JsonShape { Branches = possible })];
    }

    public WriterValueSet OfProperty(WriterValueSet objects, string name) =>
        OfProperty(objects, name, pattern => pattern.Matches(name));

    /// <summary>
    /// A key that is equal for equal sets of shapes: their IDs, sorted. A shape gets its ID at first use.
    /// </summary>
    private string KeyOf(List<JsonShape> shapes) =>
        string.Join(',', shapes.Select(shape => GetOrAdd(_shapeIds, shape, _ => _shapeIds.Count)).Order());

    private static TValue GetOrAdd<TKey, TValue>(Dictionary<TKey, TValue> table, TKey key, Func<TKey, TValue> create)
        where TKey : notnull => table.TryGetValue(key, out var known) ? known : table[key] = create(key);
}
