using System.Globalization;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Metadata.Records;
using Ottla.Protocol.MetadataRecords;

namespace Ottla.Metadata.Control.Balancer;

/// <summary>
/// The persistent state of the automatic balancer, which reassigns partitions when brokers join or leave. It lets the
/// next active controller continue a rebalance after a failover.
/// </summary>
/// <remarks>
/// It is stored as cluster-wide broker configs, because a record type of its own would stop Apache Kafka from reading
/// the metadata log.
/// </remarks>
/// <param name="Brokers">
/// The brokers that the cluster was last balanced for, or is being balanced for, in ascending order. Null if none are
/// recorded.
/// </param>
/// <param name="IsRebalancing">Whether a rebalance is in progress.</param>
internal sealed record BalancerState(int[]? Brokers, bool IsRebalancing)
{
    private const string BrokersName = BalancerSettings.StatePrefix + "brokers";
    private const string MovingName = BalancerSettings.MovingName;

    /// <summary>
    /// The state after the balancer was disabled during a rebalance. The empty broker list differs from the cluster's
    /// brokers, so a new rebalance starts when the balancer is enabled again.
    /// </summary>
    public static BalancerState Stopped => new([], IsRebalancing: false);

    public static BalancerState Of(MetadataImage image)
    {
        var configs = image.Configs.Of(ConfigResource.DefaultBroker);
        return new(Parse(configs.GetValueOrDefault(BrokersName)), configs.ContainsKey(MovingName));
    }

    /// <summary>The records that replace the stored state with this one; none if they are the same.</summary>
    public List<VersionedRecord> RecordsToStore(MetadataImage image)
    {
        (string Name, string? Value)[] configs =
        [
            (BrokersName, Brokers is null ? null : string.Join(',', Brokers)),
            (MovingName, IsRebalancing ? "true" : null),
        ];
        return
        [
            .. configs
                .Where(config => image.Configs.Value(ConfigResource.DefaultBroker, config.Name) != config.Value)
                .Select(config => ConfigRecordOf(ConfigResource.DefaultBroker, config.Name, config.Value)),
        ];
    }

    public static VersionedRecord ConfigRecordOf(ConfigResource resource, string name, string? value) =>
        new(
            new ConfigRecord
            {
                ResourceType = (sbyte)resource.Type,
                ResourceName = resource.Name,
                Name = name,
                Value = value,
            }
        );

    /// <summary>
    /// Parses comma-separated broker IDs. Returns null for a missing or invalid value. A value can be invalid because
    /// earlier Ottla versions let clients set this config.
    /// </summary>
    private static int[]? Parse(string? text)
    {
        if (text is null)
            return null;
        var ids = new SortedSet<int>();
        foreach (var word in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
                return null;
            ids.Add(id);
        }

        return [.. ids];
    }
}
