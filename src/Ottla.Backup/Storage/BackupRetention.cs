using Ottla.Backup.Format;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Storage;

/// <summary>
/// How many backups of each series to keep: the last N, and the newest one of each of the last N days, weeks and months
/// that have a backup.
/// </summary>
/// <param name="DeletedDays">
/// For how many days the last backup that has a deleted topic is kept too. The days count from the following backup,
/// which is the first without the topic.
/// </param>
internal sealed record KeepPolicy(int Last, int Daily = 0, int Weekly = 0, int Monthly = 0, int DeletedDays = 0);

/// <summary>
/// Decides which backups to keep when old ones are pruned. A state machine without I/O, which must be given the backups
/// newest first.
/// </summary>
/// <remarks>
/// <para>
/// A backup is kept if the policy selects it, if it is being restored, or if it is the last one that has a recently
/// deleted topic.
/// </para>
/// <para>
/// The policy applies to each series: the backups with the same cluster and selection of topics. A backup is partial if
/// its run could not read everything. The policy is applied once to all backups and once to the complete ones. So with
/// `Last` = 1, a partial backup from today and the complete one from yesterday are both kept.
/// </para>
/// </remarks>
internal sealed class BackupRetention(KeepPolicy policy, DateTimeOffset now)
{
    /// <summary>
    /// The periods (days, weeks and so on) for which a backup is already kept. The key tells the series, whether only
    /// complete backups count, and the index of the rule in <see cref="TryClaimPeriod"/>.
    /// </summary>
    private readonly Dictionary<(Series Series, bool AmongCompleteBackups, int Rule), HashSet<long>> _claimedPeriods =
    [];

    /// <summary>For each series, the backup that was seen last, which is the next newer one.</summary>
    private readonly Dictionary<Series, (string Id, DateTimeOffset Started)> _nextNewerBySeries = [];
    private readonly HashSet<string> _backupsBeingRestored = [];
    private readonly HashSet<string> _topicIdsInNewerBackups = [];
    private readonly HashSet<string> _topicIdsInNewerCompleteBackups = [];
    private string? _lastId;
    private int _backupsSeen;

    public List<Note> Notes { get; } = [];

    /// <summary>
    /// The first backups taken after a topic was deleted, whose times serve as the deletion time. They must be kept
    /// too, or each pruning would move that time forward.
    /// </summary>
    public HashSet<string> FirstBackupIdsAfterTopicDeletions { get; } = [];

    /// <summary>Returns whether to keep the backup. Call it once per backup, because it updates the state.</summary>
    public bool DecideToKeep(Manifest backup)
    {
        Invariant.That(_lastId is null || string.CompareOrdinal(backup.Id, _lastId) < 0);
        _lastId = backup.Id;
        _backupsSeen++;
        var isNewestOfSeries = !_nextNewerBySeries.TryGetValue(backup.Series, out var nextNewer);
        _nextNewerBySeries[backup.Series] = (backup.Id, backup.Started);
        // Each manifest lists the backups that were being restored when it was taken. Only the newest list is current.
        if (isNewestOfSeries)
            _backupsBeingRestored.UnionWith(backup.Restoring ?? []);

        var isKeptByPolicy = TryClaimPeriod(backup, amongCompleteBackups: false);
        if (!backup.IsPartial)
            isKeptByPolicy |= TryClaimPeriod(backup, amongCompleteBackups: true);
        Invariant.That(isKeptByPolicy || !isNewestOfSeries);

        // This comes before the first return, because the topics of every backup must be recorded as seen.
        var topicsMissingInNewerBackups = FindAndRememberUnseenTopics(backup);
        if (isKeptByPolicy)
            return true;
        if (_backupsBeingRestored.Contains(backup.Id))
        {
            Notes.Add(new(Note.LastCopy, $"Backup {backup.Id} is kept, because a restore of it is unfinished."));
            return true;
        }

        if (topicsMissingInNewerBackups.Count == 0)
            return false;

        return DecideToKeepForDeletedTopics(backup, nextNewer, topicsMissingInNewerBackups);
    }

    /// <summary>Decides about a backup that is the last one with some topics, and adds a note either way.</summary>
    private bool DecideToKeepForDeletedTopics(
        Manifest backup,
        (string Id, DateTimeOffset Started) nextNewer,
        List<string> topicsMissingInNewerBackups
    )
    {
        // The topics count as deleted at the start of the next newer backup. Use this backup's start if that is later,
        // because the newer one may have run on a machine whose clock was behind.
        var deletionSeenAt = nextNewer.Started > backup.Started ? nextNewer.Started : backup.Started;
        var isRecent = policy.DeletedDays > 0 && (now - deletionSeenAt).TotalDays < policy.DeletedDays;
        if (isRecent)
            FirstBackupIdsAfterTopicDeletions.Add(nextNewer.Id);
        var fate = isRecent
            ? $"It is kept with the next backup until that one is {policy.DeletedDays} days old"
            : "It has expired";
        Notes.Add(
            new(
                Note.LastCopy,
                $"Backup {backup.Id} is the last one with these deleted or replaced topics: {Note.JoinSorted(topicsMissingInNewerBackups)}. "
                    + $"{fate} (--keep-deleted-days)."
            )
        );
        return isRecent;
    }

    /// <summary>
    /// Returns the topics that no newer backup has, and records them as seen. For a complete backup, only newer
    /// complete ones count.
    /// </summary>
    private List<string> FindAndRememberUnseenTopics(Manifest backup)
    {
        var seenTopicIds = backup.IsPartial ? _topicIdsInNewerBackups : _topicIdsInNewerCompleteBackups;

        // The schema registry's topic is backed up only when its schemas cannot be exported, so its absence is no
        // deletion.
        var unseenTopics = backup
            .Topics.Where(topic => !seenTopicIds.Contains(topic.Id) && topic.Name != RegistryLocator.Topic)
            .ToList();
        var unseenIds = unseenTopics.ConvertAll(topic => topic.Id);
        _topicIdsInNewerBackups.UnionWith(unseenIds);
        if (!backup.IsPartial)
            _topicIdsInNewerCompleteBackups.UnionWith(unseenIds);
        return unseenTopics.ConvertAll(topic => topic.Name);
    }

    /// <summary>
    /// Claims the backup's day, week and month, unless a newer backup has claimed them or the policy's limit is
    /// reached. Returns whether it claimed any, and so is kept. Periods are in UTC. Weeks begin on Monday, because day
    /// number 0 is a Monday.
    /// </summary>
    private bool TryClaimPeriod(Manifest backup, bool amongCompleteBackups)
    {
        var day = DateOnly.FromDateTime(backup.Started.UtcDateTime);
        // For the rule of the last N backups, each backup is a period of its own.
        (int Limit, long Period)[] rules =
        [
            (policy.Last, _backupsSeen),
            (policy.Daily, day.DayNumber),
            (policy.Weekly, day.DayNumber / 7),
            (policy.Monthly, (day.Year * 12) + day.Month),
        ];
        var hasClaimed = false;
        foreach (var (rule, (limit, period)) in rules.Index())
        {
            var key = (backup.Series, amongCompleteBackups, rule);
            if (!_claimedPeriods.TryGetValue(key, out var taken))
                _claimedPeriods[key] = taken = [];
            if (taken.Count >= limit)
                continue;
            if (taken.Add(period))
                hasClaimed = true;
        }

        return hasClaimed;
    }
}
