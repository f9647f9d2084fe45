using Ottla.Client;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Groups;

/// <param name="Topic">Null for all topics in which the group has offsets.</param>
/// <param name="To">
/// `earliest`, `latest`, `time` (ms since 1970) or `offset`; the last two need <paramref name="Value"/>.
/// </param>
/// <param name="Partition">Null for all partitions of the topic.</param>
/// <param name="Shown">The rows that the user has confirmed. They are applied as they are, or not at all.</param>
internal sealed record ResetRequest(
    string Id,
    string? Topic,
    string To,
    long? Value,
    int? Partition,
    ResetRow[]? Shown = null
);

/// <param name="Note">Why the new offset is not the requested one, or null.</param>
/// <param name="TopicId">A topic that was created again under the same name has other records.</param>
internal sealed record ResetRow(
    string Topic,
    int Partition,
    long? From,
    long To,
    string? Note = null,
    string? TopicId = null
);

/// <summary>Resets a group's offsets. The preview moves a target outside the log to its start or end.</summary>
/// <remarks>
/// A reset of a topic covers all its partitions, also those without an offset. If one of them cannot be read, nothing
/// is changed.
/// </remarks>
internal sealed class GroupResetApi(ConsoleCluster cluster)
{
    private const string Advice = "Retry, or choose a topic and a partition to reset.";

    private readonly GroupLookup _groupLookup = new(cluster);

    public async Task<ResetRow[]> Preview(ResetRequest request, CancellationToken cancellation)
    {
        var group = await FindOrEmpty(request.Id, cancellation).ConfigureAwait(false);
        return await PlanReset(request, group, cancellation).ConfigureAwait(false);
    }

    private async Task<ResetRow[]> PlanReset(ResetRequest request, GroupSnapshot group, CancellationToken cancellation)
    {
        ThrowIfPositionsAreUnknown(request, group);
        var partitions = await SelectPartitions(request, group, cancellation).ConfigureAwait(false);
        if (partitions.Count == 0)
            throw new RefusedException(
                $"No partition matches. Choose an existing topic and partition for group {request.Id}."
            );

        var topicIds = await TopicIds(partitions.Select(found => found.Topic), cancellation).ConfigureAwait(false);
        var targets = CompleteOffsetReader.Create(cluster, Advice, cancellation);
        HashSet<TopicPartition> endedEarlier = [];
        var finding = request.To switch
        {
            "earliest" => targets.Earliest(partitions),
            "latest" => targets.Latest(partitions),
            "time" => targets.AtTime(partitions, RequiredValue(request), ended => endedEarlier.Add(ended)),
            "offset" => targets.Nearest(partitions.ToDictionary(partition => partition, _ => RequiredValue(request))),
            _ => throw new RefusedException("The reset target must be earliest, latest, time or offset."),
        };
        var offsets = await finding.ConfigureAwait(false);
        return [.. partitions.Select(RowOf)];

        ResetRow RowOf(TopicPartition partition)
        {
            var offset = offsets[partition].Value;
            var note = request.To == "offset" ? ExplainClamping(partition, RequiredValue(request), offset) : null;
            if (endedEarlier.Contains(partition))
                note = $"{partition} has no message since that time, so the new offset is its end.";
            var (from, topicId) = (CommittedOffset(group, partition), topicIds.GetValueOrDefault(partition.Topic));
            return new ResetRow(partition.Topic, partition.Partition, from, offset, note, topicId);
        }
    }

    /// <summary>Resets the offsets and returns the number of partitions.</summary>
    public async Task<int> Apply(ResetRequest request, CancellationToken cancellation)
    {
        var group = await FindOrEmpty(request.Id, cancellation).ConfigureAwait(false);
        if (group.Members.Length > 0)
        {
            var members = string.Join(", ", group.Members.Take(5).Select(member => $"{member.Client} ({member.Host})"));
            throw new RefusedException(
                $"Group {request.Id} has active members: {members}. Stop them before resetting offsets."
            );
        }

        ThrowIfPositionsAreUnknown(request, group);
        var rows = request.Shown ?? await PlanReset(request, group, cancellation).ConfigureAwait(false);
        if (request is { Shown: null, To: "offset" } && Array.Find(rows, row => row.Note is not null) is { } clamped)
            throw RefusedException.Conflict($"{clamped.Note} Nothing was changed.");
        var offsets = await Verify(rows, group, cancellation).ConfigureAwait(false);
        await _groupLookup.AlterOffsets(request.Id, group, offsets, cancellation).ConfigureAwait(false);
        return offsets.Count;
    }

    /// <summary>Returns the new offsets, if the group has not committed since and the logs still have them.</summary>
    private async Task<Dictionary<TopicPartition, Offset>> Verify(
        ResetRow[] rows,
        GroupSnapshot group,
        CancellationToken cancellation
    )
    {
        if (rows.Length == 0)
            throw new RefusedException("The reset has no partitions.");
        var topicIds = await TopicIds(rows.Select(row => row.Topic), cancellation).ConfigureAwait(false);
        var wanted = new Dictionary<TopicPartition, long>();
        foreach (var row in rows)
        {
            if (row.TopicId is { } shownId && topicIds.GetValueOrDefault(row.Topic, shownId) != shownId)
                throw RefusedException.Conflict(
                    $"Topic {row.Topic} was created again since the preview. Nothing was reset."
                );
            var partition = new TopicPartition(row.Topic, row.Partition);
            if (CommittedOffset(group, partition) != row.From)
                throw RefusedException.Conflict(
                    $"The group's offset in {partition} has changed since it was shown, so nothing was reset. "
                        + "A consumer that assigns its partitions itself may still be committing. Stop it first."
                );
            wanted[partition] = row.To;
        }

        var nearest = await CompleteOffsetReader
            .Create(cluster, Advice, cancellation)
            .Nearest(wanted)
            .ConfigureAwait(false);
        foreach (var (partition, offset) in wanted)
        {
            if (ExplainClamping(partition, offset, nearest[partition].Value) is { } note)
                throw RefusedException.Conflict($"{note} Nothing was changed.");
        }

        return wanted.ToDictionary(entry => entry.Key, entry => new Offset(entry.Value));
    }

    private async Task<Dictionary<string, string>> TopicIds(IEnumerable<string> names, CancellationToken cancellation)
    {
        var described = await cluster
            .Admin.DescribeTopics([.. names.Distinct()], cancellation: cancellation)
            .ConfigureAwait(false);
        return described
            .Where(topic => topic.Error == ErrorCode.None)
            .ToDictionary(topic => topic.Name, topic => topic.Id.ToString());
    }

    /// <summary>A group that has never committed does not exist yet. Its first offsets create it.</summary>
    private async Task<GroupSnapshot> FindOrEmpty(string id, CancellationToken cancellation)
    {
        try
        {
            return await _groupLookup.Find(id, cancellation).ConfigureAwait(false);
        }
        catch (BrokerException missing) when (missing.Code == ErrorCode.GroupIdNotFound)
        {
            return new GroupSnapshot(
                "consumer",
                "Dead",
                Assignor: "",
                Coordinator: null,
                Members: [],
                new Dictionary<TopicPartition, GroupPosition>(),
                new Dictionary<TopicPartition, string>()
            );
        }
    }

    /// <summary>Returns the partitions in order. The group need not have consumed a topic that is named.</summary>
    private async Task<List<TopicPartition>> SelectPartitions(
        ResetRequest request,
        GroupSnapshot group,
        CancellationToken cancellation
    )
    {
        List<string> names = request.Topic is { } named
            ? [named]
            : [.. group.Partitions.Select(partition => partition.Topic).Distinct()];
        // DescribeTopicPartitions takes an empty list for all topics.
        if (names.Count == 0)
            return [];

        var described = await cluster.Admin.DescribeTopics(names, cancellation: cancellation).ConfigureAwait(false);
        foreach (var topic in described.Where(topic => topic.Error != ErrorCode.UnknownTopicOrPartition))
            BrokerException.ThrowIf(topic.Error, $"Cannot describe topic {topic.Name}. Nothing was changed.");
        return
        [
            .. from topic in described.OrderBy(topic => topic.Name, StringComparer.Ordinal)
            from partition in topic.Partitions
            where request.Partition is null || partition.Index == request.Partition
            select new TopicPartition(topic.Name, partition.Index),
        ];
    }

    private static void ThrowIfPositionsAreUnknown(ResetRequest request, GroupSnapshot group)
    {
        var isSinglePartition = request is { Topic: not null, Partition: not null };
        if (group.Problem is { } problem && !isSinglePartition)
            throw CompleteOffsetReader.Unavailable(problem, Advice);
    }

    private static long? CommittedOffset(GroupSnapshot group, TopicPartition partition) =>
        group.Positions.TryGetValue(partition, out var position) ? position.Offset : null;

    private static string? ExplainClamping(TopicPartition partition, long wanted, long nearest)
    {
        if (wanted == nearest)
            return null;
        return $"{partition} {(wanted < nearest ? "starts" : "ends")} at offset {nearest}, so it has no offset {wanted}.";
    }

    private static long RequiredValue(ResetRequest request) =>
        request.Value ?? throw new RefusedException($"A reset to {request.To} needs a value.");
}
