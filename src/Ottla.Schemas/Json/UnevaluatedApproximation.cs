namespace Ottla.Schemas.Json;

/// <summary>
/// Approximates `unevaluatedProperties` and `unevaluatedItems` by `additionalProperties` and `items`, for values that
/// satisfy their scope (the other keywords of the same schema). These two keywords apply to the properties and items
/// that the scope does not "evaluate": no keyword in it, such as `properties` inside an `allOf`, covers them.
/// </summary>
/// <remarks>
/// The compatibility check cannot compare `unevaluated...` keywords directly. It uses the stricter approximation for
/// the reader's schema and the looser one for the writer's, so it never accepts an incompatible change. Both are exact
/// if the scope's only combinators are `$ref` and `allOf`. With alternatives such as `anyOf`, which properties are
/// evaluated depends on the value.
/// </remarks>
internal static class UnevaluatedApproximation
{
    /// <summary>
    /// Returns a schema that accepts at most what the given one accepts. It exempts only the properties and items that
    /// the scope evaluates for every value.
    /// </summary>
    public static JsonShape Stricter(JsonShape shape, KeywordInterpretation interpretation) =>
        Approximate(shape, interpretation, includesConditional: false);

    /// <summary>
    /// Returns a schema that accepts at least what the given one accepts. It exempts every property and item that the
    /// scope may evaluate.
    /// </summary>
    public static JsonShape Looser(JsonShape shape, KeywordInterpretation interpretation) =>
        Approximate(shape, interpretation, includesConditional: true);

    /// <summary>
    /// Builds the approximation. For example, `{"allOf": [{"properties": {"a": ...}}], "unevaluatedProperties": false}`
    /// gives `{"properties": {"a": true}, "additionalProperties": false}`.
    /// </summary>
    /// <param name="interpretation">Selects whether the keywords that a schema's draft ignores are applied.</param>
    /// <param name="includesConditional">
    /// Whether to also visit the subschemas that apply only to some values, such as those of `anyOf` and `if`.
    /// </param>
    private static JsonShape Approximate(
        JsonShape shape,
        KeywordInterpretation interpretation,
        bool includesConditional
    )
    {
        var (scope, properties, items) = shape.Unevaluated!.Value;
        var approximation = new JsonShape { AdditionalProperties = properties, Items = items };
        var pending = new Stack<JsonShape>([scope]);
        var seen = new HashSet<JsonShape>();
        while (pending.TryPop(out var part))
        {
            part = interpretation.Interpret(part);

            // A subschema under `not` never marks anything as evaluated.
            if (!seen.Add(part) || part.Not is not null)
                continue;
            foreach (var inner in includesConditional ? part.ShapesOfSameValue : part.Parts ?? [])
                pending.Push(inner);
            ExemptEvaluated(approximation, part);

            // Which items `contains` evaluates depends on the value, so it may be any of them.
            if (includesConditional && part.Contains is not null)
                approximation.Items = null;
            // The content of a meta-schema is unknown, so it may evaluate anything.
            if (includesConditional && part.MetaSchema is not null)
                return JsonShape.Any;
        }

        return approximation;
    }

    /// <summary>Makes the approximation accept any value for the properties and items that a part evaluates.</summary>
    private static void ExemptEvaluated(JsonShape approximation, JsonShape part)
    {
        foreach (var name in part.Properties.Keys)
            approximation.Properties[name] = JsonShape.Any;
        foreach (var entry in part.PatternProperties)
            approximation.PatternProperties.Add((entry.Pattern, JsonShape.Any));
        while (approximation.PrefixItems.Count < part.PrefixItems.Count)
            approximation.PrefixItems.Add(JsonShape.Any);

        var evaluatesAllProperties = part.AdditionalProperties is not null || part.Unevaluated?.Properties is not null;
        if (evaluatesAllProperties)
            approximation.AdditionalProperties = null;
        var evaluatesAllItems = part.Items is not null || part.Unevaluated?.Items is not null;
        if (evaluatesAllItems)
            approximation.Items = null;
    }
}
