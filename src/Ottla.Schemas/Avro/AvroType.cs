using System.Text.Json;

namespace Ottla.Schemas.Avro;

/// <summary>A field of an Avro record.</summary>
/// <param name="Name">The field's name.</param>
/// <param name="Type">The field's type.</param>
/// <param name="Aliases">The field's former names.</param>
/// <param name="Json">The field's definition, for the attributes that do not affect the encoding.</param>
internal sealed record AvroField(string Name, AvroType Type, IReadOnlyList<string> Aliases, JsonElement Json)
{
    public JsonElement? Default { get; } = Json.TryGetProperty("default", out var value) ? value : null;
}

/// <summary>A type of an Avro schema. Named types can form cycles. Only the parser modifies it.</summary>
/// <param name="kind">The type's keyword in a schema, such as `record` or `int`, or `union` for a union.</param>
/// <param name="json">Its definition.</param>
internal sealed class AvroType(string kind, JsonElement json)
{
    public string Kind => kind;

    public JsonElement Json => json;

    /// <summary>Null unless it is a record, an enum or a fixed.</summary>
    public string? Name { get; set; }

    public string Namespace { get; set; } = "";

    /// <summary>
    /// The name with its namespace, or the kind if the type has no name. It identifies a branch of a union.
    /// </summary>
    public string FullName
    {
        get
        {
            if (Name is null)
                return kind;

            return Namespace.Length == 0 ? Name : $"{Namespace}.{Name}";
        }
    }

    /// <summary>The type's former names, each with its namespace.</summary>
    public List<string> Aliases { get; set; } = [];

    public List<AvroField> Fields { get; } = [];

    /// <summary>The types that a union chooses from.</summary>
    public List<AvroType> Branches { get; } = [];

    /// <summary>The item type of an array, or the value type of a map.</summary>
    public AvroType? Items { get; set; }

    /// <summary>The values of an enum.</summary>
    public List<string> Symbols { get; set; } = [];

    /// <summary>The length in bytes of a `fixed` type.</summary>
    public int Size { get; set; }

    /// <summary>The meaning of the value, such as a date or a decimal. Null if the schema gives none.</summary>
    public AvroLogicalType? Logical { get; set; }

    /// <summary>Its values are objects in JSON.</summary>
    public bool IsRecordOrMap => IsRecord || kind == "map" || Logical?.IsDuration == true;

    public bool IsRecord => kind is "record" or "error";
}
