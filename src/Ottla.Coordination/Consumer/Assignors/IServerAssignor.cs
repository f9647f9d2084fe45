namespace Ottla.Broker.Coordination.Consumer.Assignors;

/// <summary>Distributes partitions among the members of a consumer group. Pure: the same question gets the same answer.</summary>
internal interface IServerAssignor
{
    /// <summary>As `group.consumer.assignors` and clients name it.</summary>
    string Name { get; }

    /// <summary>Every member of the question has an entry; a partition stands in one of them at most, and only with members that subscribe
    /// to its topic.</summary>
    Dictionary<string, PartitionSet> Assign(AssignmentQuestion question);
}

/// <param name="members">In any order.</param>
/// <param name="topics">Topics that exist and that a member reads, by their names.</param>
internal sealed class AssignmentQuestion(IEnumerable<AssignedMember> members, Dictionary<string, TopicInfo> topics)
{
    /// <summary>In the order in which the assignors take them: static ones keep their place over restarts.</summary>
    public AssignedMember[] Members { get; } = InOrder([.. members]);

    public Dictionary<string, TopicInfo> Topics => topics;

    /// <summary>Whether all members subscribe to the same topics.</summary>
    public bool IsHomogeneous => Array.TrueForAll(Members, m => m.Topics.AsSpan().SequenceEqual(Members[0].Topics));

    private static AssignedMember[] InOrder(AssignedMember[] members)
    {
        Array.Sort(members, static (one, other) =>
            string.CompareOrdinal(one.InstanceId ?? one.Id, other.InstanceId ?? other.Id) is not 0 and var order ? order : string.CompareOrdinal(one.Id, other.Id));
        return members;
    }
}

/// <param name="Topics">Names of topics that the member reads; sorted, each once.</param>
/// <param name="Current">What the last target gave it: worth keeping.</param>
internal sealed record AssignedMember(string Id, string? InstanceId, string[] Topics, PartitionSet Current)
{
    public bool Reads(string topic) => Array.BinarySearch(Topics, topic, StringComparer.Ordinal) >= 0;
}

internal static class AssignorCatalog
{
    private static readonly IServerAssignor[] Known = [new ServerUniformAssignor(), new ServerRangeAssignor()];

    public static IServerAssignor? Find(string name) => Array.Find(Known, a => a.Name == name);
}
