using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>Where a record is, as seen from a group. No verdict means that the group has processed it.</summary>
internal enum GroupVerdict
{
    /// <summary>The group's offsets could not be read.</summary>
    OffsetUnknown,

    /// <summary>The group reads the topic, but has no offset in this partition.</summary>
    NoOffset,

    /// <summary>The record is at or after the group's offset.</summary>
    Ahead,

    /// <summary>The record is behind the group's offset, and nothing shows whether the group skipped it.</summary>
    SkipUnknown,
}

/// <summary>A group's place in one partition.</summary>
/// <param name="Offset">The committed offset, or a share group's start offset. Null if there is none.</param>
/// <param name="IsKnown">False if the offset could not be read.</param>
internal sealed record GroupPosition(
    string Group,
    bool IsShareGroup,
    TopicPartition Partition,
    Offset? Offset,
    bool IsKnown
);

/// <summary>Decides whether a record is still ahead of a group, or may have been skipped by it.</summary>
internal static class SkipCheck
{
    public static GroupVerdict Decide(GroupPosition position, Offset record)
    {
        if (!position.IsKnown)
            return GroupVerdict.OffsetUnknown;
        if (position.Offset is not { } offset)
            return GroupVerdict.NoOffset;
        return record >= offset ? GroupVerdict.Ahead : GroupVerdict.SkipUnknown;
    }
}
