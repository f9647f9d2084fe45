using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Groups;

/// <summary>Balances partitions across members while moving as few as possible (KIP-54).</summary>
/// <remarks>
/// In cooperative mode (KIP-429), a partition that must move stays unassigned in this rebalance. Its owner revokes it,
/// and a second rebalance assigns it.
/// </remarks>
internal sealed class StickyAssignor(bool cooperative) : IAssignor
{
    public string Name => cooperative ? "cooperative-sticky" : "sticky";

    public Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<Subscriber> members,
        IReadOnlyDictionary<string, int> partitionCounts
    )
    {
        var owners = FindCurrentOwners(members, partitionCounts);
        var builder = new AssignmentBuilder(Assignors.SortMembers(members));
        // Keep every partition with its owner, give the unowned ones to the least loaded subscribers, and then balance.
        var sortedOwners = owners.OrderBy(o => o.Key.Topic, StringComparer.Ordinal).ThenBy(o => o.Key.Partition);
        foreach (var (partition, owner) in sortedOwners)
            builder.Add(partition, owner);
        foreach (var (topic, count) in partitionCounts.OrderBy(t => t.Key, StringComparer.Ordinal))
        {
            for (var index = 0; index < count; index++)
            {
                var partition = new TopicPartition(topic, index);
                if (!owners.ContainsKey(partition) && builder.FindLeastLoaded(topic) is { } subscriber)
                    builder.Add(partition, subscriber);
            }
        }

        builder.Balance();
        if (!cooperative)
            return builder.ByMember;
        // A partition that changes its owner stays unassigned until the owner has revoked it.
        foreach (var (member, partitions) in builder.ByMember)
            partitions.RemoveAll(p => owners.TryGetValue(p, out var owner) && owner != member);
        return builder.ByMember;
    }

    /// <summary>
    /// Returns each partition's owner. If two members claim a partition, one has missed a rebalance: the higher
    /// generation wins, and in a tie neither does.
    /// </summary>
    private static Dictionary<TopicPartition, string> FindCurrentOwners(
        IReadOnlyList<Subscriber> members,
        IReadOnlyDictionary<string, int> partitionCounts
    )
    {
        var claims = new Dictionary<TopicPartition, Claim>();
        foreach (var member in members)
        {
            var subscribedTopics = member.Topics.ToHashSet();
            foreach (var partition in member.Owned.Distinct())
            {
                var isAssignable =
                    subscribedTopics.Contains(partition.Topic)
                    && partition.Partition < partitionCounts.GetValueOrDefault(partition.Topic);
                if (!isAssignable)
                    continue;
                if (!claims.TryGetValue(partition, out var other) || member.Generation > other.Generation)
                    claims[partition] = new Claim(member.MemberId, member.Generation);
                else if (member.Generation == other.Generation)
                    claims[partition] = new Claim(Member: null, member.Generation);
            }
        }

        return claims.Where(c => c.Value.Member is not null).ToDictionary(c => c.Key, c => c.Value.Member!);
    }

    /// <summary>The claim on a partition with the highest generation so far. The member is null after a tie.</summary>
    private readonly record struct Claim(string? Member, int Generation);

    /// <summary>The assignment so far, with the members sorted by partition count.</summary>
    private sealed class AssignmentBuilder
    {
        private readonly Dictionary<string, HashSet<string>> _subscriptions;
        private readonly Dictionary<string, int> _memberIndexes = [];

        /// <summary>
        /// The members, least loaded first. An entry's key contains its count, so it is removed before the count
        /// changes and added again afterwards.
        /// </summary>
        private readonly SortedSet<(int Count, int MemberIndex, string Member)> _membersByLoad = [];

        public AssignmentBuilder(List<Subscriber> members)
        {
            _subscriptions = members.ToDictionary(m => m.MemberId, m => m.Topics.ToHashSet());
            foreach (var member in members)
            {
                _memberIndexes[member.MemberId] = _memberIndexes.Count;
                ByMember[member.MemberId] = [];
                _membersByLoad.Add(SortKey(member.MemberId));
            }
        }

        public Dictionary<string, List<TopicPartition>> ByMember { get; } = [];

        public void Add(TopicPartition partition, string member)
        {
            _membersByLoad.Remove(SortKey(member));
            ByMember[member].Add(partition);
            _membersByLoad.Add(SortKey(member));
        }

        /// <summary>
        /// Returns the topic's subscriber with the fewest partitions, or null if none has fewer than
        /// <paramref name="below"/>.
        /// </summary>
        public string? FindLeastLoaded(string topic, int below = int.MaxValue)
        {
            foreach (var (count, _, member) in _membersByLoad)
            {
                if (count >= below)
                    return null;
                if (_subscriptions[member].Contains(topic))
                    return member;
            }

            return null;
        }

        /// <summary>
        /// Moves partitions to members that have at least two fewer. It terminates because each move lowers the sum of
        /// the squared counts.
        /// </summary>
        public void Balance()
        {
            while (TryMoveOnePartition()) { }
        }

        /// <summary>
        /// Moves one partition from the most loaded member possible to a subscriber that has at least two fewer.
        /// Returns false if there is no such move.
        /// </summary>
        private bool TryMoveOnePartition()
        {
            foreach (var (count, _, source) in _membersByLoad.Reverse())
            {
                // The remaining members have no more partitions than this one, so none of them can give one away.
                var isBalanced = count <= _membersByLoad.Min.Count + 1;
                if (isBalanced)
                    return false;
                foreach (var topic in ByMember[source].Select(p => p.Topic).Distinct())
                {
                    if (FindLeastLoaded(topic, below: count - 1) is not { } target)
                        continue;
                    var partition = ByMember[source].FindLast(p => p.Topic == topic);
                    Remove(partition, source);
                    Add(partition, target);
                    return true;
                }
            }

            return false;
        }

        private void Remove(TopicPartition partition, string member)
        {
            _membersByLoad.Remove(SortKey(member));
            ByMember[member].Remove(partition);
            _membersByLoad.Add(SortKey(member));
        }

        private (int, int, string) SortKey(string member) => (ByMember[member].Count, _memberIndexes[member], member);
    }
}
