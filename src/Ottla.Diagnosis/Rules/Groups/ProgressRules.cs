using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// The checks of `ottla doctor` that find out from a group's offsets whether it is stuck, slow, abandoned or outside
/// the log.
/// </summary>
/// <remarks>
/// <para>
/// Lag alone means little, because a busy group always has some. So the checks also use the age of the next record that
/// the group would consume, and the coordinator's commit history: for how long the offset has been unchanged, and the
/// interval between its last two changes.
/// </para>
/// <para>
/// If the first reading of the offsets (a sample) looks suspicious, a second sample is taken a few seconds later, which
/// shows how much was consumed and produced in between.
/// </para>
/// <para>
/// A partition is stuck if a record has waited there for longer than the group's commit interval can explain, and the
/// second sample confirms that the offset does not move. Its group is then reported as stuck if it is running, and as
/// abandoned if it is not. A group is slow if it does move, but consumes clearly less than is produced.
/// </para>
/// <para>
/// Evidence that is unavailable is null, as the commit history is with Apache Kafka. A comparison with null is false.
/// </para>
/// </remarks>
/// <param name="lags">
/// The group's progress in each partition. <c>LogOffsets</c> has the log's start, last stable and end offset in the
/// latest sample, and <c>EarlierLogOffsets</c> has those of the sample before it.
/// </param>
internal sealed class ProgressRules(ClusterSnapshot cluster, GroupSnapshot group, List<PartitionLag> lags)
{
    /// <summary>
    /// A group is stuck if its offset has not moved for this long while a record waits. It exceeds the default commit
    /// intervals of consumers (5 s), Kafka Streams (30 s) and Connect (60 s).
    /// </summary>
    public const int StuckMsMin = 65_000;

    /// <summary>A group that commits rarely gets twice its usual interval, up to this.</summary>
    private const int StuckMsMax = 15 * 60_000;

    /// <summary>
    /// A consumer may have processed records beyond its commit, so only its log shows which one fails.
    /// </summary>
    private const string SkipRemedy =
        "If it keeps failing on one record, which is at that offset or a later one, you can skip that record: "
        + "stop the consumers, and replace NEXT_OFFSET with the offset after it.";

    /// <summary>A record is late once it has waited this long, plus two of the group's commit intervals.</summary>
    private const int LateMsMin = 30_000;

    /// <summary>
    /// A slow group consumes less than this share of what is produced. It is well below 1, because periodic commits
    /// show the consumption rate only roughly.
    /// </summary>
    private const double SlowRateFraction = 0.7;

    /// <summary>Where the next record is unknown, a smaller lag may consist of transaction markers.</summary>
    private const int UnverifiedLagMin = 10;

    /// <summary>
    /// A group without members and with less lag than this is reported only while the lag grows, because such groups
    /// are often left over from experiments.
    /// </summary>
    private const int BacklogMin = 1_000;

    public bool NeedSecondSample => RelevantLags.Any(IsSuspect) || HasBacklogOfUnknownAge || ExceedsDefaultLagLimit;

    /// <summary>
    /// A lag above the default limit is not reported while it shrinks, which takes two samples to see. A limit that the
    /// user has set has no such exception.
    /// </summary>
    private bool ExceedsDefaultLagLimit =>
        cluster.Options.LagMax is null && lags.Sum(lag => lag.Lag) > DiagnosisOptions.DefaultLagMax;

    /// <summary>Without the age of any next record, only two samples show whether a backlog is a problem.</summary>
    private bool HasBacklogOfUnknownAge =>
        RelevantLags.Any(lag => lag.Lag >= BacklogMin) && lags.TrueForAll(lag => lag.NextRecordAgeMs is null);

    private bool IsRequestedByUser => group.Id == cluster.Options.Group;

    /// <summary>
    /// Leaves out the partitions that are assigned to no member, such as those of a topic that the group no longer
    /// subscribes to. The throwaway group of a console consumer is ignored entirely, unless the user has named it.
    /// </summary>
    private IEnumerable<PartitionLag> RelevantLags
    {
        get
        {
            if (group.IsConsoleConsumerGroup && !IsRequestedByUser)
                return [];
            var knowsOwners = group.Members.Any(member => member.Assignment.Count > 0);
            return knowsOwners ? lags.Where(lag => lag.Owner is not null) : lags;
        }
    }

    /// <summary>For how long a record has waited without the offset changing; 0 if nothing is known to wait.</summary>
    private static long StuckForMs(PartitionLag lag)
    {
        var hasOffsetMoved = lag.ConsumedBetweenSamples is not null && lag.ConsumedBetweenSamples != 0;
        if (!IsRecordWaiting(lag) || hasOffsetMoved)
            return 0;

        // The wait began when the record arrived or when the offset last moved, whichever was later. Min ignores a
        // null.
        long?[] upperBounds = [lag.NextRecordAgeMs, lag.CommitHistory?.UnchangedMs];
        return upperBounds.Min() ?? 0;
    }

    /// <summary>Whether the lag contains a record for the consumer, and not only markers and aborted records.</summary>
    private static bool IsRecordWaiting(PartitionLag lag)
    {
        // The lookup of the next record yields no offset if it finds nothing that a consumer would receive.
        if (lag.NextRecord is { } next)
            return next.Offset is not null;

        return ReadableRecords(lag) >= UnverifiedLagMin;
    }

    /// <summary>The part of the lag that no open transaction holds back.</summary>
    private static long ReadableRecords(PartitionLag lag) => lag.LogOffsets.LastStable - lag.Position.Offset;

    private bool IsStuck(PartitionLag lag)
    {
        if (!ExceedsStuckThreshold(lag))
            return false;

        var hasTwoSamples = lag.ConsumedBetweenSamples is not null;
        if (hasTwoSamples)
        {
            var hadLagInFirstSample = lag.EarlierLogOffsets?.End > lag.Committed;
            return hadLagInFirstSample && lag.ConsumedBetweenSamples == 0;
        }

        // A slow cluster may have left no time for a second sample. The coordinator's history then suffices, unless the
        // diagnosis runs repeatedly and can wait for its next sample.
        return lag.CommitHistory is not null && !cluster.Options.IsRepeated;
    }

    /// <summary>
    /// Reports committed offsets below the log start offset or beyond the end offset. Committed offsets and log offsets
    /// are not read at the same instant, so one sample could show this for a healthy group. Both checks therefore use
    /// both samples.
    /// </summary>
    public IEnumerable<Finding> FindOutOfRange()
    {
        foreach (var topicLags in RelevantLags.Where(IsBelowLogStart).GroupBy(lag => lag.Partition.Topic))
            yield return BelowLogStartFinding([.. topicLags]);
        foreach (var topicLags in RelevantLags.Where(IsBeyondLogEnd).GroupBy(lag => lag.Partition.Topic))
            yield return BeyondEndFinding([.. topicLags]);
    }

    /// <summary>
    /// Reports a stuck or abandoned group, and then each other topic in which the group is slow or has a large lag.
    /// </summary>
    /// <param name="explainedTopics">
    /// The topics that already have a finding, which are skipped. The stuck topics are added.
    /// </param>
    public IEnumerable<Finding> FindLag(HashSet<string> explainedTopics)
    {
        var stuck = RelevantLags
            .Where(lag => IsStuck(lag) && !explainedTopics.Contains(lag.Partition.Topic))
            .OrderByDescending(StuckForMs)
            .ToList();
        // A consumer that assigns its partitions itself is not a member, but it still commits.
        var isRunning = group.HasMembers || stuck.Exists(lag => lag.CommitHistory?.CommittedAgoMs < LateMsMin);
        var stuckFinding = isRunning ? CheckStuck(stuck) : CheckAbandoned(stuck);
        if (stuckFinding is not null)
        {
            explainedTopics.UnionWith(stuck.Select(lag => lag.Partition.Topic));
            yield return stuckFinding;
        }

        foreach (var topicLags in lags.GroupBy(lag => lag.Partition.Topic))
        {
            if (explainedTopics.Contains(topicLags.Key))
                continue;

            var finding = CheckSlow([.. topicLags]) ?? CheckLargeLag([.. topicLags]);
            if (finding is not null)
                yield return finding;
        }
    }

    /// <summary>Adds the offset that the group has not passed during its rebalances, if there is one.</summary>
    public Finding AddStuckOffset(Finding rebalancing)
    {
        const int stuckMsWorthMentioning = 15_000;
        if (RelevantLags.MaxBy(StuckForMs) is not { } lag || StuckForMs(lag) < stuckMsWorthMentioning)
            return rebalancing;

        var finding = rebalancing.WithEffect($"The group is {DescribeStuckOffset(lag)}.", [RecordOf(lag)]);
        if (finding.Rule != RebalanceRules.RestartRule)
            return finding;

        // A consumer that keeps restarting at the same offset may be crashing on one record.
        return finding with
        {
            Remedy = Join(finding.Remedy, SkipRemedy),
            Command = SkipCommand(lag),
        };
    }

    /// <summary>
    /// Whether a record has waited for longer than the group's commit interval can explain, without the offset moving.
    /// </summary>
    private static bool ExceedsStuckThreshold(PartitionLag lag)
    {
        var twoCommitIntervalsMs = 2L * (lag.CommitHistory?.IntervalMs ?? 0);
        return StuckForMs(lag) >= Math.Clamp(twoCommitIntervalsMs, StuckMsMin, StuckMsMax);
    }

    private static bool IsNextRecordLate(PartitionLag lag) =>
        lag.NextRecordAgeMs >= LateMsMin + (2L * (lag.CommitHistory?.IntervalMs ?? 0));

    private static bool IsSuspect(PartitionLag lag)
    {
        var isOutOfRange = lag.Committed < lag.LogOffsets.Start || lag.Committed > lag.LogOffsets.End;

        return isOutOfRange || IsNextRecordLate(lag) || ExceedsStuckThreshold(lag);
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
        var mayHaveReadThem = group.HasMembers && lag.CommitHistory?.UnchangedMs < StuckMsMin;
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

    private static long NextOffset(PartitionLag lag) => lag.NextRecord?.Offset ?? lag.Position.Offset;

    private static Subject RecordOf(PartitionLag lag) => Subject.Record(lag.Partition, NextOffset(lag));

    private static string DescribeStuckOffset(PartitionLag lag) =>
        $"stuck for {Duration(StuckForMs(lag))} at offset {NextOffset(lag)} of {lag.Partition}";

    private string SkipCommand(PartitionLag lag) =>
        cluster.Commands.ResetOffsets(
            group.Id,
            lag.Partition.Topic,
            [lag.Partition.Partition],
            "--to-offset",
            "NEXT_OFFSET"
        );

    private Finding Warning(string rule, string problem, List<PartitionLag> affected) =>
        new(Severity.Warning, rule, $"group {group.Id} {problem}")
        {
            Subjects = [Subject.Group(group.Id), .. Subject.TopicsOf(affected.Select(lag => lag.Partition))],
        };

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
            $"has committed offset {first.Committed} of {first.Partition}, beyond the log end offset {first.LogOffsets.End}",
            ahead
        ) with
        {
            Cause = "The offset comes from another cluster or topic, or the log has lost its end.",
            Remedy =
                "Stop the consumers, and reset the offsets. "
                + "From the oldest record on, the group skips nothing but may repeat records.",
        };
    }

    private Finding OutOfRangeFinding(string rule, string problem, List<PartitionLag> affected) =>
        Warning(rule, problem, affected) with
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

    private Finding? CheckStuck(List<PartitionLag> stuck)
    {
        if (stuck is not [var first, ..])
            return null;

        var consumer = first.Owner is { } owner ? $"Its consumer {owner.Name}" : "Its consumer";
        var evidence = first.CommitHistory is null
            ? $"committed nothing new there during the {Duration(first.SampleIntervalMs ?? 0)} that were watched"
            : "commits nothing new there";
        var offByOne = stuck.TrueForAll(lag => lag.Lag == 1)
            ? " A lag of 1 also remains if it commits the last processed offset instead of the next one."
            : "";
        var finding = Warning("group-stuck", $"is {DescribeStuckOffset(first)}", stuck);
        return finding with
        {
            Subjects = [.. finding.Subjects, RecordOf(first)],
            Effect =
                $"It has not processed {Count(stuck.Sum(lag => lag.Lag), "record")} in "
                + $"{NameList.Of(stuck.Select(lag => lag.Partition))}.",
            Cause = $"{consumer} is alive, but {evidence}.{offByOne}",
            Remedy =
                "Look in that consumer's log for a blocked call or a retried record, and restart it. " + SkipRemedy,
            Command = SkipCommand(first),
        };
    }

    private Finding? CheckAbandoned(List<PartitionLag> stuck)
    {
        var backlog = stuck.Sum(lag => lag.Lag);
        var isWorthReporting =
            IsRequestedByUser || backlog >= BacklogMin || stuck.Exists(lag => lag.ProducedBetweenSamples > 0);
        if (stuck is not [var first, ..] || !isWorthReporting)
            return null;

        var topics = NameList.Of(stuck.Select(lag => lag.Partition.Topic).Distinct());
        return Warning(
            "group-abandoned",
            $"has no members, and has a lag of {backlog:N0} records in {topics}",
            stuck
        ) with
        {
            Effect =
                $"Nothing has been processed for {Duration(StuckForMs(first))}, "
                + "and retention will delete the records unread.",
            Cause = group.MembershipEvents is [.., var last]
                ? $"Its last member, {ClientAt(last.ClientId, last.Host)}, left {Duration(last.AgoMs)} ago: "
                    + $"{last.Reason}."
                : null,
            Remedy = "Start its consumers. If the application is retired, delete the group.",
            Command = cluster.Commands.Of("consumer-groups", "--delete", "--group", group.Id),
        };
    }

    private Finding? CheckSlow(List<PartitionLag> topicLags)
    {
        var slow = topicLags.FindAll(FallsBehind);
        var waitingMs = slow.Max(lag => lag.NextRecordAgeMs);
        var isKnownToBeOnTime = waitingMs is not null && !slow.Exists(IsNextRecordLate);
        if (slow.Count == 0 || isKnownToBeOnTime)
            return null;

        var topic = topicLags[0].Partition.Topic;
        var owners = slow.Select(lag => lag.Owner).OfType<MemberSnapshot>().Distinct().ToList();
        var wouldMoreConsumersHelp =
            owners.Count == 0
            || owners.Exists(owner => owner.Assignment.Count(partition => partition.Topic == topic) > 1);
        return Warning(
            "group-slow",
            $"is falling behind: it has a lag of {topicLags.Sum(lag => lag.Lag):N0} records in {topic}",
            slow
        ) with
        {
            Effect = waitingMs is null
                ? "Its records are processed later and later."
                : $"Its records wait for {Duration(waitingMs.Value)}, and that time grows.",
            Cause = Join(
                $"In {NameList.Of(slow.Select(lag => lag.Partition))}, "
                    + $"producers write {slow.Sum(ProducedPerSecond):#,0.#} records/s, "
                    + $"and it consumes {slow.Sum(ConsumedPerSecond):#,0.#}.",
                owners.Count == 0 ? null : $"They are read by {NameList.Of(owners.Select(owner => owner.Name))}."
            ),
            Remedy = wouldMoreConsumersHelp
                ? "Make the processing faster, or add consumers, up to the number of partitions."
                : "Make the processing faster. Each of these partitions already has its own consumer, "
                    + "so more consumers need more partitions.",
        };
    }

    private static bool FallsBehind(PartitionLag lag)
    {
        var producedPerSecond = ProducedPerSecond(lag);
        var consumedPerSecond = ConsumedPerSecond(lag);

        // The backlog must have built up over some time. Otherwise a short burst would count.
        var backlogMs = 1000 * ReadableRecords(lag) / producedPerSecond;
        return consumedPerSecond > 0
            && consumedPerSecond < SlowRateFraction * producedPerSecond
            && backlogMs >= LateMsMin + (lag.CommitHistory?.IntervalMs ?? 0);
    }

    /// <summary>The rate between the two samples, or 0 if there is only one.</summary>
    private static double ProducedPerSecond(PartitionLag lag)
    {
        var elapsedMs = lag.LogOffsets.AtMs - lag.EarlierLogOffsets?.AtMs;
        return (1000.0 * lag.ProducedBetweenSamples / elapsedMs) ?? 0;
    }

    /// <summary>
    /// For a group that commits less often than the samples are apart, this is the rate of its last commit.
    /// </summary>
    private static double ConsumedPerSecond(PartitionLag lag)
    {
        if (lag.CommitHistory is { } history)
        {
            var commitsRarely = history.IntervalMs > lag.SampleIntervalMs;
            var isStillCommitting = history.UnchangedMs < 2L * history.IntervalMs;

            // Step is the number of offsets by which the last commit advanced.
            if (commitsRarely && isStillCommitting)
                return 1000.0 * history.Step / history.IntervalMs;
        }

        return (1000.0 * lag.ConsumedBetweenSamples / lag.SampleIntervalMs) ?? 0;
    }

    private Finding? CheckLargeLag(List<PartitionLag> topicLags)
    {
        var total = topicLags.Sum(lag => lag.Lag);
        if (total <= (cluster.Options.LagMax ?? DiagnosisOptions.DefaultLagMax))
            return null;

        var isUnmeasured = topicLags.TrueForAll(lag => lag.ConsumedBetweenSamples is null);
        var isShrinking = topicLags.Sum(ConsumedPerSecond) > topicLags.Sum(ProducedPerSecond);
        var isRecent = topicLags.Exists(lag => lag.NextRecordAgeMs is not null) && !topicLags.Exists(IsNextRecordLate);
        var isHarmless = isShrinking || (group.HasMembers && (isRecent || isUnmeasured));

        // If the user has set a lag limit, any lag above it is reported.
        if (isHarmless && cluster.Options.LagMax is null)
            return null;

        return Warning(
            "group-lag",
            $"has a lag of {total:N0} records in {topicLags[0].Partition.Topic}",
            topicLags
        ) with
        {
            Effect = topicLags.Max(lag => lag.NextRecordAgeMs) is { } waitingMs
                ? $"The oldest has waited for {Duration(waitingMs)}."
                : "They are processed late.",
            Cause = group.HasMembers ? null : "It has no members.",
            Remedy = group.HasMembers
                ? "Look at its partitions and members."
                : "Start its consumers, or delete the group if it is unused.",
            Command =
                group.HasMembers && !IsRequestedByUser ? cluster.Commands.Of("doctor", "--group", group.Id) : null,
        };
    }
}
