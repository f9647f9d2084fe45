using System.Text.Json.Serialization;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.State;

namespace Ottla.Backup.Format;

/// <summary>
/// Describes one backup: its topics with their data files, and the group offsets, ACLs, quotas and schemas. Backups are
/// incremental, so several manifests can list the same data file. The public properties of the records in this file are
/// the stored format; see docs/internals/backup.md.
/// </summary>
/// <param name="TopicPattern">The `--topics` of the run; null for all topics.</param>
/// <param name="Schemas">Null if no registry was read.</param>
public sealed record Manifest(
    string Id,
    string ClusterId,
    string? TopicPattern,
    IReadOnlyList<SavedTopic> Topics,
    IReadOnlyList<SavedGroup> Groups,
    IReadOnlyList<Acl> Acls,
    IReadOnlyList<QuotaDescription> Quotas,
    SchemaExport? Schemas,
    IReadOnlyList<Note> Notes
)
{
    /// <summary>The `--exclude-topics` of the run.</summary>
    public string? ExcludedPattern { get; init; }

    /// <summary>
    /// When the run started, by its own clock. The timestamp in <see cref="Id"/> can be later, because an ID must sort
    /// after all earlier IDs, which may come from a machine whose clock is ahead.
    /// </summary>
    public long? StartedMs { get; init; }

    /// <summary>
    /// The IDs of the backups that were being restored into the source cluster when this backup was taken. Pruning
    /// keeps those backups, so that their restores can finish.
    /// </summary>
    public IReadOnlyList<string>? Restoring { get; init; }

    /// <summary>
    /// The IDs of the topics that the user may describe but not read, and that the operator has given up with
    /// `--accept-loss`. They do not make a later backup of the series partial.
    /// </summary>
    public IReadOnlyList<string>? AcceptedLosses { get; init; }

    /// <summary>Whether the schemas are from a registry that `--schema-registry` has named.</summary>
    public bool HasExternalRegistry { get; init; }

    /// <summary>The key of the last reused file that the run has verified. The next run continues after it.</summary>
    public string? LastVerifiedFile { get; init; }

    /// <summary>
    /// The index files from which this manifest was assembled. Empty if it was small enough to be stored in one file.
    /// </summary>
    internal IReadOnlyList<IndexPart> Index { get; init; } = [];

    public DateTimeOffset Started =>
        StartedMs is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : BackupId.TimeOf(Id)!.Value;

    /// <summary>Whether the run could not save everything that was selected.</summary>
    public bool IsPartial => Notes.Any(note => note.Kind == Note.Incomplete);

    public Series Series => new(ClusterId, TopicPattern, ExcludedPattern);

    internal IEnumerable<StoredFile> Files => Topics.SelectMany(topic => topic.Files);

    public long Bytes => Topics.Sum(topic => topic.Bytes);

    /// <summary>A warning about the topics that an earlier release may have saved without some records.</summary>
    public IEnumerable<Note> WarnOfUncheckedTopics(IEnumerable<SavedTopic> topics)
    {
        var names = Note.JoinSorted(topics.Where(topic => topic.HasUncheckedPartitions).Select(topic => topic.Name));
        if (names.Length > 0)
            yield return new Note(
                Note.Unchecked,
                $"Backup {Id} may lack records of these compacted topics, because an earlier release has copied them "
                    + $"and could mistake a busy broker for the end of a log: {names}. "
                    + "The next backup of the source copies them again."
            );
    }

    /// <summary>
    /// Returns this backup's groups, with only their offsets for topics that a later backup also has. Topics are
    /// matched by ID, because the offsets do not apply to a recreated topic.
    /// </summary>
    public IEnumerable<SavedGroup> GroupsFor(IEnumerable<SavedTopic> laterTopics)
    {
        var names = Topics
            .IntersectBy(laterTopics.Select(topic => topic.Id), topic => topic.Id)
            .Select(topic => topic.Name)
            .ToHashSet();
        return Groups.Select(group => group.WithOffsetsFor(names));
    }
}

/// <summary>
/// Identifies the backups of one cluster and one selection of topics. A newer backup supersedes the older ones of its
/// series.
/// </summary>
public readonly record struct Series(string ClusterId, string? TopicPattern, string? ExcludedPattern)
{
    /// <summary>Null for all topics.</summary>
    public string? Selection =>
        ExcludedPattern is null ? TopicPattern : $"{TopicPattern ?? ".*"} except {ExcludedPattern}";
}

/// <param name="OmittedConfigs">
/// Config overrides that a restore does not set when it creates the topic, mostly because they depend on the source
/// cluster.
/// </param>
/// <param name="Partitions">By index.</param>
public sealed record SavedTopic(
    string Name,
    string Id,
    short ReplicationFactor,
    IReadOnlyDictionary<string, string> Configs,
    IReadOnlyDictionary<string, string> OmittedConfigs,
    IReadOnlyList<SavedPartition> Partitions
)
{
    internal bool IsCompacted => HasCleanupPolicy("compact");

    /// <summary>
    /// How long tombstones and transaction markers are certain to stay in the log; <see cref="long.MaxValue"/> if the
    /// topic is not compacted.
    /// </summary>
    internal long DeleteRetentionMs =>
        IsCompacted && long.TryParse(Configs.GetValueOrDefault("delete.retention.ms"), out var ms) ? ms : long.MaxValue;

    internal IEnumerable<StoredFile> Files => Enumerable.Range(0, Partitions.Count).SelectMany(FilesOf);

    public long Bytes => Files.Sum(file => (long)file.File.Bytes);

    internal bool HasUncheckedPartitions =>
        IsCompacted && Partitions.Any(partition => !partition.AreGapsChecked && partition.End > partition.Start);

    public bool HasCleanupPolicy(string policy) =>
        Configs.GetValueOrDefault("cleanup.policy", "").Contains(policy, StringComparison.Ordinal);

    public IEnumerable<StoredFile> FilesOf(int partition) =>
        Partitions[partition].Files.Select(file => new StoredFile(Id, new(Name, partition), file));
}

/// <summary>The saved offset range of one partition, and the state from which the next backup continues.</summary>
/// <param name="Start">The log start offset. The first file can begin before it.</param>
/// <param name="End">The offset after the saved range.</param>
/// <param name="CaughtUpMs">
/// For a compacted partition, when the saved records last matched the source. Once `delete.retention.ms` has passed
/// since then, the source may have removed a tombstone or marker that the backup lacks, so the next run cannot just
/// append.
/// </param>
/// <param name="FullCopyBytes">
/// The size of the partition's files when it was last copied in full, from its log start offset.
/// </param>
/// <param name="LastMarker">The offset of the last transaction marker, or -1.</param>
/// <param name="FullCopyMs">When a compacted partition was last copied from its start.</param>
public sealed record SavedPartition(
    long Start,
    long End,
    long CaughtUpMs,
    long FullCopyBytes,
    long LastMarker,
    BatchIdentity? LastBatch,
    IReadOnlyList<DataFile> Files,
    long FullCopyMs = 0
)
{
    /// <summary>
    /// Whether offsets were skipped only with evidence, or are noted in <see cref="AssumedGap"/>. Earlier releases
    /// skipped the rest of a compacted log after a few empty responses, and do not write this mark.
    /// </summary>
    public bool AreGapsChecked { get; init; }

    /// <summary>The last offsets that were skipped although the leader has not confirmed that they are empty.</summary>
    public OffsetRange? AssumedGap { get; init; }

    /// <summary>The commits that a restore aborts, because the backup may lack other parts of them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<AbortedCommits>? AbortedCommits { get; init; }
}

/// <summary>All commit markers of a producer in one partition from this offset on.</summary>
public readonly record struct AbortedCommits(long ProducerId, long From);

/// <summary>The end is exclusive.</summary>
public sealed record OffsetRange(long Start, long End);

/// <summary>
/// Identifies the last saved batch. If the source still has this batch, the saved records have not been truncated
/// there.
/// </summary>
public sealed record BatchIdentity(long LastOffset, int LeaderEpoch, uint Crc);

/// <summary>Whole batches of one partition, as the source returned them.</summary>
/// <param name="Tag">A random number that makes the file's name unique, so that no file is ever replaced.</param>
public readonly record struct DataFile(long Start, long End, long Tag, int Bytes, uint Crc32c, long MaxTimestamp);

public sealed record SavedGroup(string Id, bool IsShareGroup, IReadOnlyList<SavedOffset> Offsets)
{
    /// <summary>
    /// The config overrides of a share group. They are saved because they decide whether the group receives aborted
    /// records.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Configs { get; init; }

    public SavedGroup WithOffsetsFor(HashSet<string> topics) =>
        this with
        {
            Offsets = [.. Offsets.Where(offset => topics.Contains(offset.Topic))],
        };
}

public sealed record SavedOffset(string Topic, int Partition, long Offset, string Metadata);

/// <summary>Something that the operator should know about a backup or a restore.</summary>
/// <param name="Kind">One of the constants below, for scripts to match on.</param>
public sealed record Note(string Kind, string Message)
{
    /// <summary>The source deleted records before they were copied.</summary>
    public const string Gap = "gap";

    /// <summary>Offsets were taken for empty without the leader's confirmation.</summary>
    public const string Skipped = "skipped";

    /// <summary>It could not be checked whether something is complete.</summary>
    public const string Unchecked = "unchecked";

    /// <summary>A default of the destination would keep fewer records than a restored topic's config.</summary>
    public const string Retention = "retention";

    /// <summary>The source has lost records, as in an unclean election. Earlier backups still have them.</summary>
    public const string Truncated = "truncated";

    /// <summary>A partition was copied again, because a file was damaged or a tombstone may have been missed.</summary>
    public const string CopiedAgain = "copied-again";

    /// <summary>The listed items could not be read.</summary>
    public const string NotSaved = "not-saved";
    public const string NotRestored = "not-restored";
    public const string Changed = "changed";

    /// <summary>Something could not be read, so the backup is partial.</summary>
    public const string Incomplete = "incomplete";

    /// <summary>A topic was deleted and created again since the previous backup.</summary>
    public const string Replaced = "replaced";

    /// <summary>The listed groups may skip records after a restore.</summary>
    public const string AtRisk = "at-risk";

    /// <summary>A clock was wrong, so the time in the backup's ID is in the future.</summary>
    public const string Clock = "clock";

    /// <summary>The run could not save its progress, which does not affect the backup.</summary>
    public const string NoCheckpoint = "no-checkpoint";

    /// <summary>Pruning has left what a retention policy or a legal hold protects.</summary>
    public const string Immutable = "immutable";

    /// <summary>
    /// Pruning found a backup that is the last one with a deleted topic, or that a restore still needs.
    /// </summary>
    public const string LastCopy = "last-copy";

    /// <summary>One note that names the groups, or none if there are no groups.</summary>
    public static IEnumerable<Note> GroupsAtRisk(IEnumerable<string> groups, string why)
    {
        var all = groups.Distinct().ToList();
        if (all.Count == 0)
            return [];
        return [new(AtRisk, $"These groups may skip work, because {why}: {JoinSorted(all)}.")];
    }

    public static string JoinSorted(IEnumerable<string> names) =>
        string.Join(", ", names.Order(StringComparer.Ordinal));
}
