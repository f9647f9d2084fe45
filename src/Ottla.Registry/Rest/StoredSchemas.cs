using System.Globalization;
using System.Text.Json;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas;
using Ottla.Schemas.Protobuf;
using Ottla.Schemas.Text;

namespace Ottla.Registry.Rest;

/// <summary>
/// Finds and parses the schema registry's stored versions, and writes them as JSON responses in the format that the
/// request selects. A context is a namespace of subjects, written as a prefix such as `:.dev:`.
/// </summary>
internal sealed class StoredSchemas(RegistryState state, RestRequest request)
{
    /// <exception cref="RestException">The subject has no versions.</exception>
    public List<SchemaVersion> RequireVersions(string subject, bool withDeleted) =>
        state.Versions(subject, withDeleted) is { Count: > 0 } versions
            ? versions
            : throw RestException.NoSubject(subject);

    /// <param name="subject">The subject.</param>
    /// <param name="version">A number, `latest` or -1.</param>
    /// <param name="withDeleted">Whether a soft-deleted version may be returned.</param>
    /// <exception cref="RestException">The version is invalid or does not exist.</exception>
    public SchemaVersion RequireVersion(string subject, string version, bool withDeleted)
    {
        if (Find(subject, version, withDeleted) is { } found)
            return found;
        if (state.LatestVersion(subject, withDeleted) is null)
            throw RestException.NoSubject(subject);
        throw new RestException(RestException.VersionNotFound, $"Version {version} not found.");
    }

    public SchemaVersion? Find(string subject, string version, bool withDeleted)
    {
        if (ParseVersionNumber(version) is not { } number)
            return state.LatestVersion(subject, withDeleted);
        return state.Find(subject, number) is { } found && (withDeleted || !found.IsDeleted) ? found : null;
    }

    /// <summary>
    /// Runs a lookup for a subject. If the subject names no context and the default context lacks it, the lookup is
    /// tried in each other context that the client may read.
    /// </summary>
    public SchemaVersion? FindInAnyContext(string subject, SubjectAccess access, Func<string, SchemaVersion?> find)
    {
        var namesContext = SubjectNames.ContextOf(subject).Length > 0;
        if (namesContext || state.LatestVersion(subject, withDeleted: true) is not null)
            return find(subject);
        return state
            .UsedContexts()
            .Select(context => context + subject)
            .Where(access.MayRead)
            .Select(find)
            .FirstOrDefault(found => found is not null);
    }

    /// <summary>
    /// How up to date this node's copy of the registry must be to return this version. Returning a version from another
    /// context implies that the requested subject does not exist, which only the leader of `_schemas` can confirm.
    /// </summary>
    public static Freshness RequiredFreshnessOf(SchemaVersion found, string subject) =>
        found.Subject == subject ? Freshness.BestEffort : Freshness.Confirmed;

    /// <summary>Parses a version number. Returns null for the latest version.</summary>
    public static int? ParseVersionNumber(string version)
    {
        if (version == "-1" || version.Equals("latest", StringComparison.OrdinalIgnoreCase))
            return null;
        if (int.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0)
            return number;
        throw new RestException(
            RestException.InvalidVersion,
            $"The version '{version}' is invalid. Use a number from 1 to {int.MaxValue}, or latest."
        );
    }

    /// <exception cref="SchemaException">
    /// Another registry has stored a schema that this registry cannot parse.
    /// </exception>
    public Schema Parse(SchemaVersion version)
    {
        try
        {
            return state.Parse(version);
        }
        catch (SchemaException invalid)
        {
            throw new SchemaException(
                $"Version {version.Version} of subject {version.Subject} cannot be parsed. {invalid.Message}"
            );
        }
    }

    /// <summary>The content in the form in which it is stored.</summary>
    public static SchemaContent ToStoredForm(Schema schema, SchemaContent content, bool normalize) =>
        (normalize ? WithSortedReferences(content) : content).WithText(schema.ToText(normalize));

    public static SchemaContent WithSortedReferences(SchemaContent content) =>
        content with
        {
            References =
            [
                .. content.References.Distinct().OrderBy(reference => reference.Name, StringComparer.Ordinal),
            ],
        };

    /// <summary>
    /// Applies the `format` query parameter. Each value is meant for one schema type (`Content.Format`), such as
    /// `resolved` for Avro. Clients send the parameter before they know the type, so it is ignored for other types.
    /// </summary>
    public SchemaContent InRequestedFormat(SchemaVersion version) =>
        (version.Content.Format, request.QueryValue("format")) switch
        {
            (Schema.AvroFormat, "resolved") => version.Content.WithText(Parse(version).ToResolvedText()),
            (Schema.ProtobufFormat, "serialized") => version.Content.WithText(
                Convert.ToBase64String(((ProtobufSchema)Parse(version)).ToDescriptor())
            ),
            (Schema.ProtobufFormat, "ignore_extensions") => throw RestException.NotSupported(
                "format=ignore_extensions"
            ),
            _ => version.Content,
        };

    public RestResponse VersionResponse(SchemaVersion version, bool withId = true) =>
        RestResponse.Ok(writer => WriteVersion(writer, version, withId, aliases: []));

    public void WriteVersion(Utf8JsonWriter writer, SchemaVersion version, bool withId, string[] aliases)
    {
        writer.WriteStartObject();
        writer.WriteString("subject", version.Subject);
        writer.WriteNumber("version", version.Version);
        if (withId)
            writer.WriteNumber("id", version.Id);
        writer.WriteString("guid", version.Guid);
        writer.WriteString("schemaType", version.Content.Format);
        WithReferenceFormat(InRequestedFormat(version), version).WriteTo(writer);
        if (version.TimestampMs > 0)
            writer.WriteNumber("ts", version.TimestampMs);
        writer.WriteBoolean("deleted", version.IsDeleted);
        if (request.QueryFlag("fetchMaxId"))
            writer.WriteNumber("maxId", state.MaxId(version.Context));
        if (aliases.Length > 0)
        {
            writer.WriteStartArray("aliases");
            foreach (var alias in aliases)
                writer.WriteStringValue(alias);
            writer.WriteEndArray();
        }

        writer.WriteEndObject();
    }

    /// <summary>Adds the context to a subject that has no context prefix, which starts with `:.`.</summary>
    private static SchemaReference Qualify(SchemaReference reference, string context) =>
        reference.Subject is [':', '.', ..] ? reference : reference with { Subject = context + reference.Subject };

    private SchemaContent WithReferenceFormat(SchemaContent content, SchemaVersion version) =>
        request.QueryValue("referenceFormat") switch
        {
            null or "default" => content,

            // A reference into the default context keeps its `:.:` prefix. Without the prefix, a client that has a
            // context in its URL would look for the subject in that context.
            "qualified" => content with
            {
                References = Array.ConvertAll(content.References, reference => Qualify(reference, version.Context)),
            },
            _ => throw RestException.NotSupported("A referenceFormat other than qualified"),
        };
}
