using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>
/// Validates the JSON members of a `PUT /config` request to the schema registry. `subject` is null for the default
/// context.
/// </summary>
internal sealed class ConfigMemberValidator(SubjectAccess access, string? subject)
{
    private static readonly string[] _levels =
    [
        "NONE",
        "BACKWARD",
        "BACKWARD_TRANSITIVE",
        "FORWARD",
        "FORWARD_TRANSITIVE",
        "FULL",
        "FULL_TRANSITIVE",
    ];

    /// <summary>Validates a member and returns the value to store, or null to remove the member.</summary>
    public JsonNode? Validate(string name, JsonElement value) =>
        (name, value.ValueKind) switch
        {
            (_, JsonValueKind.Null) => null,
            (SubjectSettings.LevelConfigName, _) => ValidateLevel(value),
            ("normalize" or "validateFields" or "validateNewSchemas", JsonValueKind.True or JsonValueKind.False) =>
                value.GetBoolean(),
            (SubjectSettings.AliasConfigName, JsonValueKind.String) => ValidateAlias(value.ToString()),
            ("compatibilityGroup", JsonValueKind.String) => value.ToString(),
            ("compatibilityPolicy", JsonValueKind.String) when value.ValueEquals("STRICT") => value.ToString(),
            ("defaultMetadata" or "overrideMetadata", JsonValueKind.Object) => ValidateMetadata(value),
            ("defaultRuleSet" or "overrideRuleSet", JsonValueKind.Object) => ValidateRuleSet(value),

            // Accept `false` for an unknown config: it turns off a feature that this registry does not have anyway.
            (_, JsonValueKind.False) => null,
            _ => throw Invalid($"The config {name} is not supported, or its value is invalid."),
        };

    /// <summary>
    /// Validates an alias, which redirects all requests for this subject to a target subject. That includes other
    /// users' changes, so the caller also needs AlterConfigs on the target.
    /// </summary>
    private string? ValidateAlias(string alias)
    {
        if (alias.Length == 0)
            return null;
        var target = SubjectNames.Resolve(alias, subject ?? "");
        if (!SubjectNames.IsValid(target) || SubjectNames.IsContext(target))
            throw RestException.BadSubject();
        access.Require(Operation.AlterConfigs, target);
        return alias;
    }

    private static JsonObject? ValidateMetadata(JsonElement metadata) =>
        DataContractValidator.Validate(DataContract.Of(metadata, ruleSet: null)).Metadata;

    private static JsonObject? ValidateRuleSet(JsonElement ruleSet) =>
        DataContractValidator.Validate(DataContract.Of(metadata: null, ruleSet)).RuleSet;

    private static string ValidateLevel(JsonElement value) =>
        Array.Find(_levels, level => level.Equals(value.ToString(), StringComparison.OrdinalIgnoreCase))
        ?? throw Invalid($"Invalid compatibility level. Valid values are {string.Join(", ", _levels)}.");

    private static RestException Invalid(string message) => new(RestException.InvalidCompatibility, message);
}
