using Ottla.ClusterCopy.Ordering;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Saving;

/// <summary>
/// The last phase of a backup. After the bulk of the records is copied, it chooses the "cut" at which the backup ends
/// (group offsets and end offsets), and copies the remaining records. An application that is restored from the cut may
/// repeat work, but skips none.
/// </summary>
/// <remarks>
/// <para>
/// An application's progress (its group offsets, or the positions that it keeps in a topic) is read before the end
/// offsets of the topics that it produces to. So if a group's offset is saved as 100, the backup has what the group
/// produced for the records below 100.
/// </para>
/// <para>
/// A transaction's offsets can become visible before its commit markers reach the output partitions. If the backup had
/// the offsets but not the markers, a restore would abort the output and still skip the input. So once any progress has
/// been read, open transactions get time to end before end offsets are read. If one does not end in time,
/// <see cref="PartitionWithOpenTransaction"/> reports it.
/// </para>
/// <para>
/// A pass reads the group offsets, and then copies the topics in stages (see <see cref="Stage"/>). Each stage is copied
/// completely before the end offsets of the next are read, because its own end is not final until then: the copy of a
/// compacted partition may have to continue, to reach the records that replaced compacted ones. The pass is repeated if
/// the source has meanwhile advanced a log start offset or gained partitions.
/// </para>
/// </remarks>
/// <param name="copies">The backup state of each partition.</param>
/// <param name="groups">Reads the group offsets.</param>
/// <param name="includes">Whether a topic belongs in the backup.</param>
/// <param name="transfer">Fetches and stores the given partitions up to their end offsets.</param>
internal sealed class FinalCut(
    PartitionCopySet copies,
    SourceGroups groups,
    Func<string, bool> includes,
    Func<List<PartitionCopy>, Task> transfer
)
{
    /// <summary>
    /// The cut is accepted after this many passes. Each pass has less to copy than the one before, unless the backup is
    /// slower than the producers.
    /// </summary>
    private const int PassesMax = 3;

    /// <summary>The kinds of topics, in the order in which they are copied.</summary>
    private enum Stage
    {
        /// <summary>Topics in which Kafka Connect and Kafka Streams keep their positions or state.</summary>
        Positions,
        Compacted,
        Uncompacted,

        /// <summary>The schema registry's topic comes last, so that it has the schema of every copied record.</summary>
        Schemas,
    }

    /// <summary>A partition in which the last pass waited in vain for a transaction to end, or null.</summary>
    public TopicPartition? PartitionWithOpenTransaction { get; private set; }

    /// <summary>Copies up to the cut, and returns the log start offsets and group offsets that belong to it.</summary>
    public async Task<SourceProgress> Take()
    {
        await copies.AwaitUncommittedRecords();
        for (var pass = 1; ; pass++)
        {
            var source = new OrderedSourceReader(copies.OffsetReader);
            var partitions = copies.All.Select(copy => copy.Partition).ToList();
            var progress = await source.ReadProgress(partitions, () => groups.Read(partitions));
            var hasNewPartitions = await copies.RefreshTopics(includes);
            PartitionWithOpenTransaction = null;

            // Progress has been read if there are groups, and otherwise from the end of the Positions stage on.
            var needsCommitMarkers = progress.Groups.Count > 0 || groups.HasShareGroups;
            var stages = copies.All.Where(copy => !copy.HasFailed).GroupBy(StageOf).OrderBy(stage => stage.Key);
            foreach (var stage in stages)
            {
                await CopyStage([.. stage], source, progress, needsCommitMarkers);
                needsCommitMarkers |= stage.Key == Stage.Positions;
            }

            var hasLogStartAdvanced = HasAnyLogStartAdvancedSince(progress);
            var needsAnotherPass = hasNewPartitions || hasLogStartAdvanced;
            if (pass == PassesMax || !needsAnotherPass)
                return progress;
        }
    }

    /// <summary>
    /// Whether records were deleted at the source during this pass. If so, the group offsets that the pass has read may
    /// point at records that the backup lacks.
    /// </summary>
    private bool HasAnyLogStartAdvancedSince(SourceProgress progress) =>
        copies.All.Any(copy =>
            progress.LogStartOffsets.TryGetValue(copy.Partition, out var startBeforePass)
            && copy.LogStartOffset > startBeforePass
        );

    private static Stage StageOf(PartitionCopy copy) =>
        copy.Topic switch
        {
            { Name: RegistryLocator.Topic } => Stage.Schemas,
            var topic when OrderedSourceReader.IsOffsetsOrChangelogTopic(topic.Name, topic.IsCompacted) =>
                Stage.Positions,
            { IsCompacted: true } => Stage.Compacted,
            _ => Stage.Uncompacted,
        };

    /// <summary>Reads the end offsets of the stage's partitions, and copies up to them.</summary>
    private async Task CopyStage(
        List<PartitionCopy> stage,
        OrderedSourceReader source,
        SourceProgress progress,
        bool needsCommitMarkers
    )
    {
        var nowMs = copies.NowMs;

        // After one wait has timed out, the group offsets are unsafe anyway, so later stages do not wait again.
        var shouldWait = needsCommitMarkers && PartitionWithOpenTransaction is null;
        var waitMs = shouldWait ? copies.OffsetReader.Admin.Calls.Options.ApiTimeoutMs : 0;
        var ends = await source.ReadEndOffsets(stage.ConvertAll(copy => copy.Partition), waitMs);
        if (needsCommitMarkers && ends.PartitionsAwaitingMarkers.Count > 0)
            PartitionWithOpenTransaction ??= ends.PartitionsAwaitingMarkers.First();

        foreach (var copy in stage)
        {
            var start = Math.Max(progress.LogStartOffsets.GetValueOrDefault(copy.Partition), copy.LogStartOffset);

            // The start and end offsets are read separately, so the start is capped at the end.
            if (ends.Offsets.TryGetValue(copy.Partition, out var end))
                copy.ExtendTo(new SourceRange(Math.Min(start, end), end, nowMs));
            else
                copies.FailForUnreadableOffsets(copy);
        }

        await transfer(stage);
    }
}
