using System.Text.Json;
using System.Text.Json.Nodes;

namespace Ottla.Client.SchemaRegistry;

/// <summary>What the root of a JSON schema says about the type of its records.</summary>
internal sealed record JsonRoot(string? Title, IReadOnlyList<string> Properties, IReadOnlyList<string> Required)
{
    public static JsonRoot Parse(string schema)
    {
        try
        {
            var root = JsonNode.Parse(schema) as JsonObject;
            var shape = new JsonShape(root);
            return new(root?["title"]?.ToString(), [.. shape.Properties.Keys], [.. shape.Required]);
        }
        catch (Exception failed) when (failed is JsonException or ArgumentException or InvalidOperationException)
        {
            // System.Text.Json rejects some schemas that a registry accepts. Their records are checked one by one.
            return new(Title: null, Properties: [], Required: []);
        }
    }
}
