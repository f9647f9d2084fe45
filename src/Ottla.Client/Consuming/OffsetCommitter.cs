using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Client.Metrics;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// Commits a consumer's offsets with their leader epochs and topic IDs, on request or at
/// <c>auto.commit.interval.ms</c>. It shares the consumer's assignment, and is not thread-safe.
/// </summary>
internal sealed class OffsetCommitter(
    Dictionary<TopicPartition, PartitionState> assigned,
    ConsumerOptions options,
    Cluster cluster,
    TopicChangeDetector topicChanges,
    GroupOffsets? groupOffsets,
    TimeProvider time,
    ConsumerMetrics metrics,
    Func<MemberIdentity> currentIdentity
)
{
    private long _committedAt = time.GetTimestamp();

    private bool IsAutoCommitEnabled => groupOffsets is not null && options.AutoCommit;

    private bool IsAutoCommitDue => time.GetElapsedTime(_committedAt).TotalMilliseconds >= options.AutoCommitIntervalMs;

    public Task AutoCommitIfDue(CancellationToken cancellation) =>
        IsAutoCommitEnabled && IsAutoCommitDue ? AutoCommit(cancellation) : Task.CompletedTask;

    /// <summary>Commits the positions that have changed, if automatic commits are on.</summary>
    public async Task AutoCommit(CancellationToken cancellation)
    {
        if (!IsAutoCommitEnabled)
            return;
        _committedAt = time.GetTimestamp();
        var uncommitted = assigned
            .Values.Where(state => state.Position is { } position && position != state.Committed)
            .ToDictionary(state => state.Partition, state => state.Position!.Value);
        if (uncommitted.Count == 0)
            return;
        await CommitOnce(uncommitted, cancellation).ConfigureAwait(false);
        foreach (var (partition, offset) in uncommitted)
            assigned[partition].Committed = offset;
    }

    /// <summary>
    /// Commits offsets without retrying retriable errors. If a topic was deleted, the request is repeated without that
    /// topic.
    /// </summary>
    public async Task CommitOnce(IReadOnlyDictionary<TopicPartition, Offset> offsets, CancellationToken cancellation)
    {
        var startedAt = time.GetTimestamp();
        try
        {
            await Send(offsets).ConfigureAwait(false);
        }
        catch (BrokerException unknown) when (unknown.Code == ErrorCode.UnknownTopicId)
        {
            // The offsets of a deleted topic have no meaning any more, and must not keep the others from being
            // committed.
            string[] topics = [.. offsets.Keys.Select(partition => partition.Topic).Distinct()];
            await cluster.Refresh(topics, autoCreate: false, cancellation).ConfigureAwait(false);
            // A topic still exists if its current ID is the one for which the offset was read.
            var offsetsOfExistingTopics = offsets
                .Where(entry => topicChanges.ObserveTopicId(entry.Key.Topic) == TopicIdOf(entry.Key))
                .ToDictionary();
            await Send(offsetsOfExistingTopics).ConfigureAwait(false);
        }

        metrics.RecordCommit(time.GetElapsedTime(startedAt));

        Task Send(IReadOnlyDictionary<TopicPartition, Offset> toCommit) =>
            groupOffsets!.Commit(WithEpochs(toCommit), currentIdentity(), cancellation, TopicIdOf);

        Uuid? TopicIdOf(TopicPartition partition) => assigned.GetValueOrDefault(partition)?.TopicId;
    }

    /// <summary>
    /// Adds the leader epochs, so that a consumer that resumes from these offsets can detect log truncation.
    /// </summary>
    private Dictionary<TopicPartition, CommittedOffset> WithEpochs(
        IReadOnlyDictionary<TopicPartition, Offset> offsets
    ) => offsets.ToDictionary(o => o.Key, o => new CommittedOffset(o.Value, EpochBefore(o.Key, o.Value)));

    /// <summary>
    /// The leader epoch of the record before an offset, which is known only for the current position.
    /// </summary>
    private LeaderEpoch EpochBefore(TopicPartition partition, Offset offset) =>
        assigned.TryGetValue(partition, out var state) && state.Position == offset ? state.Epoch : LeaderEpoch.None;
}
