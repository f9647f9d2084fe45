using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// The checks of `ottla doctor` for a group whose offsets have expired, or are missing in some or all partitions.
/// </summary>
internal sealed class CommitRules(ClusterSnapshot cluster, GroupSnapshot group, GroupProgress progress)
{
    /// <summary>
    /// An expiry does its harm once, when the group returns, and is reported for this long afterwards.
    /// </summary>
    private const int ExpiryShownMs = 60 * 60_000;

    public bool NeedSecondSample =>
        group.Members.Any(member => UncommittedPartitionsOf(member).Any() || UnstartedPartitionsOf(member).Any());

    public Finding? Find() =>
        CheckExpiredOffsets() ?? CheckMissingCommits() ?? CheckUnstartedPartitions() ?? CheckOmittedPartitions();

    /// <summary>An application may read only some partitions on purpose, so this is advice.</summary>
    private Finding? CheckOmittedPartitions()
    {
        // A consumer with a backlog may not have reached the other partitions yet.
        if (group.HasMembers || progress.Lags.Exists(lag => lag.IsNextRecordLate))
            return null;

        var committed = progress.Lags.ConvertAll(lag => lag.Partition);
        var topics = committed
            .Select(partition => partition.Topic)
            .Distinct()
            .Where(progress.CommitsWithoutJoining)
            .ToHashSet();
        if (topics.Count == 0)
            return null;

        var omitted = cluster
            .Offsets.Partitions.Where(entry =>
                topics.Contains(entry.Key.Topic) && entry.Value.LastStable > entry.Value.Start
            )
            .Select(entry => entry.Key)
            .Except(committed)
            .Where(partition => !IsLeftToAnotherGroup(partition, committed))
            .OrderBy(partition => partition.Topic, StringComparer.Ordinal)
            .ThenBy(partition => partition.Partition)
            .ToList();
        var records = omitted.Sum(partition => cluster.Offsets.RangeOf(partition)!.Count);
        if (records < (progress.IsRequestedByUser ? 1 : StallRules.BacklogMin))
            return null;

        var problem = $"has no committed offset in {NameList.Of(omitted)}";
        return group.Warning("group-unassigned", problem, omitted.Select(partition => partition.Topic)) with
        {
            Harm = Harm.Advice,
            Effect = "The records there may be unread, and do not count toward its lag.",
            Cause = "Its consumers assign their partitions themselves, and may have left these out.",
            Remedy = "If it should read the whole topic, assign all partitions, including those that were added later.",
        };
    }

    /// <summary>Some applications divide a topic's partitions among several groups.</summary>
    private bool IsLeftToAnotherGroup(TopicPartition partition, List<TopicPartition> own) =>
        cluster.Offsets.Groups.Any(other =>
            other.Value.Committed.ContainsKey(partition) && !own.Exists(other.Value.Committed.ContainsKey)
        );

    private Finding? CheckExpiredOffsets()
    {
        if (group.Activity?.Runs is not { OffsetsExpiredAgoMs: { } expiredAgoMs } runs)
            return null;

        var previousRunAgoMs = runs.StartedAgoMs + runs.PausesMs.LastOrDefault(expiredAgoMs);
        var hasJustReturned =
            runs.StartedAgoMs <= Math.Min(expiredAgoMs, ExpiryShownMs) && previousRunAgoMs >= expiredAgoMs;
        if (!hasJustReturned && group.Id != cluster.Options.Group)
            return null;

        var topics = group.Members.SelectMany(member => member.Topics);
        return group.Warning(
            "group-offsets-expired",
            $"lost its offsets {Duration(expiredAgoMs)} ago, when they expired",
            topics
        ) with
        {
            Effect = "On its return, it repeats or skips records, as auto.offset.reset says.",
            Cause =
                "It had no members and no commits for "
                + $"{cluster.BrokerConfigs.NameAndValue("offsets.retention.minutes")}.",
            Remedy = "Raise that broker config above the group's longest pause.",
        };
    }

    /// <summary>
    /// Returns the member's partitions with readable records, if the group has run for a while without a commit.
    /// </summary>
    private IEnumerable<TopicPartition> UncommittedPartitionsOf(MemberSnapshot member) =>
        cluster.Offsets.HasNoCommits(group) ? PartitionsWithOldRecords(member) : [];

    /// <summary>Returns the member's partitions without a commit, if it keeps up in all of its others.</summary>
    private IEnumerable<TopicPartition> UnstartedPartitionsOf(MemberSnapshot member)
    {
        // A consumer with a backlog may not have reached the other partitions yet.
        var own = progress.Lags.FindAll(lag => lag.Owner == member);
        if (own.Count == 0 || own.Exists(lag => lag.IsNextRecordLate || lag is { Lag: > 0, NextRecordAgeMs: null }))
            return [];
        return PartitionsWithOldRecords(member).Except(own.Select(lag => lag.Partition));
    }

    private IEnumerable<TopicPartition> PartitionsWithOldRecords(MemberSnapshot member)
    {
        var hasHadTime = group.State == "Stable" && group.SettledMs >= GroupProgress.OverdueMsMin;
        if (!hasHadTime)
            return [];

        var first = cluster.EarlierOffsets ?? cluster.Offsets;
        return member.Assignment.Where(partition =>
            first.RangeOf(partition) is { } range
            && range.LastStable > range.Start
            && !HasOnlyNewRecords(partition.Topic)
        );
    }

    private bool HasOnlyNewRecords(string topic) =>
        cluster.NowMs - cluster.LogSamples.GetValueOrDefault(topic)?.OldestTimestampMs < GroupProgress.OverdueMsMin;

    private bool GetsRecords(TopicPartition partition) =>
        cluster.Offsets.RangeOf(partition)?.LastStable > cluster.EarlierOffsets?.RangeOf(partition)?.LastStable;

    /// <summary>
    /// A consumer that has started at the end of a quiet topic has nothing to commit, and receives nothing.
    /// </summary>
    private bool FetchesOldRecords(MemberSnapshot member, TopicPartition partition)
    {
        var newestAgeMs = cluster.NowMs - cluster.LogSamples.GetValueOrDefault(partition.Topic)?.NewestTimestampMs;
        if (cluster.GrowthOf(partition) != 0 || newestAgeMs < PartitionLag.LateMsMin)
            return false;

        var readers = cluster.LeaderOf(partition)?.Activity?.Readers ?? [];
        return readers.Any(reader =>
            reader.BytesPerSecond > 0
            && reader.Topic == partition.Topic
            && ClientAt(reader.ClientId, reader.Host) == member.Name
        );
    }

    /// <summary>The consumer may have started at the end and be about to commit, so this is advice.</summary>
    private Finding? CheckUnstartedPartitions()
    {
        var unstarted = group.Members.SelectMany(UnstartedPartitionsOf).Where(GetsRecords).ToList();
        if (unstarted.Count == 0)
            return null;

        var problem = $"has never committed an offset in {NameList.Of(unstarted)}, although records arrive there";
        return group.Warning("group-stuck", problem, unstarted.Select(partition => partition.Topic)) with
        {
            Harm = Harm.Advice,
            Effect = "The records there may be unprocessed, and do not count toward its lag.",
            Cause = "It keeps up in its other partitions. It may be retrying the first record, or have paused there.",
            Remedy = "The consumer's log shows whether a record fails.",
        };
    }

    private Finding? CheckMissingCommits()
    {
        var unread =
            from member in @group.Members
            from partition in UncommittedPartitionsOf(member)
            where GetsRecords(partition) || FetchesOldRecords(member, partition)
            select partition;
        var partitions = unread.ToList();
        if (partitions.Count == 0)
            return null;

        var topics = partitions.Select(partition => partition.Topic).Distinct().ToList();
        var evidence = partitions.Exists(GetsRecords)
            ? $"{NameList.Of(topics)} gets records"
            : $"it keeps fetching old records of {NameList.Of(topics)}";
        var finding = group.Warning(
            "group-no-commits",
            $"has never committed an offset, although {evidence}",
            topics
        ) with
        {
            Effect = "After a restart or a rebalance, it repeats or skips records, as auto.offset.reset says.",
            Cause =
                $"Its consumers ({NameList.Of(group.Members.Select(member => member.Name))}) may "
                + "commit rarely or never, "
                + "or be stuck at their first record.",
            Remedy =
                "Their log shows whether a record fails. Otherwise commit after processing, "
                + "unless the application needs no offsets or stores them itself.",
        };
        return finding.WithSilentMember(group, group.Members) ?? finding.SharedByTopics();
    }
}
