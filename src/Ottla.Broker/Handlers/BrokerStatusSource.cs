using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Clocks;
using Ottla.Broker.Configs;
using Ottla.Broker.Repairing;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Limits;
using Ottla.Coordination.Shards;
using Ottla.Network.Connections;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Handlers;

/// <summary>Collects the <see cref="BrokerStatus"/> that tools request with DescribeConfigs. Any thread.</summary>
/// <param name="findLoadFailures">Returns the partitions that the coordinators cannot load.</param>
/// <param name="findLeftoverSegments">Returns nothing without tiered storage.</param>
internal sealed class BrokerStatusSource(
    PublishedMetadata cluster,
    DynamicSettings settings,
    StateLimits limits,
    MemoryShortages shortages,
    NodeHealth health,
    NodeClocks clocks,
    ScrubService scrub,
    Func<IEnumerable<LoadFailure>> findLoadFailures,
    Func<IEnumerable<BrokerStatus.LeftoverTopic>> findLeftoverSegments
)
{
    // Each item becomes a finding of `ottla doctor`, and nobody reads more of one kind.
    private const int LogFaultsMax = 20;
    private const int LogEventsMax = 20;
    private const int FailedLoadsMax = 50;
    private const int LeftoverTopicsMax = 100;

    private readonly IgnoredConfigStatus _ignoredConfigs = new();

    /// <summary>Returns null unless the resource is a broker whose status is requested.</summary>
    public static BrokerStatusRequestTag? RequestOf(DescribeConfigsRequest.DescribeConfigsResource resource)
    {
        if (resource.ResourceType != (sbyte)ConfigResourceType.Broker || resource.ResourceName.Length == 0)
            return null;

        return resource.UnknownTags.ReadTagIfValid<BrokerStatusRequestTag>()
            ?? LegacyHealthConfigs.RequestOf(resource.ConfigurationKeys);
    }

    public BrokerStatus Collect(BrokerStatusRequestTag request)
    {
        var logFaults = scrub.UnrepairedDamage.Take(LogFaultsMax + 1).Select(damage => damage.Fault).ToList();
        var status = new BrokerStatus
        {
            Faults = [.. health.Faults],
            LogFaults = [.. logFaults.Take(LogFaultsMax)],
            HasMoreLogFaults = logFaults.Count > LogFaultsMax,
        };
        if (request.IsHealthOnly)
            return status;

        var image = cluster.Image;
        status.LogEvents = [.. scrub.RecentEvents.TakeLast(LogEventsMax).Select(damageEvent => damageEvent.ToStatus())];
        status.Release = Software.Version;
        status.RecentPause = health.RecentPause;
        status.WrongClock = clocks.Lead;
        status.SlowestLookup = health.SlowestLookup;
        status.Limits = [.. limits.All.Where(limit => limit.IsNearLimit).Select(limit => limit.Usage())];
        status.MemoryShortages = shortages.FindRecent();
        status.CappedLimits = [.. limits.All.Select(limit => limit.Cap).OfType<BrokerStatus.CappedLimit>()];
        status.TombstoneWaits = [.. BlockedTombstoneRemovals.ByBroker(image, settings.Current.Config)];
        status.FailedLoads = [.. findLoadFailures().Take(FailedLoadsMax).Select(ToStatus)];
        status.UnappliedConfigs = _ignoredConfigs.Find(settings.Current, image.Configs);
        status.LeftoverSegments = [.. findLeftoverSegments().Take(LeftoverTopicsMax)];
        return status;
    }

    /// <summary>A reason can continue with a stack trace, which is left to the broker's log.</summary>
    private static BrokerStatus.FailedLoad ToStatus(LoadFailure failure) =>
        new()
        {
            Topic = failure.Partition.Topic,
            Partition = failure.Partition.Partition,
            IsRetried = failure.IsRetried,
            Reason = failure.Reason.Split('\n')[0].TrimEnd(),
        };
}
