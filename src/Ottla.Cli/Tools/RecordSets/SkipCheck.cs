using Ottla.Client.Admin;
using Ottla.Diagnosis.History;
using Ottla.Protocol.Extensions;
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

    /// <summary>The record is behind the group's offset, and the history of that time is missing.</summary>
    SkipUnknown,

    /// <summary>The record is below the group's first commit, or a reset has passed it.</summary>
    MayHaveSkipped,

    /// <summary>
    /// The record is behind the group's offset, and the history since its timestamp has no such commit.
    /// </summary>
    NoSkipRecorded,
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

/// <summary>The time is that of the commit which has passed the record, if it may have skipped it.</summary>
internal readonly record struct GroupOutcome(GroupPosition Position, GroupVerdict Verdict, long? JumpedAtMs = null);

/// <summary>Decides whether a record of one topic is still ahead of a group, or may have been skipped by it.</summary>
internal sealed class SkipCheck(IReadOnlyList<BrokerHistory> histories, Uuid topicId, long nowMs)
{
    /// <summary>An earlier topic of the same name had other records at these offsets.</summary>
    private readonly ILookup<(string Group, int Partition), HistoryBody.Jump> _jumps = histories
        .SelectMany(history => history.Body.Jumps)
        .Where(jump => jump.TopicId == topicId)
        .ToLookup(jump => (jump.Group, jump.Partition));

    public HistoryGaps Gaps { get; } = new(histories);

    public static async Task<SkipCheck> Read(
        HistoryQuery query,
        AdminClient admin,
        TopicDescription topic,
        CliContext context
    )
    {
        var nowMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var request = new HistoryRequestBody
        {
            ToMs = HistoryMessages.EndOfTimeMs,
            Topic = topic.Name,
            WantsJumps = true,
        };
        return new SkipCheck(await query.Run(admin, request, context.Cancelled), topic.Id, nowMs);
    }

    public GroupOutcome Decide(GroupPosition position, Offset record, long timestampMs)
    {
        if (!position.IsKnown)
            return new(position, GroupVerdict.OffsetUnknown);
        if (position.Offset is not { } offset)
            return new(position, GroupVerdict.NoOffset);
        if (record >= offset)
            return new(position, GroupVerdict.Ahead);

        var passing = _jumps[(position.Group, position.Partition.Partition)]
            .Where(jump => jump.From <= record.Value && record.Value < jump.To);
        if (passing.MaxBy(jump => jump.TimeMs) is { } latest)
            return new(position, GroupVerdict.MayHaveSkipped, latest.TimeMs);

        // A share group commits no offsets. A timestamp in the future does not show when the record was appended.
        var isCovered = !position.IsShareGroup && timestampMs <= nowMs && !Gaps.MayLackEvents(timestampMs, nowMs);
        return new(position, isCovered ? GroupVerdict.NoSkipRecorded : GroupVerdict.SkipUnknown);
    }
}
