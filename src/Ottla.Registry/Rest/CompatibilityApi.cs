using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas.Text;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>Checks a schema against the versions of its subject, for `/compatibility` and for a registration.</summary>
/// <remarks>
/// A <see cref="Decision"/> is the result of a handler: the HTTP response and any records to append to `_schemas`. A
/// data contract is the metadata and rules of a version.
/// </remarks>
internal sealed class CompatibilityApi(RegistryState state, RestRequest request, SubjectAccess access)
{
    private const string NewSchemaLabel = "the new schema";

    private readonly StoredSchemas _stored = new(state, request);

    /// <param name="subject">The subject.</param>
    /// <param name="version">
    /// The one version to compare with, or null to compare with the same versions as a registration would.
    /// </param>
    public Decision Check(string subject, string? version)
    {
        // Compatibility checks are expensive, so they have their own concurrency limit. On a request's first run, only
        // report that a check is needed. The caller then runs the request again under that limit.
        if (request.DefersCompatibilityCheck)
            return Decision.NeedsCompatibilityCheck;
        access.Require(Operation.Describe, subject);
        var latest = state.LatestVersion(subject, withDeleted: false);
        SchemaVersion? onlyVersion = null;
        if (version is not null)
        {
            var meansLatest = StoredSchemas.ParseVersionNumber(version) is null;
            onlyVersion = meansLatest ? latest : _stored.RequireVersion(subject, version, withDeleted: false);
        }

        List<string> reasons;
        try
        {
            var submitted = new SubmittedSchema(state, request, access, subject);
            submitted.ValidateAsNew();
            reasons = FindConflict(submitted, submitted.EffectiveContractAfter(latest), onlyVersion).Reasons;
        }
        catch (SchemaException invalid) when (request.QueryFlag("verbose"))
        {
            reasons = [$"Invalid schema. {invalid.Message}"];
        }

        var result = new JsonObject { ["is_compatible"] = reasons.Count == 0 };
        if (request.QueryFlag("verbose"))
            result["messages"] = new JsonArray([.. reasons.Select(reason => (JsonNode?)reason)]);
        return RestResponse.Ok(result);
    }

    /// <exception cref="RestException">The schema cannot be the next version.</exception>
    public void RequireCompatible(SubmittedSchema submitted, DataContract contract)
    {
        var (old, reasons) = FindConflict(submitted, contract, onlyVersion: null);
        if (reasons.Count == 0)
            return;

        // Tools search the message for these labels of Confluent's registry.
        var details = old is null ? "" : $"oldSchemaVersion: {old.Version}, oldSchema: ID {old.Id}, ";
        throw new RestException(
            RestException.Incompatible,
            $"Schema being registered is incompatible with an earlier schema for subject \"{submitted.Subject}\" "
                + $"({details}compatibility: {submitted.Settings.Level.Name}): {string.Join(' ', reasons)}"
        );
    }

    /// <summary>
    /// Returns the reasons why the submitted schema is incompatible, and the newest version with which it conflicts.
    /// If the schema is compatible, the list is empty and the version has no meaning.
    /// </summary>
    private (SchemaVersion? Old, List<string> Reasons) FindConflict(
        SubmittedSchema submitted,
        DataContract contract,
        SchemaVersion? onlyVersion
    )
    {
        var level = submitted.Settings.Level;
        var groupProperty = submitted.Settings.CompatibilityGroup;
        var previous = onlyVersion ?? state.LatestVersion(submitted.Subject, withDeleted: false);
        var reasons = submitted.Settings.ValidatesFields ? ReservedFieldConflicts(submitted, contract, previous) : [];
        var isLevelNone = !level.IsBackward && !level.IsForward;
        if (reasons.Count > 0 || previous is null || isLevelNone)
            return (previous, reasons);

        // The `compatibilityGroup` config names a metadata property. If it is set, only versions with the same value of
        // that property are compared, and the newest of those can be anywhere in the subject.
        var needsAllVersions = onlyVersion is null && (level.IsTransitive || groupProperty is not null);
        IEnumerable<SchemaVersion> newestFirst = needsAllVersions
            ? Enumerable.Reverse(state.Versions(submitted.Subject, withDeleted: false))
            : [previous];
        foreach (var version in newestFirst)
        {
            if (groupProperty is not null && !IsInSameGroup(version, contract, groupProperty))
                continue;
            var old = _stored.Parse(version);
            var oldSchemaLabel = $"version {version.Version}";
            if (level.IsBackward)
                reasons.AddRange(submitted.Schema.WhyCannotRead(old, NewSchemaLabel, oldSchemaLabel));
            if (level.IsForward)
                reasons.AddRange(old.WhyCannotRead(submitted.Schema, oldSchemaLabel, NewSchemaLabel));
            if (reasons.Count > 0 || !level.IsTransitive)
                return (version, reasons);
        }

        return (null, reasons);
    }

    private static bool IsInSameGroup(SchemaVersion version, DataContract contract, string groupProperty) =>
        DataContract.Of(version.Content).MetadataProperty(groupProperty) == contract.MetadataProperty(groupProperty);

    private static List<string> ReservedFieldConflicts(
        SubmittedSchema submitted,
        DataContract contract,
        SchemaVersion? previous
    )
    {
        var noLongerReserved = previous is null
            ? []
            : DataContract.Of(previous.Content).ReservedFields.Except(contract.ReservedFields);
        return
        [
            .. noLongerReserved.Select(name =>
                $"RESERVED_FIELD_REMOVED: {name} is missing in confluent:reserved of {NewSchemaLabel}."
            ),
            .. contract
                .ReservedFields.Intersect(submitted.Schema.FieldNames)
                .Select(name =>
                    $"FIELD_CONFLICTS_WITH_RESERVED_FIELD: {NewSchemaLabel} has the field {name}, which is reserved."
                ),
        ];
    }
}
