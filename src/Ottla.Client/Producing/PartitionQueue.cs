using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>The queued batches of one partition, oldest first. The accumulator's lock guards it.</summary>
/// <remarks>
/// <para>Normally one batch is in flight, and the next keeps filling until the first is acknowledged.</para>
/// <para>
/// An idempotent producer may also pipeline full batches, which means sending them while earlier ones are in flight. It
/// does so only after a successful write. The leader then knows the next sequence number and rejects any other, so a
/// batch cannot overtake one that has failed.
/// </para>
/// <para>After a failure, all batches in flight are requeued in their original order and retried one at a time.</para>
/// </remarks>
internal sealed class PartitionQueue(TopicPartition partition)
{
    /// <summary>A broker detects duplicates only among this many of a producer's latest batches.</summary>
    private const int InFlightMax = 5;

    private readonly LinkedList<ProducerBatch> _batches = [];

    /// <summary>The producer ID and epoch to which <see cref="_nextSequence"/> belongs.</summary>
    private ProducerIdAndEpoch _sequenceIdentity = ProducerIdAndEpoch.None;
    private int _nextSequence;
    private int _inFlightCount;

    /// <summary>
    /// Whether the last attempt was written under the current producer ID, so that the leader knows the next sequence
    /// number.
    /// </summary>
    private bool _leaderKnowsNextSequence;

    public TopicPartition Partition => partition;

    /// <summary>The timestamp at which the retry backoff ends.</summary>
    public long BackoffEndsAt { get; set; }

    public ProducerBatch? OldestBatch => _batches.First?.Value;

    public ProducerBatch? NewestBatch => _batches.Last?.Value;

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>The number of batches that are queued or in flight.</summary>
    public int IncompleteBatchCount => _batches.Count + _inFlightCount;

    /// <summary>
    /// Adds a record to the last batch, or to a new one if it does not fit. Returns whether a batch became full.
    /// </summary>
    public bool Add(PendingRecord record, int batchBytes, long now)
    {
        // A closed batch takes no more records, because it is full or has been sent.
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
    public bool MustWaitForInFlight(ProducerIdAndEpoch identity) =>
        _inFlightCount > 0 && !CanPipelineOldestBatch(identity);

    /// <summary>
    /// Whether a batch has its producer ID, epoch and sequence number. It gets them when it is first sent.
    /// </summary>
    private static bool HasSequence(ProducerBatch batch) => !batch.Identity.IsNone;

    private bool CanPipelineOldestBatch(ProducerIdAndEpoch identity)
    {
        var isFullAndUnsent = OldestBatch is { IsClosed: true } oldest && !HasSequence(oldest);
        return _leaderKnowsNextSequence
            && _inFlightCount < InFlightMax
            && identity == _sequenceIdentity
            && isFullAndUnsent;
    }

    /// <summary>
    /// Whether the backoff has ended and the oldest batch is full, has lingered long enough, or is being flushed or
    /// retried.
    /// </summary>
    public bool IsReady(long now, long lingerTicks, bool isFlushing)
    {
        if (OldestBatch is not { } oldest || now < BackoffEndsAt)
            return false;

        var isFull = oldest.IsClosed || _batches.Count > 1;
        var isRetry = oldest.Attempts > 0;
        var hasLingered = now - oldest.CreatedAt >= lingerTicks;
        return isFlushing || isFull || isRetry || hasLingered;
    }

    /// <summary>Removes the oldest batch for sending, and assigns its sequence numbers on the first attempt.</summary>
    public ProducerBatch Dequeue(ProducerIdAndEpoch identity)
    {
        var batch = OldestBatch!;
        _batches.RemoveFirst();
        batch.IsClosed = true;
        batch.Attempts++;
        batch.IsInFlight = true;
        batch.IsPipelined = _inFlightCount > 0;
        _inFlightCount++;
        // Pipelining stops until the next successful write in two cases: this batch was sent before, or the producer
        // ID or epoch has changed.
        if (HasSequence(batch) || identity != _sequenceIdentity)
            _leaderKnowsNextSequence = false;

        AssignSequenceIfNeeded(batch, identity);

        // The attempt that starts now may write the batch.
        batch.IsKnownUnwritten = false;
        return batch;
    }

    private void AssignSequenceIfNeeded(ProducerBatch batch, ProducerIdAndEpoch identity)
    {
        // A producer without idempotence has no producer ID, and uses no sequences.
        if (identity.IsNone)
            return;

        // A retry keeps its sequence number, so that the broker can detect a duplicate. Only a batch that is known to
        // be unwritten can safely move to a new producer ID or epoch.
        var mustRenumber = batch.IsKnownUnwritten && batch.Identity != identity;
        if (HasSequence(batch) && !mustRenumber)
            return;

        // Sequence numbers start at 0 for each producer ID and epoch.
        if (_sequenceIdentity != identity)
        {
            _sequenceIdentity = identity;
            _nextSequence = 0;
        }

        batch.Identity = identity;
        batch.BaseSequence = _nextSequence;
        _nextSequence = BatchHeader.AddToSequence(_nextSequence, batch.Records.Count);
    }

    /// <summary>Marks a batch as no longer in flight. It may also be called for a batch that was never sent.</summary>
    public void CompleteAttempt(ProducerBatch batch, bool isWritten)
    {
        if (batch.IsInFlight)
            _inFlightCount--;
        batch.IsInFlight = false;

        var isIdempotent = !_sequenceIdentity.IsNone;
        var isSequenceConfirmed = isWritten && isIdempotent && batch.Identity == _sequenceIdentity;
        // Pipelining stops when the queue is empty: after an idle time, the leader may have expired the producer and
        // would accept any first sequence.
        _leaderKnowsNextSequence = isSequenceConfirmed && IncompleteBatchCount > 0;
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
