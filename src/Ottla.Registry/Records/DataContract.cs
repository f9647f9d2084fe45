using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas.Text;

namespace Ottla.Registry.Records;

/// <summary>
/// A data contract of Confluent's Schema Registry: the metadata and the rule set that a schema version can have besides
/// its schema. An instance belongs to one request, and its methods return changed copies.
/// </summary>
/// <remarks>
/// If the metadata or the rule set is null, a new version inherits it from the previous version. An empty object
/// inherits nothing. Stored contracts may have been written by another registry, so their JSON can have any shape.
/// </remarks>
internal sealed record DataContract(JsonObject? Metadata, JsonObject? RuleSet)
{
    private const string VersionPropertyName = "confluent:version";

    public static IReadOnlyList<string> RuleListNames { get; } = ["migrationRules", "domainRules", "encodingRules"];

    public bool IsAbsent => Metadata is null && RuleSet is null;

    /// <summary>
    /// The value of the metadata property `confluent:version`, or null. Metadata is part of what a schema ID
    /// identifies, so the same schema gets a different ID for each value of this property.
    /// </summary>
    public string? VersionProperty => MetadataProperty(VersionPropertyName);

    /// <summary>The field names that the schema must not use.</summary>
    public string[] ReservedFields =>
        MetadataProperty("confluent:reserved")
            ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        ?? [];

    public static DataContract Of(SchemaContent content) => Of(Parse(content.Metadata), Parse(content.RuleSet));

    public static DataContract Of(JsonElement? metadata, JsonElement? ruleSet) =>
        new(Normalize(metadata ?? default) as JsonObject, Normalize(ruleSet ?? default) as JsonObject);

    public string? MetadataProperty(string name) => (Metadata?["properties"] as JsonObject)?[name]?.ToString();

    public bool HasRuleOfType(string type) => RulesOf(RuleSet).Any(rule => rule["type"]?.ToString() == type);

    public SchemaContent ApplyTo(SchemaContent content) =>
        content with
        {
            Metadata = BytesOf(Metadata),
            RuleSet = BytesOf(RuleSet),
        };

    public DataContract WithMissingPartsFrom(DataContract previous) =>
        new(Metadata ?? previous.Metadata, RuleSet ?? previous.RuleSet);

    /// <summary>Properties, tags and rules of the other contract replace those with the same name.</summary>
    public DataContract OverriddenBy(DataContract other) =>
        new(Merge(Metadata, other.Metadata), Merge(RuleSet, other.RuleSet));

    public DataContract WithVersionProperty(int versionNumber)
    {
        var metadata = new JsonObject
        {
            ["properties"] = new JsonObject { [VersionPropertyName] = $"{versionNumber}" },
        };
        return OverriddenBy(new DataContract(metadata, RuleSet: null));
    }

    public DataContract WithoutVersionProperty()
    {
        // The result is used for comparisons, not for inheritance. Null metadata becomes an empty object, so that it
        // compares equal to metadata that held only this property.
        var metadata = Metadata?.DeepClone().AsObject() ?? [];
        if (metadata["properties"] is JsonObject properties)
        {
            var wasRemoved = properties.Remove(VersionPropertyName);
            if (wasRemoved && properties.Count == 0)
                metadata.Remove("properties");
        }

        return this with
        {
            Metadata = metadata,
        };
    }

    public bool IsSameAs(DataContract other) =>
        JsonNode.DeepEquals(Metadata, other.Metadata)
        && JsonNode.DeepEquals(WithDefaults(RuleSet), WithDefaults(other.RuleSet));

    /// <summary>
    /// Whether a stored schema has this contract. The `confluent:version` property may be missing from one of the two
    /// contracts.
    /// </summary>
    public bool MatchesStored(SchemaVersion stored)
    {
        var storedContract = Of(stored.Content);
        var bothOrNeitherHaveProperty = (VersionProperty is null) == (storedContract.VersionProperty is null);
        if (bothOrNeitherHaveProperty)
            return IsSameAs(storedContract);

        // If only this contract has the property, the property must equal the stored schema's version number.
        var numberMatches = VersionProperty is null || VersionProperty == $"{stored.Version}";
        return numberMatches && WithoutVersionProperty().IsSameAs(storedContract.WithoutVersionProperty());
    }

    private static IEnumerable<JsonObject> RulesOf(JsonObject? ruleSet) =>
        RuleListNames.SelectMany(list => ruleSet?[list] as JsonArray ?? []).OfType<JsonObject>();

    /// <summary>
    /// Fills in the defaults of each rule for a comparison, because clients differ in whether they send them.
    /// </summary>
    private static JsonObject? WithDefaults(JsonObject? ruleSet)
    {
        var copy = ruleSet?.DeepClone().AsObject();
        foreach (var rule in RulesOf(copy))
        {
            rule.TryAdd("kind", "TRANSFORM");
            rule.TryAdd("mode", "WRITEREAD");
            rule.TryAdd("disabled", false);
        }

        return copy;
    }

    /// <summary>Merges two levels deep: maps by key, and lists by rule name or string value.</summary>
    private static JsonObject? Merge(JsonObject? original, JsonObject? overrides)
    {
        if (original is null || overrides is null)
            return original ?? overrides;
        var merged = original.DeepClone().AsObject();
        foreach (var (name, value) in overrides)
        {
            if (merged[name] is JsonObject map && value is JsonObject entries)
            {
                foreach (var entry in entries)
                    map[entry.Key] = entry.Value?.DeepClone();
            }
            else if (merged[name] is JsonArray list && value is JsonArray items)
            {
                var replaced = items.Select(NameOf).ToHashSet();
                list.RemoveAll(item => replaced.Contains(NameOf(item)));
                foreach (var item in items)
                    list.Add(item?.DeepClone());
            }
            else
            {
                merged[name] = value?.DeepClone();
            }
        }

        return merged;

        static string? NameOf(JsonNode? item) => (item is JsonObject rule ? rule["name"] : item)?.ToString();
    }

    /// <summary>Leaves out null and empty members, and sorts lists of strings, which are sets.</summary>
    private static JsonNode? Normalize(JsonElement json)
    {
        if (json.ValueKind == JsonValueKind.Undefined)
            return null;

        if (json.ValueKind == JsonValueKind.Array)
            return new JsonArray([
                .. json.EnumerateArray().Select(Normalize).OrderBy(SortKeyOf, StringComparer.Ordinal),
            ]);
        if (json.ValueKind != JsonValueKind.Object)
            return JsonValue.Create(json);
        var node = new JsonObject();
        foreach (var member in json.EnumerateObject())
        {
            var value = Normalize(member.Value);
            var isEmpty = value is null or JsonObject { Count: 0 } or JsonArray { Count: 0 };
            if (!isEmpty)
                node[member.Name] = value;
        }

        return node;
    }

    /// <summary>
    /// A scalar sorts by its text. All other items have the same key, and OrderBy is stable, so a list of rules keeps
    /// its order.
    /// </summary>
    private static string SortKeyOf(JsonNode? item) => item is JsonValue scalar ? scalar.ToString() : "";

    private static JsonElement? Parse(ReadOnlyMemory<byte> json) => json.IsEmpty ? null : JsonElement.Parse(json.Span);

    /// <summary>Serializes with sorted keys, so that equal contracts have equal bytes.</summary>
    private static byte[] BytesOf(JsonObject? part) =>
        part is null
            ? []
            : Encoding.UTF8.GetBytes(CompactJson.Of(JsonElement.Parse(RegistryJson.Of(part)), sortsKeys: true));
}
