using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Groups;

/// <summary>A consumer's group membership, with either the classic protocol or KIP-848.</summary>
/// <remarks>
/// The polling thread gets an assignment with <see cref="RequestAssignment"/>, applies it and confirms it with
/// <see cref="OnAssignmentApplied"/>. A background loop sends heartbeats and sets <see cref="NeedsAssignment"/>.
/// </remarks>
internal interface IMembership : IDisposable
{
    /// <summary>The identity with which offsets are committed. Any thread may read it.</summary>
    /// <remarks>
    /// After <see cref="HasLostPartitions"/>, it remains the expired identity until the consumer has dropped its
    /// partitions. The coordinator would accept their offsets from a rejoined member or a non-member, which would
    /// overwrite the new owner's commits.
    /// </remarks>
    MemberIdentity Identity { get; }

    /// <summary>Whether the consumer must call <see cref="RequestAssignment"/>.</summary>
    bool NeedsAssignment { get; }

    /// <summary>
    /// Whether the consumer must revoke all partitions before it joins, because other members may receive them
    /// meanwhile.
    /// </summary>
    bool UsesEagerRebalance { get; }

    /// <summary>
    /// Whether the membership has ended. Other members may already own the partitions, so their offsets must not be
    /// committed.
    /// </summary>
    bool HasLostPartitions { get; }

    /// <summary>Whether a join is in progress that gives the member a new generation if it succeeds.</summary>
    bool IsRejoining { get; }

    /// <summary>Completes when the membership or assignment changes, to wake a poll that waits for records.</summary>
    Task Changed { get; }

    /// <summary>
    /// Marks the start or end of a poll. <c>max.poll.interval.ms</c> limits only the time between polls.
    /// </summary>
    void SetPolling(bool isPolling);

    /// <summary>Whether the subscription differs from the one that was sent to the group.</summary>
    /// <param name="topics">The partition count of each topic, or 0 for a topic that does not exist yet.</param>
    bool HasSubscriptionChanged(IReadOnlyDictionary<string, int> topics);

    /// <summary>Makes one attempt to get this member's assignment. The caller retries retriable errors.</summary>
    /// <exception cref="BrokerException">The attempt failed.</exception>
    Task<IReadOnlyCollection<TopicPartition>> RequestAssignment(
        IReadOnlyDictionary<string, int> topics,
        IReadOnlyCollection<TopicPartition> owned,
        CancellationToken cancellation
    );

    /// <summary>Confirms that the consumer has applied the assignment.</summary>
    /// <param name="owned">The partitions that it owns now.</param>
    /// <param name="hasRevokedPartitions">Whether it has revoked any partitions.</param>
    void OnAssignmentApplied(IReadOnlyCollection<TopicPartition> owned, bool hasRevokedPartitions);

    /// <summary>
    /// Leaves the group, so that a rebalance need not wait for the session timeout. A static member keeps its
    /// assignment.
    /// </summary>
    Task Leave(CancellationToken cancellation);
}
