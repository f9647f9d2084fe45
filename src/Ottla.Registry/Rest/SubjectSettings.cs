using System.Text.Json;
using Ottla.Registry.Records;
using Ottla.Registry.State;

namespace Ottla.Registry.Rest;

/// <summary>
/// A compatibility level of the schema registry: NONE, or BACKWARD, FORWARD or FULL with an optional _TRANSITIVE. FULL
/// is both backward and forward.
/// </summary>
internal readonly record struct CompatibilityLevel(string Name)
{
    public bool IsBackward => Name != "NONE" && !Name.StartsWith("FORWARD", StringComparison.Ordinal);

    public bool IsForward => Name != "NONE" && !Name.StartsWith("BACKWARD", StringComparison.Ordinal);

    public bool IsTransitive => Name.EndsWith("_TRANSITIVE", StringComparison.Ordinal);
}

/// <summary>
/// The schema registry config and mode that apply to a subject. A scope is a level at which a setting can be stored: a
/// subject, a context (a namespace of subjects), or the global context. Each value comes from the narrowest scope that
/// sets it.
/// </summary>
/// <param name="state">The registry.</param>
/// <param name="subject">A subject, the prefix of a context, or null for the default context.</param>
internal sealed class SubjectSettings(RegistryState state, string? subject)
{
    public const string LevelConfigName = "compatibilityLevel";
    public const string AliasConfigName = "alias";
    public const string ReadWriteMode = "READWRITE";
    public const string ReadOnlyMode = "READONLY";
    public const string ReadOnlyOverrideMode = "READONLY_OVERRIDE";
    public const string ImportMode = "IMPORT";
    public const string ForwardMode = "FORWARD";

    /// <summary>
    /// The scopes to search, narrowest first. Null stands for the default context, whose subjects have no prefix. It is
    /// the enclosing context of such a subject, and only the last resort for a subject of a named context.
    /// </summary>
    public string?[] Scopes =>
        SubjectNames.ContextOf(subject) switch
        {
            // A subject of the default context.
            "" => [subject, null, SubjectNames.GlobalContext],
            SubjectNames.GlobalContext => [SubjectNames.GlobalContext],
            var context => [subject, context, SubjectNames.GlobalContext, null],
        };

    public CompatibilityLevel Level => new(EffectiveConfig(LevelConfigName)?.ToString() ?? "BACKWARD");

    /// <summary>
    /// The metadata property whose value divides the versions into groups that are not compared with each other.
    /// </summary>
    public string? CompatibilityGroup => EffectiveConfig("compatibilityGroup")?.ToString();

    public bool Normalizes => EffectiveConfig("normalize")?.ValueKind == JsonValueKind.True;

    public bool ValidatesFields => EffectiveConfig("validateFields")?.ValueKind == JsonValueKind.True;

    public bool ValidatesNewSchemas => EffectiveConfig("validateNewSchemas")?.ValueKind != JsonValueKind.False;

    public DataContract DefaultContract =>
        DataContract.Of(EffectiveConfig("defaultMetadata"), EffectiveConfig("defaultRuleSet"));

    public DataContract OverrideContract =>
        DataContract.Of(EffectiveConfig("overrideMetadata"), EffectiveConfig("overrideRuleSet"));

    /// <summary>
    /// The subject for which this one is an alias, or null. An alias is not inherited from a wider scope.
    /// </summary>
    public string? AliasTarget
    {
        get
        {
            if (subject is null || SubjectNames.IsContext(subject))
                return null;

            if (ValueInScope(RecordKey.Config, AliasConfigName, subject) is not { } alias)
                return null;

            return SubjectNames.Resolve(alias.ToString(), subject);
        }
    }

    /// <summary>
    /// The mode of the narrowest scope that has one, except that READONLY_OVERRIDE in any scope wins.
    /// </summary>
    public string Mode
    {
        get
        {
            var modes = Array.ConvertAll(Scopes, scope => ValueInScope(RecordKey.Mode, "mode", scope)?.ToString());
            if (modes.Contains(ReadOnlyOverrideMode))
                return ReadOnlyOverrideMode;
            return Array.Find(modes, mode => mode is not null) ?? ReadWriteMode;
        }
    }

    public bool IsImporting => Mode is ImportMode or ForwardMode;

    public void RequireWritable()
    {
        if (Mode is ReadOnlyMode or ReadOnlyOverrideMode)
            throw RestException.Refused(
                $"{(subject is null ? "The registry" : $"Subject {subject}")} is in read-only mode."
            );
    }

    private JsonElement? EffectiveConfig(string name) =>
        Scopes.Select(scope => ValueInScope(RecordKey.Config, name, scope)).FirstOrDefault(value => value is not null);

    /// <summary>
    /// Reads a member of the scope's own config or mode record. A null or empty value counts as not set.
    /// </summary>
    private JsonElement? ValueInScope(string type, string name, string? scope)
    {
        if (state.FindSetting(type, scope) is not { } setting || !setting.TryGetProperty(name, out var value))
            return null;

        return value.ToString().Length > 0 ? value : null;
    }
}
