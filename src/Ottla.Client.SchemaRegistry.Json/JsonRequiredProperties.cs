using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Refuses a record without a property that the reader requires, for which System.Text.Json would make up a default.
/// </summary>
/// <remarks>
/// It checks records and not only their schema, because a schema may allow properties that it does not define, or be a
/// choice between several types.
/// </remarks>
internal sealed class JsonRequiredProperties(List<string> names, string? writtenTitle, JsonTypeInfo type)
{
    /// <summary>Returns null if the writer's schema defines all required properties.</summary>
    public static JsonRequiredProperties? NotDefinedBy(
        JsonRoot written,
        IEnumerable<string> required,
        JsonTypeInfo type
    )
    {
        var undefined = required.Except(written.Properties, ComparerOf(type)).ToList();
        return undefined.Count == 0 ? null : new(undefined, written.Title, type);
    }

    /// <exception cref="FormatException">The record is an object that lacks a required property.</exception>
    public void ThrowIfMissing(ReadOnlyMemory<byte> json)
    {
        var options = new JsonDocumentOptions
        {
            MaxDepth = type.Options.MaxDepth,
            AllowTrailingCommas = type.Options.AllowTrailingCommas,
            CommentHandling = type.Options.ReadCommentHandling,
        };
        using var document = JsonDocument.Parse(json, options);
        if (document.RootElement.ValueKind != JsonValueKind.Object)
            return;
        var present = document.RootElement.EnumerateObject().Select(property => property.Name);
        if (names.Except(present, ComparerOf(type)).FirstOrDefault() is not { } missing)
            return;
        throw new FormatException(
            $"The record's type is {writtenTitle ?? "unnamed"}, and lacks the property \"{missing}\" that {type.Type.Name} requires. "
                + "If it is an older version, make the property optional, or add the record's type to SchemaSerdeOptions.AcceptedTypeNames."
        );
    }

    private static StringComparer ComparerOf(JsonTypeInfo type) =>
        type.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
}
