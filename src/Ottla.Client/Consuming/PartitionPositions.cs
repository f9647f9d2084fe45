using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// Decides where a consumer reads a partition that is newly assigned, out of range, truncated or recreated. It shares
/// the consumer's assignment, and is not thread-safe.
/// </summary>
internal sealed class PartitionPositions(
    Dictionary<TopicPartition, PartitionState> assigned,
    ConsumerOptions options,
    Cluster cluster,
    TopicChangeDetector topicChanges,
    GroupOffsets? groupOffsets,
    TimeProvider time
)
{
    /// <summary>
    /// Finds a position for each partition that has none: from its requested start, else its committed offset, else
    /// <c>auto.offset.reset</c>.
    /// </summary>
    public async Task InitializePositions(CancellationToken cancellation)
    {
        var withoutPosition = assigned.Values.Where(s => s.Position is null).ToList();
        if (withoutPosition.Count == 0)
            return;
        if (groupOffsets is not null)
            await LoadCommittedOffsets(withoutPosition, cancellation).ConfigureAwait(false);
        // ListOffsets also takes "earliest" and "latest" as special timestamps.
        var timestamps = withoutPosition
            .Where(s => s.Position is null)
            .ToDictionary(s => s.Partition, s => (s.RequestedStart ?? InitialPosition(s.Partition)).Timestamp);
        if (timestamps.Count == 0)
            return;
        var found = await OffsetFinder
            .ListOffsets(cluster, timestamps, options.IsolationLevel, cancellation)
            .ConfigureAwait(false);
        // An error is thrown only after the loop, so that the other partitions get their positions.
        BrokerException? failure = null;
        foreach (var (partition, offset) in found)
        {
            // A negative offset without an error means that all records are older than the timestamp. The next call
            // then looks up the end offset.
            if (offset.Error != ErrorCode.None)
                failure = new BrokerException(
                    offset.Error,
                    $"Cannot find the offset of {partition}: {offset.Error.ProtocolName()}"
                );
            else if (offset.Offset >= Offset.Zero)
                assigned[partition].Position = offset.Offset;
            else
                assigned[partition].RequestedStart = StartAt.Latest;
        }

        if (failure is not null)
            throw failure;
    }

    /// <summary>
    /// Resets the partitions of recreated topics, because a position is valid for one topic ID only. Replacing the
    /// state also discards the responses in flight.
    /// </summary>
    public void ResetRecreatedPartitions(Action<TopicPartition>? onRecreated)
    {
        List<PartitionState>? newStates = null;
        foreach (var state in assigned.Values)
        {
            if (topicChanges.ObserveTopicId(state.Partition.Topic) is not { } id)
                continue;
            // The first ID that the consumer sees is only recorded. A different ID later means a recreated topic.
            state.TopicId ??= id;
            if (state.TopicId == id)
                continue;
            newStates ??= [];
            // A committed offset would belong to the old topic, so it must not be looked up.
            newStates.Add(
                new PartitionState(state.Partition, start: null)
                {
                    TopicId = id,
                    Paused = state.Paused,
                    HasNoCommittedOffset = true,
                }
            );
        }

        if (newStates is null)
            return;
        foreach (var state in newStates)
        {
            assigned[state.Partition] = state;
            onRecreated?.Invoke(state.Partition);
        }
    }

    /// <summary>
    /// Moves the position back to the truncation offset, because the log now has different records from there on.
    /// </summary>
    public void HandleLogTruncation(
        PartitionState state,
        Offset fetchOffset,
        FetchResponse.EpochEndOffset divergingEpoch
    )
    {
        if (options.AutoOffsetReset == AutoOffsetReset.None)
            throw new BrokerException(
                ErrorCode.OffsetOutOfRange,
                $"{state.Partition} was read up to offset {fetchOffset}, but its log was truncated to {divergingEpoch.EndOffset}: an unclean election may have lost records"
            );
        state.Position = Offset.Min(fetchOffset, new Offset(divergingEpoch.EndOffset));
        state.Epoch = new LeaderEpoch(divergingEpoch.Epoch);
    }

    public StartAt PositionFromResetPolicy(TopicPartition partition) =>
        options.AutoOffsetReset switch
        {
            AutoOffsetReset.Earliest => StartAt.Earliest,
            AutoOffsetReset.Latest => StartAt.Latest,
            AutoOffsetReset.ByDuration => StartAt.Time(
                (time.GetUtcNow() - options.ResetDuration).ToUnixTimeMilliseconds()
            ),
            _ => throw new BrokerException(
                ErrorCode.OffsetOutOfRange,
                $"Undefined offset with no reset policy for partition: {partition}"
            ),
        };

    private async Task LoadCommittedOffsets(List<PartitionState> withoutPosition, CancellationToken cancellation)
    {
        var toLoad = withoutPosition.Where(s => s.RequestedStart is null && !s.HasNoCommittedOffset).ToList();
        if (toLoad.Count == 0)
            return;
        var committed = await groupOffsets!
            .FetchCommitted([.. toLoad.Select(s => s.Partition)], cancellation)
            .ConfigureAwait(false);
        foreach (var state in toLoad)
        {
            if (!committed.TryGetValue(state.Partition, out var commit))
            {
                state.HasNoCommittedOffset = true;
                continue;
            }

            state.Position = commit.Offset;
            state.Committed = commit.Offset;
            state.Epoch = commit.LeaderEpoch;
        }
    }

    /// <summary>
    /// Where to start without a committed offset. A recreated topic starts at its beginning even with "latest", because
    /// all its records were written after the consumer started.
    /// </summary>
    private StartAt InitialPosition(TopicPartition partition) =>
        options.AutoOffsetReset != AutoOffsetReset.None && topicChanges.WasRecreated(partition.Topic)
            ? StartAt.Earliest
            : PositionFromResetPolicy(partition);
}
