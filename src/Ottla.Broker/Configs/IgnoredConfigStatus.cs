using System.Text;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;

namespace Ottla.Broker.Configs;

/// <summary>
/// Reports the stored configs that this broker does not apply as stored, in a status entry of DescribeConfigs. Tools
/// cannot find them otherwise, because the description of a topic or group omits unknown names.
/// </summary>
/// <remarks>Any thread. The lines are cached until a config changes, because the console requests them often.</remarks>
internal sealed class IgnoredConfigStatus
{
    /// <summary>The entry's value must fit into a string of the protocol.</summary>
    private const int BytesMax = short.MaxValue;

    private const int LinesMax = 50;

    private volatile Cached? _cached;

    public IEnumerable<ConfigEntry> Describe(
        BrokerSettings settings,
        ConfigsImage configs,
        IReadOnlyCollection<string>? names
    ) => StatusEntry.Describe(IgnoredConfig.StatusName, Lines(settings, configs), names);

    /// <summary>An iterator, so that a request for other configs does not start the search.</summary>
    private IEnumerable<string> Lines(BrokerSettings settings, ConfigsImage configs)
    {
        var cached = _cached;
        if (cached is null || !ReferenceEquals(cached.Configs, configs))
        {
            var ignored = new IgnoredConfigFinder(settings, configs).Find(configs.ByResource.Keys, ConfigsImage.Empty);
            _cached = cached = new Cached(configs, Format([.. ignored.Take(LinesMax)]));
        }

        foreach (var line in cached.Lines)
            yield return line;
    }

    /// <summary>Halves the number of resources that a line may name until all lines fit.</summary>
    private static List<string> Format(List<IgnoredConfig> ignored)
    {
        for (var resourcesMax = BytesMax / 2; ; resourcesMax /= 2)
        {
            var lines = ignored.ConvertAll(config =>
                (config with { Resources = [.. config.Resources.Take(resourcesMax)] }).ToLine()
            );
            var bytes = 0L;
            var fitting = lines.TakeWhile(line => (bytes += Encoding.UTF8.GetByteCount(line) + 1) <= BytesMax).ToList();
            if (fitting.Count == lines.Count || resourcesMax == 1)
                return fitting;
        }
    }

    private sealed record Cached(ConfigsImage Configs, List<string> Lines);
}
