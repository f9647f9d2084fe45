using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Groups;

/// <param name="Topic">Null for all topics in which the group has offsets.</param>
/// <param name="To">
/// `earliest`, `latest`, `time` (ms since 1970) or `offset`; the last two need <paramref name="Value"/>.
/// </param>
/// <param name="Partition">Null for all partitions of the topic.</param>
internal sealed record ResetRequest(string Id, string? Topic, string To, long? Value, int? Partition);

internal sealed record ResetRow(string Topic, int Partition, long? From, long To);

/// <summary>Resets a group's offsets. A target outside the log is clamped to its start or end.</summary>
internal sealed class GroupOffsetResetter(ConsoleCluster cluster)
{
    private readonly GroupLookup _groupLookup = new(cluster);

    public async Task<ResetRow[]> Preview(ResetRequest request, CancellationToken cancellation)
    {
        var group = await _groupLookup.Find(request.Id, cancellation).ConfigureAwait(false);
        return await PlanReset(request, group.Positions, cancellation).ConfigureAwait(false);
    }

    private async Task<ResetRow[]> PlanReset(
        ResetRequest request,
        IReadOnlyDictionary<TopicPartition, GroupPosition> committed,
        CancellationToken cancellation
    )
    {
        var partitions = await SelectPartitions(request, committed.Keys, cancellation).ConfigureAwait(false);

        var startOffsets = await cluster
            .ListOffsets(partitions, ListOffsetsTimestamp.Earliest, cancellation)
            .ConfigureAwait(false);
        var endOffsets = await cluster
            .ListOffsets(partitions, ListOffsetsTimestamp.Latest, cancellation)
            .ConfigureAwait(false);
        var targets = request.To switch
        {
            "earliest" => startOffsets,
            "latest" => endOffsets,
            "time" => await cluster
                .ListOffsets(partitions, Math.Max(0, RequiredValue(request)), cancellation)
                .ConfigureAwait(false),
            "offset" => partitions.ToDictionary(partition => partition, _ => new Offset(RequiredValue(request))),
            _ => throw new RefusedException("The reset target must be earliest, latest, time or offset."),
        };
        var availablePartitions = partitions
            .Where(partition => startOffsets.ContainsKey(partition) && endOffsets.ContainsKey(partition))
            .Where(targets.ContainsKey)
            .OrderBy(partition => partition.Topic, StringComparer.Ordinal)
            .ThenBy(partition => partition.Partition);
        return [.. availablePartitions.Select(PlanPartition)];

        ResetRow PlanPartition(TopicPartition partition)
        {
            // A lookup by time returns -1 if no record is at or after the timestamp, and then the end offset is
            // used. A negative offset that the user entered is clamped to the start instead.
            var offset = targets[partition];
            var hasTarget = offset.Value >= 0 || request.To == "offset";
            var target = hasTarget ? offset.Value : endOffsets[partition].Value;
            var newOffset = Math.Clamp(target, startOffsets[partition].Value, endOffsets[partition].Value);
            long? currentOffset = committed.TryGetValue(partition, out var position) ? position.Offset : null;
            return new ResetRow(partition.Topic, partition.Partition, currentOffset, newOffset);
        }
    }

    /// <summary>Resets the offsets and returns the number of partitions.</summary>
    public async Task<int> Apply(ResetRequest request, CancellationToken cancellation)
    {
        var group = await _groupLookup.Find(request.Id, cancellation).ConfigureAwait(false);
        if (group.Members.Length > 0)
        {
            var members = string.Join(", ", group.Members.Take(5).Select(member => $"{member.Client} ({member.Host})"));
            throw new RefusedException(
                $"Group {request.Id} has active members: {members}. Stop them before resetting offsets."
            );
        }

        var rows = await PlanReset(request, group.Positions, cancellation).ConfigureAwait(false);
        if (rows.Length == 0)
            throw new RefusedException($"Group {request.Id} has no matching offsets to reset.");
        var offsets = rows.ToDictionary(row => new TopicPartition(row.Topic, row.Partition), row => new Offset(row.To));
        await _groupLookup.AlterOffsets(request.Id, group, offsets, cancellation).ConfigureAwait(false);
        return rows.Length;
    }

    private async Task<List<TopicPartition>> SelectPartitions(
        ResetRequest request,
        IEnumerable<TopicPartition> committed,
        CancellationToken cancellation
    )
    {
        var partitions = committed.Where(IsSelected).ToList();
        if (partitions.Count > 0 || request.Topic is not { } topic)
            return partitions;

        // Offsets can also be set for a topic that the group has never consumed.
        var described = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        var topicPartitions = described
            .SelectMany(found => found.Partitions)
            .Select(partition => new TopicPartition(topic, partition.Index));
        return [.. topicPartitions.Where(IsSelected)];

        bool IsSelected(TopicPartition partition) =>
            (request.Topic is null || partition.Topic == request.Topic)
            && (request.Partition is null || partition.Partition == request.Partition);
    }

    private static long RequiredValue(ResetRequest request) =>
        request.Value ?? throw new RefusedException($"A reset to {request.To} needs a value.");
}
