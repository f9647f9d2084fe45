using Microsoft.Extensions.Logging;
using Ottla.Log.Directories;
using Ottla.Metadata.Control;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Storage;

/// <summary>Applies `cordoned.log.dirs` as far as the metadata version allows. Only the metadata loop uses it.</summary>
/// <remarks>
/// Below metadata.version 4.3, the controller knows no cordons. As in Kafka, one in the broker's properties then has no
/// effect. One that an earlier release has stored in the metadata still closes its directories on this broker.
/// </remarks>
/// <param name="report">Adds the IDs of the cordoned directories to the heartbeats.</param>
internal sealed partial class CordonApplier(
    LogDirectories logs,
    BrokerId self,
    Action<IReadOnlyList<Uuid>> report,
    ILogger log
)
{
    private bool _hasReported;
    private bool _hasWarned;

    /// <param name="paths">The broker's current value of the config.</param>
    public void Apply(IReadOnlyList<string> paths, MetadataImage image)
    {
        var version = image.Features.VersionOrMinimum;
        var isStored = image.Configs.Of(ConfigResource.Broker(self)).ContainsKey(CordonRules.ConfigName);
        var isIgnored = !version.HasCordonedDirectories && !isStored;
        var hasChanged = logs.Cordon(isIgnored ? [] : paths);
        if (isIgnored && paths.Count > 0 && !_hasWarned)
        {
            _hasWarned = true;
            LogIgnored(log, version.Name, CordonRules.UpgradeCommand);
        }

        if (!version.HasCordonedDirectories || (_hasReported && !hasChanged))
            return;

        var cordoned = logs.All.Where(directory => directory is { IsOnline: true, IsCordoned: true });
        report([.. cordoned.Select(directory => directory.Id)]);
        _hasReported = true;
    }

    [LoggerMessage(
        EventId = 1253,
        Level = LogLevel.Warning,
        Message = "cordoned.log.dirs has no effect, because it needs metadata.version 4.3 and the cluster has {Version}. "
            + "If no node has to run an older release, raise the level with: {Command}"
    )]
    private static partial void LogIgnored(ILogger logger, string version, string command);
}
