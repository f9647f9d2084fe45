using System.Text.Json.Nodes;
using Avro;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Converts between two forms of an Avro schema. In a schema registry, <c>Order</c> can use the type <c>Address</c>
/// just by name, with a reference to the subject that defines it. Apache.Avro needs and prints schemas with all
/// definitions included.
/// </summary>
internal static class AvroReferences
{
    /// <exception cref="FormatException">Apache.Avro cannot parse the schema.</exception>
    public static async Task<Schema> Parse(RegistrySchema schema, SchemaRegistryClient registry) =>
        Parse(schema.Text, await LoadReferencedTypes(schema.References, registry).ConfigureAwait(false));

    /// <summary>Replaces the definitions of referenced types with their names.</summary>
    /// <param name="text">A schema as Apache.Avro prints it, with a namespace in each definition that has one.</param>
    public static async Task<RegistrySchema> ToRegistrySchema(
        string text,
        IReadOnlyList<SchemaReference> references,
        SchemaRegistryClient registry
    )
    {
        if (references.Count == 0)
            return new RegistrySchema(SchemaFormat.Avro, text);
        var names = await LoadReferencedTypes(references, registry).ConfigureAwait(false);
        var referenced = names.Names.Keys.Select(name => name.Fullname).ToHashSet();
        return new RegistrySchema(
            SchemaFormat.Avro,
            ReplaceDefinitionsWithNames(JsonNode.Parse(text)!, referenced).ToJsonString()
        )
        {
            References = references,
        };
    }

    private static JsonNode ReplaceDefinitionsWithNames(JsonNode node, HashSet<string> referenced)
    {
        if (node is JsonArray items)
            return new JsonArray([.. items.Select(item => ReplaceDefinitionsWithNames(item!, referenced))]);
        var copy = node.DeepClone();
        if (node is not JsonObject)
            return copy;
        var name = node["namespace"] is { } space ? $"{space}.{node["name"]}" : $"{node["name"]}";
        if (referenced.Contains(name) && DefinesNamedType(node))
            return name;
        // These members can contain nested schemas.
        foreach (var member in (string[])["type", "fields", "items", "values"])
        {
            if (node[member] is { } child)
                copy[member] = ReplaceDefinitionsWithNames(child, referenced);
        }

        return copy;
    }

    private static bool DefinesNamedType(JsonNode node) => node["type"]?.ToString() is "record" or "enum" or "fixed";

    /// <summary>
    /// Fetches the referenced schemas and those that they reference in turn, and returns all types that they define.
    /// </summary>
    private static async Task<SchemaNames> LoadReferencedTypes(
        IReadOnlyList<SchemaReference> references,
        SchemaRegistryClient registry
    )
    {
        var names = new SchemaNames();
        var loaded = new HashSet<string>();
        await Add(references).ConfigureAwait(false);
        return names;

        async Task Add(IReadOnlyList<SchemaReference> directReferences)
        {
            foreach (var reference in directReferences)
            {
                if (!loaded.Add(reference.Name))
                    continue;
                var version = await registry
                    .GetVersionAsync(reference.Subject, reference.Version)
                    .ConfigureAwait(false);
                await Add(version.Schema.References).ConfigureAwait(false);
                // Parsing adds the schema's types to the known names.
                Parse(version.Schema.Text, names);
            }
        }
    }

    private static Schema Parse(string text, SchemaNames names)
    {
        try
        {
            return Schema.Parse(text.Trim(), names);
        }
        catch (AvroException invalid)
        {
            throw new FormatException($"Apache.Avro cannot parse the registered schema: {invalid.Message}", invalid);
        }
    }
}
