using Ottla.Backup.Format;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.Ordering;
using Ottla.ClusterCopy.State;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Saving;

/// <summary>
/// Reads the group offsets for a backup, and chooses the offsets to save, so that a restored group may repeat records
/// but skips none. Not thread-safe.
/// </summary>
/// <remarks>
/// The offsets are read near the end of the backup, before the final end offsets (see <see cref="FinalCut"/>). If a
/// group's current offsets are unknown or unsafe, those of the previous backup are saved.
/// </remarks>
internal sealed class SourceGroups(
    AdminClient admin,
    SourceState state,
    List<Note> notes,
    CancellationToken cancellation
)
{
    private const string FallbackMessage = "This backup has the offsets of the previous one, if there is one.";
    private const string OffsetsTopic = "__consumer_offsets";

    private List<SavedGroup> _shareGroups = [];

    public bool HasShareGroups => _shareGroups.Count > 0;

    /// <summary>
    /// Returns the consumer groups' offsets. It also reads the share groups, and keeps them for
    /// <see cref="ChooseOffsets"/>.
    /// </summary>
    public async Task<List<GroupOffsetsResult>> Read(List<TopicPartition> partitions)
    {
        _shareGroups = await state.ReadShareGroups([.. partitions]);
        return await GroupOffsetCopy.Read(admin, _ => true, partitions, admin.Calls.Options.ApiTimeoutMs, cancellation);
    }

    /// <summary>Returns the groups to save, each with its safe offsets for the given topics.</summary>
    /// <param name="partitionWithOpenTransaction">
    /// A partition in which a possibly committing transaction did not end in time, or null. If it is set, the current
    /// offsets are unsafe: they may cover work whose output a restore would abort.
    /// </param>
    /// <param name="previous">The previous backup, whose offsets are the fallback.</param>
    public List<SavedGroup> ChooseOffsets(
        SourceProgress progress,
        TopicPartition? partitionWithOpenTransaction,
        List<SavedTopic> topics,
        Manifest? previous
    )
    {
        var previousGroups = (previous?.GroupsFor(topics) ?? []).ToDictionary(group => group.Id);
        if (partitionWithOpenTransaction is not null)
            notes.Add(
                new(
                    Note.NotSaved,
                    $"The current group offsets, because a transaction in {partitionWithOpenTransaction} did not end. {FallbackMessage}"
                )
            );
        var savedLogStartOffsets = LogStartOffsetsOf(topics);
        var savedTopicNames = topics.Select(topic => topic.Name).ToHashSet();
        List<SavedGroup> chosen = [];
        List<string> groupsWithDeletedInput = [];
        var latestGroups = LatestKnownGroups(progress, previousGroups)
            .DistinctBy(group => group.Id)
            .Select(group => group.WithOffsetsFor(savedTopicNames));
        foreach (var group in latestGroups)
        {
            var previousOffsets = previousGroups.GetValueOrDefault(group.Id)?.Offsets ?? [];
            var safeOffsets = partitionWithOpenTransaction is null ? group.Offsets : previousOffsets;
            var safeOffsetByPartition = safeOffsets
                .Select(ToGroupOffset)
                .ToDictionary(offset => offset.Partition, GroupOffset? (offset) => offset);
            List<SavedOffset> offsets = [];
            foreach (var latest in group.Offsets.Select(ToGroupOffset))
            {
                var savedLogStart = savedLogStartOffsets.GetValueOrDefault(latest.Partition);
                var safe = safeOffsetByPartition.GetValueOrDefault(latest.Partition);

                // Save the safe offset, raised to the log start offset if necessary, but never beyond the latest
                // offset. With safe offset 50 and log start offset 70, this is 70 if the group is at 90, and 60 if it
                // is at 60.
                var offsetToSave = SafePosition.Of(latest, safe, savedLogStart);

                // The group still needs records that existed when its offsets were read, but are not in the backup.
                var wasDeletedDuringBackup =
                    offsetToSave.Offset < savedLogStart
                    && savedLogStart > progress.LogStartOffsets.GetValueOrDefault(latest.Partition);
                if (wasDeletedDuringBackup)
                    groupsWithDeletedInput.Add(group.Id);
                offsets.Add(ToSavedOffset(offsetToSave));
            }

            if (offsets.Count > 0)
                chosen.Add(group with { Offsets = offsets });
        }

        notes.AddRange(Note.GroupsAtRisk(groupsWithDeletedInput, "their input was deleted faster than it was copied"));
        return chosen;
    }

    private static Dictionary<TopicPartition, long> LogStartOffsetsOf(List<SavedTopic> topics)
    {
        var logStartOffsets = new Dictionary<TopicPartition, long>();
        foreach (var topic in topics)
        {
            foreach (var (index, partition) in topic.Partitions.Index())
                logStartOffsets.Add(new(topic.Name, index), partition.Start);
        }

        return logStartOffsets;
    }

    private static SavedOffset ToSavedOffset(GroupOffset one) =>
        new(one.Partition.Topic, one.Partition.Partition, one.Offset, one.Metadata);

    private static GroupOffset ToGroupOffset(SavedOffset one) =>
        new(new TopicPartition(one.Topic, one.Partition), one.Offset, one.Metadata);

    /// <summary>
    /// The current groups, with those of the previous backup as a fallback. If a group appears twice, the first entry
    /// is the current one.
    /// </summary>
    private List<SavedGroup> LatestKnownGroups(SourceProgress progress, Dictionary<string, SavedGroup> previousGroups)
    {
        List<SavedGroup> groups = [.. _shareGroups];
        foreach (var (id, error, offsets) in progress.Groups)
        {
            if (error == ErrorCode.None)
            {
                groups.Add(new SavedGroup(id, IsShareGroup: false, [.. offsets.Select(ToSavedOffset)]));
                continue;
            }

            notes.Add(
                new(Note.NotSaved, $"The current offsets of group {id} ({error.ProtocolName()}). {FallbackMessage}")
            );
            if (previousGroups.TryGetValue(id, out var older))
                groups.Add(older);
        }

        // No broker lists the groups of an offline __consumer_offsets partition, so any previous group may be missing
        // above.
        var offsetsTopic = admin.Calls.Cluster.Metadata.Topic(OffsetsTopic);
        var hasOfflinePartitions =
            offsetsTopic is not null && offsetsTopic.Partitions.Any(partition => !partition.HasLeader);
        if (!hasOfflinePartitions)
            return groups;
        notes.Add(
            new(
                Note.Incomplete,
                $"Some groups cannot be read, because {OffsetsTopic} has offline partitions. {FallbackMessage}"
            )
        );
        return [.. groups, .. previousGroups.Values];
    }
}
