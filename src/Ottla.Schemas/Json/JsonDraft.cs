namespace Ottla.Schemas.Json;

/// <summary>The version (draft) of the JSON Schema specification that a document declares in `$schema`.</summary>
internal sealed class JsonDraft(string? url)
{
    /// <summary>4, 6, 7, 2019 or 2020; 0 if the document names none of them.</summary>
    private readonly int _number = DraftNameOf(url) switch
    {
        "draft-04" => 4,
        "draft-06" => 6,
        "draft-07" => 7,
        "draft/2019-09" => 2019,
        "draft/2020-12" => 2020,
        _ => 0,
    };

    /// <summary>The URL of a custom meta-schema, which can disable keywords. Null for a standard meta-schema.</summary>
    public string? CustomUrl => url?.Contains("json-schema.org/", StringComparison.Ordinal) == false ? url : null;

    public bool IgnoresSiblingsOfRef => _number < 2019;

    /// <summary>Whether the draft defines a keyword. An unknown draft has all keywords.</summary>
    public bool DefinesKeyword(string keyword) =>
        _number == 0
        || keyword switch
        {
            "const" or "contains" or "propertyNames" => _number >= 6,
            "if" => _number >= 7,
            "dependencies" => _number <= 7,
            "dependentRequired" or "dependentSchemas" or "minContains" or "maxContains" => _number >= 2019,
            "unevaluatedProperties" or "unevaluatedItems" => _number >= 2019,
            "$recursiveRef" => _number == 2019,
            "prefixItems" or "$dynamicRef" => _number == 2020,
            _ => true,
        };

    /// <summary>Extracts `draft-07` from `http://json-schema.org/draft-07/schema#`. Null for another host.</summary>
    private static string? DraftNameOf(string? schemaUrl)
    {
        var path = schemaUrl?.Split("json-schema.org/").ElementAtOrDefault(1);
        return path?.Split("/schema")[0];
    }
}

/// <summary>
/// Selects how parsed schemas (shapes) are interpreted: with all their keywords, or, if `skipsIgnoredKeywords` is set,
/// only with the keywords that their draft applies. Validator libraries differ in this. For example, draft 7 ignores
/// keywords next to a `$ref`, but some libraries apply them. Each compatibility check has its own instance.
/// </summary>
internal sealed class KeywordInterpretation(bool skipsIgnoredKeywords)
{
    /// <summary>
    /// Whether any shape passed to <see cref="Interpret"/> means something different under the other interpretation.
    /// </summary>
    public bool HasSeenIgnoredKeywords { get; private set; }

    /// <summary>
    /// The shape as this interpretation sees it. A conjunction of one part, such as a `$ref`, is replaced by that part.
    /// </summary>
    public JsonShape Interpret(JsonShape shape)
    {
        while (true)
        {
            // Only a shape with keywords that its draft ignores has a second variant without them.
            HasSeenIgnoredKeywords |= shape.WithoutIgnoredKeywords is not null;
            if (skipsIgnoredKeywords)
                shape = shape.WithoutIgnoredKeywords ?? shape;
            if (shape.Parts is [])
                return JsonShape.Any;
            if (shape.Parts is not [var only])
                return shape;
            shape = only;
        }
    }
}
