using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas.Values;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>The GET requests for subjects, versions and IDs. A list shows only what the client may read.</summary>
/// <remarks>
/// <para>
/// A context is a namespace of subjects with its own schema IDs. It is a prefix of the subject, as `:.dev:` in
/// `:.dev:orders-value`, and is empty for the default context. Several subject versions can have the same ID.
/// </para>
/// <para>
/// This node's copy of the registry can be stale, so each response states its required freshness: `Any` is served at
/// once, `BestEffort` after trying to catch up with the leader of `_schemas`, and `Confirmed` (the default) only after
/// the leader has confirmed that nothing is missing.
/// </para>
/// </remarks>
internal sealed class LookupApi(RegistryState state, RestRequest request, SubjectAccess access)
{
    private readonly StoredSchemas _storedSchemas = new(state, request);

    private bool IncludesSoftDeleted =>
        request.QueryFlag("deleted") || request.QueryFlag("deletedOnly") || request.QueryFlag("deletedAsNegative");

    /// <summary>The subject or context in which the client looks up an ID.</summary>
    private string SubjectHint => SubjectNames.WithoutDefaultContext(request.QueryValue("subject") ?? "");

    public RestResponse Subjects() => StringListResponse(FilterSubjects(state.Subjects()).Where(MatchesDeletedFlags));

    private bool MatchesDeletedFlags(string subject)
    {
        var isDeleted = state.LatestVersion(subject, withDeleted: false) is null;
        return isDeleted ? IncludesSoftDeleted : !request.QueryFlag("deletedOnly");
    }

    public RestResponse Contexts()
    {
        // A context is known from its subjects, or from the record that created it.
        var readable = state.Subjects().Concat(state.ScopesWithSetting(RecordKey.Context)).Where(access.MayRead);

        // The default context, whose prefix is empty, always exists.
        var names = readable.Select(SubjectNames.ContextOf).Append("").Distinct().Select(SubjectNames.NameOfContext);
        var matching = names.Where(name =>
            name.StartsWith(request.QueryValue("contextPrefix") ?? "", StringComparison.Ordinal)
        );
        return StringListResponse(matching.Order(StringComparer.Ordinal));
    }

    public RestResponse Schemas() =>
        RestResponse.Ok(writer =>
        {
            var aliasesByTarget = RequestedAliasesByTarget();
            // The subjects that matching aliases point to are listed too, even if they do not match the prefix.
            var aliasTargets = aliasesByTarget.Select(group => group.Key).OfType<string>().Where(access.MayRead);
            var subjects = FilterSubjects(state.Subjects())
                .Union(aliasTargets)
                .OrderBy(SubjectNames.ContextOf, StringComparer.Ordinal)
                .ThenBy(subject => subject, StringComparer.Ordinal);
            var versions = subjects.SelectMany(ListedVersions);
            if (request.QueryValue("ruleType") is { } type)
                versions = versions.Where(one => DataContract.Of(one.Content).HasRuleOfType(type));

            writer.WriteStartArray();
            foreach (var version in request.Page(versions))
                _storedSchemas.WriteVersion(writer, version, withId: true, [.. aliasesByTarget[version.Subject]]);
            writer.WriteEndArray();
        });

    /// <summary>
    /// With `aliases=true`, returns the aliases that match the request, grouped by the subject that they point to.
    /// Subjects that are not aliases are under the key null. Without that parameter, the result is empty.
    /// </summary>
    private ILookup<string?, string> RequestedAliasesByTarget()
    {
        // An alias is part of a subject's config, so only a subject that has a config can be an alias.
        string[] possibleAliases = request.QueryFlag("aliases") ? state.ScopesWithSetting(RecordKey.Config) : [];
        return FilterSubjects(possibleAliases).ToLookup(subject => new SubjectSettings(state, subject).AliasTarget);
    }

    public RestResponse Versions(string subject)
    {
        var versions = _storedSchemas
            .RequireVersions(RequireReadable(subject), IncludesSoftDeleted)
            .Where(version => version.IsDeleted || !request.QueryFlag("deletedOnly"));
        return RestResponse.List(request.Page(versions.Select(ListedNumber)));

        JsonNode? ListedNumber(SchemaVersion version) =>
            version.IsDeleted && request.QueryFlag("deletedAsNegative") ? -version.Version : version.Version;
    }

    public RestResponse Version(string subject, string version, bool isTextOnly)
    {
        // If no context has the version, RequireVersion throws the appropriate "not found" error.
        var found = _storedSchemas.FindInAnyContext(RequireReadable(subject), access, candidate =>
            _storedSchemas.Find(candidate, version, IncludesSoftDeleted)
        );
        found ??= _storedSchemas.RequireVersion(subject, version, IncludesSoftDeleted);
        // "latest" can change with any new record, unlike a numbered version.
        var meansLatest = StoredSchemas.ParseVersionNumber(version) is null;
        var freshness = meansLatest ? Freshness.Confirmed : StoredSchemas.RequiredFreshnessOf(found, subject);
        var response = isTextOnly ? SchemaTextResponse(found) : _storedSchemas.VersionResponse(found);
        return response with { RequiredFreshness = freshness };
    }

    public RestResponse ReferencedBy(string subject, string version)
    {
        var referenced = _storedSchemas.RequireVersion(RequireReadable(subject), version, withDeleted: true);
        var referrers = state.Referrers(referenced).Where(referrer => IncludesSoftDeleted || !referrer.IsDeleted);
        var ids = referrers.Select(referrer => referrer.Id).Distinct().Order();
        return RestResponse.List(request.Page(ids.Select(id => (JsonNode?)id)));
    }

    /// <summary>The latest version whose metadata has all the given properties.</summary>
    public RestResponse LatestWithMetadata(string subject)
    {
        var found = _storedSchemas
            .RequireVersions(RequireReadable(subject), IncludesSoftDeleted)
            .FindLast(HasRequestedMetadata);
        return _storedSchemas.VersionResponse(
            found ?? throw new RestException(RestException.SchemaNotFound, "Schema not found.")
        );
    }

    private bool HasRequestedMetadata(SchemaVersion version)
    {
        var contract = DataContract.Of(version.Content);
        if (contract.Metadata is null)
            return false;
        var properties = request.QueryValues("key").Zip(request.QueryValues("value"));
        return properties.All(pair => contract.MetadataProperty(pair.First) == pair.Second);
    }

    public RestResponse ById(string id, bool isTextOnly)
    {
        var found = FindById(id);

        var freshness = RequiredFreshness(found);
        var response = isTextOnly ? SchemaTextResponse(found) : _storedSchemas.VersionResponse(found, withId: false);
        return response with { RequiredFreshness = freshness };
    }

    /// <summary>Returns how current this node's copy must be for a lookup by ID to return this version.</summary>
    private Freshness RequiredFreshness(SchemaVersion found)
    {
        // The highest ID can change with any new record.
        if (request.QueryFlag("fetchMaxId"))
            return Freshness.Confirmed;
        // The ID was found where the client looked for it, so no newer record can be a better match.
        if (found.Subject == SubjectHint || found.Context == SubjectHint)
            return Freshness.Any;

        // Each context has its own IDs. A record that this node has not read yet may give the requested subject this ID
        // in another context, where it means another schema.
        var isFromDefaultContext = found.Context.Length == 0;
        var mayBeInOtherContext = state.UsedContexts().Length > 0 && isFromDefaultContext;
        return mayBeInOtherContext ? Freshness.Confirmed : Freshness.BestEffort;
    }

    public RestResponse SubjectsById(string id) =>
        StringListResponse(FilterAndSort(ReadableVersionsWithId(id)).Select(version => version.Subject).Distinct());

    public RestResponse VersionsById(string id) =>
        RestResponse.List(
            request.Page(
                FilterAndSort(ReadableVersionsWithId(id))
                    .Select(version => new JsonObject { ["subject"] = version.Subject, ["version"] = version.Version })
            )
        );

    public RestResponse ByGuid(string guid) =>
        _storedSchemas.VersionResponse(ReadableVersionsWithGuid(guid).First(), withId: false) with
        {
            RequiredFreshness = Freshness.Any,
        };

    public RestResponse IdsByGuid(string guid) =>
        RestResponse.List(
            ReadableVersionsWithGuid(guid)
                .Select(version => (version.Context, version.Id))
                .Distinct()
                .Select(match => new JsonObject
                {
                    ["context"] = SubjectNames.NameOfContext(match.Context),
                    ["id"] = match.Id,
                })
        );

    private RestResponse SchemaTextResponse(SchemaVersion version) =>
        new(200, Encoding.UTF8.GetBytes(_storedSchemas.InRequestedFormat(version).Text));

    private IEnumerable<SchemaVersion> FilterAndSort(IEnumerable<SchemaVersion> versions) =>
        versions
            .Where(version => IncludesSoftDeleted || !version.IsDeleted)
            .OrderBy(version => version.Subject, StringComparer.Ordinal)
            .ThenBy(version => version.Version);

    private RestResponse StringListResponse(IEnumerable<string> texts) =>
        RestResponse.List(request.Page(texts).Select(text => (JsonNode?)text));

    /// <summary>
    /// Finds a version with a schema ID, preferring the subject that the client named. If the client names
    /// `orders-value` without a context, a subject such as `:.dev:orders-value` matches too.
    /// </summary>
    private SchemaVersion FindById(string id)
    {
        // An ID that is not a number becomes -1, which matches no schema.
        var idNumber = int.TryParse(id, CultureInfo.InvariantCulture, out var number) ? number : -1;
        var requested = new SchemaId(idNumber, null);
        var hint = SubjectHint;
        var inHintedSubject = FindInHintedSubject(hint, requested);
        if (inHintedSubject is not null && access.MayRead(inHintedSubject.Subject))
            return inHintedSubject;

        // Within a context, an ID means the same schema in every subject, so any readable subject will do.
        var context = inHintedSubject?.Context ?? SubjectNames.ContextOf(hint);
        var versions = ReadableVersionsInContext(context, requested, id);
        return versions.FirstOrDefault(match => !match.IsDeleted) ?? versions.First();
    }

    /// <summary>Looks in the subject that the client named, and then in that subject of any other context.</summary>
    private SchemaVersion? FindInHintedSubject(string hint, SchemaId requested)
    {
        var found = state.Find(hint, requested);
        if (found is not null || hint.Length == 0)
            return found;
        return state.VersionsWithId(requested).Find(match => SubjectNames.WithoutContext(match.Subject) == hint);
    }

    /// <summary>The readable subject versions that have this schema ID.</summary>
    private IEnumerable<SchemaVersion> ReadableVersionsWithId(string id)
    {
        var found = FindById(id);
        return ReadableVersionsInContext(found.Context, new SchemaId(found.Id, null), id);
    }

    private IEnumerable<SchemaVersion> ReadableVersionsInContext(string context, SchemaId requested, string id) =>
        RequireReadableVersions(state.VersionsWithId(requested).FindAll(match => match.Context == context), id);

    private IEnumerable<SchemaVersion> ReadableVersionsWithGuid(string guid) =>
        RequireReadableVersions(
            Guid.TryParse(guid, out var parsed) ? state.VersionsWithId(new SchemaId(null, parsed)) : [],
            guid
        );

    /// <summary>
    /// Returns the versions that the client may read. Throws "not found" if the list is empty, and "forbidden" if none
    /// is readable.
    /// </summary>
    private IEnumerable<SchemaVersion> RequireReadableVersions(List<SchemaVersion> versions, string id)
    {
        if (versions.Count == 0)
            throw new RestException(RestException.SchemaNotFound, $"Schema {id} not found.");
        if (versions.Exists(version => access.MayRead(version.Subject)))
            return versions.Where(version => access.MayRead(version.Subject));
        access.RecordDeniedRead(versions[0].Subject);

        // The message does not name the subject, which the client may not see.
        throw new RestException(
            RestException.Forbidden,
            $"Not authorized: this request needs Describe on the topic of a subject that has schema {id}."
        );
    }

    private string RequireReadable(string subject)
    {
        access.Require(Operation.Describe, subject);
        return subject;
    }

    private List<SchemaVersion> ListedVersions(string subject)
    {
        if (!request.QueryFlag("latestOnly"))
            return state.Versions(subject, IncludesSoftDeleted);
        return state.LatestVersion(subject, IncludesSoftDeleted) is { } latest ? [latest] : [];
    }

    /// <summary>
    /// Applies `subjectPrefix` and the client's rights, and sorts. An empty prefix selects the default context.
    /// </summary>
    private IOrderedEnumerable<string> FilterSubjects(string[] subjects)
    {
        var prefix = SubjectNames.WithoutDefaultContext(
            request.QueryValues("subjectPrefix").FirstOrDefault() ?? SubjectNames.AnyContext
        );
        var matchesAnyContext = prefix.StartsWith(SubjectNames.AnyContext, StringComparison.Ordinal);
        if (matchesAnyContext)
            prefix = prefix[SubjectNames.AnyContext.Length..];

        return subjects.Where(MatchesPrefix).Where(access.MayRead).Order(StringComparer.Ordinal);

        bool MatchesPrefix(string subject)
        {
            if (matchesAnyContext)
                return SubjectNames.WithoutContext(subject).StartsWith(prefix, StringComparison.Ordinal);

            if (prefix.Length == 0)
                return SubjectNames.ContextOf(subject).Length == 0;

            return subject.StartsWith(prefix, StringComparison.Ordinal);
        }
    }
}
