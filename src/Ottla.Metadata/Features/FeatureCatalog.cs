using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Features;

/// <summary>A cluster feature, with its levels and their requirements.</summary>
/// <param name="Name">As FeatureLevelRecord spells it.</param>
/// <param name="Levels">
/// Indexed by feature level: the lowest metadata.version level at which a new cluster starts with that feature level.
/// For example, [7, 22] means level 0 from metadata.version 7, and level 1 from 22.
/// </param>
/// <param name="MetadataVersionNeeded">
/// Indexed by feature level: the lowest metadata.version level that the feature level requires, or 0 if it has no
/// requirement.
/// </param>
public sealed record Feature(string Name, IReadOnlyList<short> Levels, IReadOnlyList<short> MetadataVersionNeeded)
{
    /// <summary>The highest supported level of the feature.</summary>
    public short Max => (short)(Levels.Count - 1);

    /// <summary>The level with which a cluster of that metadata version starts.</summary>
    public short DefaultAt(MetadataVersion version)
    {
        for (var level = Max; level > 0; level--)
        {
            if (Levels[level] <= version.Level)
                return level;
        }

        return 0;
    }
}

/// <summary>The levels of a feature that this program supports.</summary>
public sealed record SupportedFeature(string Name, VersionRange Levels);

/// <summary>The features of a cluster besides `metadata.version` (KIP-584, KIP-1022).</summary>
public static class FeatureCatalog
{
    public const string MetadataVersionName = "metadata.version";
    public const string KRaftVersionName = "kraft.version";
    public const string TransactionVersionName = "transaction.version";
    public const string GroupVersionName = "group.version";
    public const string EligibleLeaderReplicasName = "eligible.leader.replicas.version";
    public const string ShareVersionName = "share.version";
    public const string StreamsVersionName = "streams.version";

    private static readonly Feature[] _features =
    [
        new(KRaftVersionName, Levels: [7, 21], MetadataVersionNeeded: [0, 0]),
        new(TransactionVersionName, Levels: [7, 24, 24], MetadataVersionNeeded: [0, 0, 0]),
        new(GroupVersionName, Levels: [7, 22], MetadataVersionNeeded: [0, 0]),
        new(EligibleLeaderReplicasName, Levels: [7, 26], MetadataVersionNeeded: [0, 23]),
        new(ShareVersionName, Levels: [7, 28, 31], MetadataVersionNeeded: [0, 0, 0]),
        new(StreamsVersionName, Levels: [7, 29], MetadataVersionNeeded: [0, 0]),
    ];

    /// <summary>In the order in which `kafka-storage version-mapping` prints them.</summary>
    public static IReadOnlyList<Feature> All => _features;

    public static Feature? Find(string name) => Array.Find(_features, feature => feature.Name == name);

    /// <summary>Levels of a feature that this program supports; null where it does not know the feature.</summary>
    public static VersionRange? SupportedLevels(string name)
    {
        if (name == MetadataVersionName)
            return new VersionRange(MetadataVersion.Minimum.Level, MetadataVersion.Latest.Level);

        return Find(name) is { } feature ? new VersionRange(0, feature.Max) : null;
    }

    /// <summary>
    /// Every feature with the levels that this program supports, `metadata.version` among them, sorted by name.
    /// </summary>
    public static IReadOnlyList<SupportedFeature> Supported { get; } = AllSupported();

    /// <summary>The features without `metadata.version`, sorted by name.</summary>
    internal static IReadOnlyList<Feature> ByName { get; } = SortFeaturesByName();

    private static List<SupportedFeature> AllSupported()
    {
        var all = new List<SupportedFeature>
        {
            new(MetadataVersionName, new VersionRange(MetadataVersion.Minimum.Level, MetadataVersion.Latest.Level)),
        };
        foreach (var feature in _features)
            all.Add(new SupportedFeature(feature.Name, new VersionRange(0, feature.Max)));
        all.Sort(static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        return all;
    }

    private static List<Feature> SortFeaturesByName()
    {
        var all = new List<Feature>(_features);
        all.Sort(static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        return all;
    }
}
