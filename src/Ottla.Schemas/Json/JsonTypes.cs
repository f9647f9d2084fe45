using System.Text.Json;

namespace Ottla.Schemas.Json;

/// <summary>A set of JSON Schema's types. Each value has exactly one of the single flags.</summary>
[Flags]
internal enum JsonTypes
{
    None = 0,
    Null = 1,
    Boolean = 2,
    Integer = 4,

    /// <summary>A number that is not an integer. JSON Schema has no name for this type.</summary>
    Fraction = 8,
    Number = Integer | Fraction,
    String = 16,
    Array = 32,
    Object = 64,
    All = 127,
}

internal static class JsonTypeNames
{
    public static OrderedDictionary<string, JsonTypes> All { get; } =
        new()
        {
            ["null"] = JsonTypes.Null,
            ["boolean"] = JsonTypes.Boolean,
            ["integer"] = JsonTypes.Integer,
            ["number"] = JsonTypes.Number,
            ["string"] = JsonTypes.String,
            ["array"] = JsonTypes.Array,
            ["object"] = JsonTypes.Object,
        };

    public static bool Overlaps(this JsonTypes types, JsonTypes other) => (types & other) != 0;

    /// <summary>The named types in the set. `number` includes `integer`.</summary>
    public static IEnumerable<KeyValuePair<string, JsonTypes>> Named(this JsonTypes types)
    {
        var contained = All.Where(type => types.HasFlag(type.Value));
        return types.HasFlag(JsonTypes.Number) ? contained.Where(type => type.Value != JsonTypes.Integer) : contained;
    }

    public static string Describe(this JsonTypes types) =>
        types == JsonTypes.All ? "unrestricted" : string.Join(" or ", types.Named().Select(type => type.Key));

    public static JsonTypes TypeOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Number => value.TryGetInt64(out _) || JsonNumber.Of(value).IsInteger
                ? JsonTypes.Integer
                : JsonTypes.Fraction,
            JsonValueKind.True or JsonValueKind.False => JsonTypes.Boolean,
            JsonValueKind.String => JsonTypes.String,
            JsonValueKind.Array => JsonTypes.Array,
            JsonValueKind.Object => JsonTypes.Object,
            _ => JsonTypes.Null,
        };
}
