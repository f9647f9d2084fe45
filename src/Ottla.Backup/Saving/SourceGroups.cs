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
/// <para>
/// The offsets are read near the end of the backup, before the final end offsets (see <see cref="FinalCut"/>). For each
/// group and partition, two offsets are then known:
/// - The latest offset is the one just read, or that of the previous backup if the group could not be read.
/// - The safe offset is one up to which the backup has all of the group's output. It is normally the latest offset. If
///   a transaction did not end in time, it is that of the previous backup, if there is one.
/// </para>
/// <para>
/// The saved offset is the safe one, raised to the backup's log start offset if necessary, but never beyond the latest.
/// With safe offset 50 and log start offset 70, it is 70 if the group is at 90, and 60 if the group is at 60.
/// </para>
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
            var offsets = OffsetsToSave(group.Offsets, safeOffsets, savedLogStartOffsets);
            if (offsets.Exists(WasDeletedDuringBackup))
                groupsWithDeletedInput.Add(group.Id);

            if (offsets.Count > 0)
                chosen.Add(group with { Offsets = offsets.ConvertAll(ToSavedOffset) });
        }

        notes.AddRange(Note.GroupsAtRisk(groupsWithDeletedInput, "their input was deleted faster than it was copied"));
        return chosen;

        // Whether the group still needs records that existed when its offsets were read, but are not in the backup.
        bool WasDeletedDuringBackup(GroupOffset saved)
        {
            var savedLogStart = savedLogStartOffsets.GetValueOrDefault(saved.Partition);
            var logStartWhenRead = progress.LogStartOffsets.GetValueOrDefault(saved.Partition);
            return saved.Offset < savedLogStart && savedLogStart > logStartWhenRead;
        }
    }

    /// <summary>Returns the offset to save for each partition in which a group has a latest offset.</summary>
    private static List<GroupOffset> OffsetsToSave(
        IEnumerable<SavedOffset> latestOffsets,
        IEnumerable<SavedOffset> safeOffsets,
        Dictionary<TopicPartition, long> savedLogStartOffsets
    )
    {
        var safeOffsetByPartition = safeOffsets
            .Select(ToGroupOffset)
            .ToDictionary(offset => offset.Partition, GroupOffset? (offset) => offset);
        List<GroupOffset> offsets = [];
        foreach (var latest in latestOffsets.Select(ToGroupOffset))
        {
            var safe = safeOffsetByPartition.GetValueOrDefault(latest.Partition);
            offsets.Add(SafePosition.Of(latest, safe, savedLogStartOffsets.GetValueOrDefault(latest.Partition)));
        }

        return offsets;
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
