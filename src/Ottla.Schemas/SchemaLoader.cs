using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas.Avro;
using Ottla.Schemas.Json;
using Ottla.Schemas.Protobuf;
using Ottla.Schemas.Text;

namespace Ottla.Schemas;

/// <summary>A version of a subject that a schema uses.</summary>
/// <param name="Name">The full name of an Avro type, the path of a Protobuf import, or the URL in a `$ref`.</param>
/// <param name="Subject">The subject.</param>
/// <param name="Version">Its version.</param>
public sealed record SchemaReference(string Name, string Subject, int Version)
{
    /// <summary>
    /// Reads the `references` of a request, a response or a record. A missing or null element is an empty list.
    /// </summary>
    /// <exception cref="FormatException">The JSON has another form.</exception>
    public static SchemaReference[] ListOf(JsonElement json)
    {
        try
        {
            if (json.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null)
                return [];
            return
            [
                .. json.EnumerateArray()
                    .Select(item => new SchemaReference(
                        item.GetProperty("name").GetString() ?? "",
                        item.GetProperty("subject").GetString() ?? "",
                        item.GetProperty("version").GetInt32()
                    )),
            ];
        }
        catch (Exception invalid) when (invalid is InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new FormatException(
                "'references' must be an array of objects with a name, a subject and a version.",
                invalid
            );
        }
    }
}

/// <summary>A schema as a registry stores it.</summary>
public sealed record SchemaSource(string Format, string Text, IReadOnlyList<SchemaReference> References)
{
    /// <summary>Returns the schema as the JSON body of a registry request.</summary>
    public JsonObject ToJson() =>
        new()
        {
            ["schemaType"] = Format,
            ["schema"] = Text,
            ["references"] = new JsonArray([
                .. References.Select(one => new JsonObject
                {
                    ["name"] = one.Name,
                    ["subject"] = one.Subject,
                    ["version"] = one.Version,
                }),
            ]),
        };
}

/// <summary>Parses one schema together with its references, within <see cref="SchemaLimits"/>.</summary>
public sealed class SchemaLoader
{
    private readonly Func<SchemaReference, SchemaSource?> _find;

    /// <summary>
    /// The loaded references. An entry is null while its reference is being loaded, which reveals a cycle.
    /// </summary>
    private readonly Dictionary<(string Subject, int Version), Loaded?> _loaded = [];
    private int _totalCharacters;

    private SchemaLoader(Func<SchemaReference, SchemaSource?> find) => _find = find;

    /// <param name="source">The schema.</param>
    /// <param name="find">Returns null for a reference that does not exist.</param>
    /// <exception cref="SchemaException">
    /// The schema or a reference is invalid, missing or cyclic, or exceeds a limit.
    /// </exception>
    public static Schema Load(SchemaSource source, Func<SchemaReference, SchemaSource?> find) =>
        new SchemaLoader(find).LoadSource(source, depth: 0).Schema;

    /// <summary>Parses what a user pasted: Avro if it is JSON, and otherwise one or more .proto files.</summary>
    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public static Schema LoadPasted(string text)
    {
        var cleaned = ValidateAndTrimText(text);
        var isJson = cleaned.TrimStart()[0] is '{' or '[' or '"';
        return isJson ? new AvroSchema(cleaned, []) : ProtobufSchema.ParsePasted(cleaned);
    }

    private Loaded LoadSource(SchemaSource source, int depth)
    {
        var text = ValidateAndTrimText(source.Text);
        _totalCharacters += text.Length;
        if (_totalCharacters > SchemaLimits.TotalCharactersMax)
            throw new SchemaException(
                $"A schema and its references can have at most {SchemaLimits.TotalCharactersMax} characters together."
            );
        var directReferences = source
            .References.Select(reference =>
                (reference.Name, Loaded: LoadReference(reference, source.Format, depth + 1))
            )
            .ToList();
        var referencesByName = new Dictionary<string, Schema>();
        foreach (var (name, loaded) in directReferences)
        {
            if (!referencesByName.TryAdd(name, loaded.Schema) && referencesByName[name] != loaded.Schema)
                throw new SchemaException($"Two references have the name {name}.");
        }

        // Add the indirect references. A direct one with the same name takes precedence.
        foreach (var (name, schema) in directReferences.SelectMany(reference => reference.Loaded.References))
            referencesByName.TryAdd(name, schema);
        return new Loaded(Parse(source.Format, text, referencesByName), referencesByName);
    }

    private static Schema Parse(string format, string text, Dictionary<string, Schema> referencesByName) =>
        format switch
        {
            Schema.AvroFormat => new AvroSchema(text, referencesByName.Values.Cast<AvroSchema>()),
            Schema.ProtobufFormat => ProtobufSchema.Parse(
                text,
                referencesByName.ToDictionary(entry => entry.Key, entry => (ProtobufSchema)entry.Value)
            ),
            Schema.JsonFormat => new JsonSchema(
                text,
                referencesByName.ToDictionary(entry => entry.Key, entry => (JsonSchema)entry.Value)
            ),
            _ => throw new SchemaException(
                $"Invalid schema type {SchemaException.Excerpt(format)}. Use AVRO, PROTOBUF or JSON."
            ),
        };

    private Loaded LoadReference(SchemaReference reference, string format, int depth)
    {
        var key = (reference.Subject, reference.Version);
        var what = $"version {reference.Version} of subject {SchemaException.Excerpt(reference.Subject)}";
        if (_loaded.TryGetValue(key, out var known))
            return known ?? throw new SchemaException($"The references are cyclic: {what} refers to itself.");
        if (depth > SchemaLimits.ReferenceDepthMax || _loaded.Count >= SchemaLimits.ReferencesMax)
            throw new SchemaException(
                $"A schema can have at most {SchemaLimits.ReferencesMax} references, at most {SchemaLimits.ReferenceDepthMax} levels deep."
            );
        var source = _find(reference)
            ?? throw new SchemaException(
                $"Invalid reference {SchemaException.Excerpt(reference.Name)}: {what} does not exist."
            );
        if (source.Format != format)
            throw new SchemaException(
                $"Invalid reference {SchemaException.Excerpt(reference.Name)}: {what} is {source.Format}, not {format}."
            );
        _loaded[key] = null;
        var loaded = LoadSource(source, depth);
        _loaded[key] = loaded;
        return loaded;
    }

    /// <summary>
    /// Rejects an empty or oversized text, and removes the byte order mark that an editor may have left.
    /// </summary>
    private static string ValidateAndTrimText(string text)
    {
        if (text.Length > SchemaLimits.CharactersMax)
            throw new SchemaException($"A schema can have at most {SchemaLimits.CharactersMax} characters.");
        text = text.TrimStart('\uFEFF');
        return string.IsNullOrWhiteSpace(text) ? throw new SchemaException("The schema is empty.") : text;
    }

    /// <param name="Schema">The schema.</param>
    /// <param name="References">Direct and indirect ones, by name.</param>
    private sealed record Loaded(Schema Schema, Dictionary<string, Schema> References);
}
