using System.Globalization;
using System.Text.Json;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas;
using Ottla.Schemas.Protobuf;
using Ottla.Schemas.Text;

namespace Ottla.Registry.Rest;

/// <summary>Finds, parses and describes stored versions for one request.</summary>
internal sealed class StoredSchemas(RegistryState state, RestRequest request)
{
    /// <exception cref="RestException">The subject has none.</exception>
    public List<SchemaVersion> Versions(string subject, bool withDeleted) =>
        state.Versions(subject, withDeleted) is { Count: > 0 } versions ? versions : throw RestException.NoSubject(subject);

    /// <param name="subject">The subject.</param>
    /// <param name="version">A number, `latest` or -1.</param>
    /// <param name="withDeleted">It can be soft-deleted.</param>
    /// <exception cref="RestException">The version is invalid or does not exist.</exception>
    public SchemaVersion Version(string subject, string version, bool withDeleted)
    {
        if (NumberOf(version) is not { } number) return Versions(subject, withDeleted)[^1];
        if (state.Find(subject, number) is { } found && (withDeleted || !found.IsDeleted)) return found;
        Versions(subject, withDeleted);
        throw new RestException(RestException.VersionNotFound, $"Version {number} not found.");
    }

    /// <summary>Null for the latest version.</summary>
    public static int? NumberOf(string version) => version == "-1" || version.Equals("latest", StringComparison.OrdinalIgnoreCase) ? null
        : int.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 ? number
        : throw new RestException(RestException.InvalidVersion, $"The version '{version}' is invalid. Use a number from 1 to {int.MaxValue}, or latest.");

    /// <exception cref="SchemaException">It is invalid.</exception>
    public Schema Parse(string subject, SchemaContent content) =>
        SchemaLoader.Load(content.ToSource(subject), reference => state.Find(reference.Subject, reference.Version)?.Content.ToSource(reference.Subject));

    /// <exception cref="SchemaException">Another registry stored it, and it is invalid here.</exception>
    public Schema Parse(SchemaVersion version)
    {
        try
        {
            return Parse(version.Subject, version.Content);
        }
        catch (SchemaException invalid)
        {
            throw new SchemaException($"Version {version.Version} of subject {version.Subject} cannot be parsed. {invalid.Message}");
        }
    }

    public Fingerprints FingerprintsOf(SchemaVersion version)
    {
        try
        {
            return version.Fingerprints ??= FingerprintsOf(Parse(version), version.Content);
        }
        catch (SchemaException)
        {
            return Fingerprints.None;
        }
    }

    public static Fingerprints FingerprintsOf(Schema schema, SchemaContent content)
    {
        var bare = content with { Metadata = default, RuleSet = default };
        return new(Printed(schema, bare, normalize: false).ComputeGuid(), Printed(schema, bare, normalize: true).ComputeGuid());
    }

    /// <summary>The content in the form in which it is stored.</summary>
    public static SchemaContent Printed(Schema schema, SchemaContent content, bool normalize) => content.WithText(schema.ToText(normalize)) with
    {
        References = normalize ? [.. content.References.Distinct().OrderBy(reference => reference.Name, StringComparer.Ordinal)] : content.References,
    };

    /// <summary>With `format=serialized`, a Protobuf schema is a descriptor in Base64.</summary>
    public SchemaContent Formatted(SchemaVersion version) => version.Content.Format == Schema.ProtobufFormat && request.Text("format") == "serialized"
        ? version.Content.WithText(Convert.ToBase64String(((ProtobufSchema)Parse(version)).ToDescriptor()))
        : version.Content;

    public RestResponse Describe(SchemaVersion version, bool withSubject = true) => RestResponse.Ok(writer => Write(writer, version, withSubject));

    public void Write(Utf8JsonWriter writer, SchemaVersion version, bool withSubject)
    {
        writer.WriteStartObject();
        if (withSubject)
        {
            writer.WriteString("subject", version.Subject);
            writer.WriteNumber("version", version.Version);
            writer.WriteNumber("id", version.Id);
        }

        writer.WriteString("guid", version.Guid);
        writer.WriteString("schemaType", version.Content.Format);
        Formatted(version).WriteTo(writer);
        if (withSubject && version.IsDeleted) writer.WriteBoolean("deleted", true);
        if (request.Flag("fetchMaxId")) writer.WriteNumber("maxId", state.MaxId);
        writer.WriteEndObject();
    }
}
