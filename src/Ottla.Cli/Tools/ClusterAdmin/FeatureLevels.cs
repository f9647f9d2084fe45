using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Metadata.Features;
using Ottla.Metadata.Formatting;

namespace Ottla.Cli.Tools.ClusterAdmin;

/// <summary>Prints the feature levels of a release and their dependencies, without contacting a cluster.</summary>
internal static class FeatureLevels
{
    /// <exception cref="ToolException">There is no such release or level.</exception>
    public static MetadataVersion ParseMetadataVersion(string text) =>
        MetadataVersion.TryParse(text, allowUnstable: true, out var version)
            ? version
            : throw new ToolException(StorageFormatter.UnknownVersion(text, withUnstable: true));

    /// <summary>Parses `NAME=LEVEL`.</summary>
    /// <exception cref="ToolException">The text is malformed.</exception>
    public static (string Name, short Level) Parse(string text)
    {
        var equals = text.IndexOf('=', StringComparison.Ordinal);
        if (equals < 0)
            throw new ToolException($"Can't parse feature=level string {text}: equals sign not found.");
        if (
            !short.TryParse(
                text.AsSpan(equals + 1).Trim(),
                NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture,
                out var level
            )
        )
            throw new ToolException(
                $"Can't parse feature=level string {text}: unable to parse {text[(equals + 1)..]} as a short."
            );
        return (text[..equals].Trim(), level);
    }

    /// <param name="release">The release version, or null for the latest.</param>
    public static void PrintMapping(string? release, TextWriter output)
    {
        var text = release ?? MetadataVersion.Latest.Name;
        var version = ParseMetadataVersion(text);
        output.WriteLine($"{FeatureCatalog.MetadataVersionName}={version.Level} ({text})");
        foreach (var feature in FeatureCatalog.All)
            output.WriteLine($"{feature.Name}={feature.DefaultAt(version)}");
    }

    public static void PrintDependencies(IReadOnlyList<string> features, TextWriter output)
    {
        foreach (var text in features)
        {
            if (!text.Contains('=', StringComparison.Ordinal))
                throw new ToolException(
                    $"Invalid feature format: {text}. Expected format: 'feature=version' (e.g. 'group.version=1')"
                );
            var (name, level) = Parse(text);
            if (name == FeatureCatalog.MetadataVersionName)
                PrintMetadataVersion(name, level, output);
            else
                PrintDependenciesOf(name, level, output);
        }
    }

    private static void PrintMetadataVersion(string name, short level, TextWriter output)
    {
        var version = new MetadataVersion(level);
        if (!version.IsSupported)
            throw new ToolException($"Unknown metadata.version {level}");
        output.WriteLine($"{name}={level} ({version.Name}) has no dependencies.");
    }

    private static void PrintDependenciesOf(string name, short level, TextWriter output)
    {
        var feature = FeatureCatalog.Find(name) ?? throw new ToolException($"Unknown feature: {name}");
        if (level < 0 || level > feature.Max)
            throw new ToolException($"Feature level {level} is not supported for feature {name}");

        // The minimum metadata.version level for this feature level, or 0 if there is none.
        var needed = feature.MetadataVersionNeeded[level];
        output.WriteLine(needed == 0 ? $"{name}={level} has no dependencies." : $"{name}={level} requires:");
        if (needed > 0)
            output.WriteLine($"    {FeatureCatalog.MetadataVersionName}={needed} ({new MetadataVersion(needed).Name})");
    }
}
