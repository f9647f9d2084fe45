using System.Runtime.CompilerServices;
using Ottla.Broker.Cluster;
using Ottla.Configuration.Effective;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Configs;

/// <summary>
/// Caches the parsed settings of each group, which combine the group's dynamic configs with the broker's defaults, so
/// that requests need not parse configs.
/// </summary>
/// <remarks>
/// Any thread. The cache key is the dictionary instance that holds the group's configs in the metadata image. Changed
/// configs are a new instance, so the old entry is garbage collected. All groups without configs share one entry. An
/// entry is also parsed again if the broker's configs have changed.
/// </remarks>
internal sealed class GroupSettingsCache<T>(
    DynamicSettings dynamic,
    PublishedMetadata cluster,
    Func<EffectiveConfig, IReadOnlyDictionary<string, string>, T> read
)
{
    private readonly ConditionalWeakTable<IReadOnlyDictionary<string, string>, Entry> _entries = [];

    public T Of(string group)
    {
        var own = cluster.Image.Configs.Of(new(ConfigResourceType.Group, group));
        var config = dynamic.Current.Config;
        if (_entries.TryGetValue(own, out var entry) && entry.Config == config)
        {
            // The settings are compared as text, because records compare their lists by reference.
            if (CacheCheck.IsEnabled)
                CacheCheck.AssertSame("the group settings", $"{entry.Settings}", $"{read(config, own)}");
            return entry.Settings;
        }

        entry = new Entry(config, read(config, own));
        _entries.AddOrUpdate(own, entry);
        return entry.Settings;
    }

    private sealed record Entry(EffectiveConfig Config, T Settings);
}
