using Ottla.Client.Metrics;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// Holds fetched records until a poll returns them, and advances the positions as it hands them out. It shares the
/// consumer's assignment, and is not thread-safe.
/// </summary>
/// <param name="acceptsRecordsOf">
/// Returns false while the application cannot take more records of a partition. Those records stay buffered.
/// </param>
internal sealed class FetchBuffer(
    Dictionary<TopicPartition, PartitionState> assigned,
    ConsumerOptions options,
    ConsumerMetrics metrics,
    Func<TopicPartition, bool> acceptsRecordsOf
)
{
    /// <summary>
    /// A partition's records may overtake others if they are at most this part of its fetch size. Larger ones keep the
    /// order of the responses, so that few response buffers are held at a time.
    /// </summary>
    private const int SmallFetchDivisor = 16;

    private readonly Queue<CompletedFetch> _completedFetches = [];

    /// <summary>The few records of quiet partitions, which do not wait behind the backlog of others.</summary>
    private readonly Queue<CompletedFetch> _smallFetches = [];
    private readonly RecordMemory _memory = new() { UsesOwnArrays = options.UsesOwnArrays };
    private long _servedCount;

    /// <summary>Whether small fetches have filled the last poll, so that the others go first in the next one.</summary>
    private bool _haveSmallFetchesFilledPoll;

    public void Add(
        PartitionState state,
        Offset fetchOffset,
        FetchResponse.PartitionData data,
        SharedResponseBuffer? response
    )
    {
        state.HighWatermark = new Offset(data.HighWatermark);
        if (data.Records.Length == 0)
            return;
        var fetched = new FetchedRecords(
            state.Partition,
            fetchOffset,
            data.Records.Memory,
            AbortedTransactions(data),
            options.CheckCrcs,
            _memory,
            response,
            options.ShowsAborted
        )
        {
            OnUnreadableBatch = options.OnUnreadableBatch,
        };
        // A response without a complete batch has not served the partition.
        if (fetched.EndOffset > fetchOffset)
            state.ServedNumber = ++_servedCount;
        var isSmall =
            state.Fetched is null && data.Records.Length <= options.MaxPartitionFetchBytes / SmallFetchDivisor;
        state.BufferRecords(fetched);
        (isSmall ? _smallFetches : _completedFetches).Enqueue(new CompletedFetch(state, fetched));
    }

    /// <summary>Returns the records of small fetches before the others, each in the order of the responses.</summary>
    public List<ConsumedRecord> Drain()
    {
        var records = new List<ConsumedRecord>();
        if (_haveSmallFetchesFilledPoll)
            Drain(_completedFetches, records);
        var hadSpace = records.Count < options.MaxPollRecords;
        Drain(_smallFetches, records);
        _haveSmallFetchesFilledPoll = hadSpace && records.Count == options.MaxPollRecords;
        Drain(_completedFetches, records);
        return records;
    }

    private void Drain(Queue<CompletedFetch> fetches, List<ConsumedRecord> records)
    {
        // Visit each entry at most once, because the loop queues some entries again.
        var entryCount = fetches.Count;
        for (var visited = 0; visited < entryCount && records.Count < options.MaxPollRecords; visited++)
        {
            var (state, fetched) = fetches.Peek();
            // A partition can have two buffered responses, and only the older one may be read.
            var isNextForPartition = state.Fetched == fetched;
            var canConsume =
                isNextForPartition && !state.Paused && IsAssigned(state) && acceptsRecordsOf(state.Partition);
            if (canConsume)
            {
                try
                {
                    // At max.poll.records, the entry stays at the head of the queue for the next poll.
                    var isExhausted = DrainPartition(state, fetched, records);
                    if (!isExhausted)
                        return;
                }
                catch (BrokerException)
                {
                    // Return the records before an unreadable batch first. The batch is fetched again and fails a later
                    // poll.
                    state.DropFetched();
                    if (records.Count == 0)
                        throw;
                }
            }
            else if (state.IsBuffered(fetched) && IsAssigned(state))
            {
                // The records are still valid but cannot be returned yet, so they move to the back of the queue.
                fetches.Enqueue(new CompletedFetch(state, fetched));
            }

            // The entry was read or queued again, or a seek or a revocation has made it obsolete.
            fetches.Dequeue();
        }
    }

    /// <summary>
    /// Whether this state object is still the current one. A partition that is revoked and assigned again gets a new
    /// state, and the records that were fetched for the old state are discarded.
    /// </summary>
    public bool IsAssigned(PartitionState state) =>
        assigned.TryGetValue(state.Partition, out var current) && current == state;

    /// <summary>Moves one partition's fetched records to the poll result, and advances its position.</summary>
    /// <returns>
    /// True if the fetched records are exhausted, false if <c>max.poll.records</c> was reached first.
    /// </returns>
    private bool DrainPartition(PartitionState state, FetchedRecords fetched, List<ConsumedRecord> records)
    {
        var countBefore = records.Count;
        var isExhausted = false;
        while (!isExhausted && records.Count < options.MaxPollRecords)
        {
            if (fetched.Next() is { } record)
            {
                records.Add(record);
                state.Position = record.Offset + 1;
                state.Epoch = record.LeaderEpoch;
            }
            else
            {
                state.AdvancePastFetched();
                isExhausted = true;
            }
        }

        if (records.Count > countBefore)
        {
            var position = state.Position!.Value;
            var lag = Math.Max(0, state.HighWatermark.Value - position.Value);
            metrics.RecordConsumed(state.Partition, records.Count - countBefore, lag);
        }
        return isExhausted;
    }

    private List<FetchResponse.AbortedTransaction>? AbortedTransactions(FetchResponse.PartitionData data) =>
        options.IsolationLevel == IsolationLevel.ReadCommitted ? data.AbortedTransactions : null;

    private readonly record struct CompletedFetch(PartitionState State, FetchedRecords Records);
}
