using Ottla.Diagnosis.Snapshots;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>Judges a group's offsets against its own habits: how often it commits, and how long it pauses.</summary>
/// <remarks>Evidence that is unavailable is null, and a comparison with null is false.</remarks>
internal sealed class GroupProgress(ClusterSnapshot cluster, GroupSnapshot group)
{
    /// <summary>
    /// No group is overdue before a record has waited this long. It exceeds the default commit intervals of consumers
    /// (5 s), Kafka Streams (30 s) and Connect (60 s).
    /// </summary>
    public const int OverdueMsMin = 65_000;

    /// <summary>Limits the patience where a long commit interval may come from a quiet topic or an outage.</summary>
    private const int OverdueMsMax = 15 * 60_000;

    /// <summary>
    /// A commit of this many records shows that the consumer collects them, as a sink for files does.
    /// </summary>
    private const int CollectedRecordsMin = 1_000;

    /// <summary>A group that has run for this many of its pauses is a service, and the pauses were outages.</summary>
    private const int PausesPerRunMax = 10;

    private long? _usualPauseMs;

    public List<PartitionLag> AllLags { get; } = PartitionLag.Of(group, cluster);

    /// <summary>
    /// Leaves out the partitions that are assigned to no member, such as those of a topic that the group no longer
    /// subscribes to. The throwaway group of a console consumer is ignored entirely, unless the user has named it.
    /// </summary>
    public List<PartitionLag> Lags => field ??= FindRelevantLags();

    public bool IsRequestedByUser => group.Id == cluster.Options.Group;

    /// <summary>For how long the group stays away between its runs; 0 if it is not known to be a job.</summary>
    public long UsualPauseMs => _usualPauseMs ??= Math.Max(PauseBetweenRunsMs(), PauseBetweenCommitsMs());

    /// <summary>For how long records may wait while the group has no members.</summary>
    public long ToleratedAbsenceMs => Math.Max(OverdueMsMin, 2 * UsualPauseMs);

    /// <summary>
    /// The partitions in which a record waits while the offset stays, the longest first. Those that only wait for their
    /// turn, while their consumer works through the backlog of another one, are left out.
    /// </summary>
    public List<PartitionLag> Stalled => field ??= FindStalled();

    /// <summary>Whether a record has waited for longer than the group's habits explain.</summary>
    public bool IsOverdue(PartitionLag lag)
    {
        if (OwnedMs(lag) < OverdueMsMin)
            return false;

        return lag.StalledMs >= ToleratedMs(lag);
    }

    /// <summary>Whether a record is known to have waited, without progress, for longer than the group allows.</summary>
    public bool HasWaitedTooLong(PartitionLag lag) =>
        lag.NextRecordAgeMs is not null
        && Math.Min(lag.StalledMs, OwnedMs(lag) ?? long.MaxValue) > group.AllowedWaitMs(lag.Owner);

    /// <summary>Whether a consumer that assigns its partitions itself keeps committing in the topic.</summary>
    public bool CommitsWithoutJoining(string topic)
    {
        // Neither the last commit of a member that has just left nor a single reset of the offsets counts.
        return !group.HasMembers
            && group.SettledMs >= OverdueMsMin
            && Lags.Exists(lag =>
                lag.Partition.Topic == topic
                && lag.CommitHistory is { CommittedAgoMs: < PartitionLag.LateMsMin, IntervalMs: > 0 and < OverdueMsMin }
            );
    }

    /// <summary>A member that has just joined is not to blame for the time before.</summary>
    private long? OwnedMs(PartitionLag lag)
    {
        if (!group.HasMembers)
            return null;
        var joined = group.MembershipEvents.FirstOrDefault(change => change.MemberId == lag.Owner?.Description.Id);
        return lag.Owner is not null && group.MembershipEvents.Count > 0 ? joined?.AgoMs : group.SettledMs;
    }

    private long ToleratedMs(PartitionLag lag)
    {
        if (!group.HasMembers)
            return ToleratedAbsenceMs;
        if (lag.CommitHistory is not { } history)
            return OverdueMsMin;

        var collectsRecords =
            history.Step >= CollectedRecordsMin && group.SettledMs > history.UnchangedMs + history.IntervalMs;
        return Math.Clamp(2L * history.IntervalMs, OverdueMsMin, collectsRecords ? long.MaxValue : OverdueMsMax);
    }

    private List<PartitionLag> FindRelevantLags()
    {
        if (group.IsConsoleConsumerGroup && !IsRequestedByUser)
            return [];
        if (group.Members.Any(member => member.Assignment.Count > 0))
            return AllLags.FindAll(lag => lag.Owner is not null);

        // A mirror moves the offsets of such a group once it has copied its backlog.
        if (!group.HasMembers)
            return AllLags.FindAll(lag => !cluster.TopicsAwaitingMirroredOffsets.Contains(lag.Partition.Topic));
        return AllLags;
    }

    private List<PartitionLag> FindStalled()
    {
        List<PartitionLag> stalled = [];
        foreach (var own in Lags.GroupBy(lag => lag.Owner?.Description.Id))
        {
            var draining = own.Where(IsBeingDrained).Select(lag => lag.Partition).ToList();
            stalled.AddRange(
                own.Where(lag => lag.StalledMs > 0 && draining.TrueForAll(other => other == lag.Partition))
            );
        }

        // Beyond the limit on lookups, the partitions that were looked up stand for their topic.
        var sampledTopics = Lags.Where(lag => lag.NextRecord is not null)
            .Select(lag => lag.Partition.Topic)
            .ToHashSet();
        stalled.RemoveAll(lag => lag.NextRecord is null && sampledTopics.Contains(lag.Partition.Topic));
        return [.. stalled.OrderBy(lag => lag.NextRecordAgeMs is null).ThenByDescending(lag => lag.StalledMs)];
    }

    private bool IsBeingDrained(PartitionLag lag)
    {
        var movesOn = lag.HasMoved || (lag.CommitHistory?.Step > 0 && lag.CommitHistory.UnchangedMs < ToleratedMs(lag));
        if (!movesOn)
            return false;

        // A backlog consists of records that were already waiting at the last commit.
        var backlogMsMin = (lag.CommitHistory?.UnchangedMs ?? 0) + PartitionLag.LateMsMin;
        if (lag.NextRecordAgeMs is { } ageMs)
            return ageMs >= backlogMsMin;

        var records = lag.ReadableRecords + (lag.ConsumedBetweenSamples ?? 0);
        return records
            >= PartitionLag.UnverifiedLagMin + (cluster.ProducedPerSecond(lag.Partition) * backlogMsMin / 1000);
    }

    private long PauseBetweenRunsMs()
    {
        if (group.Activity?.Runs is not { PausesMs.Length: > 0 } runs)
            return 0;

        var longestMs = runs.PausesMs.Max();
        var runMs = runs.StartedAgoMs - (runs.LeftAgoMs ?? 0);
        var runMsMax = runs.PausesMs.Length == 1 ? longestMs : PausesPerRunMax * longestMs;
        return runMs <= runMsMax ? longestMs : 0;
    }

    /// <summary>
    /// The last commit interval, unless it lies within the last run. It covers consumers that never join, and jobs
    /// whose runs the coordinator has not seen.
    /// </summary>
    private long PauseBetweenCommitsMs()
    {
        var startedAgoMs = group.Activity?.Runs?.StartedAgoMs ?? 0;
        var latest = AllLags.Select(lag => lag.CommitHistory).MinBy(history => history?.UnchangedMs);
        return latest is { Step: > 0 } && latest.UnchangedMs + latest.IntervalMs > startedAgoMs ? latest.IntervalMs : 0;
    }
}
