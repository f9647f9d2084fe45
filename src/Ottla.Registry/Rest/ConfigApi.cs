using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>
/// Handles the schema registry's `/config` endpoints for a subject, for a context (a namespace of subjects), or for the
/// default context if `subject` is null. A change is not applied here: it is returned as a <see cref="Decision"/>,
/// which has the response and the records to append to `_schemas`.
/// </summary>
internal sealed class ConfigApi(RegistryState state, RestRequest request, SubjectAccess access, string? subject)
{
    private const string CompatibilityLevelMember = SubjectSettings.LevelConfigName;

    private readonly SubjectSettings _settings = new(state, subject);
    private readonly ConfigMemberValidator _validator = new(access, subject);

    private bool IsGlobal => subject is null or SubjectNames.GlobalContext;

    private bool HasOwnConfig => state.FindSetting(RecordKey.Config, subject) is not null;

    public RestResponse Get()
    {
        if (!IsGlobal)
            access.Require(Operation.Describe, subject);
        if (request.QueryFlag("defaultToGlobal"))
            return ConfigResponse(_settings.Scopes);
        if (IsGlobal || HasOwnConfig)
            return ConfigResponse([subject]);

        throw new RestException(
            RestException.ConfigNotFound,
            $"Subject '{subject}' does not have subject-level compatibility configured."
        );
    }

    /// <summary>Updates the config. A null member is removed, and a missing one keeps its value.</summary>
    public Decision Set()
    {
        Authorize();
        if (subject is not null && !SubjectNames.IsValid(subject))
            throw RestException.BadSubject();
        var changes = request.ParseJsonBody(withNulls: true);
        if (changes.Count == 0)
            throw new RestException(
                RestException.InvalidCompatibility,
                "The request sets no config, such as compatibility."
            );
        var config = MergeStoredConfigs([subject]);
        // Apply removals (null values) first. A request can name the level both as "compatibility" and by its stored
        // name, and a null under one name must not remove the value that the other sets.
        var removalsFirst = changes.OrderBy(change => change.Value.ValueKind != JsonValueKind.Null);
        foreach (var (requestedName, value) in removalsFirst)
            ApplyChange(config, requestedName, value);

        var response = WithRequestNames(config);
        return new Decision(RestResponse.Ok(response), [RegistryRecord.Of(RecordKey.Config, subject, config)]);
    }

    public Decision Delete()
    {
        Authorize();
        if (!HasOwnConfig && !IsGlobal)
            throw RestException.NoSubject(subject!);
        // The response shows the config as it was before the deletion.
        var response = ConfigResponse([subject]);
        if (!HasOwnConfig)
            return response;

        var tombstone = RegistryRecord.Of(RecordKey.Config, subject, value: null);
        return new Decision(response, [tombstone]);
    }

    private void ApplyChange(JsonObject config, string requestedName, JsonElement value)
    {
        // A PUT request and its response call the level "compatibility". It is stored under another name.
        var name = requestedName == "compatibility" ? CompatibilityLevelMember : requestedName;
        if (_validator.Validate(name, value) is { } valid)
            config[name] = valid;
        else
            config.Remove(name);
    }

    /// <summary>Returns a copy of a stored config with the member names that a PUT request uses.</summary>
    private static JsonObject WithRequestNames(JsonObject config)
    {
        var response = config.DeepClone().AsObject();
        if (response.Remove(CompatibilityLevelMember))
            response.Insert(0, "compatibility", config[CompatibilityLevelMember]?.DeepClone());
        return response;
    }

    private void Authorize()
    {
        // A null subject requires the permission on the cluster.
        access.Require(Operation.AlterConfigs, IsGlobal ? null : subject);
        _settings.RequireWritable();
    }

    /// <summary>
    /// The response with the merged config of the scopes. A scope is a subject, a context, or null for the default
    /// context.
    /// </summary>
    private RestResponse ConfigResponse(string?[] scopes)
    {
        var config = MergeStoredConfigs(scopes);
        config[CompatibilityLevelMember] = _settings.Level.Name;
        return RestResponse.Ok(config);
    }

    /// <summary>
    /// Merges the stored configs of the scopes, with earlier scopes taking precedence. Includes members that only
    /// another registry supports.
    /// </summary>
    private JsonObject MergeStoredConfigs(string?[] scopes)
    {
        var config = new JsonObject();
        foreach (var scope in scopes)
        {
            if (state.FindSetting(RecordKey.Config, scope) is not { } stored)
                continue;
            foreach (var member in stored.EnumerateObject())
            {
                if (AppliesToSubject(member.Name, scope))
                    config.TryAdd(member.Name, JsonNode.Parse(member.Value.GetRawText()));
            }
        }

        return config;
    }

    private bool AppliesToSubject(string memberName, string? scope) =>
        memberName switch
        {
            // These describe the stored record itself and are not configs.
            "subject" or "offset" or "ts" => false,
            // An alias is not inherited.
            SubjectSettings.AliasConfigName => scope == subject,
            _ => true,
        };
}
