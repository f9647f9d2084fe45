namespace Ottla.Schemas.Protobuf;

/// <summary>
/// The Protobuf options that older Ottla releases did not support, and dropped when they converted a descriptor (a
/// compiled .proto file) to text. Removing them again reproduces the text that such a release stored.
/// </summary>
internal static class FormerlyDroppedOptions
{
    public static List<ProtoOption> RemoveFrom(List<ProtoOption> options) =>
        [.. options.Where(option => !IsDropped(option.Name)).Select(WithoutDroppedParts)];

    private static bool IsDropped(string name) =>
        name.StartsWith("features.(", StringComparison.Ordinal)
        || name
            is "retention"
                or "targets"
                or "edition_defaults"
                or "feature_support"
                or "unverified_lazy"
                or "weak"
                or "deprecated_legacy_json_field_conflicts"
                or "features.enforce_naming_style"
                or "features.default_symbol_visibility";

    private static ProtoOption WithoutDroppedParts(ProtoOption option)
    {
        var isConfluentOption = option.Name.StartsWith("(confluent.", StringComparison.Ordinal);
        var parts = option.Value.Parts.Where(part =>
        {
            var isExtensionField = part.Name.StartsWith('[');
            var isConfluentRules = isConfluentOption && part.Name == "rules";
            return !isExtensionField && !isConfluentRules;
        });
        return option with { Value = option.Value with { Parts = [.. parts.Select(WithoutDroppedParts)] } };
    }
}
