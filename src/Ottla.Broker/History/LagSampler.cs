using Ottla.Broker.Cluster;
using Ottla.Broker.Shares.State;
using Ottla.Coordination;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.History;

/// <param name="LacksGroups">Whether this broker coordinates groups that are not in the list.</param>
internal sealed record SampledLags(List<HistoryBody.GroupLag> Lags, bool LacksGroups)
{
    /// <summary>The groups that have moved on from an offset which has been deleted. Their time is not set.</summary>
    public List<HistoryBody.Jump> Jumps { get; init; } = [];
}

/// <summary>
/// Reads the lag of the groups that this broker coordinates, with two requests to each other leader. One caller at a
/// time.
/// </summary>
internal sealed class LagSampler(
    GroupCoordinator groups,
    PartitionLookups lookups,
    ShareProgress shares,
    PublishedMetadata cluster
)
{
    /// <summary>Five groups on each of 40,000 partitions. A sample copies these offsets.</summary>
    private const int OffsetsMax = 200_000;

    private Dictionary<(string Group, TopicPartition Partition), long> _previousOffsets = [];

    public async Task<SampledLags> Sample()
    {
        var coordinator = await groups.Metrics(OffsetsMax).ConfigureAwait(false);
        var shareKeys = await groups.Share.AllPartitions(OffsetsMax).ConfigureAwait(false);
        var backlogs = await shares.GetBacklogs(shareKeys).ConfigureAwait(false);

        // Some clients commit -1 for a partition that they have not read.
        var offsets = coordinator.Committed.Where(static committed => committed.Offset >= 0).ToList();
        var ends = await lookups
            .ListOffsets(offsets.Select(PartitionOf), PartitionLookups.Latest)
            .ConfigureAwait(false);
        var starts = await lookups
            .ListOffsets(offsets.Select(PartitionOf), PartitionLookups.Earliest)
            .ConfigureAwait(false);

        Dictionary<(string Group, string Topic), long?> lags = [];
        foreach (var committed in offsets)
        {
            var isKnown = ends.TryGetValue(PartitionOf(committed), out var end);
            var position = Math.Max(committed.Offset, starts.GetValueOrDefault(PartitionOf(committed)));
            Add(committed.Group, committed.Topic, isKnown ? Math.Max(0, end - position) : null);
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
        )
        {
            Jumps = FindJumpsFromDeletedOffsets(offsets, starts),
        };

        void Add(string group, string topic, long? lag) =>
            lags[(group, topic)] = lags.GetValueOrDefault((group, topic), 0) + lag;

        void MarkUnknown(string group) =>
            lags.Keys.Where(key => key.Group == group).ToList().ForEach(key => lags[key] = null);
    }

    /// <summary>The coordinator cannot tell such a jump from a member's usual commit, but two samples can.</summary>
    private List<HistoryBody.Jump> FindJumpsFromDeletedOffsets(
        List<CommittedOffset> offsets,
        Dictionary<TopicPartition, long> starts
    )
    {
        var previous = _previousOffsets;
        _previousOffsets = offsets.ToDictionary(
            static committed => (committed.Group, PartitionOf(committed)),
            static committed => committed.Offset
        );

        // Kafka Streams deletes the records of such topics as soon as it has read them.
        var jumps =
            from committed in offsets
            where !committed.Topic.EndsWith("-repartition", StringComparison.Ordinal)
            let before = previous.GetValueOrDefault((committed.Group, PartitionOf(committed)), long.MaxValue)
            let start = starts.GetValueOrDefault(PartitionOf(committed))
            where before < start && start < committed.Offset
            select new HistoryBody.Jump
            {
                Group = committed.Group,
                Topic = committed.Topic,
                TopicId = cluster.Image.Topics.Find(committed.Topic)?.Id ?? default,
                Partition = committed.Partition,
                From = before,
                To = committed.Offset,
                WasOutOfRange = true,
            };
        return [.. jumps];
    }

    private static TopicPartition PartitionOf(CommittedOffset committed) => new(committed.Topic, committed.Partition);
}
