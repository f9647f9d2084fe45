using Ottla.Broker.Shares.State;
using Ottla.Coordination;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.History;

/// <param name="LacksGroups">Whether this broker coordinates groups that are not in the list.</param>
internal sealed record SampledLags(List<HistoryBody.GroupLag> Lags, bool LacksGroups);

/// <summary>Reads the lag of the groups that this broker coordinates, with one request to each other leader.</summary>
internal sealed class LagSampler(GroupCoordinator groups, PartitionLookups lookups, ShareProgress shares)
{
    /// <summary>Five groups on each of 40,000 partitions. A sample copies these offsets.</summary>
    private const int OffsetsMax = 200_000;

    public async Task<SampledLags> Sample()
    {
        var coordinator = await groups.Metrics(OffsetsMax).ConfigureAwait(false);
        var shareKeys = await groups.AllSharePartitions(OffsetsMax).ConfigureAwait(false);
        var backlogs = await shares.GetBacklogs(shareKeys).ConfigureAwait(false);

        // Some clients commit -1 for a partition that they have not read.
        var offsets = coordinator.Committed.Where(static committed => committed.Offset >= 0).ToList();
        var ends = await lookups
            .ListOffsets(offsets.Select(PartitionOf), PartitionLookups.Latest)
            .ConfigureAwait(false);

        Dictionary<(string Group, string Topic), long?> lags = [];
        foreach (var committed in offsets)
        {
            var isKnown = ends.TryGetValue(PartitionOf(committed), out var end);
            Add(committed.Group, committed.Topic, isKnown ? Math.Max(0, end - committed.Offset) : null);
        }

        foreach (var backlog in backlogs)
            Add(backlog.Key.Group, backlog.Partition.Topic, backlog.Lag >= 0 ? backlog.Lag : null);

        // The limit can cut a group's offsets short, and a part of a lag would be a wrong one.
        if (coordinator.Committed.Count == OffsetsMax)
            MarkUnknown(coordinator.Committed[^1].Group);

        var entries = lags.Select(static entry => new HistoryBody.GroupLag
        {
            Group = entry.Key.Group,
            Topic = entry.Key.Topic,
            Lag = entry.Value ?? -1,
        });
        return new(
            [.. entries],
            LacksGroups: coordinator.Loading > 0 || coordinator.Committed.Count < coordinator.Offsets
        );

        void Add(string group, string topic, long? lag) =>
            lags[(group, topic)] = lags.GetValueOrDefault((group, topic), 0) + lag;

        void MarkUnknown(string group) =>
            lags.Keys.Where(key => key.Group == group).ToList().ForEach(key => lags[key] = null);
    }

    private static TopicPartition PartitionOf(CommittedOffset committed) => new(committed.Topic, committed.Partition);
}
