using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>`/config` and `/mode`. A setting comes from the subject, else from its context, else from the global one.</summary>
internal sealed class SettingsApi(RegistryState state, RestRequest request, SubjectAccess access)
{
    public const string Import = "IMPORT";

    private const string Level = "compatibilityLevel";
    private const string ReadOnlyOverride = "READONLY_OVERRIDE";

    private static readonly string[] _levels = ["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"];
    private static readonly string[] _modes = ["READWRITE", "READONLY", ReadOnlyOverride, Import];

    public string CompatibilityOf(string? subject) => Effective(RecordKey.Config, Level, subject) ?? "BACKWARD";

    public bool Normalizes(string subject) => request.Flag("normalize") || Effective(RecordKey.Config, "normalize", subject) == bool.TrueString;

    public string ModeOf(string? subject) =>
        Own(RecordKey.Mode, "mode", null) == ReadOnlyOverride ? ReadOnlyOverride : Effective(RecordKey.Mode, "mode", subject) ?? _modes[0];

    public void RequireWritable(string? subject)
    {
        if (ModeOf(subject).StartsWith("READONLY", StringComparison.Ordinal))
            throw new RestException(RestException.NotPermitted, $"{(subject is null ? "The registry" : $"Subject {subject}")} is in read-only mode.");
    }

    public RestResponse GetConfig(string? subject)
    {
        if (subject is not null) access.Require(Operation.Describe, subject);
        if (subject is not null && state.Setting(RecordKey.Config, subject) is null && !request.Flag("defaultToGlobal"))
            throw new RestException(RestException.ConfigNotFound, $"Subject '{subject}' does not have subject-level compatibility configured.");
        var config = ConfigOf(state.Setting(RecordKey.Config, subject) is null ? null : subject);
        config[Level] = CompatibilityOf(subject);
        return RestResponse.Ok(config);
    }

    public Decision SetConfig(string? subject)
    {
        access.Require(Operation.AlterConfigs, subject);
        var (config, changes) = (ConfigOf(subject), new JsonObject());
        foreach (var (name, value) in request.Json())
        {
            if (name is "compatibility" or Level)
                (config[Level], changes["compatibility"]) = (LevelOf(value), LevelOf(value));
            else if (name == "normalize" && value.ValueKind is JsonValueKind.True or JsonValueKind.False)
                (config[name], changes[name]) = (value.GetBoolean(), value.GetBoolean());
            else if (value.ValueKind != JsonValueKind.False)
                throw new RestException(RestException.InvalidCompatibility, $"The config {name} is invalid or not supported. Set compatibility or normalize.");
        }

        if (changes.Count == 0) throw new RestException(RestException.InvalidCompatibility, "The request sets neither compatibility nor normalize.");
        RequireWritable(subject);
        return new(RestResponse.Ok(changes), [RegistryRecord.Of(RecordKey.Config, subject, config)]);

        static string LevelOf(JsonElement value) => OneOf(_levels, value, RestException.InvalidCompatibility, "compatibility level");
    }

    public Decision DeleteConfig(string? subject)
    {
        access.Require(Operation.AlterConfigs, subject);
        RequireWritable(subject);
        return Delete(RecordKey.Config, subject, new() { [Level] = CompatibilityOf(subject) });
    }

    public RestResponse GetMode(string? subject)
    {
        if (subject is not null) access.Require(Operation.Describe, subject);
        return subject is null || state.Setting(RecordKey.Mode, subject) is not null || request.Flag("defaultToGlobal")
            ? RestResponse.Ok(new JsonObject { ["mode"] = ModeOf(subject) })
            : throw new RestException(RestException.ModeNotFound, $"Subject '{subject}' does not have subject-level mode configured.");
    }

    /// <summary>It needs a right on the cluster even for one subject, because an import chooses IDs, which all subjects share.</summary>
    public Decision SetMode(string? subject)
    {
        access.Require(Operation.AlterConfigs, null);
        var mode = OneOf(_modes, request.Json().GetValueOrDefault("mode"), RestException.InvalidMode, "mode");
        if (mode == Import && ModeOf(subject) != Import && !request.Flag("force")
            && (subject is null ? state.Subjects() : [subject]).Any(name => state.Versions(name, withDeleted: false).Count > 0))
            throw new RestException(RestException.NotPermitted, "Cannot import since found existing subjects. Add force=true to import beside them.");
        return new(RestResponse.Ok(new JsonObject { ["mode"] = mode }), [RegistryRecord.Of(RecordKey.Mode, subject, new() { ["mode"] = mode })]);
    }

    public Decision DeleteMode(string? subject)
    {
        access.Require(Operation.AlterConfigs, null);
        return Delete(RecordKey.Mode, subject, new() { ["mode"] = ModeOf(subject) });
    }

    private Decision Delete(string type, string? subject, JsonObject before) =>
        state.Setting(type, subject) is not null ? new Decision(RestResponse.Ok(before), [RegistryRecord.Of(type, subject, null)])
        : subject is null ? RestResponse.Ok(before)
        : throw RestException.NoSubject(subject);

    /// <summary>With the members that another registry has stored.</summary>
    private JsonObject ConfigOf(string? subject)
    {
        var config = state.Setting(RecordKey.Config, subject) is { } stored ? JsonObject.Create(stored)! : [];
        foreach (var name in (string[])["subject", "offset", "ts"]) config.Remove(name);
        return config;
    }

    private string? Effective(string type, string name, string? subject) =>
        Own(type, name, subject) ?? Own(type, name, SubjectNames.ContextOf(subject)) ?? Own(type, name, null);

    private string? Own(string type, string name, string? subject) =>
        state.Setting(type, subject) is { } setting && setting.TryGetProperty(name, out var value) && value.ToString() is { Length: > 0 } text ? text : null;

    private static string OneOf(string[] allowed, JsonElement value, int code, string what) =>
        Array.Find(allowed, one => one.Equals(value.ToString(), StringComparison.OrdinalIgnoreCase))
        ?? throw new RestException(code, $"Invalid {what}. Valid values are {string.Join(", ", allowed)}.");
}
