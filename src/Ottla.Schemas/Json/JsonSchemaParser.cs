using System.Globalization;
using System.Text.Json;
using Ottla.Schemas.Text;

namespace Ottla.Schemas.Json;

/// <summary>Builds the shapes of one JSON Schema document, validates its keywords and resolves its `$ref`s.</summary>
/// <remarks>A `$ref` leads into this document or into one of its references. Nothing is fetched from the network or the disk.</remarks>
/// <param name="source">The document.</param>
/// <param name="references">By the name that a `$ref` uses.</param>
internal sealed class JsonSchemaParser(JsonSource source, IReadOnlyDictionary<string, JsonSchemaParser> references)
{
    private static readonly Uri _defaultBase = new("schema://local/");
    private static readonly string[] _types = ["null", "boolean", "integer", "number", "string", "array", "object"];

    private static readonly string[] _bounds =
    [
        "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength", "maxLength", "minItems", "maxItems",
        "minContains", "maxContains", "minProperties", "maxProperties",
    ];

    private readonly Dictionary<int, JsonShape> _shapes = [];
    private readonly Dictionary<string, JsonElement> _identified = [];
    private readonly Dictionary<int, Dictionary<string, JsonElement>> _members = [];
    private readonly Queue<(JsonShape Shape, JsonElement Ref, Uri Base)> _unresolved = [];
    private readonly Dictionary<JsonShape, JsonElement> _refs = [];
    private Uri _rootBase = _defaultBase;

    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public JsonShape Parse()
    {
        _rootBase = BaseOf(source.Root, _defaultBase);
        _identified[_rootBase.AbsoluteUri] = source.Root;
        var root = Read(source.Root, _defaultBase);
        ResolveAll();
        return root;
    }

    private JsonShape Read(JsonElement json, Uri outer)
    {
        if (json.ValueKind == JsonValueKind.True) return JsonShape.Any;
        if (json.ValueKind == JsonValueKind.False) return new() { Branches = [] };
        if (json.ValueKind != JsonValueKind.Object) throw source.Error(json, "a schema must be an object or a boolean");
        if (_shapes.TryGetValue(source.OffsetOf(json), out var known)) return known;

        var (shape, plain) = (_shapes[source.OffsetOf(json)] = new() { Parts = [] }, new JsonShape());
        var here = Identify(json, outer);
        var hasKeywords = false;
        foreach (var member in json.EnumerateObject()) hasKeywords |= ReadKeyword(plain, member.Name, member.Value, json, here);
        if (hasKeywords) shape.Parts!.Add(plain);
        foreach (var member in json.EnumerateObject()) ReadCombinator(shape, member.Name, member.Value, json, here);
        return shape;
    }

    /// <summary>Returns whether the keyword constrains a value by itself.</summary>
    private bool ReadKeyword(JsonShape shape, string name, JsonElement value, JsonElement json, Uri here)
    {
        switch (name)
        {
            case "type":
                shape.Types = [.. (value.ValueKind == JsonValueKind.Array ? Items(name, value) : [value]).Select(TypeName)];
                break;
            case "enum" or "const":
                shape.Values = name == "const" ? [value] : Items(name, value);
                break;
            case "pattern":
                shape.Pattern = Require(name, value, JsonValueKind.String).GetString();
                break;
            case "required" when value.ValueKind is not (JsonValueKind.True or JsonValueKind.False):
                shape.Required.UnionWith(Names(name, value));
                break;
            case "properties" or "patternProperties":
                foreach (var member in Require(name, value, JsonValueKind.Object).EnumerateObject())
                    (name == "properties" ? shape.Properties : shape.PatternProperties)[member.Name] = Read(member.Value, here);
                break;
            case "dependencies" or "dependentRequired" or "dependentSchemas":
                foreach (var member in Require(name, value, JsonValueKind.Object).EnumerateObject()) AddDependency(shape, member, here);
                break;
            case "additionalProperties":
            case "unevaluatedProperties" when !IsCombined(json) && !json.TryGetProperty("additionalProperties", out _):
                shape.AdditionalProperties = Read(value, here);
                break;
            case "propertyNames":
                shape.PropertyNames = Read(value, here);
                break;
            case "prefixItems":
            case "items" when value.ValueKind == JsonValueKind.Array:
                shape.PrefixItems.AddRange(Items(name, value).Select(item => Read(item, here)));
                break;
            case "items":
            case "additionalItems" when json.TryGetProperty("items", out var items) && items.ValueKind == JsonValueKind.Array:
            case "unevaluatedItems" when !IsCombined(json) && !json.TryGetProperty("items", out _):
                shape.Items = Read(value, here);
                break;
            case "contains":
                shape.Contains = Read(value, here);
                break;
            case "uniqueItems":
                shape.HasUniqueItems = value.ValueKind == JsonValueKind.True;
                break;
            case "exclusiveMinimum" or "exclusiveMaximum" when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                // In draft 4 it is a flag for the inclusive keyword.
                if (value.GetBoolean() && json.TryGetProperty(name["exclusive".Length..].ToLowerInvariant(), out var limit)) shape.Bounds[name] = Bound(name, limit);
                break;
            case var _ when _bounds.Contains(name):
                shape.Bounds[name] = Bound(name, value);
                break;
            default:
                return false;
        }

        return true;
    }

    private void ReadCombinator(JsonShape shape, string name, JsonElement value, JsonElement json, Uri here)
    {
        switch (name)
        {
            case "default":
                shape.HasDefault = true;
                break;
            case "$ref" or "$dynamicRef" or "$recursiveRef":
                _unresolved.Enqueue((shape, Require(name, value, JsonValueKind.String), here));
                break;
            case "allOf":
                shape.Parts!.AddRange(Items(name, value).Select(item => Read(item, here)));
                break;
            case "anyOf" or "oneOf":
                shape.Parts!.Add(new() { Branches = Items(name, value).ConvertAll(item => Read(item, here)), IsOneOf = name == "oneOf" });
                break;
            case "not":
                shape.Parts!.Add(new() { Not = Read(value, here) });
                break;
            case "if":
                shape.Parts!.Add(new() { Condition = (Read(value, here), Optional("then"), Optional("else")) });
                break;
            case "definitions" or "$defs":
                foreach (var member in Require(name, value, JsonValueKind.Object).EnumerateObject()) Read(member.Value, here);
                break;
        }

        JsonShape Optional(string keyword) => json.TryGetProperty(keyword, out var found) ? Read(found, here) : JsonShape.Any;
    }

    private void AddDependency(JsonShape shape, JsonProperty member, Uri here)
    {
        var needed = member.Value.ValueKind == JsonValueKind.Array ? new JsonShape() : Read(member.Value, here);
        if (member.Value.ValueKind == JsonValueKind.Array) needed.Required.UnionWith(Names(member.Name, member.Value));
        shape.Dependencies[member.Name] = shape.Dependencies.TryGetValue(member.Name, out var other) ? new() { Parts = [other, needed] } : needed;
    }

    /// <summary>Records the `$id` and the anchors of a schema, and returns the base for the `$ref`s in it.</summary>
    private Uri Identify(JsonElement json, Uri outer)
    {
        var here = BaseOf(json, outer);
        if (here != outer) _identified.TryAdd(here.AbsoluteUri, json);
        foreach (var anchor in (string?[])[Text(json, "$anchor"), Text(json, "$dynamicAnchor"), IdOf(json)?.Split('#').ElementAtOrDefault(1)])
        {
            if (anchor is { Length: > 0 }) _identified.TryAdd($"{here.AbsoluteUri}#{anchor}", json);
        }

        return here;
    }

    private void ResolveAll()
    {
        if (_unresolved.Count == 0) return;
        while (_unresolved.TryDequeue(out var next))
        {
            var target = Resolve(next.Ref.GetString()!, next.Base) ?? throw source.Error(next.Ref,
                $"cannot resolve $ref '{SchemaException.Excerpt(next.Ref.GetString()!)}' in the schema or its references. Nothing is fetched from a URL or a file");
            next.Shape.Parts!.Add(target);
            _refs[next.Shape] = next.Ref;
        }

        var heights = new Dictionary<JsonShape, int>();
        foreach (var (shape, json) in _refs) HeightOf(shape, json, heights, 0);
        _refs.Clear();
    }

    /// <summary>Refuses `$ref`s that lead back to themselves for the same value, since no value could be checked against them.</summary>
    private int HeightOf(JsonShape shape, JsonElement json, Dictionary<JsonShape, int> heights, int depth)
    {
        const int visiting = -1;
        if (heights.TryGetValue(shape, out var height) && height == visiting) throw source.Error(json, "the $ref is cyclic");
        if (depth + height > SchemaLimits.JsonDepthMax) throw source.Error(json, $"the chain of $refs is too deep (more than {SchemaLimits.JsonDepthMax} levels)");
        if (!heights.TryAdd(shape, visiting)) return height;
        foreach (var part in shape.InPlace) height = Math.Max(height, 1 + HeightOf(part, json, heights, depth + 1));
        return heights[shape] = height;
    }

    private JsonShape? Resolve(string reference, Uri here)
    {
        var parts = reference.Split('#', 2);
        var (name, fragment) = (parts[0], Uri.UnescapeDataString(parts.ElementAtOrDefault(1) ?? ""));
        var document = name.Length == 0 ? here : Combine(here, name);
        if (document is not null && _identified.ContainsKey(document.AbsoluteUri)) return Find(document, fragment);
        var other = references.GetValueOrDefault(name) ?? references.FirstOrDefault(entry =>
            document is not null && (Combine(_rootBase, entry.Key) == document || entry.Value._rootBase == document)).Value;
        if (other is null) return document?.Host == "json-schema.org" ? JsonShape.Any : null;
        var found = other.Find(other._rootBase, fragment);
        other.ResolveAll();
        return found;
    }

    private JsonShape? Find(Uri document, string fragment)
    {
        var isPointer = fragment is "" or ['/', ..];
        if (!_identified.TryGetValue(isPointer ? document.AbsoluteUri : $"{document.AbsoluteUri}#{fragment}", out var json)) return null;
        foreach (var step in isPointer ? fragment.Split('/').Skip(1) : [])
        {
            if (!MembersOf(json).TryGetValue(step.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal), out json)) return null;
        }

        return Read(json, document);
    }

    /// <summary>An index, because JsonElement searches its members one by one.</summary>
    private Dictionary<string, JsonElement> MembersOf(JsonElement json)
    {
        if (_members.TryGetValue(source.OffsetOf(json), out var members)) return members;
        _members[source.OffsetOf(json)] = members = [];
        if (json.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in json.EnumerateObject()) members[member.Name] = member.Value;
        }
        else if (json.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in json.EnumerateArray()) members[members.Count.ToString(CultureInfo.InvariantCulture)] = item;
        }

        return members;
    }

    private string TypeName(JsonElement value) => value.ValueKind == JsonValueKind.String && _types.Contains(value.GetString()) ? value.GetString()!
        : throw source.Error(value, $"the type must be one of {string.Join(", ", _types)}");

    private double Bound(string name, JsonElement value)
    {
        var number = JsonShape.NumberOf(Require(name, value, JsonValueKind.Number));
        if (name == "multipleOf" && number <= 0) throw source.Error(value, "'multipleOf' must be positive");
        var isCount = name != "multipleOf" && !name.EndsWith("imum", StringComparison.Ordinal);
        return !isCount || (number >= 0 && double.IsInteger(number)) ? number : throw source.Error(value, $"'{name}' must be a non-negative integer");
    }

    private IEnumerable<string> Names(string name, JsonElement value) => Items(name, value).Select(item => Require(name, item, JsonValueKind.String).GetString()!);

    private List<JsonElement> Items(string name, JsonElement value) => [.. Require(name, value, JsonValueKind.Array).EnumerateArray()];

    private JsonElement Require(string name, JsonElement value, JsonValueKind kind) =>
        value.ValueKind == kind ? value : throw source.Error(value, $"expected a JSON {$"{kind}".ToLowerInvariant()} for '{SchemaException.Excerpt(name)}'");

    /// <summary>What `unevaluatedProperties` and `unevaluatedItems` apply to then depends on the value, and they are ignored.</summary>
    private static bool IsCombined(JsonElement json) =>
        json.EnumerateObject().Any(member => member.Name is "$ref" or "allOf" or "anyOf" or "oneOf" or "if" or "dependentSchemas" or "contains");

    private static Uri BaseOf(JsonElement json, Uri outer) => IdOf(json)?.Split('#')[0] is { Length: > 0 } id ? Combine(outer, id) ?? outer : outer;

    private static string? IdOf(JsonElement json) => Text(json, "$id") ?? Text(json, "id");

    private static string? Text(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static Uri? Combine(Uri outer, string relative) => Uri.TryCreate(outer, relative, out var combined) ? combined : null;
}
