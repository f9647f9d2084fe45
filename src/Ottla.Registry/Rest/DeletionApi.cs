using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>
/// Handles the schema registry's DELETE requests for subjects, versions and contexts (namespaces of subjects). A soft
/// delete hides a version, but its schema can still be fetched by ID. Only a soft-deleted version can be removed with
/// `permanent=true`. Each method returns a <see cref="Decision"/>: the response and the records to append to
/// `_schemas`.
/// </summary>
internal sealed class DeletionApi(RegistryState state, RestRequest request, SubjectAccess access)
{
    private readonly StoredSchemas _stored = new(state, request);
    private readonly bool _isPermanent = request.QueryFlag("permanent");

    public Decision DeleteSubject(string subject)
    {
        Authorize(subject);
        var all = _stored.RequireVersions(subject, withDeleted: true);
        var live = all.FindAll(version => !version.IsDeleted);
        if (_isPermanent && live.Count > 0)
            throw new RestException(
                RestException.SubjectNotSoftDeleted,
                $"Subject '{subject}' was not deleted first before being permanently deleted."
            );
        if (!_isPermanent && live.Count == 0)
            throw new RestException(
                RestException.SubjectSoftDeleted,
                $"Subject '{subject}' was soft deleted. Set permanent=true to delete permanently."
            );
        var deleted = _isPermanent ? all : live;
        // References from the subject's own versions do not count, because those are deleted too.
        foreach (var version in deleted)
            RequireUnreferenced(version, ignoredReferrerSubject: subject);
        return new(
            RestResponse.List(deleted.Select(version => (JsonNode?)version.Version)),
            _isPermanent ? HardDeleteRecords(all) : [RegistryRecord.SoftDeleteSubject(subject, all[^1].Version)]
        );
    }

    public Decision DeleteVersion(string subject, string number)
    {
        Authorize(subject);
        // For a soft delete, `latest` means the latest version that is not deleted. An explicit number also finds a
        // soft-deleted version, so that the error below can report that it is already deleted.
        var hasExplicitNumber = StoredSchemas.ParseVersionNumber(number) is not null;
        var version = _stored.RequireVersion(subject, number, withDeleted: _isPermanent || hasExplicitNumber);
        var what = $"Subject '{subject}' Version {version.Version}";
        if (_isPermanent && !version.IsDeleted)
            throw new RestException(
                RestException.VersionNotSoftDeleted,
                $"{what} was not deleted first before being permanently deleted."
            );
        if (!_isPermanent && version.IsDeleted)
            throw new RestException(
                RestException.VersionSoftDeleted,
                $"{what} was soft deleted. Set permanent=true to delete permanently."
            );
        RequireUnreferenced(version, ignoredReferrerSubject: null);
        return new(
            RestResponse.Ok(JsonValue.Create(version.Version)),
            _isPermanent ? HardDeleteRecords([version]) : [RegistryRecord.SoftDeleteVersion(version)]
        );
    }

    public Decision DeleteContext(string name)
    {
        access.Require(Operation.AlterConfigs, subject: null);
        var context = SubjectNames.PrefixOfContext(name);
        new SubjectSettings(state, context).RequireWritable();
        if (state.Subjects().Any(subject => SubjectNames.ContextOf(subject) == context))
            throw new RestException(
                RestException.ContextNotEmpty,
                $"The context {name} is not empty. Delete its subjects permanently."
            );
        var noContent = new RestResponse(204, []);
        return new(noContent, [.. SettingTombstones(context, RecordKey.Context)]);
    }

    private void Authorize(string subject)
    {
        access.Require(Operation.Delete, subject);
        new SubjectSettings(state, subject).RequireWritable();
    }

    /// <summary>
    /// Throws if another schema refers to this version. A soft-deleted referrer does not block a soft delete. It does
    /// block a permanent delete, because it can still be fetched by its ID and then needs its references.
    /// </summary>
    private void RequireUnreferenced(SchemaVersion version, string? ignoredReferrerSubject)
    {
        bool BlocksDelete(SchemaVersion referrer) =>
            referrer.Subject != ignoredReferrerSubject && (_isPermanent || !referrer.IsDeleted);
        var found = state.Referrers(version).Find(BlocksDelete);
        if (found is null)
            return;
        throw new RestException(
            RestException.ReferenceExists,
            $"One or more references exist to version {version.Version} of subject {version.Subject}, such as from schema {found.Id}. Delete those first."
        );
    }

    /// <summary>
    /// Builds the records that permanently delete versions of one subject. The subject's mode and config are removed
    /// with its last version.
    /// </summary>
    private List<RegistryRecord> HardDeleteRecords(List<SchemaVersion> versions)
    {
        var subject = versions[0].Subject;
        var context = versions[0].Context;
        var deletesAllVersions = state.Versions(subject, withDeleted: true).Count == versions.Count;
        return
        [
            // Record the highest ID first, so that it is not reused after compaction has removed its schema.
            RegistryRecord.HighestIdMarker(context, state.MaxId(context)),
            .. Enumerable.Reverse(versions).Select(RegistryRecord.HardDelete),
            .. deletesAllVersions ? SettingTombstones(subject, RecordKey.Mode, RecordKey.Config) : [],
        ];
    }

    private IEnumerable<RegistryRecord> SettingTombstones(string subject, params string[] types) =>
        types
            .Where(type => state.FindSetting(type, subject) is not null)
            .Select(type => RegistryRecord.Of(type, subject, value: null));
}
