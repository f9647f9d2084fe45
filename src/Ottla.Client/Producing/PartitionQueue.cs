using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>The batches of one partition that wait, oldest first. Under the producer's lock.</summary>
/// <remarks>
/// A batch waits for the answer to the one before, and fills meanwhile. Only full batches of an idempotent producer follow one another without
/// waiting, and only while all goes well: the leader has just taken one, so it knows which sequence is next and refuses any other. After a
/// failure all come back, in the order in which they left, and go again one at a time. So records keep their order through retries.
/// </remarks>
internal sealed class PartitionQueue(TopicPartition partition)
{
    /// <summary>A broker knows so many of a producer's last batches when they come again.</summary>
    private const int InFlightMax = 5;

    private readonly LinkedList<ProducerBatch> _batches = [];
    private ProducerIdentity _identity = ProducerIdentity.None;
    private int _nextSequence;
    private int _inFlight;
    private bool _isFlowing;

    public TopicPartition Partition => partition;

    /// <summary>Timestamp of the clock before which nothing is sent: the backoff after a failure.</summary>
    public long NotBefore { get; set; }

    public ProducerBatch? First => _batches.First?.Value;

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>Batches that wait or are under way.</summary>
    public int Count => _batches.Count + _inFlight;

    /// <summary>Adds a record to the last batch, or to a new one where it does not fit; returns whether a batch became ready by
    /// it.</summary>
    public bool Add(PendingRecord record, int batchBytes, long now)
    {
        var last = _batches.Last?.Value;
        var full = last is not null && !last.Closed && last.SizeBytes + record.SizeBytes > batchBytes;
        if (full) last!.Closed = true;
        if (last is null || last.Closed) _batches.AddLast(last = new ProducerBatch(partition, now));
        last.Add(record);
        if (last.SizeBytes >= batchBytes) last.Closed = true;
        return full || last.Closed;
    }

    /// <summary>Whether the oldest batch has to wait for those that are under way.</summary>
    public bool IsHeld(ProducerIdentity identity) =>
        _inFlight > 0 && !(_isFlowing && _inFlight < InFlightMax && identity == _identity && First is { Closed: true, Identity.IsNone: true });

    /// <summary>Whether the oldest batch is to go: full, or waited for long enough, or hurried.</summary>
    public bool IsReady(long now, long lingerTicks, bool hurry) =>
        First is { } first && now >= NotBefore
            && (hurry || first.Closed || first.Attempts > 0 || _batches.Count > 1 || now - first.CreatedAt >= lingerTicks);

    /// <summary>Takes the oldest batch out, to be sent; gives it its sequence the first time.</summary>
    public ProducerBatch Take(ProducerIdentity identity)
    {
        var batch = First!;
        _batches.RemoveFirst();
        batch.Closed = true;
        batch.Attempts++;
        (batch.IsInFlight, batch.IsBehindOthers) = (true, _inFlight++ > 0);
        _isFlowing &= batch.Identity.IsNone && identity == _identity;

        // what may be written keeps its producer and sequence, so that the broker knows it again
        var needsSequence = batch.Identity.IsNone || (batch.IsRefused && batch.Identity != identity);
        batch.IsRefused = false;
        if (identity.IsNone || !needsSequence) return batch;
        if (_identity != identity) (_identity, _nextSequence) = (identity, 0);
        (batch.Identity, batch.BaseSequence) = (identity, _nextSequence);
        _nextSequence = BatchHeader.AddToSequence(_nextSequence, batch.Records.Count);
        return batch;
    }

    /// <summary>A batch is not under way any more, if it was.</summary>
    public void Landed(ProducerBatch batch, bool isWritten)
    {
        if (batch.IsInFlight) _inFlight--;
        batch.IsInFlight = false;
        // after a pause the leader may have forgotten the producer, and would take any sequence for its first
        _isFlowing = isWritten && !_identity.IsNone && batch.Identity == _identity && Count > 0;
    }

    /// <summary>Puts a batch back to where it was, to be sent again with the same sequences.</summary>
    /// <param name="batch">Those that left before it have landed.</param>
    /// <param name="inHalves">As two, for a broker that took nothing of it.</param>
    public void PutBack(ProducerBatch batch, bool inHalves)
    {
        Landed(batch, isWritten: false);
        var next = _batches.First;
        while (batch.IsBehindOthers && next is { Value.Identity.IsNone: false }) next = next.Next;
        foreach (var part in inHalves ? batch.Halves() : [batch])
        {
            if (next is null) _batches.AddLast(part);
            else _batches.AddBefore(next, part);
        }
    }

    /// <summary>Forgets a batch that is not sent any more.</summary>
    public void Remove(ProducerBatch batch) => _batches.Remove(batch);
}
