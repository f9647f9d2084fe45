using System.Globalization;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>
/// Parses one JSON Schema document into shapes (one for each schema and subschema), validates its keywords and resolves
/// its `$ref`s.
/// </summary>
/// <remarks>
/// <para>
/// A schema object becomes a shape whose `Parts` must all hold. One part holds the plain keywords, such as `type` and
/// `properties`. Combinators (`$ref`, `allOf`, `anyOf`, `oneOf`, `not` and `if`) add further parts. A schema that
/// restricts only the type, such as `{"type": "string"}`, is the exception: it uses a shared shape with null `Parts`.
/// </para>
/// <para>
/// Parsing has two passes, because a `$ref` may point to a later or an enclosing subschema. The first pass builds the
/// shapes and queues their `$ref`s. The second adds the target of each `$ref` to its shape.
/// </para>
/// <para>
/// A `$ref` is a URI, relative to the base URI that the nearest enclosing `$id` sets. Its fragment is a path, as in
/// `#/$defs/address`, or an anchor, which is a name that a subschema declares for itself. It points into this document
/// or into a schema that it references in the registry. Nothing is fetched from the network or the disk.
/// </para>
/// </remarks>
/// <param name="source">The document.</param>
/// <param name="references">By the name that a `$ref` uses.</param>
internal sealed class JsonSchemaParser(JsonSource source, IReadOnlyDictionary<string, JsonSchemaParser> references)
{
    /// <summary>A made-up base URI for resolving relative `$ref`s in a document that has no `$id`.</summary>
    private static readonly Uri _defaultBase = new("schema://local/");

    private static readonly string[] _boundKeywords =
    [
        "minimum",
        "maximum",
        "exclusiveMinimum",
        "exclusiveMaximum",
        "multipleOf",
        "minLength",
        "maxLength",
        "minItems",
        "maxItems",
        "minContains",
        "maxContains",
        "minProperties",
        "maxProperties",
    ];

    /// <summary>Keyed by the position in the document's text, because a JsonElement has no identity.</summary>
    private readonly Dictionary<int, JsonShape> _shapesByOffset = [];

    /// <summary>The subschemas that have an `$id` or an anchor, by their absolute URI.</summary>
    private readonly Dictionary<string, JsonElement> _schemasByUri = [];

    /// <summary>The cache of <see cref="MembersOf"/>.</summary>
    private readonly Dictionary<int, Dictionary<string, JsonElement>> _membersByOffset = [];

    /// <summary>The `$ref`s to resolve after the document is read.</summary>
    private readonly Queue<UnresolvedRef> _unresolvedRefs = [];

    /// <summary>The shapes whose `$ref` is resolved, but not yet checked for cycles.</summary>
    private readonly Dictionary<JsonShape, JsonElement> _refsToCheck = [];
    private readonly Dictionary<string, (JsonPattern Pattern, JsonElement Json)> _patterns = [];
    private readonly JsonKeywordValues _keywordValues = new(source);
    private Uri _rootBase = _defaultBase;

    public JsonDraft Draft { get; } = new(StringMember(source.Root, "$schema"));

    public IEnumerable<(JsonPattern Pattern, JsonElement Json)> Patterns => _patterns.Values;

    /// <summary>The name of each `$dynamicAnchor`, and an empty one for each `$recursiveAnchor`.</summary>
    public List<string> DynamicAnchors { get; } = [];

    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public JsonShape Parse()
    {
        _rootBase = BaseOf(source.Root, _defaultBase);
        _schemasByUri[_rootBase.AbsoluteUri] = source.Root;
        var root = Read(source.Root, _defaultBase);
        ResolveAll();
        return root;
    }

    private JsonShape Read(JsonElement json, Uri outerBaseUri)
    {
        if (json.ValueKind == JsonValueKind.True)
            return JsonShape.Any;
        if (json.ValueKind == JsonValueKind.False)
            return JsonShape.False;
        if (json.ValueKind != JsonValueKind.Object)
            throw source.Error(json, "a schema must be an object or a boolean");
        if (_shapesByOffset.TryGetValue(source.OffsetOf(json), out var known))
            return known;

        var baseUri = RegisterIdAndAnchors(json, outerBaseUri);
        var shape = Build(json, json.EnumerateObject(), baseUri);
        _shapesByOffset[source.OffsetOf(json)] = shape;

        AddVariantWithoutIgnoredKeywords(shape, json, baseUri, outerBaseUri);

        return shape;
    }

    /// <summary>
    /// Some validators apply keywords that the declared draft (the specification's version) ignores, and others do not.
    /// If the schema has such keywords, the shape gets a second variant without them. For example, in draft 7,
    /// `{"$ref": "#/a", "minimum": 1}` has the variant `{"$ref": "#/a"}`.
    /// </summary>
    private void AddVariantWithoutIgnoredKeywords(JsonShape shape, JsonElement json, Uri baseUri, Uri outerBaseUri)
    {
        // Drafts up to 7 ignore everything next to a `$ref`. The `$ref` itself is not among the parts yet, so any part
        // comes from another keyword.
        var hasOtherKeywords = shape.Parts is not [];
        var hasId = baseUri != outerBaseUri;
        if (Draft.IgnoresSiblingsOfRef && json.TryGetProperty("$ref", out var reference) && (hasOtherKeywords || hasId))
        {
            shape.WithoutIgnoredKeywords = new JsonShape { Parts = [] };
            // An `$id` next to the `$ref` is ignored too, so the outer base URI is tried first.
            _unresolvedRefs.Enqueue(
                new UnresolvedRef(shape.WithoutIgnoredKeywords, reference, Base: outerBaseUri, Fallback: baseUri)
            );
            return;
        }

        // Every draft defines `type`, so a shared shape needs no variant.
        var isSharedTypeShape = shape.Parts is null;
        if (isSharedTypeShape)
            return;

        var hasKeywordOfOtherDraft = json.EnumerateObject().Any(member => !Draft.DefinesKeyword(member.Name));
        if (hasKeywordOfOtherDraft)
        {
            var keywordsOfDraft = json.EnumerateObject().Where(member => Draft.DefinesKeyword(member.Name));
            shape.WithoutIgnoredKeywords = Build(json, keywordsOfDraft, baseUri);
        }
    }

    /// <summary>
    /// Builds a shape from the given keywords of a schema object. If they restrict only the type, it returns the shared
    /// shape for that type.
    /// </summary>
    private JsonShape Build(JsonElement json, IEnumerable<JsonProperty> members, Uri baseUri)
    {
        var shape = new JsonShape { Parts = [] };
        if (ReadPlainPart(json, members, baseUri, out var hasOnlyType) is { } plainPart)
            shape.Parts.Add(plainPart);

        var refCountBefore = _unresolvedRefs.Count;
        foreach (var member in members)
            ReadCombinator(shape, member.Name, member.Value, json, baseUri);

        // The `unevaluated` keywords apply to whatever the other keywords do not cover. So they get a part of their
        // own, which refers to the shape of those other keywords as its scope.
        var properties = ReadUnevaluated("unevaluatedProperties");
        var items = ReadUnevaluated("unevaluatedItems");
        if (properties is not null || items is not null)
            return new JsonShape { Parts = [shape, new() { Unevaluated = (shape, properties, items) }] };

        // A `$ref` is only queued so far, and is not among the parts yet.
        var hasQueuedRef = _unresolvedRefs.Count != refCountBefore;
        var hasNoCombinators = shape.Parts.Count == 1 && !hasQueuedRef;
        return hasOnlyType && hasNoCombinators ? shape.Parts[0] : shape;

        JsonShape? ReadUnevaluated(string keyword)
        {
            var value = members.LastOrDefault(member => member.NameEquals(keyword)).Value;
            var isSchema = value.ValueKind is JsonValueKind.Object or JsonValueKind.True or JsonValueKind.False;
            return isSchema ? Read(value, baseUri) : null;
        }
    }

    /// <summary>Returns the part that holds a schema's plain keywords, or null if it has none.</summary>
    /// <param name="hasOnlyType">Whether they restrict only the type, so that the part is a shared shape.</param>
    private JsonShape? ReadPlainPart(
        JsonElement json,
        IEnumerable<JsonProperty> members,
        Uri baseUri,
        out bool hasOnlyType
    )
    {
        var plain = new JsonShape();
        var keywordCount = 0;
        foreach (var member in members)
        {
            if (TryReadPlainKeyword(plain, member.Name, member.Value, json, baseUri))
                keywordCount++;
        }

        hasOnlyType = keywordCount == 1 && plain.Types != JsonTypes.All;
        if (keywordCount == 0)
            return null;
        return hasOnlyType ? JsonShape.OfTypes(plain.Types) : plain;
    }

    /// <summary>
    /// Stores a plain keyword in the shape. Returns false for any other, such as a combinator or an annotation.
    /// </summary>
    private bool TryReadPlainKeyword(JsonShape shape, string name, JsonElement value, JsonElement json, Uri baseUri)
    {
        switch (name)
        {
            case "type":
                shape.Types = _keywordValues.ReadTypes(name, value);
                break;
            case "enum" or "const":
                RestrictValues(shape, name == "const" ? [value] : _keywordValues.RequireArray(name, value));
                break;
            case "pattern":
                shape.Pattern = PatternOf(
                    _keywordValues.Require(name, value, JsonValueKind.String).GetString()!,
                    value
                );
                break;
            // Draft 3's boolean form is ignored.
            case "required" when !IsBoolean(value):
                shape.Required.UnionWith(_keywordValues.RequireStrings(name, value));
                break;
            case "properties":
                foreach (var member in _keywordValues.Require(name, value, JsonValueKind.Object).EnumerateObject())
                    shape.Properties[member.Name] = Read(member.Value, baseUri);
                break;
            case "patternProperties":
                foreach (var member in _keywordValues.Require(name, value, JsonValueKind.Object).EnumerateObject())
                    shape.PatternProperties.Add((PatternOf(member.Name, member.Value), Read(member.Value, baseUri)));
                break;
            case "dependencies" or "dependentRequired" or "dependentSchemas":
                foreach (var member in _keywordValues.Require(name, value, JsonValueKind.Object).EnumerateObject())
                    AddDependency(shape, member, baseUri);
                break;
            case "additionalProperties":
                shape.AdditionalProperties = Read(value, baseUri);
                break;
            case "propertyNames":
                shape.PropertyNames = Read(value, baseUri);
                break;
            // The schemas of an array's first items, by position. Drafts before 2020-12 write them as an `items` array,
            // and the schema of the remaining items as `additionalItems`.
            case "prefixItems":
            case "items" when value.ValueKind == JsonValueKind.Array:
                shape.PrefixItems.AddRange(
                    _keywordValues.RequireArray(name, value).Select(item => Read(item, baseUri))
                );
                break;
            case "items":
            case "additionalItems" when HasItemsArray(json):
                shape.Items = Read(value, baseUri);
                break;
            case "contains":
                shape.Contains = Read(value, baseUri);
                break;
            case "uniqueItems":
                shape.HasUniqueItems = value.ValueKind == JsonValueKind.True;
                break;
            case "exclusiveMinimum" or "exclusiveMaximum" when IsBoolean(value):
                // Draft 4 writes `minimum: 5, exclusiveMinimum: true` where later drafts write `exclusiveMinimum: 5`.
                var inclusiveName = name == "exclusiveMinimum" ? "minimum" : "maximum";
                if (value.GetBoolean() && json.TryGetProperty(inclusiveName, out var limit))
                    shape.Bounds[name] = _keywordValues.ReadBound(name, limit);
                break;
            case var _ when _boundKeywords.Contains(name):
                shape.Bounds[name] = _keywordValues.ReadBound(name, value);
                break;
            default:
                return false;
        }

        return true;
    }

    private static bool HasItemsArray(JsonElement json) =>
        json.TryGetProperty("items", out var items) && items.ValueKind == JsonValueKind.Array;

    private static bool IsBoolean(JsonElement value) => value.ValueKind is JsonValueKind.True or JsonValueKind.False;

    private static void RestrictValues(JsonShape shape, List<JsonElement> values)
    {
        // With both `enum` and `const`, only the values that both allow remain.
        shape.AllowedValues = values
            .GroupBy(JsonShape.EqualityKeyOf)
            .Where(equal => shape.AllowedValues?.ContainsKey(equal.Key) != false)
            .ToDictionary(equal => equal.Key, equal => equal.First());
    }

    private void ReadCombinator(JsonShape shape, string name, JsonElement value, JsonElement json, Uri baseUri)
    {
        switch (name)
        {
            case "$ref" or "$dynamicRef" or "$recursiveRef":
                var reference = _keywordValues.Require(name, value, JsonValueKind.String);
                _unresolvedRefs.Enqueue(new UnresolvedRef(shape, reference, Base: baseUri, Fallback: baseUri));
                break;
            case "allOf":
                shape.Parts!.AddRange(_keywordValues.RequireArray(name, value).Select(item => Read(item, baseUri)));
                break;
            case "anyOf" or "oneOf":
                shape.Parts!.Add(
                    new JsonShape
                    {
                        Branches = _keywordValues.RequireArray(name, value).ConvertAll(item => Read(item, baseUri)),
                        IsOneOf = name == "oneOf",
                    }
                );
                break;
            case "not":
                shape.Parts!.Add(new JsonShape { Not = Read(value, baseUri) });
                break;
            case "if":
                shape.Parts!.Add(
                    new JsonShape { Condition = (Read(value, baseUri), Optional("then"), Optional("else")) }
                );
                break;
            case "definitions" or "$defs":
                // Definitions restrict nothing. They are read to validate them and to register their IDs and anchors.
                foreach (var member in _keywordValues.Require(name, value, JsonValueKind.Object).EnumerateObject())
                    Read(member.Value, baseUri);
                break;
        }

        JsonShape Optional(string keyword) =>
            json.TryGetProperty(keyword, out var found) ? Read(found, baseUri) : JsonShape.Any;
    }

    /// <summary>
    /// Adds what an object must satisfy if it has a certain property: either a schema or a list of required properties.
    /// </summary>
    private void AddDependency(JsonShape shape, JsonProperty member, Uri baseUri)
    {
        JsonShape dependency;
        if (member.Value.ValueKind == JsonValueKind.Array)
        {
            dependency = new JsonShape();
            dependency.Required.UnionWith(_keywordValues.RequireStrings(member.Name, member.Value));
        }
        else
        {
            dependency = Read(member.Value, baseUri);
        }

        // Several keywords can name the same property, and then all their dependencies apply.
        if (shape.Dependencies.TryGetValue(member.Name, out var earlier))
            dependency = new JsonShape { Parts = [earlier, dependency] };

        shape.Dependencies[member.Name] = dependency;
    }

    /// <summary>Records the `$id` and the anchors of a schema, and returns the base for the `$ref`s in it.</summary>
    private Uri RegisterIdAndAnchors(JsonElement json, Uri outerBaseUri)
    {
        var baseUri = BaseOf(json, outerBaseUri);
        if (baseUri != outerBaseUri)
            _schemasByUri.TryAdd(baseUri.AbsoluteUri, json);
        if (StringMember(json, "$dynamicAnchor") is { } dynamic)
            DynamicAnchors.Add(dynamic);
        if (json.TryGetProperty("$recursiveAnchor", out var recursive) && recursive.ValueKind == JsonValueKind.True)
            DynamicAnchors.Add("");
        var idFragment = IdOf(json)?.Split('#').ElementAtOrDefault(1);
        string?[] anchors = [StringMember(json, "$anchor"), StringMember(json, "$dynamicAnchor"), idFragment];
        foreach (var anchor in anchors)
        {
            if (anchor is { Length: > 0 })
                _schemasByUri.TryAdd($"{baseUri.AbsoluteUri}#{anchor}", json);
        }

        return baseUri;
    }

    /// <summary>
    /// Adds the target of each queued `$ref` to its shape's parts, and then rejects chains of `$ref`s that are cyclic
    /// or too long.
    /// </summary>
    private void ResolveAll()
    {
        if (_unresolvedRefs.Count == 0)
            return;
        while (_unresolvedRefs.TryDequeue(out var next))
        {
            var target = RequireTarget(next);
            next.Shape.Parts!.Add(target);
            _refsToCheck[next.Shape] = next.Ref;
        }

        var chainLengths = new Dictionary<JsonShape, int>();
        foreach (var (shape, json) in _refsToCheck)
            CheckRefChain(shape, json, chainLengths, depth: 0);
        _refsToCheck.Clear();
    }

    private JsonShape RequireTarget(UnresolvedRef unresolved)
    {
        var reference = unresolved.Ref.GetString()!;
        return Resolve(reference, unresolved.Base)
            ?? Resolve(reference, unresolved.Fallback)
            ?? throw source.Error(
                unresolved.Ref,
                $"cannot resolve $ref '{SchemaException.Excerpt(reference)}' in the schema or its references. Nothing is fetched from a URL or a file"
            );
    }

    /// <summary>
    /// Returns the length of the longest chain of subschemas that apply to the same value. Throws if it is too long or
    /// cyclic, since no value could be checked against it.
    /// </summary>
    private int CheckRefChain(JsonShape shape, JsonElement json, Dictionary<JsonShape, int> chainLengths, int depth)
    {
        const int visiting = -1;
        var isKnown = chainLengths.TryGetValue(shape, out var chainLength);
        if (isKnown && chainLength == visiting)
            throw source.Error(json, "the $ref is cyclic");
        if (depth + chainLength > SchemaLimits.JsonDepthMax)
            throw source.Error(json, $"the chain of $refs is too deep (more than {SchemaLimits.JsonDepthMax} levels)");
        if (isKnown)
            return chainLength;

        chainLengths[shape] = visiting;
        foreach (var part in shape.ShapesOfSameValue)
            chainLength = Math.Max(chainLength, 1 + CheckRefChain(part, json, chainLengths, depth + 1));
        if (shape.WithoutIgnoredKeywords is { } variant)
            chainLength = Math.Max(chainLength, CheckRefChain(variant, json, chainLengths, depth));
        chainLengths[shape] = chainLength;
        return chainLength;
    }

    /// <summary>
    /// Finds the target of a `$ref` in this document, or else in a referenced schema. Returns null if there is none.
    /// </summary>
    private JsonShape? Resolve(string reference, Uri baseUri)
    {
        var parts = reference.Split('#', 2);
        var name = parts[0];
        var fragment = Uri.UnescapeDataString(parts.ElementAtOrDefault(1) ?? "");
        var document = name.Length == 0 ? baseUri : Combine(baseUri, name);
        if (document is not null && _schemasByUri.ContainsKey(document.AbsoluteUri))
            return Find(document, fragment);
        var other = FindReferencedSchema(name, document);
        if (other is null)
        {
            // A `$ref` to a standard meta-schema is allowed. Its content is not available, so the shape keeps only its
            // URL.
            var isMetaSchema = document?.Host == "json-schema.org";
            return isMetaSchema ? new JsonShape { MetaSchema = $"{document}#{fragment}" } : null;
        }

        var found = other.Find(other._rootBase, fragment);
        // Find may have parsed a new subschema, which can have `$ref`s of its own.
        other.ResolveAll();
        return found;
    }

    private JsonSchemaParser? FindReferencedSchema(string name, Uri? document)
    {
        bool IsDocument(KeyValuePair<string, JsonSchemaParser> entry) =>
            document is not null && (Combine(_rootBase, entry.Key) == document || entry.Value._rootBase == document);
        return references.GetValueOrDefault(name) ?? references.FirstOrDefault(IsDocument).Value;
    }

    /// <summary>
    /// Finds the subschema that a URI fragment names, which is a JSON Pointer (RFC 6901) or an anchor.
    /// </summary>
    private JsonShape? Find(Uri document, string fragment)
    {
        var isPointer = fragment is "" or ['/', ..];
        if (!isPointer)
        {
            var anchorUri = $"{document.AbsoluteUri}#{fragment}";
            return _schemasByUri.TryGetValue(anchorUri, out var anchored) ? Read(anchored, document) : null;
        }

        if (!_schemasByUri.TryGetValue(document.AbsoluteUri, out var json))
            return null;
        foreach (var step in fragment.Split('/').Skip(1))
        {
            // A JSON Pointer escapes `/` as `~1`, and `~` as `~0`.
            var unescaped = step.Replace("~1", "/", StringComparison.Ordinal)
                .Replace("~0", "~", StringComparison.Ordinal);
            if (!MembersOf(json).TryGetValue(unescaped, out json))
                return null;
        }

        return Read(json, document);
    }

    /// <summary>
    /// The members of an object or array by name or index. They are cached, because JsonElement searches linearly.
    /// </summary>
    private Dictionary<string, JsonElement> MembersOf(JsonElement json)
    {
        if (_membersByOffset.TryGetValue(source.OffsetOf(json), out var members))
            return members;
        members = [];
        _membersByOffset[source.OffsetOf(json)] = members;
        if (json.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in json.EnumerateObject())
                members[member.Name] = member.Value;
        }
        else if (json.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in json.EnumerateArray())
                members[members.Count.ToString(CultureInfo.InvariantCulture)] = item;
        }

        return members;
    }

    private JsonPattern PatternOf(string text, JsonElement json)
    {
        if (_patterns.TryGetValue(text, out var known))
            return known.Pattern;

        var pattern = new JsonPattern(text);
        _patterns[text] = (pattern, json);
        return pattern;
    }

    private static Uri BaseOf(JsonElement json, Uri outerBaseUri)
    {
        var idWithoutFragment = IdOf(json)?.Split('#')[0];
        if (string.IsNullOrEmpty(idWithoutFragment))
            return outerBaseUri;
        return Combine(outerBaseUri, idWithoutFragment) ?? outerBaseUri;
    }

    private static string? IdOf(JsonElement json) => StringMember(json, "$id") ?? StringMember(json, "id");

    public static string? StringMember(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object
        && json.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.String
            ? value.GetString()
            : null;

    private static Uri? Combine(Uri outerBaseUri, string relative) =>
        Uri.TryCreate(outerBaseUri, relative, out var combined) ? combined : null;

    /// <summary>A shape's `$ref`, which is resolved against its base URI, or else against its fallback.</summary>
    private readonly record struct UnresolvedRef(JsonShape Shape, JsonElement Ref, Uri Base, Uri Fallback);
}
