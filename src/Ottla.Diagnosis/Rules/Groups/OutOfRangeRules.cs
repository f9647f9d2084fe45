using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>The checks of `ottla doctor` for committed offsets that are outside the log.</summary>
internal sealed class OutOfRangeRules(ClusterSnapshot cluster, GroupSnapshot group, GroupProgress progress)
{
    public bool NeedSecondSample =>
        progress.Lags.Exists(lag => lag.Committed < lag.LogOffsets.Start || lag.Committed > lag.LogOffsets.End);

    /// <summary>
    /// Reports committed offsets below the log start offset or beyond the end offset. Committed offsets and log offsets
    /// are not read at the same instant, so one sample could show this for a healthy group. Both checks therefore use
    /// both samples.
    /// </summary>
    public IEnumerable<Finding> Find()
    {
        foreach (var topicLags in progress.Lags.Where(IsBelowLogStart).GroupBy(lag => lag.Partition.Topic))
            yield return BelowLogStartFinding([.. topicLags]).SharedByTopics();
        foreach (var topicLags in progress.Lags.Where(IsBeyondLogEnd).GroupBy(lag => lag.Partition.Topic))
            yield return BeyondEndFinding([.. topicLags]).SharedByTopics();
    }

    /// <summary>
    /// Whether the log start offset has passed the group, so that records were deleted before it read them.
    /// </summary>
    private bool IsBelowLogStart(PartitionLag lag)
    {
        // The log start of the first sample is compared with the offset of the second, so the group was really behind.
        // A difference of 1 is normal: a transactional topic ends with a marker, which a consumer need not commit.
        var isBelowStart = lag.Committed + 1 < lag.EarlierLogOffsets?.Start;

        // A running consumer that commits rarely may have read the deleted records.
        var mayHaveReadThem = group.HasMembers && lag.CommitHistory?.UnchangedMs < GroupProgress.OverdueMsMin;
        return isBelowStart && (!mayHaveReadThem || WasFetchedOutOfRange(lag.Partition));
    }

    /// <summary>Whether the committed offset is the same in both samples, and beyond the end offset.</summary>
    private static bool IsBeyondLogEnd(PartitionLag lag) =>
        lag.ConsumedBetweenSamples == 0 && lag.Committed > lag.LogOffsets.End;

    private bool WasFetchedOutOfRange(TopicPartition partition)
    {
        var causes = (cluster.LeaderOf(partition)?.Activity?.Incidents ?? []).Select(incident => incident.Cause);
        return causes.Any(cause => cause.Error == ErrorCode.OffsetOutOfRange && cause.Resource == partition.Topic);
    }

    private Finding BelowLogStartFinding(List<PartitionLag> overtaken)
    {
        var first = overtaken[0];
        var configs = cluster.ConfigsOf(first.Partition.Topic);
        var missed = overtaken.Sum(lag => lag.LogOffsets.Start - lag.Committed);
        return OutOfRangeFinding(
            "group-overtaken",
            $"has missed {Count(missed, "record")} of {first.Partition.Topic}, "
                + "which were deleted before it committed them",
            overtaken
        ) with
        {
            Cause =
                $"It has committed offset {first.Committed} of {first.Partition}, "
                + $"but the log now starts at {first.LogOffsets.Start}. "
                + $"Records are deleted by retention ({configs.NameAndValue("retention.ms")}, "
                + $"{configs.NameAndValue("retention.bytes")}) or by delete-records.",
            Remedy =
                "Raise the retention above the group's longest pause. "
                + "Then stop its consumers, and move it to the oldest record.",
        };
    }

    private Finding BeyondEndFinding(List<PartitionLag> ahead)
    {
        var first = ahead[0];
        return OutOfRangeFinding(
            "group-beyond-end",
            $"has committed offset {first.Committed} of {first.Partition}, "
                + $"beyond the log end offset {first.LogOffsets.End}",
            ahead
        ) with
        {
            Cause =
                "The offset may come from another cluster or topic, or from a mistake in the consumer. "
                + "If the log has lost its end instead, the brokers have logged a truncation.",
            Remedy =
                "Stop the consumers, and reset the offsets. "
                + "From the oldest record on, the group skips nothing but may repeat records.",
        };
    }

    private Finding OutOfRangeFinding(string rule, string problem, List<PartitionLag> affected) =>
        group.Warning(rule, problem, affected) with
        {
            Effect = "Its consumers get OFFSET_OUT_OF_RANGE, and then fail or jump as auto.offset.reset says.",
            Command = cluster.Commands.ResetOffsets(
                group.Id,
                affected[0].Partition.Topic,
                affected.Select(lag => lag.Partition.Partition),
                "--to-earliest"
            ),
            // Client errors with this code are attributed to this finding.
            Explains = [ErrorCode.OffsetOutOfRange],
        };
}
