using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>
/// A listed group. Its state and type, such as <c>Stable</c> and <c>classic</c>, are empty if the broker is too old to
/// report them.
/// </summary>
public sealed record GroupListing(string Id, string ProtocolType, string State, string Type)
{
    /// <summary>The type, also for a broker that reports none because it has only classic groups.</summary>
    internal string KnownType => Type.Length == 0 ? "classic" : Type;
}

/// <summary>A member of a described group.</summary>
/// <param name="Epoch">Null for members of the classic protocol, which have none.</param>
/// <param name="Target">The target assignment. Null for the classic protocol.</param>
public sealed record GroupMemberDescription(
    string Id,
    string? InstanceId,
    string ClientId,
    string Host,
    IReadOnlyList<TopicPartition> Assignment,
    IReadOnlyList<TopicPartition>? Target = null,
    int? Epoch = null
);

/// <summary>A consumer group, of the classic protocol or of KIP-848.</summary>
/// <param name="GroupEpoch">Null for the classic protocol.</param>
/// <param name="TargetEpoch">Null for the classic protocol.</param>
public sealed record GroupDescription(
    string Id,
    string State,
    string Assignor,
    IReadOnlyList<GroupMemberDescription> Members,
    BrokerNode? Coordinator,
    int? GroupEpoch = null,
    int? TargetEpoch = null
)
{
    /// <summary>The state of a group without members.</summary>
    public const string Empty = "Empty";

    /// <summary>The state of a group that does not exist.</summary>
    public const string Dead = "Dead";
}

/// <summary>An offset that a group committed.</summary>
public readonly record struct CommittedOffset(Offset Offset, LeaderEpoch LeaderEpoch);
