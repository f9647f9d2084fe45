using System.Text;
using Ottla.Configuration.Definitions;

namespace Ottla.Configuration.Changes;

/// <summary>Applies config operations to a copy of a dynamic config map, without interpreting the values.</summary>
internal static class ChangeMerger
{
    /// <summary>The longest name and the longest value that a metadata record can hold, in UTF-8.</summary>
    public const int StringBytesMax = short.MaxValue;

    /// <param name="current">What is set now.</param>
    /// <param name="changes">At most one for each name.</param>
    /// <param name="validateListOperation">
    /// Returns an error if APPEND or SUBTRACT is not allowed for the config, otherwise null.
    /// </param>
    /// <param name="defaultListOf">Returns the default list for a config that is not set.</param>
    /// <param name="refusal">The error, if any. On an error the unchanged map is returned.</param>
    public static IReadOnlyDictionary<string, string> Merge(
        IReadOnlyDictionary<string, string> current,
        IReadOnlyList<ConfigChange> changes,
        Func<ConfigChange, ConfigRefusal?> validateListOperation,
        Func<string, string?> defaultListOf,
        out ConfigRefusal? refusal
    )
    {
        refusal = ValidateOperations(changes);
        if (refusal is not null)
            return current;
        var merged = new Dictionary<string, string>(current, StringComparer.Ordinal);
        foreach (var change in changes)
        {
            switch (change.Operation)
            {
                case ConfigOperation.Set:
                    merged[change.Name] = change.Value!;
                    break;
                case ConfigOperation.Delete:
                    merged.Remove(change.Name);
                    break;
                // APPEND or SUBTRACT.
                default:
                    refusal = validateListOperation(change);
                    if (refusal is not null)
                        return current;
                    merged[change.Name] = ApplyListOperation(
                        merged.GetValueOrDefault(change.Name) ?? defaultListOf(change.Name),
                        change
                    );
                    break;
            }
        }

        refusal = ValidateLengths(merged, current);
        return refusal is null ? merged : current;
    }

    /// <summary>
    /// The merged configs that the changes have written. Only these are validated, so that a name or value that an
    /// older cluster has stored does not block other changes.
    /// </summary>
    public static IReadOnlyDictionary<string, string> WrittenBy(
        IReadOnlyList<ConfigChange> changes,
        IReadOnlyDictionary<string, string> merged
    ) =>
        changes
            .Where(change => change.Operation != ConfigOperation.Delete)
            .ToDictionary(change => change.Name, change => merged[change.Name], StringComparer.Ordinal);

    // Strings in metadata records have a 15-bit length. Unchanged entries are known to fit.
    public static ConfigRefusal? ValidateLengths(
        IReadOnlyDictionary<string, string> merged,
        IReadOnlyDictionary<string, string> current
    )
    {
        foreach (var (name, value) in merged)
        {
            if (current.TryGetValue(name, out var old) && old == value)
                continue;
            if (Encoding.UTF8.GetByteCount(name) > StringBytesMax)
                return ConfigRefusal.InvalidConfig(
                    $"The configuration name cannot be added because it exceeds the maximum size of {StringBytesMax} bytes."
                );
            if (Encoding.UTF8.GetByteCount(value) > StringBytesMax)
                return ConfigRefusal.InvalidConfig(
                    $"The configuration value cannot be added because it exceeds the maximum value size of {StringBytesMax} bytes."
                );
        }

        return null;
    }

    private static ConfigRefusal? ValidateOperations(IReadOnlyList<ConfigChange> changes)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var change in changes)
        {
            if (!seen.Add(change.Name))
                return ConfigRefusal.InvalidRequest("Error due to duplicate config keys");
        }

        foreach (var change in changes)
        {
            if (change.Operation is < ConfigOperation.Set or > ConfigOperation.Subtract)
                return ConfigRefusal.InvalidRequest(
                    $"Unknown operation {(int)change.Operation} for config {Quote.Of(change.Name)}"
                );
            if (change.Value is null && change.Operation != ConfigOperation.Delete)
                return ConfigRefusal.InvalidRequest($"Null value not supported for : {Quote.Of(change.Name)}");
        }

        return null;
    }

    private static string ApplyListOperation(string? currentValue, ConfigChange change)
    {
        var items = ConfigText.SplitList(currentValue);
        var operands = ConfigText.SplitList(change.Value);
        if (change.Operation == ConfigOperation.Subtract)
        {
            var removed = new HashSet<string>(operands, StringComparer.Ordinal);
            return string.Join(',', items.Where(item => !removed.Contains(item)));
        }

        // Appending an empty value adds an empty item, which a list with fixed allowed values then rejects.
        var appended = operands.Count == 0 ? [""] : operands;
        var newItems = appended.Except(items, StringComparer.Ordinal);
        return string.Join(',', items.Concat(newItems));
    }

    public static string ListOperationName(ConfigOperation operation) =>
        operation == ConfigOperation.Append ? "APPEND" : "SUBTRACT";

    public static ConfigRefusal NotAListError(ConfigChange change) =>
        ConfigRefusal.InvalidConfig(
            $"Can't {ListOperationName(change.Operation)} to key {Quote.Of(change.Name)} because its type is not LIST."
        );
}
