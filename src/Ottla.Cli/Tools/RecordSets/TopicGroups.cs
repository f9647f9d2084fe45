using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>The groups that have an offset or an assignment in some topics, with their offsets at one moment.</summary>
internal sealed class TopicGroups
{
    /// <summary>Limits concurrent requests, because a cluster may have thousands of groups.</summary>
    private const int ConcurrentGroupsMax = 32;

    /// <summary>Allows a coordinator to move. The matches wait this long if it stays away.</summary>
    private const int CoordinatorWaitMs = 5_000;

    private readonly List<GroupOffsets> _groups = [];

    /// <summary>Sentences about the groups that may be missing.</summary>
    public List<string> Problems { get; } = [];

    public static async Task<TopicGroups> Read(
        AdminClient admin,
        IReadOnlySet<string> topics,
        CancellationToken cancellation
    )
    {
        var result = new TopicGroups();
        var list = await List(admin, cancellation);
        if (list.Warning is { } warning)
            result.Problems.Add(warning);
        List<string> unreadable = [];
        foreach (var listings in list.Groups.Chunk(ConcurrentGroupsMax))
        {
            var groups = await Task.WhenAll(listings.Select(listing => TryRead(admin, listing, cancellation)));
            unreadable.AddRange(listings.Where((_, index) => groups[index] is null).Select(listing => listing.Id));
            result._groups.AddRange(groups.OfType<GroupOffsets>().Where(group => group.Topics.Overlaps(topics)));
        }

        if (unreadable.Count > 0)
            result.Problems.Add($"The offsets of these groups cannot be read: {NameList.Of(unreadable)}.");
        return result;
    }

    public IEnumerable<GroupPosition> In(TopicPartition partition) =>
        _groups
            .Where(group => group.Topics.Contains(partition.Topic))
            .Select(group => new GroupPosition(
                group.Id,
                group.IsShareGroup,
                partition,
                group.Offsets.TryGetValue(partition, out var offset) ? offset : null,
                IsKnown: !group.Unknown.Contains(partition)
            ));

    private static async Task<GroupList> List(AdminClient admin, CancellationToken cancellation)
    {
        try
        {
            return await new CheckedGroupLister(admin, cancellation).List(CoordinatorWaitMs);
        }
        catch (BrokerException failure)
        {
            return new GroupList([], GroupCoverage.Partial, $"they cannot be listed ({failure.ErrorName})");
        }
    }

    /// <summary>Returns null if the offsets cannot be read.</summary>
    private static async Task<GroupOffsets?> TryRead(
        AdminClient admin,
        GroupListing listing,
        CancellationToken cancellation
    )
    {
        var group = new GroupOffsets(
            listing.Id,
            IsShareGroup: listing.Type.Equals("share", StringComparison.OrdinalIgnoreCase)
        );
        try
        {
            if (group.IsShareGroup)
                await AddShareOffsets(admin, group, cancellation);
            else
                await AddCommittedOffsets(admin, group, listing, cancellation);
            return group;
        }
        catch (BrokerException failure)
        {
            // A group that has just been deleted reads nothing.
            return failure.Code == ErrorCode.GroupIdNotFound ? group : null;
        }
    }

    private static async Task AddShareOffsets(AdminClient admin, GroupOffsets group, CancellationToken cancellation)
    {
        var offsets = await admin.ShareGroups.AvailableOffsets(group.Id, cancellation);
        foreach (var (partition, start) in offsets.Started)
            group.Offsets[partition] = new Offset(start.StartOffset);
        group.Unknown.UnionWith(offsets.Errors.Partitions);
        group.Topics.UnionWith(offsets.Partitions.Select(partition => partition.Topic));
    }

    private static async Task AddCommittedOffsets(
        AdminClient admin,
        GroupOffsets group,
        GroupListing listing,
        CancellationToken cancellation
    )
    {
        foreach (var (partition, committed) in await admin.Groups.Offsets(group.Id, cancellation))
        {
            group.Offsets[partition] = committed.Offset;
            group.Topics.Add(partition.Topic);
        }

        // A member may read a topic in which its group has never committed.
        if (listing.ProtocolType != "consumer" || listing.State == GroupDescription.Empty)
            return;
        var described = await admin.Groups.Describe(group.Id, cancellation);
        group.Topics.UnionWith(
            described.Members.SelectMany(member => member.Assignment).Select(partition => partition.Topic)
        );
    }

    private sealed record GroupOffsets(string Id, bool IsShareGroup)
    {
        public HashSet<string> Topics { get; } = [];

        public Dictionary<TopicPartition, Offset> Offsets { get; } = [];

        public HashSet<TopicPartition> Unknown { get; } = [];
    }
}
