using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Registry.Records;

namespace Ottla.Registry.Rest;

/// <summary>
/// Validates the JSON structure of a data contract (a version's metadata and rules), because clients cannot read a
/// version with a malformed one.
/// </summary>
internal static class DataContractValidator
{
    private const int NameLengthMax = 64;

    /// <exception cref="RestException">The contract is invalid.</exception>
    public static DataContract Validate(DataContract contract) =>
        FindError(contract) is { } problem ? throw problem : contract;

    /// <summary>
    /// Validates a contract that a new version inherits from the latest version or from the config. A stored contract
    /// can be invalid, and must not be passed on to later versions unnoticed.
    /// </summary>
    public static void ValidateInherited(DataContract contract)
    {
        if (FindError(contract) is not { } problem)
            return;
        throw new RestException(
            RestException.InvalidRuleSet,
            $"{problem.Message} It comes from the latest version or the config. Send valid metadata and a ruleSet, or {{}} for none."
        );
    }

    private static RestException? FindError(DataContract contract)
    {
        foreach (var (name, value) in contract.Metadata ?? [])
        {
            var isValid = name switch
            {
                "properties" => IsMap(value, IsScalar),
                "tags" => IsMap(value, IsScalarList),
                "sensitive" => IsScalarList(value),
                _ => true,
            };
            if (!isValid)
                return new(
                    RestException.InvalidSchema,
                    $"Invalid metadata: '{name}' has a value of the wrong JSON type."
                );
        }

        return contract.RuleSet is not null && FindRuleSetError(contract.RuleSet) is { } problem
            ? new(RestException.InvalidRuleSet, $"Invalid rule set: {problem}.")
            : null;
    }

    private static string? FindRuleSetError(JsonObject ruleSet)
    {
        var names = new HashSet<string>();
        foreach (var list in DataContract.RuleListNames.Where(ruleSet.ContainsKey))
        {
            if (ruleSet[list] is not JsonArray rules || rules.Any(rule => rule is not JsonObject))
                return $"{list} must be a list of objects";
            foreach (var rule in rules.Cast<JsonObject>())
            {
                var name = $"{rule["name"]}";
                if (!IsValidRuleName(name))
                    return $"a rule needs a name of up to {NameLengthMax} letters, digits, _ and -, starting with a letter or _";
                if (!names.Add(name))
                    return $"two rules have the name {name}";
                if (FindRuleError(rule, isMigration: list == "migrationRules") is { } problem)
                    return $"in the rule {name}, {problem}";
            }
        }

        return FindEnumError(ruleSet, "enableAt", "ALL", ["ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"]);
    }

    private static string? FindRuleError(JsonObject rule, bool isMigration)
    {
        if (rule["type"] is null)
            return "the type is missing";
        foreach (var (name, value) in rule)
        {
            var isValid = name switch
            {
                "tags" => IsScalarList(value),
                "params" => IsMap(value, IsScalar),
                "disabled" => value?.GetValueKind() is JsonValueKind.True or JsonValueKind.False,
                "type" or "doc" or "expr" or "onSuccess" or "onFailure" => IsScalar(value),
                _ => true,
            };
            if (!isValid)
                return $"'{name}' has a value of the wrong JSON type";
        }

        // onSuccess and onFailure may each hold two comma-separated actions, one for each direction. A missing mode
        // means WRITEREAD.
        var hasTwoActions = HasComma(rule["onSuccess"]) || HasComma(rule["onFailure"]);
        if (hasTwoActions && $"{rule["mode"]}" is not ("" or "WRITEREAD" or "UPDOWN"))
            return "two actions need the mode WRITEREAD or UPDOWN";
        string[] allowedModes = isMigration ? ["UPGRADE", "DOWNGRADE", "UPDOWN"] : ["WRITE", "READ", "WRITEREAD"];
        return FindEnumError(rule, "kind", defaultValue: "TRANSFORM", ["TRANSFORM", "CONDITION"])
            ?? FindEnumError(rule, "mode", defaultValue: "WRITEREAD", allowedModes);
    }

    /// <summary>Returns a message if the member, or its default when it is missing, is not an allowed value.</summary>
    private static string? FindEnumError(JsonObject owner, string name, string defaultValue, string[] allowed) =>
        allowed.Contains(owner[name]?.ToString() ?? defaultValue)
            ? null
            : $"'{name}' must be one of {string.Join(", ", allowed)}";

    private static bool IsValidRuleName(string name) =>
        name.Length is > 0 and <= NameLengthMax
        && (char.IsLetter(name[0]) || name[0] == '_')
        && name.All(letter => char.IsLetterOrDigit(letter) || letter is '_' or '-');

    private static bool HasComma(JsonNode? value) => $"{value}".Contains(',', StringComparison.Ordinal);

    private static bool IsScalar(JsonNode? value) => value is JsonValue;

    private static bool IsScalarList(JsonNode? value) => value is JsonArray items && items.All(IsScalar);

    private static bool IsMap(JsonNode? value, Predicate<JsonNode?> isValid) =>
        value is JsonObject map && map.All(entry => isValid(entry.Value));
}
