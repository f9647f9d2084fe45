using Ottla.Log.Producers;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Compaction;

/// <summary>
/// Tracks, in log order, which batches belong to aborted transactions and which markers have no records left.
/// </summary>
/// <remarks>
/// Owned by one pass of one compaction. It sees only completed transactions, because compaction stops at the last
/// stable offset. A marker may be removed only after all records of its transaction: without it, a read_committed
/// consumer would treat the producer's next transaction as aborted too.
/// </remarks>
internal sealed class CleanedTransactions
{
    /// <summary>The aborted transactions whose first offset has not been reached yet, ordered by that offset.</summary>
    private readonly PriorityQueue<AbortedTransaction, long> _upcomingAborted = new();

    /// <summary>
    /// The aborted transactions that have begun and whose marker has not been read yet, by producer ID.
    /// </summary>
    private readonly Dictionary<long, OngoingAbort> _ongoingAborts = [];

    /// <summary>The producers for which a committed batch was read since their last commit marker.</summary>
    private readonly HashSet<long> _producersWithCommittedBatches = [];

    /// <summary>Adds the aborted transactions that overlap the range to be read next. Duplicates are allowed.</summary>
    public void AddAborted(IEnumerable<AbortedTransaction> transactions)
    {
        foreach (var transaction in transactions)
            _upcomingAborted.Enqueue(transaction, transaction.FirstOffset.Value);
    }

    /// <summary>Processes a data batch. Returns true if it belongs to an aborted transaction.</summary>
    public bool OnBatchRead(in BatchHeader header)
    {
        if (!header.IsTransactional)
            return false;
        ActivateAbortedUpTo(header.LastOffset);
        var producer = header.ProducerId.Value;
        if (!_ongoingAborts.TryGetValue(producer, out var aborted))
        {
            _producersWithCommittedBatches.Add(producer);
            return false;
        }

        aborted.HasBatches = true;
        return true;
    }

    /// <summary>
    /// Processes a control batch. Returns true if its transaction has no batches left. For an aborted transaction that
    /// still has some, <paramref name="kept"/> is its entry for the compacted segment's transaction index.
    /// </summary>
    public bool OnControlBatchRead(in BatchHeader header, TransactionMarker? marker, out AbortedTransaction? kept)
    {
        kept = null;
        ActivateAbortedUpTo(header.LastOffset);

        // An earlier compaction removed this batch's marker, and kept the header only for the producer's epoch.
        if (header.RecordCount == 0)
            return true;
        // A control batch that is not a transaction marker is always retained.
        if (marker is not { } end)
            return false;
        var producer = header.ProducerId.Value;
        if (end.Commits)
        {
            var hasBatches = _producersWithCommittedBatches.Remove(producer);
            return !hasBatches;
        }
        if (!_ongoingAborts.Remove(producer, out var aborted) || !aborted.HasBatches)
            return true;
        kept = aborted.Transaction;
        return false;
    }

    private void ActivateAbortedUpTo(Offset offset)
    {
        while (_upcomingAborted.TryPeek(out var next, out var first) && first <= offset.Value)
        {
            _upcomingAborted.Dequeue();

            // A transaction that spans several segments is queued more than once. Keep the first entry, which records
            // whether its batches were read.
            _ongoingAborts.TryAdd(next.ProducerId.Value, new OngoingAbort(next));
        }
    }

    private sealed class OngoingAbort(AbortedTransaction transaction)
    {
        public AbortedTransaction Transaction => transaction;

        /// <summary>Whether a batch of this transaction has been read.</summary>
        public bool HasBatches { get; set; }
    }
}
