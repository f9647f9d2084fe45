using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas.Values;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>The GET requests for subjects, versions and IDs. A list shows only what the client may read.</summary>
internal sealed class LookupApi(RegistryState state, RestRequest request, SubjectAccess access)
{
    private readonly StoredSchemas _stored = new(state, request);

    private bool WithDeleted => request.Flag("deleted") || request.Flag("deletedOnly");

    public RestResponse Subjects() => RestResponse.List(request.Page(Listed()
        .Where(versions => !request.Flag("deletedOnly") || versions.TrueForAll(version => version.IsDeleted))
        .Select(versions => (JsonNode?)versions[0].Subject)));

    public RestResponse Contexts() => RestResponse.List(Listed().Select(versions => SubjectNames.ContextOf(versions[0].Subject)).Prepend("").Distinct()
        .Select(context => (JsonNode?)(context.Length == 0 ? "." : context.Trim(':'))));

    public RestResponse Schemas() => RestResponse.Ok(writer =>
    {
        writer.WriteStartArray();
        foreach (var version in request.Page(Listed().SelectMany(versions => request.Flag("latestOnly") ? [versions[^1]] : versions)))
            _stored.Write(writer, version, withSubject: true);
        writer.WriteEndArray();
    });

    public RestResponse Versions(string subject) => RestResponse.List(request.Page(_stored.Versions(Readable(subject), WithDeleted)
        .Where(version => version.IsDeleted || !request.Flag("deletedOnly"))
        .Select(version => (JsonNode?)version.Version)));

    public RestResponse Version(string subject, string version) => _stored.Describe(_stored.Version(Readable(subject), version, WithDeleted));

    public RestResponse VersionText(string subject, string version) => TextOf(_stored.Version(Readable(subject), version, WithDeleted));

    public RestResponse ReferencedBy(string subject, string version) => RestResponse.List(request.Page(state
        .Referrers(_stored.Version(Readable(subject), version, withDeleted: true))
        .Where(referrer => !referrer.IsDeleted).Select(referrer => referrer.Id).Distinct().Order().Select(id => (JsonNode?)id)));

    /// <summary>The latest version whose metadata has all the given properties.</summary>
    public RestResponse WithMetadata(string subject) => _stored.Describe(_stored.Versions(Readable(subject), WithDeleted).FindLast(version =>
        !version.Content.Metadata.IsEmpty
        && JsonElement.Parse(version.Content.Metadata.Span) is { ValueKind: JsonValueKind.Object } metadata
        && metadata.TryGetProperty("properties", out var properties) && properties.ValueKind == JsonValueKind.Object
        && request.All("key").Zip(request.All("value")).All(wanted => properties.TryGetProperty(wanted.First, out var value) && value.ToString() == wanted.Second))
        ?? throw new RestException(RestException.SchemaNotFound, "Schema not found."));

    public RestResponse ById(string id) => _stored.Describe(UsesOf(id).First(), withSubject: false);

    public RestResponse TextById(string id) => TextOf(UsesOf(id).First());

    public RestResponse SubjectsById(string id) =>
        RestResponse.List(request.Page(Shown(UsesOf(id)).Select(version => version.Subject).Distinct().Select(subject => (JsonNode?)subject)));

    public RestResponse VersionsById(string id) =>
        RestResponse.List(request.Page(Shown(UsesOf(id)).Select(version => new JsonObject { ["subject"] = version.Subject, ["version"] = version.Version })));

    public RestResponse ByGuid(string guid) => _stored.Describe(UsesOfGuid(guid).First(), withSubject: false);

    public RestResponse IdsByGuid(string guid) => RestResponse.List(UsesOfGuid(guid)
        .Select(version => (Context: SubjectNames.ContextOf(version.Subject), version.Id)).Distinct()
        .Select(use => new JsonObject { ["context"] = use.Context.Length == 0 ? "." : use.Context.Trim(':'), ["id"] = use.Id }));

    private RestResponse TextOf(SchemaVersion version) => new(200, Encoding.UTF8.GetBytes(_stored.Formatted(version).Text));

    private IEnumerable<SchemaVersion> Shown(IEnumerable<SchemaVersion> uses) =>
        uses.Where(version => WithDeleted || !version.IsDeleted).OrderBy(version => version.Subject, StringComparer.Ordinal).ThenBy(version => version.Version);

    private IEnumerable<SchemaVersion> UsesOf(string id)
    {
        var uses = int.TryParse(id, CultureInfo.InvariantCulture, out var number) ? state.Uses(new SchemaId(number, null)) : [];
        var (subject, context) = (request.Text("subject"), SubjectNames.ContextOf(request.Text("subject")));
        var inContext = uses.FindAll(version => SubjectNames.ContextOf(version.Subject) == context);

        // A serializer that names a subject without a context also finds it in other contexts.
        var elsewhere = uses.Where(version => version.Subject == SubjectNames.ContextOf(version.Subject) + subject);
        return Readable(inContext.Count > 0 ? inContext : [.. elsewhere], id);
    }

    private IEnumerable<SchemaVersion> UsesOfGuid(string guid) => Readable(Guid.TryParse(guid, out var parsed) ? state.Uses(new SchemaId(null, parsed)) : [], guid);

    private IEnumerable<SchemaVersion> Readable(List<SchemaVersion> uses, string id)
    {
        if (uses.Count == 0) throw new RestException(RestException.SchemaNotFound, $"Schema {id} not found.");

        // The message does not name the subject, which the client may not see.
        return uses.Exists(version => access.MayRead(version.Subject)) ? uses.Where(version => access.MayRead(version.Subject))
            : throw new RestException(RestException.Forbidden, $"Not authorized: this request needs Describe on the topic of a subject that has schema {id}.");
    }

    private string Readable(string subject)
    {
        access.Require(Operation.Describe, subject);
        return subject;
    }

    /// <summary>The versions of each subject that has any, by the subject's name.</summary>
    private IEnumerable<List<SchemaVersion>> Listed()
    {
        const string anyContext = ":*:";
        var prefix = request.Text("subjectPrefix") ?? anyContext;
        var isAnywhere = prefix.StartsWith(anyContext, StringComparison.Ordinal);
        prefix = isAnywhere ? prefix[anyContext.Length..] : SubjectNames.WithoutDefaultContext(prefix);
        return state.Subjects()
            .Where(subject => subject.AsSpan(isAnywhere ? SubjectNames.ContextOf(subject).Length : 0).StartsWith(prefix) && access.MayRead(subject))
            .Order(StringComparer.Ordinal)
            .Select(subject => state.Versions(subject, WithDeleted))
            .Where(versions => versions.Count > 0);
    }
}
