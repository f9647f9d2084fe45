using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// A client for Ottla's schema registry, or for any other with Confluent's REST API. Create one and share it.
/// </summary>
/// <remarks>
/// It is thread-safe. A failed call throws a <see cref="SchemaRegistryException"/>. The serializers cache the results.
/// </remarks>
/// <exception cref="ArgumentException">An option is invalid.</exception>
public sealed class SchemaRegistryClient(SchemaRegistryOptions options) : IDisposable
{
    private readonly RegistryConnection _connection = new(options);

    /// <summary>Creates a client with the default options.</summary>
    /// <param name="url">The registry's URL, or several separated by commas.</param>
    public SchemaRegistryClient(string url)
        : this(new SchemaRegistryOptions { Url = url }) { }

    /// <summary>Adds a schema to a subject unless it is already there, and returns its ID.</summary>
    public Task<int> RegisterAsync(
        string subject,
        RegistrySchema schema,
        bool normalize = false,
        CancellationToken cancellationToken = default
    ) => _connection.Send($"{PathOf(subject)}/versions{Query(normalize)}", ToJson(schema), ReadId, cancellationToken);

    /// <summary>Finds the version of a subject that has this schema.</summary>
    public Task<SubjectVersion> LookupAsync(
        string subject,
        RegistrySchema schema,
        bool normalize = false,
        CancellationToken cancellationToken = default
    ) => _connection.Send(PathOf(subject) + Query(normalize), ToJson(schema), ReadVersion, cancellationToken);

    /// <summary>Returns the latest version of a subject.</summary>
    public Task<SubjectVersion> GetLatestVersionAsync(string subject, CancellationToken cancellationToken = default) =>
        _connection.Send($"{PathOf(subject)}/versions/latest", null, ReadVersion, cancellationToken);

    /// <summary>Returns a version of a subject, even if it was soft-deleted.</summary>
    public Task<SubjectVersion> GetVersionAsync(
        string subject,
        int version,
        CancellationToken cancellationToken = default
    ) =>
        _connection.Send(
            string.Create(CultureInfo.InvariantCulture, $"{PathOf(subject)}/versions/{version}?deleted=true"),
            null,
            ReadVersion,
            cancellationToken
        );

    /// <summary>Returns the schema with an ID.</summary>
    public Task<RegistrySchema> GetSchemaAsync(int id, CancellationToken cancellationToken = default) =>
        GetSchema(new SchemaKey(id), asDescriptor: false, cancellationToken);

    /// <summary>Closes the connections.</summary>
    public void Dispose() => _connection.Dispose();

    /// <param name="asDescriptor">Requests a Protobuf schema as a file descriptor in Base64.</param>
    internal Task<RegistrySchema> GetSchema(
        SchemaKey key,
        bool asDescriptor,
        CancellationToken cancellationToken = default
    ) => _connection.Send(key.Path + (asDescriptor ? "?format=serialized" : ""), null, ReadSchema, cancellationToken);

    private static string PathOf(string subject)
    {
        ArgumentException.ThrowIfNullOrEmpty(subject);
        return $"subjects/{Uri.EscapeDataString(subject)}";
    }

    private static string Query(bool normalize) => normalize ? "?normalize=true" : "";

    private static JsonObject ToJson(RegistrySchema schema)
    {
        ArgumentNullException.ThrowIfNull(schema);
        var references = schema.References.Select(
            JsonNode (reference) =>
                new JsonObject
                {
                    ["name"] = reference.Name,
                    ["subject"] = reference.Subject,
                    ["version"] = reference.Version,
                }
        );
        return new JsonObject
        {
            ["schema"] = schema.Text,
            ["schemaType"] = schema.Format.ToString().ToUpperInvariant(),
            ["references"] = new JsonArray(references.ToArray()),
        };
    }

    private static int ReadId(JsonElement json) => json.GetProperty("id").GetInt32();

    private static SubjectVersion ReadVersion(JsonElement json) =>
        new(ReadId(json), json.GetProperty("version").GetInt32(), ReadSchema(json));

    private static RegistrySchema ReadSchema(JsonElement json)
    {
        var type = json.TryGetProperty("schemaType", out var named) ? named.GetString() : null;
        var hasReferences =
            json.TryGetProperty("references", out var references) && references.ValueKind == JsonValueKind.Array;
        return new RegistrySchema(
            Enum.Parse<SchemaFormat>(type ?? "AVRO", ignoreCase: true),
            json.GetProperty("schema").ToString()
        )
        {
            References = hasReferences ? [.. references.EnumerateArray().Select(ReadReference)] : [],
        };
    }

    private static SchemaReference ReadReference(JsonElement json) =>
        new(
            json.GetProperty("name").ToString(),
            json.GetProperty("subject").ToString(),
            json.GetProperty("version").GetInt32()
        );
}
