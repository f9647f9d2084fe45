using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Checks a serialized value against two rules of a JSON schema: it must have no forbidden property, and no fraction
/// where an integer is required. It is used if only some values of a .NET type fit the schema, for example if a
/// <c>double</c> is written as an <c>integer</c>.
/// </summary>
/// <remarks>
/// Thread-safe. The serializer's maximum depth bounds the recursion, and the size of the schema bounds the cache.
/// </remarks>
internal sealed class JsonValueCheck(string typeName, string schema)
{
    private readonly JsonNode? _root = JsonNode.Parse(schema);
    private readonly ConditionalWeakTable<JsonNode, Rules> _rules = [];

    /// <exception cref="FormatException">The value violates the schema.</exception>
    public void ThrowIfInvalid(JsonElement value)
    {
        if (FindProblem(value, _root) is { } problem)
            throw new FormatException($"This {typeName} does not match the JSON schema at ${problem}.");
    }

    /// <summary>
    /// Returns the first violation as a relative JSON path and a reason, such as <c>.items[*].count: the value has a
    /// fraction</c>, or null if there is none.
    /// </summary>
    private string? FindProblem(JsonElement value, JsonNode? node)
    {
        if (node is not JsonObject)
            return null;
        var rules = _rules.GetValue(node, static node => new Rules(new JsonShape(node)));
        return value.ValueKind switch
        {
            JsonValueKind.Number when rules.ForbidsFractions && HasFraction(value) =>
                ": the value has a fraction, but the schema requires an integer",
            JsonValueKind.Array => FindInItems(value, rules),
            JsonValueKind.Object => FindInProperties(value, rules),
            _ => null,
        };
    }

    private static bool HasFraction(JsonElement number) =>
        number.TryGetDecimal(out var value) && !decimal.IsInteger(value);

    private string? FindInItems(JsonElement array, Rules rules)
    {
        foreach (var item in array.EnumerateArray())
        {
            if (FindProblem(item, rules.Items) is { } problem)
                return $"[*]{problem}";
        }

        return null;
    }

    private string? FindInProperties(JsonElement value, Rules rules)
    {
        foreach (var property in value.EnumerateObject())
        {
            var isNamed = rules.Properties.TryGetValue(property.Name, out var node);
            if (!isNamed && rules.IsClosed)
                return $": the schema forbids the property \"{property.Name}\"";
            if (FindProblem(property.Value, isNamed ? node : rules.OtherProperties) is { } problem)
                return $".{property.Name}{problem}";
        }

        return null;
    }

    /// <summary>
    /// The constraints of one schema node, cached so that they are not computed again for each value.
    /// </summary>
    private sealed class Rules(JsonShape shape)
    {
        public bool IsClosed { get; } = shape.ForbidsAdditionalProperties;

        public bool ForbidsFractions { get; } = shape.ForbidsFractions;

        public Dictionary<string, JsonNode?> Properties { get; } = shape.Properties;

        /// <summary>
        /// The schema of the properties that are not in <see cref="Properties"/>. Null leaves them unchecked, as is
        /// necessary if an unresolved part of the schema may define them.
        /// </summary>
        public JsonNode? OtherProperties { get; } = shape.IsIncomplete ? null : shape.Keyword("additionalProperties");

        /// <summary>
        /// The schema of every array element. Null for a tuple (<c>prefixItems</c>), whose elements have different
        /// schemas and are not checked.
        /// </summary>
        public JsonNode? Items { get; } = shape.Keyword("prefixItems") is null ? shape.Keyword("items") : null;
    }
}
