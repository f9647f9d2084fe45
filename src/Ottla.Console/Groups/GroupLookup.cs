using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Groups;

/// <summary>A group's committed offset in a partition, or a share group's start offset.</summary>
/// <param name="ReportedLag">The lag that a share group's coordinator reports. Null for other groups.</param>
internal readonly record struct GroupPosition(long Offset, long? ReportedLag = null)
{
    /// <summary>Returns the lag for the end offset <paramref name="end"/>.</summary>
    public long LagTo(long end) => ReportedLag ?? Math.Max(0, end - Offset);
}

/// <summary>A group of any type, with its members and offsets.</summary>
/// <param name="Kind">`consumer` of either protocol, `share` or `streams`.</param>
/// <param name="Positions">The group's offsets.</param>
/// <param name="MemberByPartition">Members by the partitions that they read.</param>
internal sealed record GroupSnapshot(
    string Kind,
    string State,
    string Assignor,
    int? Coordinator,
    MemberRow[] Members,
    IReadOnlyDictionary<TopicPartition, GroupPosition> Positions,
    IReadOnlyDictionary<TopicPartition, string> MemberByPartition
)
{
    /// <summary>The partitions in which the group has state, which a share group can have without an offset.</summary>
    public IEnumerable<TopicPartition> Partitions { get; init; } = Positions.Keys;

    /// <summary>Which offsets could not be read; null if <see cref="Positions"/> is complete.</summary>
    public string? Problem { get; init; }
}

/// <summary>
/// Describes consumer, share and streams groups in a common form. Only ListGroups returns a group's type, so a lookup
/// by ID tries each type in turn.
/// </summary>
/// <param name="backlogs">
/// Reads share group offsets from the brokers' metrics. If it is null, only the offsets that the Kafka protocol reports
/// are returned.
/// </param>
internal sealed class GroupLookup(ConsoleCluster cluster, ShareBacklogReader? backlogs = null)
{
    /// <summary>A broker that waits for a share coordinator would otherwise hold up the page.</summary>
    private const int ShareOffsetsTimeoutMs = 3_000;

    /// <exception cref="BrokerException">There is no such group.</exception>
    public async Task<GroupSnapshot> Find(string id, CancellationToken cancellation)
    {
        // After a broker has denied access to a group, the console's group lists stop requesting its details. When the
        // user opens the group itself, forget that denial, because the ACLs may have changed.
        cluster.DeniedGroups.Record(id, isDenied: false);
        try
        {
            var group = await cluster.Admin.Groups.Describe(id, cancellation).ConfigureAwait(false);
            MemberRow[] memberRows =
            [
                .. group.Members.Select(member => new MemberRow(
                    member.Id,
                    member.InstanceId,
                    member.ClientId,
                    member.Host,
                    PartitionNames(member.Assignment)
                )),
            ];
            var positions = await ReadCommittedOffsets(id, cancellation).ConfigureAwait(false);
            var owners = OwnersByPartition(group.Members.Select(member => (member.Id, member.Assignment)));
            return new GroupSnapshot(
                "consumer",
                group.State,
                group.Assignor,
                group.Coordinator?.Id,
                memberRows,
                positions,
                owners
            );
        }
        catch (BrokerException)
        {
            // It may be a group of another type. If it is not, the original error is reported.
            var other = await NullOnError(DescribeShareGroup(id, cancellation)).ConfigureAwait(false);
            other ??= await NullOnError(DescribeStreamsGroup(id, cancellation)).ConfigureAwait(false);
            if (other is not null)
                return other;
            throw;
        }
    }

    /// <summary>
    /// Returns a listed group's offsets, or null if access is denied or any of them cannot be read.
    /// </summary>
    public async Task<IReadOnlyDictionary<TopicPartition, GroupPosition>?> GetPositions(
        GroupListing group,
        CancellationToken cancellation
    )
    {
        if (cluster.DeniedGroups.Contains(group.Id))
            return null;
        try
        {
            if (!IsShare(group.Type))
                return await ReadCommittedOffsets(group.Id, cancellation).ConfigureAwait(false);
            var offsets = await ReadShareOffsets(group.Id, cancellation).ConfigureAwait(false);
            return offsets.Errors.IsEmpty
                ? await ToPositions(group.Id, offsets, cancellation).ConfigureAwait(false)
                : null;
        }
        catch (BrokerException failure)
        {
            cluster.DeniedGroups.Record(group.Id, isDenied: failure.Code == ErrorCode.GroupAuthorizationFailed);
            return null;
        }
    }

    /// <summary>
    /// Returns a listed group's member count, or null if access is denied or its coordinator is unavailable.
    /// </summary>
    public async Task<int?> GetMemberCount(GroupListing group, CancellationToken cancellation)
    {
        if (group.State is "Empty" or "Dead")
            return 0;
        if (cluster.DeniedGroups.Contains(group.Id))
            return null;
        try
        {
            if (IsShare(group.Type))
                return (await cluster.Admin.ShareGroups.Describe(group.Id, cancellation).ConfigureAwait(false))
                    .Members
                    .Count;
            if (group.Type.Equals("streams", StringComparison.OrdinalIgnoreCase))
                return (await cluster.Admin.StreamsGroups.Describe(group.Id, cancellation).ConfigureAwait(false))
                    .Members
                    .Count;
            return (await cluster.Admin.Groups.Describe(group.Id, cancellation).ConfigureAwait(false)).Members.Count;
        }
        catch (BrokerException)
        {
            return null;
        }
    }

    public Task AlterOffsets(
        string id,
        GroupSnapshot group,
        IReadOnlyDictionary<TopicPartition, Offset> offsets,
        CancellationToken cancellation
    ) =>
        IsShare(group.Kind)
            ? cluster.Admin.ShareGroups.AlterOffsets(id, offsets, cancellation)
            : cluster.Admin.Groups.AlterOffsets(id, offsets, cancellation);

    public static bool IsShare(string kind) => kind.Equals("share", StringComparison.OrdinalIgnoreCase);

    private static async Task<GroupSnapshot?> NullOnError(Task<GroupSnapshot> request)
    {
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (BrokerException)
        {
            return null;
        }
    }

    private async Task<GroupSnapshot> DescribeShareGroup(string id, CancellationToken cancellation)
    {
        var group = await cluster.Admin.ShareGroups.Describe(id, cancellation).ConfigureAwait(false);
        MemberRow[] memberRows =
        [
            .. group.Members.Select(member => new MemberRow(
                member.Id,
                Instance: null,
                member.ClientId,
                member.Host,
                PartitionNames(member.Partitions)
            )),
        ];
        var owners = OwnersByPartition(group.Members.Select(member => (member.Id, member.Partitions)));
        var withoutOffsets = new GroupSnapshot(
            "share",
            group.State,
            Assignor: "",
            group.CoordinatorId,
            memberRows,
            Positions: new Dictionary<TopicPartition, GroupPosition>(),
            owners
        );
        try
        {
            var offsets = await ReadShareOffsets(id, cancellation).ConfigureAwait(false);
            var positions = await ToPositions(id, offsets, cancellation).ConfigureAwait(false);
            return withoutOffsets with
            {
                Positions = positions,
                Partitions = [.. offsets.Partitions.Union(positions.Keys)],
                Problem = offsets.Errors.IsEmpty ? null : $"Cannot read the start offsets of {offsets.Errors}.",
            };
        }
        catch (BrokerException timedOut) when (timedOut.Code == ErrorCode.RequestTimedOut)
        {
            return withoutOffsets with
            {
                Problem =
                    $"The start offsets of group {id} did not arrive in time. A share coordinator may be offline.",
            };
        }
    }

    private async Task<GroupSnapshot> DescribeStreamsGroup(string id, CancellationToken cancellation)
    {
        var group = await cluster.Admin.StreamsGroups.Describe(id, cancellation).ConfigureAwait(false);
        MemberRow[] memberRows =
        [
            .. group.Members.Select(member => new MemberRow(
                member.Id,
                Instance: null,
                member.ClientId,
                member.Host,
                [.. member.ActiveTasks]
            )),
        ];
        var positions = await ReadCommittedOffsets(id, cancellation).ConfigureAwait(false);
        return new GroupSnapshot(
            "streams",
            group.State,
            Assignor: "",
            group.CoordinatorId,
            memberRows,
            positions,
            MemberByPartition: new Dictionary<TopicPartition, string>()
        );
    }

    private async Task<IReadOnlyDictionary<TopicPartition, GroupPosition>> ReadCommittedOffsets(
        string id,
        CancellationToken cancellation
    ) =>
        (await cluster.Admin.Groups.Offsets(id, cancellation).ConfigureAwait(false)).ToDictionary(
            offset => offset.Key,
            offset => new GroupPosition(offset.Value.Offset.Value)
        );

    private Task<ShareGroupOffsets> ReadShareOffsets(string id, CancellationToken cancellation) =>
        cluster.Admin.ShareGroups.PollOffsets(id, ShareOffsetsTimeoutMs, cancellation);

    private async Task<IReadOnlyDictionary<TopicPartition, GroupPosition>> ToPositions(
        string id,
        ShareGroupOffsets offsets,
        CancellationToken cancellation
    )
    {
        var positions = offsets.Started.ToDictionary(
            offset => offset.Key,
            offset => new GroupPosition(offset.Value.StartOffset, offset.Value.Lag >= 0 ? offset.Value.Lag : null)
        );

        if (backlogs is null)
            return positions;

        // The protocol reports no lag for a partition before its first fetch, but the metrics do.
        foreach (var row in await backlogs.GetBacklog(id, cancellation).ConfigureAwait(false))
        {
            if (row.StartOffset is { } start)
                positions.TryAdd(new TopicPartition(row.Topic, row.Partition), new GroupPosition(start, row.Lag));
        }

        return positions;
    }

    private static string[] PartitionNames(IReadOnlyList<TopicPartition> partitions) =>
        [.. partitions.Select(partition => partition.ToString())];

    /// <summary>Maps each partition to a member ID. If members share a partition, the first one is kept.</summary>
    private static Dictionary<TopicPartition, string> OwnersByPartition(
        IEnumerable<(string Member, IReadOnlyList<TopicPartition> Partitions)> members
    )
    {
        var owners = new Dictionary<TopicPartition, string>();
        foreach (var (memberId, partitions) in members)
        {
            foreach (var partition in partitions)
                owners.TryAdd(partition, memberId);
        }

        return owners;
    }
}
