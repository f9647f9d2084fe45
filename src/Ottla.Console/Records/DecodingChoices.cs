using Microsoft.AspNetCore.Http;
using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;
using Ottla.Schemas.Remote;

namespace Ottla.Console.Records;

/// <summary>Reads the formats and schemas that a user has chosen from a request.</summary>
internal static class DecodingChoices
{
    /// <summary>Reads the query parameters `keyFormat` and `valueFormat`.</summary>
    public static FieldFormats ReadFormats(HttpRequest request) =>
        new(FieldFormats.Parse(request.Query["keyFormat"]), FieldFormats.Parse(request.Query["valueFormat"]));

    /// <summary>Whether the user has chosen a format or a schema for the keys or the values.</summary>
    public static bool HasAny(HttpRequest request, IFormCollection form) =>
        ReadFormats(request) != default || !string.IsNullOrWhiteSpace($"{form["schema"]}{form["keySchema"]}");

    /// <summary>
    /// Creates a decoder from the form fields `schema` and `message` (a Protobuf message name) for values, and
    /// `keySchema` and `keyMessage` for keys. If only `keyMessage` is given for keys, it names a message in the value's
    /// Protobuf schema.
    /// </summary>
    /// <param name="form">The request's form.</param>
    /// <param name="client">Null if the console has no registry.</param>
    /// <param name="isKeyOnly">
    /// The request is for a key, so `schema` applies to it unless there is a `keySchema` field.
    /// </param>
    /// <exception cref="RecordSetException">A schema is invalid.</exception>
    public static RecordDecoder CreateDecoder(
        IFormCollection form,
        RegistryClient? client,
        bool isKeyOnly = false,
        FieldFormats formats = default
    )
    {
        var schema = form["schema"].ToString();
        var keySchema = form["keySchema"].ToString();
        var keyMessage = form["keyMessage"].ToString();
        var parsedValueSchema = ValueSchema.Parse(schema, form["message"].ToString());
        var registry = client is null ? null : new RegistryLookup(_ => Task.FromResult(client));
        var appliesSchemaToKey = isKeyOnly && !form.ContainsKey("keySchema") && keyMessage.Length == 0;
        if (appliesSchemaToKey)
            return new RecordDecoder(keySchema: parsedValueSchema, valueSchema: null, registry, formats);
        try
        {
            var isKeyTypeInValueSchema =
                string.IsNullOrWhiteSpace(keySchema)
                && keyMessage.Length > 0
                && parsedValueSchema is { IsProtobuf: true };
            return new RecordDecoder(
                ValueSchema.Parse(isKeyTypeInValueSchema ? schema : keySchema, keyMessage),
                parsedValueSchema,
                registry,
                formats
            );
        }
        catch (RecordSetException invalid)
        {
            throw new RecordSetException($"Key schema: {invalid.Message}");
        }
    }
}
