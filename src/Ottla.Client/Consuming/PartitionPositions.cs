using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// Decides where a consumer reads a partition that is newly assigned, out of range, truncated or recreated. It shares
/// the consumer's assignment, and is not thread-safe.
/// </summary>
/// <remarks>
/// Positions are looked up in the background, with a request of its own for each leader, and each partition has its own
/// backoff. A partition whose lookup fails or hangs therefore holds up no other.
/// </remarks>
internal sealed class PartitionPositions(
    Dictionary<TopicPartition, PartitionState> assigned,
    ConsumerOptions options,
    Cluster cluster,
    TopicChangeDetector topicChanges,
    GroupOffsets? groupOffsets,
    TimeProvider time
)
{
    private const int NewPositionWaitMs = 1_000;

    private readonly List<PositionLookup> _lookups = [];
    private readonly RetryNotifier _retryNotifier = new(cluster.Options.Waiting, time);

    /// <summary>The lookups whose results have not been collected yet.</summary>
    public IEnumerable<Task> InFlight => _lookups.Select(lookup => lookup.Results);

    public bool AreAllKnown => assigned.Values.All(state => state.Position is not null);

    /// <summary>Applies the results of the lookups that have ended.</summary>
    /// <returns>Whether one has failed with a retriable error, which stale metadata may explain.</returns>
    /// <exception cref="BrokerException">A lookup has failed with another error.</exception>
    public bool CollectLookups()
    {
        if (_lookups.Count == 0)
            return false;
        BrokerException? failure = null;
        foreach (var lookup in _lookups.FindAll(lookup => lookup.Results.IsCompleted))
        {
            _lookups.Remove(lookup);
            foreach (var state in lookup.States.Where(state => state.Lookup == lookup.Results && IsAssigned(state)))
            {
                state.Lookup = null;
                var found = lookup.ResultOf(state.Partition);
                Apply(state, found);
                if (failure is null || failure.Code.IsRetriableInPoll())
                    failure = found.Failure ?? failure;
            }
        }

        if (failure is null)
        {
            if (AreAllKnown)
                _retryNotifier.OnSuccess();
            return false;
        }

        // An error is thrown only after the loop, so that the other partitions get their positions.
        if (!failure.Code.IsRetriableInPoll())
            throw failure;
        _retryNotifier.OnFailure(failure);
        return true;
    }

    /// <summary>
    /// Starts to find a position for each partition that has none: from its requested start, else its committed offset,
    /// else <c>auto.offset.reset</c>.
    /// </summary>
    /// <exception cref="BrokerException">A partition has no committed offset, and there is no reset policy.</exception>
    public void StartLookups(CancellationToken closed)
    {
        var due = assigned
            .Values.Where(state => state is { Position: null, Lookup: null, LookupBackoff: not { Passed: false } })
            .ToList();
        if (due.Count == 0)
            return;
        var starts = due.ToDictionary(state => state.Partition, StartOf);
        var mayHaveCommitted = due.FindAll(MayHaveCommittedOffset).ConvertAll(state => state.Partition);
        var fetchingCommitted =
            mayHaveCommitted.Count > 0 ? PositionLookup.FetchCommitted(mayHaveCommitted, groupOffsets!, closed) : null;
        var groups = due.GroupBy(state =>
            (cluster.Metadata.Partition(state.Partition)?.Leader, NeedsCoordinator: MayHaveCommittedOffset(state))
        );
        foreach (var group in groups)
        {
            var results = PositionLookup.Find(
                group.Key.NeedsCoordinator ? fetchingCommitted : null,
                group.ToDictionary(state => state.Partition, state => starts[state.Partition]),
                cluster,
                options.IsolationLevel,
                closed
            );
            Track(new PositionLookup([.. group], results));
        }
    }

    /// <summary>
    /// Returns whether a caller that needs all positions should still wait for one. That holds only for a partition's
    /// first attempt and for <see cref="NewPositionWaitMs"/>, so that an unavailable partition delays the caller once.
    /// </summary>
    public bool IsNewPositionExpected()
    {
        var isExpected = false;
        foreach (var state in assigned.Values)
        {
            if (state.Position is not null || state.LookupBackoff is not null)
                continue;
            state.PositionExpectedUntil ??= Deadline.In(time, NewPositionWaitMs);
            isExpected |= !state.PositionExpectedUntil.Value.Passed;
        }

        return isExpected;
    }

    /// <summary>Applies <c>auto.offset.reset</c> to a partition whose position is not in its log.</summary>
    public void HandleOutOfRange(PartitionState state, Offset fetchOffset)
    {
        state.Seek(PositionFromResetPolicy(state.Partition));
        state.OutOfRangeOffset = fetchOffset;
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
        if (state.Position < fetchOffset)
            cluster.Options.Waiting?.Invoke(
                $"{state.Partition} was read up to offset {fetchOffset}, but its log was truncated, for example by an "
                    + $"unclean election. The consumer continues at offset {state.Position}."
            );
    }

    private StartAt PositionFromResetPolicy(TopicPartition partition) =>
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

    private bool MayHaveCommittedOffset(PartitionState state) =>
        groupOffsets is not null && state.RequestedStart is null && !state.HasNoCommittedOffset;

    /// <summary>Returns null if only a committed offset can give the partition a position.</summary>
    private StartAt? StartOf(PartitionState state)
    {
        if (options.AutoOffsetReset == AutoOffsetReset.None && MayHaveCommittedOffset(state))
            return null;
        return state.RequestedStart ?? InitialPosition(state.Partition);
    }

    private bool IsAssigned(PartitionState state) => assigned.GetValueOrDefault(state.Partition) == state;

    private void Track(PositionLookup lookup)
    {
        _lookups.Add(lookup);
        foreach (var state in lookup.States)
            state.Lookup = lookup.Results;
    }

    private void Apply(PartitionState state, FoundPosition found)
    {
        Invariant.That(state.Position is null);
        if (found.Failure is not null)
        {
            if (found.Failure.Code.IsRetriableInPoll())
                state.LookupBackoff = Deadline.In(time, MetadataRefresher.BackoffMs);
        }
        else if (found.Offset is { } offset)
        {
            state.Position = offset;
            state.Epoch = found.Epoch;
            if (found.IsCommitted)
                state.Committed = offset;
            WarnAboutReset(state, offset);
        }
        else
        {
            state.HasNoCommittedOffset = true;
            state.LookupBackoff = Deadline.In(time, MetadataRefresher.BackoffMs);
        }
    }

    private void WarnAboutReset(PartitionState state, Offset position)
    {
        if (state.OutOfRangeOffset is not { } previous)
            return;
        state.OutOfRangeOffset = null;
        var effect =
            position > previous
                ? $"It has skipped {position.Value - previous.Value} offset(s), which retention may have deleted."
                : "It may read records again.";
        cluster.Options.Waiting?.Invoke(
            $"Offset {previous} of {state.Partition} is out of range, so the consumer continues at offset {position} "
                + $"(auto.offset.reset). {effect}"
        );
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
