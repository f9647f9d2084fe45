using Microsoft.Extensions.Logging;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Metadata.Service;

namespace Ottla.Broker.Configs;

/// <summary>Warns when the metadata gain a dynamic config that this node does not apply as it is stored.</summary>
/// <remarks>
/// Runs on the metadata loop. Resources with the same problem share a line. For example, a node that starts with the
/// same ignored config on 10,000 topics logs one line.
/// </remarks>
internal sealed partial class IgnoredConfigWarnings(BrokerSettings settings, ILogger log) : IMetadataSubscriber
{
    /// <summary>Every topic could have another invalid value, and so its own line.</summary>
    private const int LinesPerChangeMax = 100;

    /// <summary>Called for each new metadata image. Logs the ignored configs that were added or changed.</summary>
    public void Publish(MetadataImage old, MetadataImage image, MetadataDelta delta)
    {
        if (delta.ChangedConfigs.Count == 0)
            return;
        var ignored = new IgnoredConfigFinder(settings, image.Configs).Find(delta.ChangedConfigs, old.Configs);
        foreach (var config in ignored.Take(LinesPerChangeMax))
        {
            var resources = config.DescribeResources();
            LogIgnored(log, config.Name, resources, config.Explanation);
        }

        if (ignored.Count > LinesPerChangeMax)
            LogOmitted(log, ignored.Count - LinesPerChangeMax);
    }

    [LoggerMessage(EventId = 1004, Level = LogLevel.Warning, Message = "{Name} on {Resource} {Reason}")]
    private static partial void LogIgnored(ILogger logger, string name, string resource, string reason);

    [LoggerMessage(
        EventId = 1005,
        Level = LogLevel.Warning,
        Message = "{Count} more stored configs are not applied as stored, and are not logged."
    )]
    private static partial void LogOmitted(ILogger logger, int count);
}
