using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>The queued batches of one partition, oldest first. The accumulator's lock guards it.</summary>
/// <remarks>
/// Normally a batch keeps filling until the previous batch is acknowledged. A pipelined batch is sent while earlier
/// batches are still in flight. Only full batches of an idempotent producer are pipelined, and only right after a
/// successful write, when the leader knows the next sequence number and rejects any other. After a failure, all batches
/// in flight are requeued in their original order and retried one at a time, so retries never reorder records.
/// </remarks>
internal sealed class PartitionQueue(TopicPartition partition)
{
    /// <summary>A broker detects duplicates only among this many of a producer's latest batches.</summary>
    private const int InFlightMax = 5;

    private readonly LinkedList<ProducerBatch> _batches = [];

    /// <summary>The producer ID and epoch to which <see cref="_nextSequence"/> belongs.</summary>
    private ProducerIdentity _sequenceIdentity = ProducerIdentity.None;
    private int _nextSequence;
    private int _inFlight;

    /// <summary>
    /// Whether the last attempt was written under the current producer ID, so that the leader knows the next sequence
    /// number.
    /// </summary>
    private bool _canPipeline;

    public TopicPartition Partition => partition;

    /// <summary>The timestamp at which the retry backoff ends.</summary>
    public long BackoffEndsAt { get; set; }

    public ProducerBatch? OldestBatch => _batches.First?.Value;

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>The number of batches that are queued or in flight.</summary>
    public int IncompleteBatchCount => _batches.Count + _inFlight;

    /// <summary>
    /// Adds a record to the last batch, or to a new one if it does not fit. Returns whether a batch became full.
    /// </summary>
    public bool Add(PendingRecord record, int batchBytes, long now)
    {
        var last = _batches.Last?.Value;
        var overflowsLastBatch = last is not null && !last.IsClosed && last.SizeBytes + record.SizeBytes > batchBytes;
        if (overflowsLastBatch)
            last!.IsClosed = true;
        if (last is null || last.IsClosed)
        {
            last = new ProducerBatch(partition, now);
            _batches.AddLast(last);
        }

        last.Add(record);
        if (last.SizeBytes >= batchBytes)
            last.IsClosed = true;
        return overflowsLastBatch || last.IsClosed;
    }

    /// <summary>Whether the oldest batch must wait for the batches in flight.</summary>
    public bool MustWaitForInFlight(ProducerIdentity identity) => _inFlight > 0 && !CanPipelineFirstBatch(identity);

    /// <summary>
    /// Whether a batch has its producer ID, epoch and sequence number. It gets them when it is first sent.
    /// </summary>
    private static bool HasSequence(ProducerBatch batch) => !batch.Identity.IsNone;

    private bool CanPipelineFirstBatch(ProducerIdentity identity)
    {
        var isFullAndUnsent = OldestBatch is { IsClosed: true } oldest && !HasSequence(oldest);
        return _canPipeline && _inFlight < InFlightMax && identity == _sequenceIdentity && isFullAndUnsent;
    }

    /// <summary>
    /// Whether the backoff has ended and the oldest batch is full, has lingered long enough, or is being flushed or
    /// retried.
    /// </summary>
    public bool IsReady(long now, long lingerTicks, bool isFlushing)
    {
        if (OldestBatch is not { } first || now < BackoffEndsAt)
            return false;

        var isFull = first.IsClosed || _batches.Count > 1;
        var isRetry = first.Attempts > 0;
        var hasLingered = now - first.CreatedAt >= lingerTicks;
        return isFlushing || isFull || isRetry || hasLingered;
    }

    /// <summary>Removes the oldest batch for sending, and assigns its sequence numbers on the first attempt.</summary>
    public ProducerBatch Dequeue(ProducerIdentity identity)
    {
        var batch = OldestBatch!;
        _batches.RemoveFirst();
        batch.IsClosed = true;
        batch.Attempts++;
        batch.IsInFlight = true;
        batch.IsPipelined = _inFlight > 0;
        _inFlight++;
        // Pipelining stops until the next successful write in two cases: this batch was sent before, or the producer
        // ID or epoch has changed.
        if (HasSequence(batch) || identity != _sequenceIdentity)
            _canPipeline = false;

        // A batch gets its sequence number on the first attempt, and a retry keeps that number, so that the broker can
        // detect a duplicate. A batch that is known to be unwritten is renumbered if the producer ID or epoch changed.
        var needsSequence = !HasSequence(batch) || (batch.IsKnownUnwritten && batch.Identity != identity);
        batch.IsKnownUnwritten = false;
        // A producer without idempotence has no identity, and uses no sequences.
        if (identity.IsNone || !needsSequence)
            return batch;
        if (_sequenceIdentity != identity)
            (_sequenceIdentity, _nextSequence) = (identity, 0);
        (batch.Identity, batch.BaseSequence) = (identity, _nextSequence);
        _nextSequence = BatchHeader.AddToSequence(_nextSequence, batch.Records.Count);
        return batch;
    }

    /// <summary>Marks a batch as no longer in flight. It may also be called for a batch that was never sent.</summary>
    public void CompleteAttempt(ProducerBatch batch, bool isWritten)
    {
        if (batch.IsInFlight)
            _inFlight--;
        batch.IsInFlight = false;

        var isIdempotent = !_sequenceIdentity.IsNone;
        var leaderKnowsNextSequence = isWritten && isIdempotent && batch.Identity == _sequenceIdentity;
        // Pipelining stops when the queue is empty: after an idle time, the leader may have expired the producer and
        // would accept any first sequence.
        _canPipeline = leaderKnowsNextSequence && IncompleteBatchCount > 0;
    }

    /// <summary>Returns a batch to its original position, to be retried with the same sequence numbers.</summary>
    /// <param name="batch">A batch whose predecessors are no longer in flight.</param>
    /// <param name="split">Whether to split the batch in two. The broker must have written none of it.</param>
    public void Requeue(ProducerBatch batch, bool split)
    {
        CompleteAttempt(batch, isWritten: false);
        var insertBefore = _batches.First;
        // A pipelined batch goes behind its requeued predecessors, which are the batches that already have a producer
        // ID.
        while (batch.IsPipelined && insertBefore is not null && HasSequence(insertBefore.Value))
            insertBefore = insertBefore.Next;
        foreach (var part in split ? batch.Split() : [batch])
        {
            if (insertBefore is null)
                _batches.AddLast(part);
            else
                _batches.AddBefore(insertBefore, part);
        }
    }

    /// <summary>Removes a batch that will not be sent.</summary>
    public void Remove(ProducerBatch batch) => _batches.Remove(batch);
}
