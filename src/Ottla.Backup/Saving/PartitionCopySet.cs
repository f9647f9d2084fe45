using Ottla.Backup.Format;
using Ottla.Client.Clusters;
using Ottla.ClusterCopy.Ordering;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Saving;

/// <summary>
/// Holds a <see cref="PartitionCopy"/>, the progress of one partition's backup, for every partition in a backup run. It
/// follows topics that are created, expanded or deleted during the run. Not thread-safe.
/// </summary>
/// <remarks>
/// A copy finishes, fails, or is abandoned. It is abandoned when a broker's metadata shows its topic as deleted or
/// recreated: the run then stops working on it, but does not mark it as failed. <see cref="DropDeletedTopics"/> later
/// confirms the deletion with fresh metadata, and removes the topic from the backup.
/// </remarks>
internal sealed class PartitionCopySet(
    PartitionOffsets offsets,
    EarlierRuns earlier,
    TimeProvider time,
    Random random,
    List<Note> notes
)
{
    private readonly SortedDictionary<string, List<PartitionCopy>> _copiesByTopic = new(StringComparer.Ordinal);

    /// <summary>
    /// The names of the topics that <see cref="RefreshTopics"/> has seen, and so does not add as new. The schema
    /// registry's topic is listed from the start, so that it is never added during a run.
    /// </summary>
    private readonly HashSet<string> _knownTopicNames = [RegistryLocator.Topic];

    public IEnumerable<PartitionCopy> All => _copiesByTopic.Values.SelectMany(copies => copies);

    public PartitionOffsets OffsetReader => offsets;

    public long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Adds the partitions of these topics that have no copy yet. Returns whether there were any.</summary>
    public async Task<bool> Add(IEnumerable<SavedTopic> topics, ClusterMetadata metadata)
    {
        _knownTopicNames.UnionWith(metadata.Topics.Keys);
        List<(SavedTopic Topic, TopicPartition Name)> added = [];
        foreach (var topic in topics)
        {
            foreach (var index in PartitionIndexesWithoutCopy(topic))
                added.Add((topic, new TopicPartition(topic.Name, index)));
        }

        var ranges = await ReadOffsetRanges(added.Select(one => one.Name));
        foreach (var (topic, name) in added)
        {
            var copy = new PartitionCopy(topic, name.Partition, ranges.GetValueOrDefault(name), random, notes);
            var hasOffsets = ranges.ContainsKey(name);
            var isAbandoned = !hasOffsets && SeemsDeleted(topic);
            if (!hasOffsets && !isAbandoned)
                FailWithOffsetError(copy);

            // Backups are incremental, so the copy continues after the files of an earlier run. A failed copy needs
            // those files too, because the backup falls back to them.
            if (!isAbandoned)
                earlier.ReuseFilesFor(copy, NowMs, notes);
            _copiesByTopic.TryAdd(topic.Name, []);
            _copiesByTopic[topic.Name].Add(copy);
        }

        return added.Count > 0;

        IEnumerable<int> PartitionIndexesWithoutCopy(SavedTopic topic)
        {
            var partitionCount = metadata.Topic(topic.Name)?.Partitions.Count ?? 0;
            var knownCount = _copiesByTopic.GetValueOrDefault(topic.Name)?.Count ?? 0;
            return Enumerable.Range(0, partitionCount).Skip(knownCount);
        }
    }

    /// <summary>
    /// Drops the deleted topics, and adds new topics and partitions. Returns whether it has added any.
    /// </summary>
    public async Task<bool> RefreshTopics(Func<string, bool> includes)
    {
        var metadata = await DropDeletedTopics();
        var created = await SourceTopics.Describe(
            offsets.Admin,
            metadata,
            topic => includes(topic) && !_knownTopicNames.Contains(topic),
            notes,
            offsets.Cancellation
        );
        return await Add([.. _copiesByTopic.Values.Select(copies => copies[0].Topic), .. created], metadata);
    }

    /// <summary>
    /// Drops the topics that have an abandoned copy or were recreated, and returns the current metadata. A recreated
    /// topic is dropped even if its copies have finished: offsets are requested by topic name, so they may belong to
    /// the new topic.
    /// </summary>
    public async Task<ClusterMetadata> DropDeletedTopics()
    {
        var metadata = await offsets.Admin.DescribeAll(offsets.Cancellation);
        foreach (var (name, copies) in _copiesByTopic.ToList())
        {
            var topic = copies[0].Topic;
            var wasRecreated = SourceTopics.IsRecreated(topic, metadata);
            if (!copies.Exists(IsAbandoned) && !wasRecreated)
                continue;

            // The fresh metadata must confirm what made the run abandon the copy.
            if (!SourceTopics.IsDeletedOrRecreated(topic, metadata))
                throw new BackupException($"The brokers disagree whether topic {name} exists.");
            _copiesByTopic.Remove(name);
            notes.Add(SourceTopics.CreateDeletedNote(name));
        }

        return metadata;
    }

    /// <summary>Reads the start and end offsets. Partitions whose offsets cannot be read are left out.</summary>
    public async Task<Dictionary<TopicPartition, SourceRange>> ReadOffsetRanges(IEnumerable<TopicPartition> partitions)
    {
        var nowMs = NowMs;
        var starts = await offsets.ReadLogStartOffsets(partitions);
        var ends = await offsets.ReadHighWatermarks(starts.Keys);
        // The two offsets are read separately, so the start is capped at the end.
        return ends.ToDictionary(
            end => end.Key,
            end => new SourceRange(Math.Min(starts[end.Key], end.Value), end.Value, nowMs)
        );
    }

    /// <summary>Fails a copy whose offsets cannot be read. If its topic was deleted, it is abandoned instead.</summary>
    public void FailForUnreadableOffsets(PartitionCopy copy)
    {
        if (!SeemsDeleted(copy.Topic))
            FailWithOffsetError(copy);
    }

    /// <summary>The topics with what has been copied of each partition so far, for a manifest or checkpoint.</summary>
    public List<SavedTopic> ToSavedTopics() =>
        [
            .. _copiesByTopic.Values.Select(copies =>
                copies[0].Topic with
                {
                    Partitions = copies.ConvertAll(copy => copy.Snapshot()),
                }
            ),
        ];

    /// <summary>Whether the client's cached metadata shows the topic as deleted or recreated.</summary>
    private bool SeemsDeleted(SavedTopic topic) =>
        SourceTopics.IsDeletedOrRecreated(topic, offsets.Admin.Calls.Cluster.Metadata);

    private void FailWithOffsetError(PartitionCopy copy) =>
        copy.Fail($"Cannot read the offsets of {copy.Partition}: {offsets.Failures[copy.Partition].ProtocolName()}.");

    /// <summary>Whether the copy has not failed, although it is unfinished or its offsets could not be read.</summary>
    private bool IsAbandoned(PartitionCopy copy)
    {
        if (copy.HasFailed)
            return false;

        return !copy.IsDone || offsets.Failures.ContainsKey(copy.Partition);
    }
}
