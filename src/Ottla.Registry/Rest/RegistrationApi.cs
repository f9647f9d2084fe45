using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Protocol.Primitives;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas;
using Ottla.Schemas.Text;
using Ottla.Schemas.Values;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>The requests that bring a schema: registering it, looking it up, and checking its compatibility.</summary>
internal sealed class RegistrationApi(RegistryState state, RestRequest request, SubjectAccess access)
{
    /// <summary>Topic names have up to 249 characters, and a subject can add the name of a record.</summary>
    private const int SubjectLengthMax = 1_000;

    private readonly StoredSchemas _stored = new(state, request);
    private readonly SettingsApi _settings = new(state, request, access);

    public Decision Register(string subject)
    {
        access.Require(Operation.Write, subject);
        if (subject.Length is 0 or > SubjectLengthMax || subject.Any(char.IsControl) || subject is "__GLOBAL" or "__EMPTY" || subject == SubjectNames.ContextOf(subject))
            throw new RestException(RestException.InvalidSubject, $"A subject must have 1 to {SubjectLengthMax} characters, and no control character.");
        var given = Read(subject);
        if (_settings.ModeOf(subject) == SettingsApi.Import && given.Id is { } imported) return Import(subject, imported, given);

        var live = state.Versions(subject, withDeleted: false);
        if (live.FindLast(version => Matches(given, version) && (given.Id is null or 0 || given.Id == version.Id) && (given.Version ?? version.Version) == version.Version)
            is { } existing)
            return _stored.Describe(existing);
        _settings.RequireWritable(subject);
        if (_settings.ModeOf(subject) == SettingsApi.Import) throw NotPermitted($"Subject {subject} is in import mode, so the request needs an id.");
        if (given.Id > 0) throw NotPermitted($"Subject {subject} is not in import mode, so the request cannot have an id.");
        var next = NextVersion(subject);
        if ((given.Version ?? next) != next) throw new RestException(RestException.InvalidSchema, $"The version must be {next}, one more than the previous version.");
        if (Incompatibilities(subject, given.Schema, live) is { Count: > 0 } reasons)
        {
            throw new RestException(RestException.Incompatible, $"Schema being registered is incompatible with an earlier schema for subject \"{subject}\" "
                + $"(compatibility {_settings.CompatibilityOf(subject)}): {string.Join(' ', reasons)}");
        }

        // A serializer sends neither metadata nor rules, and must not remove them, such as those for encryption, by registering a new version.
        var (content, previous) = (given.Content, live.LastOrDefault()?.Content);
        if (previous is not null && content.Metadata.IsEmpty) content = content with { Metadata = previous.Metadata };
        if (previous is not null && content.RuleSet.IsEmpty) content = content with { RuleSet = previous.RuleSet };

        // An import or another registry may have stored the text as it was sent.
        var same = FindSame(content, subject) ?? (given.Normalizes ? null : FindSame(content.WithText(given.Text), subject));
        if (same is null && state.MaxId == int.MaxValue) throw NotPermitted("All schema IDs are used.");
        return Add(subject, next, same?.Id ?? state.MaxId + 1, same?.Content ?? content);
    }

    public RestResponse LookUp(string subject)
    {
        access.Require(Operation.Describe, subject);
        var versions = _stored.Versions(subject, request.Flag("deleted"));
        var given = Read(subject);
        return _stored.Describe(versions.FindLast(version => Matches(given, version)) ?? throw new RestException(RestException.SchemaNotFound, "Schema not found."));
    }

    /// <param name="subject">The subject.</param>
    /// <param name="version">Null checks the versions that a registration would.</param>
    public RestResponse CheckCompatibility(string subject, string? version)
    {
        access.Require(Operation.Describe, subject);
        var versions = state.Versions(subject, withDeleted: false);
        if (version is not null) versions = StoredSchemas.NumberOf(version) is null ? [.. versions.TakeLast(1)] : [_stored.Version(subject, version, withDeleted: false)];
        var reasons = Incompatibilities(subject, Read(subject).Schema, versions);
        var result = new JsonObject { ["is_compatible"] = reasons.Count == 0 };
        if (request.Flag("verbose")) result["messages"] = new JsonArray([.. reasons.Select(reason => (JsonNode?)reason)]);
        return RestResponse.Ok(result);
    }

    /// <summary>Keeps the ID, the version and the text, and so the GUID. Compatibility is not checked.</summary>
    private Decision Import(string subject, int id, GivenSchema given)
    {
        var uses = state.Uses(new SchemaId(id, null)).FindAll(version => IsInContext(version, subject));
        if (uses.Count > 0 && !Matches(given, uses[0])) throw NotPermitted($"Overwrite new schema with id {id} is not permitted.");
        if (uses.FindLast(version => !version.IsDeleted && version.Subject == subject && (given.Version ?? version.Version) == version.Version) is { } existing)
            return _stored.Describe(existing);
        var number = given.Version ?? NextVersion(subject);
        if (state.Find(subject, number) is { } taken && taken.Id != id) throw NotPermitted($"Version {number} of subject {subject} exists with id {taken.Id}.");
        var keepsText = !given.Normalizes && !Base64.IsValid(given.Text);
        return Add(subject, number, id, uses.Count > 0 ? uses[0].Content : keepsText ? given.Content.WithText(given.Text.TrimStart('\uFEFF')) : given.Content);
    }

    private SchemaVersion? FindSame(SchemaContent content, string subject) =>
        state.Uses(new SchemaId(null, content.ComputeGuid())).Find(version => IsInContext(version, subject) && version.Content.IsSameAs(content));

    private Decision Add(string subject, int version, int id, SchemaContent content)
    {
        Invariant.That(version > 0 && id >= 0);

        // Printing can make a schema longer, and what is stored must be valid.
        _stored.Parse(subject, content);
        var record = RegistryRecord.Registration(subject, version, id, content);
        return new(_stored.Describe(SchemaVersion.Read(subject, version, record.Value!)), [record]);
    }

    private int NextVersion(string subject) => (state.Versions(subject, withDeleted: true).LastOrDefault()?.Version ?? 0) is < int.MaxValue and var last ? last + 1
        : throw NotPermitted($"Subject {subject} has used all version numbers.");

    /// <summary>The reasons for the newest version that fails.</summary>
    private List<string> Incompatibilities(string subject, Schema schema, List<SchemaVersion> versions)
    {
        const string name = "the new schema";
        var level = _settings.CompatibilityOf(subject).Split('_');
        List<string> reasons = [];
        foreach (var version in Enumerable.Reverse(versions).Take(level[0] == "NONE" ? 0 : level.Length > 1 ? versions.Count : 1))
        {
            var (old, oldName) = (_stored.Parse(version), $"version {version.Version}");
            if (level[0] != "FORWARD") reasons.AddRange(schema.WhyCannotRead(old, name, oldName));
            if (level[0] != "BACKWARD") reasons.AddRange(old.WhyCannotRead(schema, oldName, name));
            if (reasons.Count > 0) break;
        }

        return reasons;
    }

    /// <summary>A request without metadata or rules matches a version that has them.</summary>
    private bool Matches(GivenSchema given, SchemaVersion version) => version.Content.Format == given.Content.Format
        && (given.Normalizes ? _stored.FingerprintsOf(version).Normalized == given.Hashes.Normalized : _stored.FingerprintsOf(version).Canonical == given.Hashes.Canonical)
        && (given.Content.Metadata.IsEmpty || SchemaContent.AreEqual(given.Content.Metadata, version.Content.Metadata))
        && (given.Content.RuleSet.IsEmpty || SchemaContent.AreEqual(given.Content.RuleSet, version.Content.RuleSet));

    private GivenSchema Read(string subject)
    {
        var body = request.Json();
        var text = Member("schema", JsonValueKind.String)?.GetString() ?? throw new SchemaException("The request has no schema.");
        var format = Member("schemaType", JsonValueKind.String)?.GetString() is { Length: > 0 } type ? type.ToUpperInvariant() : Schema.AvroFormat;
        var content = new SchemaContent(format, default, References(subject, body.GetValueOrDefault("references")), Contract("metadata"), Contract("ruleSet"));
        var (schema, normalizes) = (_stored.Parse(subject, content.WithText(text)), _settings.Normalizes(subject));
        return new(text, schema, StoredSchemas.Printed(schema, content, normalizes), StoredSchemas.FingerprintsOf(schema, content), normalizes)
        {
            Id = Number("id", 0),
            Version = Number("version", 1),
        };

        JsonElement? Member(string name, JsonValueKind kind) => !body.TryGetValue(name, out var value) ? null
            : value.ValueKind == kind ? value : throw new SchemaException($"'{name}' must be a JSON {$"{kind}".ToLowerInvariant()}.");

        byte[] Contract(string name) => Member(name, JsonValueKind.Object) is { } value ? Encoding.UTF8.GetBytes(CompactJson.Of(value, sortsKeys: true)) : [];

        // Clients send 0 or -1 for a number that they do not set.
        int? Number(string name, int min) => Member(name, JsonValueKind.Number) is not { } value ? null
            : !value.TryGetInt32(out var number) ? throw new SchemaException($"'{name}' must be a 32-bit integer.")
            : number >= min ? number : null;
    }

    private SchemaReference[] References(string subject, JsonElement json)
    {
        try
        {
            return Array.ConvertAll(SchemaReference.ListOf(json), reference =>
            {
                var target = SubjectNames.Resolve(reference.Subject, subject);
                access.Require(Operation.Describe, target);
                return reference.Version == -1 && state.Versions(target, withDeleted: false) is [.., var latest] ? reference with { Version = latest.Version } : reference;
            });
        }
        catch (FormatException invalid)
        {
            throw new SchemaException(invalid.Message);
        }
    }

    private static bool IsInContext(SchemaVersion version, string subject) => SubjectNames.ContextOf(version.Subject) == SubjectNames.ContextOf(subject);

    private static RestException NotPermitted(string message) => new(RestException.NotPermitted, message);

    /// <param name="Text">As it was sent.</param>
    /// <param name="Schema">Parsed.</param>
    /// <param name="Content">As it would be stored.</param>
    /// <param name="Hashes">For finding it among the stored ones.</param>
    /// <param name="Normalizes">By the request or the config.</param>
    private sealed record GivenSchema(string Text, Schema Schema, SchemaContent Content, Fingerprints Hashes, bool Normalizes)
    {
        public int? Id { get; init; }

        public int? Version { get; init; }
    }
}
