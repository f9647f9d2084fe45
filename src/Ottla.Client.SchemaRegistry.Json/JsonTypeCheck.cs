using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Compares a type with a JSON schema, because System.Text.Json silently ignores the properties that do not match.
/// </summary>
/// <remarks>
/// It walks two schemas side by side: the type's own, which is derived from it, and the registered one. When reading,
/// the type may have fewer or more properties than the schema, as after schema evolution. Anything that cannot be
/// compared is accepted.
/// </remarks>
internal sealed class JsonTypeCheck
{
    /// <summary>
    /// A custom keyword that this class adds to each object in the derived schema. Its value is an index into
    /// <see cref="_types"/>, which leads back to the .NET type.
    /// </summary>
    private const string TypeKeyword = "x-type";

    private const string NamingAdvice =
        "System.Text.Json ignores Newtonsoft's attributes, fields and private setters by default. "
        + "Use [JsonPropertyName], [JsonInclude] or a naming policy";

    private readonly List<JsonTypeInfo> _types = [];

    /// <summary>The pairs that were already queued, so that the walk ends on a recursive schema.</summary>
    private readonly HashSet<(JsonNode, JsonNode)> _seen = [];
    private readonly Queue<(JsonNode Derived, JsonNode Registered, string Path)> _pending = new();
    private readonly bool _isWriting;
    private bool _needsValueCheck;

    private JsonTypeCheck(bool isWriting) => _isWriting = isWriting;

    /// <summary>Throws unless the type can read or write values of the schema.</summary>
    /// <returns>
    /// Whether only some values of the type fit, so that a writer needs a <see cref="JsonValueCheck"/>.
    /// </returns>
    /// <exception cref="FormatException">Reading would lose values, or writing would violate the schema.</exception>
    public static bool EnsureCompatible(JsonTypeInfo type, string schema, bool isWriting)
    {
        var check = new JsonTypeCheck(isWriting);
        if (check.FindProblem(type, schema) is not { } problem)
            return check._needsValueCheck;
        throw new FormatException($"{type.Type.Name} does not match the JSON schema {problem}.");
    }

    /// <summary>Whether two lists of allowed values exclude each other. An empty list allows everything.</summary>
    private static bool AreDisjoint(List<string> left, List<string> right) =>
        left.Count > 0 && right.Count > 0 && !left.Intersect(right).Any();

    private static bool IsSkippedOnRead(JsonTypeInfo type, string name) =>
        type.Properties.Any(property => property.Name == name && JsonMembers.IsFilledOnlyByNewtonsoft(property, type));

    /// <summary>Whether the serializer leaves the property out for some values, such as null.</summary>
    private static bool MayOmit(JsonTypeInfo type, string name) =>
        type.Options.DefaultIgnoreCondition != JsonIgnoreCondition.Never
        || type.Properties.Any(property => property.Name == name && property.ShouldSerialize is not null);

    /// <summary>
    /// Returns why the type would write a value that this node of the schema forbids, or null. If that depends on the
    /// value, it requires a check of each value instead.
    /// </summary>
    private string? FindWriteProblem(JsonTypeInfo? type, JsonShape derived, JsonShape registered)
    {
        // Every integer is also a number.
        var allowedTypes = registered.Types.Contains("number") ? [.. registered.Types, "integer"] : registered.Types;
        if (derived.Types.Contains("number") && registered.ForbidsFractions)
            _needsValueCheck = true;
        else if (AreDisjoint(derived.Types, allowedTypes))
            return $"the type writes {derived.Types[0]}, but the schema requires {allowedTypes[0]}. Change the type or add a [JsonConverter]";

        if (AreDisjoint(derived.EnumValues, registered.EnumValues))
            return $"the schema does not allow the value \"{derived.EnumValues[0]}\". Use [JsonStringEnumMemberName]";
        return FindForbiddenProperty(type, derived, registered);
    }

    private string? FindForbiddenProperty(JsonTypeInfo? type, JsonShape derived, JsonShape registered)
    {
        // A forbidden property is acceptable if the serializer may omit it. Each value is then checked when it is
        // written.
        List<string> forbidden = registered.ForbidsAdditionalProperties
            ? [.. derived.Properties.Keys.Except(registered.Properties.Keys)]
            : [];
        _needsValueCheck |= forbidden.Count > 0;
        var alwaysWrittenForbidden = forbidden.Find(name => type is null || !MayOmit(type, name));
        return alwaysWrittenForbidden is null
            ? null
            : $"the schema forbids the property \"{alwaysWrittenForbidden}\". Use [JsonIgnore], or register a new version";
    }

    private string? FindProblem(JsonTypeInfo type, string schema)
    {
        try
        {
            var derived = type.GetJsonSchemaAsNode(new() { TransformSchemaNode = TagWithTypeIndex });
            Enqueue(derived, registered: JsonNode.Parse(schema), path: "$");
            while (_pending.TryDequeue(out var next))
            {
                if (Compare(new JsonShape(next.Derived), new JsonShape(next.Registered), next.Path) is { } problem)
                    return $"at {next.Path}: {problem}";
            }
        }
        catch (Exception failed)
            when (failed is NotSupportedException or InvalidOperationException or ArgumentException or JsonException)
        {
            // System.Text.Json derives no schema for some options, and rejects some schemas that a registry accepts.
            // The two cannot be compared then, so the type is accepted.
        }

        return null;
    }

    private JsonNode TagWithTypeIndex(JsonSchemaExporterContext context, JsonNode node)
    {
        if (node is not JsonObject schema || context.TypeInfo.Kind != JsonTypeInfoKind.Object)
            return node;
        schema[TypeKeyword] = _types.Count;
        _types.Add(context.TypeInfo);
        return node;
    }

    private void Enqueue(JsonNode? derived, JsonNode? registered, string path)
    {
        if (derived is JsonObject && registered is JsonObject && _seen.Add((derived, registered)))
            _pending.Enqueue((derived, registered, path));
    }

    /// <summary>Compares one pair of nodes and queues their children. Returns the problem, or null.</summary>
    private string? Compare(JsonShape derived, JsonShape registered, string path)
    {
        // A schema with alternatives or unresolved references cannot be compared.
        if (derived.IsIncomplete)
            return null;
        Enqueue(derived.Keyword("items"), registered.Keyword("items"), $"{path}[*]");
        Enqueue(derived.Keyword("additionalProperties"), registered.Keyword("additionalProperties"), $"{path}.*");
        var type = derived.Keyword(TypeKeyword) is { } index ? _types[(int)index] : null;
        var problem = type is null ? null : CompareProperties(type, derived, registered, path);
        if (problem is not null)
            return problem;

        return _isWriting ? FindWriteProblem(type, derived, registered) : null;
    }

    /// <summary>
    /// Compares the properties of an object type with those of the schema, and queues the common ones. Returns the
    /// problem, or null.
    /// </summary>
    private string? CompareProperties(JsonTypeInfo type, JsonShape derived, JsonShape registered, string path)
    {
        // The option PropertyNameCaseInsensitive applies only to reading.
        var ignoresCase = !_isWriting && type.Options.PropertyNameCaseInsensitive;
        var comparer = ignoresCase ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        var onlyInType = derived.Properties.Keys.Except(registered.Properties.Keys, comparer).ToList();
        var inBoth = derived.Properties.Keys.Except(onlyInType).ToHashSet(comparer);
        foreach (var (name, schema) in registered.Properties)
        {
            if (inBoth.TryGetValue(name, out var derivedName))
            {
                Enqueue(derived.Properties[derivedName], schema, $"{path}.{name}");
                if (!_isWriting && IsSkippedOnRead(type, derivedName))
                    return $"the property \"{name}\" would not be read. Give it a public setter";
                continue;
            }

            // The type may lack a property. That is an error only if one of its members was evidently meant for it.
            var member = onlyInType.Find(other => JsonMembers.AreSimilar(other, name))
                ?? JsonMembers.FindIntendedMember(name, type, property => inBoth.Contains(property.Name));
            if (member is not null)
                return $"the property \"{name}\" is not mapped to {type.Type.Name}.{member}. {NamingAdvice}";
        }

        // Extension data can hold any property, so none counts as missing.
        if (type.Properties.Any(property => property.IsExtensionData))
            return null;
        if (_isWriting && registered.Required.Except(derived.Properties.Keys).FirstOrDefault() is { } missing)
            return $"the type lacks the required property \"{missing}\"";
        // A type that shares no property with the schema is probably the wrong type, or uses other names.
        var areUnrelated =
            inBoth.Count == 0 && onlyInType.Count > 0 && registered.Properties.Count > 0 && !registered.IsIncomplete;
        var isRoot = path == "$";
        return areUnrelated && isRoot ? $"they have no property in common. {NamingAdvice}" : null;
    }
}
