using Ottla.Protocol.Primitives;

namespace Ottla.Coordination.Groups;

/// <summary>A commit that may have passed records which the group has not read: its first one, or a reset.</summary>
/// <param name="From">Null for the group's first commit in the partition.</param>
public sealed record OffsetJump(string Group, TopicPartition Partition, Uuid TopicId, long? From, long To, Caller By);
