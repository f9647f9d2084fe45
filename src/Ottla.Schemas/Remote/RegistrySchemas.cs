using System.Globalization;
using System.Text.Json;
using Ottla.Protocol.Batches;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;

namespace Ottla.Schemas.Remote;

/// <summary>A key or a value that starts with a schema ID, or has one in a header.</summary>
/// <param name="Id">The ID.</param>
/// <param name="Payload">The bytes without it.</param>
/// <param name="IsKey">True for a key, false for a value.</param>
public readonly record struct FramedField(SchemaId Id, ReadOnlyMemory<byte> Payload, bool IsKey)
{
    /// <summary>
    /// The record's topic, if known. Schema IDs are unique only within a context (a namespace of subjects), so the
    /// lookup includes the topic's subject, from which the registry finds the context.
    /// </summary>
    public string? Topic { get; init; }

    /// <summary>
    /// Finds the schema ID of a key or value, first in the record's headers and then at the start of its bytes. Returns
    /// null if there is none.
    /// </summary>
    public static FramedField? Of(ReadOnlyMemory<byte> bytes, RecordHeader[] headers, bool isKey)
    {
        var name = isKey ? SchemaId.KeyHeader : SchemaId.ValueHeader;
        byte[]? headerValue = null;
        foreach (var candidate in headers)
        {
            if (candidate.Key == name)
                headerValue = candidate.Value;
        }

        if (headerValue is { } header && SchemaId.Read(header) is { } idInHeader)
        {
            if (header.Length == idInHeader.Length)
                return new FramedField(idInHeader, bytes, isKey);

            // Protobuf's message indexes follow the ID in the header, and belong in front of the payload.
            byte[] payload = [.. header.AsSpan(idInHeader.Length), .. bytes.Span];
            return new FramedField(idInHeader, payload, isKey);
        }

        return SchemaId.Read(bytes.Span) is { } prefix ? new FramedField(prefix, bytes[prefix.Length..], isKey) : null;
    }
}

/// <summary>
/// Fetches, parses and caches schemas from a schema registry, in order to decode and encode records. Each record search
/// in the console and each run of a command-line tool has its own instance. It is not thread-safe.
/// </summary>
public sealed class RegistrySchemas(RegistryClient client)
{
    /// <summary>More schemas than a single topic uses. The cache is cleared when it reaches this size.</summary>
    private const int CachedMax = 1_000;

    /// <summary>
    /// Lookups stop after this many unknown IDs, because binary data, such as keys that are longs, can look like any
    /// number of IDs.
    /// </summary>
    private const int MissesMax = 100;

    /// <summary>Makes the registry qualify each reference's subject with its context.</summary>
    private const string QualifiedReferencesQuery = "referenceFormat=qualified";

    /// <summary>A null value records that the registry does not have the ID.</summary>
    private readonly Dictionary<(SchemaId Id, string? Topic, bool IsKey), RegisteredSchema?> _byId = [];
    private int _keyMisses;
    private int _valueMisses;

    /// <summary>
    /// Decodes a record's key or value to JSON. Returns null if the schema is not found, or if the bytes do not match
    /// the schema.
    /// </summary>
    /// <exception cref="RegistryException">A request failed, or the schema cannot be parsed.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> Decode(FramedField field, CancellationToken cancellation)
    {
        var registered = await Find(field, cancellation).ConfigureAwait(false);
        return registered?.Schema.TryToJson(field.Payload.Span, isRegistered: true);
    }

    /// <summary>Returns the schema of a record's key or value, or null if it is not found.</summary>
    /// <exception cref="RegistryException">A request failed, or the schema cannot be parsed.</exception>
    public async ValueTask<RegisteredSchema?> Find(FramedField field, CancellationToken cancellation)
    {
        var cacheKey = (field.Id, field.Topic, field.IsKey);
        // Keys and values are counted separately, so that binary keys cannot stop the lookups for values.
        var misses = field.IsKey ? _keyMisses : _valueMisses;
        if (!_byId.TryGetValue(cacheKey, out var schema) && misses < MissesMax)
        {
            try
            {
                var source = await client.Get(PathOf(field), SourceOf, cancellation).ConfigureAwait(false);
                schema = await FetchReferencesAndParse(source, cancellation).ConfigureAwait(false);
            }
            catch (RegistryException missing) when (missing.Status == 404)
            {
                if (field.IsKey)
                    _keyMisses++;
                else
                    _valueMisses++;
            }

            if (_byId.Count == CachedMax)
                _byId.Clear();
            _byId[cacheKey] = schema;
        }

        return schema;
    }

    /// <summary>Registers a schema, unless the subject has it already.</summary>
    /// <exception cref="RegistryException">A request failed, or the schema cannot be parsed.</exception>
    public async Task<(int Id, Schema Schema)> Register(
        string subject,
        SchemaSource source,
        CancellationToken cancellation
    )
    {
        var id = await client.Register(subject, source, cancellation).ConfigureAwait(false);
        var registered = await FetchReferencesAndParse(source, cancellation).ConfigureAwait(false);
        return (id, registered.Schema);
    }

    /// <summary>The latest version of a subject.</summary>
    /// <exception cref="RegistryException">A request failed, or the schema cannot be parsed.</exception>
    public async Task<(int Id, Schema Schema)> Latest(string subject, CancellationToken cancellation)
    {
        var path = $"{RegistryClient.PathOf(subject)}/versions/latest?{QualifiedReferencesQuery}";
        var (id, source) = await client
            .Get(path, json => (json.GetProperty("id").GetInt32(), SourceOf(json)), cancellation)
            .ConfigureAwait(false);
        var registered = await FetchReferencesAndParse(source, cancellation).ConfigureAwait(false);
        return (id, registered.Schema);
    }

    /// <summary>Reads `schemaType`, `schema` and `references` of a response.</summary>
    public static SchemaSource SourceOf(JsonElement json) =>
        new(
            (json.TryGetProperty("schemaType", out var format) ? format.GetString() : null) ?? Schema.AvroFormat,
            json.GetProperty("schema").GetString() ?? "",
            SchemaReference.ListOf(json.TryGetProperty("references", out var references) ? references : default)
        );

    private static string PathOf(FramedField field)
    {
        // A SchemaId holds either a numeric ID or a GUID.
        if (field.Id.Id is not { } id)
            return $"/schemas/guids/{field.Id.Guid}?{QualifiedReferencesQuery}";
        var subject = field.Topic is null
            ? ""
            : $"&subject={Uri.EscapeDataString(field.Topic)}-{(field.IsKey ? "key" : "value")}";
        return $"/schemas/ids/{id}?{QualifiedReferencesQuery}{subject}";
    }

    private async Task<RegisteredSchema> FetchReferencesAndParse(SchemaSource source, CancellationToken cancellation)
    {
        var fetched = new Dictionary<(string, int), SchemaSource>();
        var pending = new Queue<SchemaReference>(source.References);
        var characters = 0;

        // Stop fetching once a limit is exceeded. The loader then reports the error.
        while (
            fetched.Count <= SchemaLimits.ReferencesMax
            && characters <= SchemaLimits.TotalCharactersMax
            && pending.TryDequeue(out var next)
        )
        {
            if (fetched.ContainsKey((next.Subject, next.Version)))
                continue;
            // `deleted=true` also finds a referenced version that has been soft-deleted.
            var path = string.Create(
                CultureInfo.InvariantCulture,
                $"{RegistryClient.PathOf(next.Subject)}/versions/{next.Version}?deleted=true&{QualifiedReferencesQuery}"
            );
            var found = await client.Get(path, SourceOf, cancellation).ConfigureAwait(false);
            fetched[(next.Subject, next.Version)] = found;
            characters += found.Text.Length;
            foreach (var reference in found.References)
                pending.Enqueue(reference);
        }

        try
        {
            var schema = SchemaLoader.Load(source, reference =>
                fetched.GetValueOrDefault((reference.Subject, reference.Version))
            );
            return new RegisteredSchema(schema, [.. fetched.Values]);
        }
        catch (SchemaException invalid)
        {
            throw new RegistryException($"A schema from the registry cannot be used. {invalid.Message}");
        }
    }
}
