using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Security.Authorization;
using static Ottla.Registry.Rest.SubjectSettings;

namespace Ottla.Registry.Rest;

/// <summary>
/// Handles the schema registry's `/mode` endpoints for a subject, for a context (a namespace of subjects), or for the
/// default context if `subject` is null. A change is returned as a <see cref="Decision"/>: the response and the records
/// to append to `_schemas`.
/// </summary>
/// <remarks>
/// Changing a mode needs AlterConfigs on the cluster, even for a single subject. In IMPORT mode the client chooses the
/// schema IDs, and all subjects of a context share these IDs.
/// </remarks>
internal sealed class ModeApi(RegistryState state, RestRequest request, SubjectAccess access, string? subject)
{
    private static readonly string[] _modes =
    [
        ReadWriteMode,
        ReadOnlyMode,
        ReadOnlyOverrideMode,
        ImportMode,
        ForwardMode,
    ];

    private readonly SubjectSettings _settings = new(state, subject);

    /// <summary>
    /// Whether the path names no subject, or names the global context, from which all other contexts inherit. Both
    /// always have a mode to report.
    /// </summary>
    private bool IsGlobal => subject is null or SubjectNames.GlobalContext;

    private bool HasOwnMode => state.FindSetting(RecordKey.Mode, subject) is not null;

    public RestResponse Get()
    {
        if (!IsGlobal)
            access.Require(Operation.Describe, subject);
        if (IsGlobal || HasOwnMode || request.QueryFlag("defaultToGlobal"))
            return ModeResponse(_settings.Mode);

        throw new RestException(
            RestException.ModeNotFound,
            $"Subject '{subject}' does not have subject-level mode configured."
        );
    }

    /// <summary>Sets the mode. A request with an empty body removes it.</summary>
    public Decision Set()
    {
        access.Require(Operation.AlterConfigs, subject: null);
        if (subject is not null && !SubjectNames.IsValid(subject))
            throw RestException.BadSubject();
        var body = request.ParseJsonBody();
        if (body.Count == 0)
            return new(ModeResponse(mode: null), HasOwnMode ? [Tombstone(subject)] : []);

        var mode = body.GetValueOrDefault("mode").ToString().ToUpperInvariant();
        RequireAllowedMode(mode);
        return new(ModeResponse(mode), [RegistryRecord.Of(RecordKey.Mode, subject, new() { ["mode"] = mode })]);
    }

    private void RequireAllowedMode(string mode)
    {
        if (!_modes.Contains(mode))
            throw new RestException(
                RestException.InvalidMode,
                $"Invalid mode. Valid values are {string.Join(", ", _modes)}."
            );
        if (mode == ForwardMode && subject != SubjectNames.GlobalContext)
            throw new RestException(RestException.InvalidMode, "Forward mode only supported on global level");

        // Imported schema IDs could collide with existing ones, so switching to IMPORT needs an empty scope unless it
        // is forced.
        var mustBeEmpty = mode == ImportMode && !_settings.IsImporting && !request.QueryFlag("force");
        if (mustBeEmpty && state.Subjects().Any(IsLiveInScope))
            throw RestException.Refused(
                "Cannot import since found existing subjects. Add force=true to import beside them."
            );
    }

    /// <summary>
    /// Removes the mode, and returns the previous one. With `recursive=true`, it also removes the modes of all subjects
    /// in the context.
    /// </summary>
    public Decision Delete()
    {
        access.Require(Operation.AlterConfigs, subject: null);
        var isRecursive = request.QueryFlag("recursive");
        if (!HasOwnMode && !IsGlobal && !isRecursive)
            throw RestException.NoSubject(subject!);
        List<string?> scopes = HasOwnMode ? [subject] : [];
        if (isRecursive)
            scopes.AddRange(
                state.ScopesWithSetting(RecordKey.Mode).Where(name => SubjectNames.ContextOf(name) == (subject ?? ""))
            );
        var previousMode = HasOwnMode || IsGlobal ? _settings.Mode : null;
        return new(ModeResponse(previousMode), [.. scopes.Distinct().Select(Tombstone)]);
    }

    private bool IsLiveInScope(string name) =>
        IsInScope(name) && state.LatestVersion(name, withDeleted: false) is not null;

    private bool IsInScope(string name) => IsGlobal || name == subject || SubjectNames.ContextOf(name) == subject;

    private static RegistryRecord Tombstone(string? scope) => RegistryRecord.Of(RecordKey.Mode, scope, value: null);

    private static RestResponse ModeResponse(string? mode) =>
        RestResponse.Ok(mode is null ? new JsonObject() : new() { ["mode"] = mode });
}
