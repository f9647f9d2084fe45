using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Diagnosis;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Groups;

/// <param name="Lag">
/// The lag in all partitions, or in those of the requested topic. Null if it is unknown or nothing is committed.
/// </param>
internal sealed record GroupRow(string Id, string State, string Type, long? Lag, string[] Topics, int? Members = null)
{
    /// <summary>How long its oldest record has waited; null if none waits or that is unknown.</summary>
    public long? WaitingMs { get; init; }

    /// <summary>How many partitions of its topics have no committed offset, and so are left out of the lag.</summary>
    public int UncommittedPartitions { get; init; }
}

/// <param name="Problem">Why groups may be missing, or null.</param>
internal sealed record GroupsResponse(GroupRow[] Groups, string? Problem);

internal sealed record MemberRow(string Id, string? Instance, string Client, string Host, string[] Partitions);

/// <param name="Committed">Null if the group has no committed offset.</param>
internal sealed record LagRow(string Topic, int Partition, long? Committed, long? End, long? Lag, string? Member);

/// <param name="Kind">`consumer`, `share` or `streams`.</param>
/// <param name="Problem">Which offsets could not be read, or null.</param>
internal sealed record GroupResponse(
    string Id,
    string Kind,
    string State,
    string Assignor,
    int? Coordinator,
    MemberRow[] Members,
    LagRow[] Partitions,
    OldestRecord? Oldest,
    MemberEventRow[] Events,
    string? Problem,
    bool CommitsWithoutMembers
);

/// <summary>A request to delete a group's committed offset for one partition.</summary>
internal sealed record ForgetRequest(string Id, string Topic, int Partition);

/// <summary>
/// Lists and describes consumer, share and streams groups with their lag, resets and deletes their offsets, and deletes
/// groups.
/// </summary>
internal sealed class GroupsApi(ConsoleCluster cluster, ShareBacklogReader backlogs)
{
    /// <summary>
    /// If the cluster has more groups than this, the full group list omits lag and member counts, because each group
    /// costs a request to its coordinator. A list that is filtered by topic still shows the lag.
    /// </summary>
    private const int GroupsWithLagMax = 500;

    private const int ConcurrentRequestsMax = 16;

    private readonly GroupResetApi _offsetResetter = new(cluster);
    private readonly GroupLookup _groupLookup = new(cluster, backlogs);

    /// <summary>All groups, or with `topic=` those that read it.</summary>
    public async Task<GroupsResponse> List(HttpRequest request, CancellationToken cancellation)
    {
        var list = await cluster.Admin.Groups.ListWithCoverage([], [], cancellation).ConfigureAwait(false);
        // The page would otherwise say that there are no groups.
        if (list is { IsPartial: true, Groups.Count: 0 })
            throw new BrokerException(ErrorCode.CoordinatorNotAvailable, list.Warning);
        var rows = await ListWithLag(
                list.Groups,
                request.Query["topic"].ToString(),
                cluster.Diagnosis.GetLatestWithoutWaiting(),
                cancellation
            )
            .ConfigureAwait(false);
        var problem = list.IsPartial ? list.Warning : null;
        if (rows.Length > GroupsWithLagMax)
            return new GroupsResponse([.. rows.Select(row => row.Row)], problem);
        var rowsWithMembers = new List<GroupRow>(rows.Length);
        foreach (var chunk in rows.Chunk(ConcurrentRequestsMax))
        {
            var counting = chunk.Select(async row =>
            {
                var memberCount = await _groupLookup.GetMemberCount(row.Listing, cancellation).ConfigureAwait(false);
                return row.Row with { Members = memberCount };
            });
            rowsWithMembers.AddRange(await Task.WhenAll(counting).ConfigureAwait(false));
        }

        return new GroupsResponse([.. rowsWithMembers], problem);
    }

    /// <summary>The lag of all groups together; null if that of any group is unknown.</summary>
    public async Task<long?> TotalLag()
    {
        var list = await cluster.Admin.Groups.ListWithCoverage([], [], CancellationToken.None).ConfigureAwait(false);
        if (list.IsPartial)
            return null;
        var rows = await ListWithLag(list.Groups, topic: "", diagnosis: null, CancellationToken.None)
            .ConfigureAwait(false);
        return Array.TrueForAll(rows, row => row.IsLagKnown) ? rows.Sum(row => row.Row.Lag) : null;
    }

    public async Task<GroupResponse> Describe(HttpRequest request, CancellationToken cancellation)
    {
        var id = request.RequiredQueryText("id");
        var group = await _groupLookup.Find(id, cancellation).ConfigureAwait(false);
        // Include partitions without a committed offset, because the page must show that their lag is unknown.
        var topicPartitions = await AllPartitionsOfTopics(group.Partitions, cancellation).ConfigureAwait(false);
        var partitions = group
            .Partitions.Union(group.MemberByPartition.Keys)
            .Union(topicPartitions)
            .OrderBy(partition => partition.Topic, StringComparer.Ordinal)
            .ThenBy(partition => partition.Partition)
            .ToList();
        var endOffsets = await cluster
            .ListOffsets(partitions, ListOffsetsTimestamp.Latest, cancellation)
            .ConfigureAwait(false);
        LagRow[] rows = [.. partitions.Select(partition => BuildLagRow(group, partition, endOffsets))];
        // The oldest waiting record and the member events come from the latest run of the `ottla doctor` checks, if
        // there is one.
        var status = GroupStatus.Of(id, cluster.Diagnosis.GetLatestWithoutWaiting());
        return new GroupResponse(
            id,
            group.Kind,
            group.State,
            group.Assignor,
            group.Coordinator,
            group.Members,
            rows,
            status.Oldest,
            status.Events,
            group.Problem,
            status.CommitsWithoutMembers
        );
    }

    public Task<ResetRow[]> PreviewReset(ResetRequest request, CancellationToken cancellation) =>
        _offsetResetter.Preview(request, cancellation);

    public async Task<string> Reset(ResetRequest request, CancellationToken cancellation)
    {
        var resetCount = await _offsetResetter.Apply(request, cancellation).ConfigureAwait(false);
        return $"The offsets of group {request.Id} were reset for {(resetCount == 1 ? "1 partition" : $"{resetCount} partitions")}.";
    }

    /// <summary>Deletes the group's committed offset for one partition.</summary>
    public async Task<string> DeleteOffset(ForgetRequest request, CancellationToken cancellation)
    {
        var partition = new TopicPartition(request.Topic, request.Partition);
        var (error, partitions) = await cluster
            .Admin.Groups.DeleteOffsets(request.Id, [partition], cancellation)
            .ConfigureAwait(false);
        if (error == ErrorCode.None)
            error = partitions.GetValueOrDefault(partition);
        if (error == ErrorCode.GroupSubscribedToTopic)
            throw new RefusedException($"Group {request.Id} is consuming {request.Topic}. Stop its members first.");
        BrokerException.ThrowIf(error);
        return $"Deleted the offset of group {request.Id} for {partition}.";
    }

    public async Task<string> Delete(NameRequest group, CancellationToken cancellation)
    {
        (await cluster.Admin.Groups.Delete(group.Name, cancellation).ConfigureAwait(false)).ThrowIfFailed();
        return $"Deleted group {group.Name} and its offsets.";
    }

    /// <summary>
    /// Returns all partitions of the given partitions' topics, or none if the metadata is unavailable.
    /// </summary>
    private async Task<IEnumerable<TopicPartition>> AllPartitionsOfTopics(
        IEnumerable<TopicPartition> partitions,
        CancellationToken cancellation
    )
    {
        var metadata = await cluster.AwaitOptionalData(cluster.GetMetadata(cancellation)).ConfigureAwait(false);
        var topics = partitions.Select(partition => partition.Topic).Distinct();
        return from topic in topics
            from partition in metadata?.Topics.GetValueOrDefault(topic)?.Partitions ?? []
            select new TopicPartition(topic, partition.Index);
    }

    private static LagRow BuildLagRow(
        GroupSnapshot group,
        TopicPartition partition,
        IReadOnlyDictionary<TopicPartition, Offset> endOffsets
    )
    {
        GroupPosition? committed = group.Positions.TryGetValue(partition, out var position) ? position : null;
        long? end = endOffsets.TryGetValue(partition, out var endOffset) ? endOffset.Value : null;
        long? lag = end is null ? null : committed?.LagTo(end.Value);
        return new LagRow(
            partition.Topic,
            partition.Partition,
            committed?.Offset,
            end,
            lag,
            group.MemberByPartition.GetValueOrDefault(partition)
        );
    }

    /// <param name="topic">Empty for all topics.</param>
    /// <param name="diagnosis">
    /// The latest run of the `ottla doctor` checks, which supplies waiting times and assigned topics. With null, they
    /// are left out.
    /// </param>
    private async Task<ListedGroup[]> ListWithLag(
        IReadOnlyList<GroupListing> groups,
        string topic,
        DiagnosisResult? diagnosis,
        CancellationToken cancellation
    )
    {
        var skipsLag = groups.Count > GroupsWithLagMax && topic.Length == 0;
        if (skipsLag)
            return [.. groups.Select(group => WithoutLag(group, diagnosis))];

        var committed = await ReadPositions(groups, cancellation).ConfigureAwait(false);
        var consumedPartitions = committed
            .Values.SelectMany(offsets => offsets?.Keys ?? [])
            .Where(partition => MatchesFilter(partition.Topic, topic))
            .Distinct();
        var endOffsets = await cluster
            .ListOffsets(consumedPartitions, ListOffsetsTimestamp.Latest, cancellation)
            .ConfigureAwait(false);

        var metadata = await cluster.AwaitOptionalData(cluster.GetMetadata(cancellation)).ConfigureAwait(false);
        var listed = groups.Select(group =>
            WithLag(group, committed[group.Id], endOffsets, topic, metadata, diagnosis)
        );
        return [.. listed.Where(entry => topic.Length == 0 || entry.Row.Topics.Length > 0)];
    }

    /// <summary>
    /// Returns the committed offsets by group ID, with null for a group whose offsets cannot be read.
    /// </summary>
    private async Task<Dictionary<string, IReadOnlyDictionary<TopicPartition, GroupPosition>?>> ReadPositions(
        IEnumerable<GroupListing> groups,
        CancellationToken cancellation
    )
    {
        var committed = new Dictionary<string, IReadOnlyDictionary<TopicPartition, GroupPosition>?>();
        foreach (var chunk in groups.Chunk(ConcurrentRequestsMax))
        {
            var responses = await Task.WhenAll(chunk.Select(group => _groupLookup.GetPositions(group, cancellation)))
                .ConfigureAwait(false);
            foreach (var (group, response) in chunk.Zip(responses))
                committed[group.Id] = response;
        }

        return committed;
    }

    private static ListedGroup WithoutLag(GroupListing group, DiagnosisResult? diagnosis)
    {
        var row = new GroupRow(group.Id, group.State, group.KnownType, Lag: null, Topics: [])
        {
            WaitingMs = GroupStatus.Of(group.Id, diagnosis).Oldest?.WaitingMs,
        };
        return new ListedGroup(group, row, IsLagKnown: false);
    }

    private static ListedGroup WithLag(
        GroupListing group,
        IReadOnlyDictionary<TopicPartition, GroupPosition>? committed,
        IReadOnlyDictionary<TopicPartition, Offset> endOffsets,
        string topicFilter,
        ClusterMetadata? metadata,
        DiagnosisResult? diagnosis
    )
    {
        var offsets = committed?.Where(entry => MatchesFilter(entry.Key.Topic, topicFilter)).ToList() ?? [];
        var isLagKnown = committed is not null && offsets.TrueForAll(offset => endOffsets.ContainsKey(offset.Key));
        long? lag = null;
        if (isLagKnown && offsets.Count > 0)
            lag = offsets.Sum(offset => offset.Value.LagTo(endOffsets[offset.Key].Value));

        // A group reads a topic if it has committed offsets or assigned partitions there.
        var status = GroupStatus.Of(group.Id, diagnosis);
        var assigned = status.AssignedTopics.Where(name => MatchesFilter(name, topicFilter));
        var topics = offsets.Select(offset => offset.Key.Topic).Union(assigned).Order(StringComparer.Ordinal).ToArray();
        var partitionCount = topics.Sum(name => metadata?.Topic(name)?.Partitions.Count ?? 0);

        var row = new GroupRow(group.Id, group.State, group.KnownType, lag, topics)
        {
            UncommittedPartitions = lag is null ? 0 : Math.Max(0, partitionCount - offsets.Count),
            WaitingMs = status.Oldest?.WaitingMs,
        };
        return new ListedGroup(group, row, isLagKnown);
    }

    private static bool MatchesFilter(string topic, string topicFilter) =>
        topicFilter.Length == 0 || topic == topicFilter;

    /// <param name="IsLagKnown">
    /// Explains a null lag in the row: true if nothing is committed, false if the offsets were not read.
    /// </param>
    private readonly record struct ListedGroup(GroupListing Listing, GroupRow Row, bool IsLagKnown);
}
