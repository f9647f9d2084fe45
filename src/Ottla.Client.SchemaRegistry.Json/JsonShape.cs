using System.Text.Json.Nodes;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// A flattened view of the rules that a JSON schema sets for one value: its types, properties and enum names.
/// </summary>
/// <remarks>
/// A schema can spread these rules over several objects with <c>$ref</c> and <c>allOf</c>. This class collects those
/// objects, called parts, and merges their keywords. It ignores nullability, so "a string or null" has the same shape
/// as "a string".
/// </remarks>
internal sealed class JsonShape
{
    /// <summary>
    /// A longer chain of references is left unresolved, so that a registered schema cannot exhaust the stack.
    /// </summary>
    private const int PartsMax = 64;

    /// <summary>The schema objects that all apply to the value.</summary>
    private readonly List<JsonObject> _parts = [];

    public JsonShape(JsonNode? schema) => Add(schema);

    /// <summary>
    /// Whether the schema may define further properties in a place that is not followed, such as another subject.
    /// </summary>
    public bool IsIncomplete { get; private set; }

    /// <summary>Whether the schema forbids properties that it does not define.</summary>
    public bool ForbidsAdditionalProperties =>
        !IsIncomplete && ValuesOf("additionalProperties").Any(node => node is JsonValue && $"{node}" == "false");

    public Dictionary<string, JsonNode?> Properties =>
        field ??= ValuesOf("properties")
            .OfType<JsonObject>()
            .SelectMany(properties => properties)
            .DistinctBy(property => property.Key)
            .ToDictionary();

    public IEnumerable<string> Required => ValuesOf("required").SelectMany(Items).Select(name => $"{name}");

    /// <summary>The allowed values of an enumeration of strings.</summary>
    public List<string> EnumValues => [.. ValuesOf("enum").SelectMany(Items).Where(IsString).Select(name => $"{name}")];

    /// <summary>Empty if any type is allowed.</summary>
    public List<string> Types
    {
        get
        {
            var isUntypedStringEnum = Keyword("type") is null && EnumValues.Count > 0;
            if (isUntypedStringEnum)
                return ["string"];

            var declaredTypes = ValuesOf("type").SelectMany(Items).Select(type => $"{type}");
            return [.. declaredTypes.Where(type => type != "null").Distinct()];
        }
    }

    public bool ForbidsFractions => Types.Contains("integer") && !Types.Contains("number");

    public JsonNode? Keyword(string name) => ValuesOf(name).FirstOrDefault();

    /// <summary>The elements of an array, or the node itself if it is not an array.</summary>
    private static IEnumerable<JsonNode> Items(JsonNode? node) =>
        (node is JsonArray array ? array.ToArray() : [node]).OfType<JsonNode>();

    private static bool IsNullType(JsonNode schema) => schema is JsonObject members && $"{members["type"]}" == "null";

    private static bool IsString(JsonNode node) => node.GetValueKind() == System.Text.Json.JsonValueKind.String;

    /// <summary>
    /// Follows a JSON pointer (RFC 6901) within the document. Returns null for an external or dangling reference.
    /// </summary>
    private static JsonNode? Resolve(JsonNode root, string reference)
    {
        if (Uri.UnescapeDataString(reference).Split('/') is not ["#", .. var steps])
            return null;
        JsonNode? node = root;
        foreach (var step in steps)
        {
            node = node switch
            {
                // A pointer escapes "/" as "~1" and "~" as "~0".
                JsonObject members => members[step.Replace("~1", "/").Replace("~0", "~")],
                JsonArray items when int.TryParse(step, out var index) => items.ElementAtOrDefault(index),
                _ => null,
            };
        }

        return node;
    }

    /// <summary>Returns a keyword's values from all parts that have it.</summary>
    private IEnumerable<JsonNode> ValuesOf(string keyword) => _parts.Select(part => part[keyword]).OfType<JsonNode>();

    /// <summary>
    /// Adds a schema object and those that it includes. Anything that cannot be followed makes the shape incomplete.
    /// </summary>
    private void Add(JsonNode? schema)
    {
        if (schema is not JsonObject part || _parts.Count == PartsMax)
        {
            IsIncomplete = true;
            return;
        }

        _parts.Add(part);
        if (part["$ref"] is { } reference)
            Add(Resolve(part.Root, $"{reference}"));
        foreach (var inherited in Items(part["allOf"]))
            Add(inherited);

        // A choice between null and one other schema is that schema.
        var alternatives = Items(part["oneOf"] ?? part["anyOf"]);
        var choices = alternatives.Where(choice => !IsNullType(choice)).ToList();
        if (choices is [var only])
            Add(only);
        IsIncomplete |= choices.Count > 1 || part.ContainsKey("patternProperties");
    }
}
