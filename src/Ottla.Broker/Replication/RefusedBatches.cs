using Ottla.Log;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>Of each idempotent producer, the first batch that a partition refused for a reason that passes: a full disk, too few replicas,
/// not leading yet, an earlier batch that an empty log may lack.</summary>
/// <remarks>
/// The batches that were under way behind it get the same answer. OUT_OF_ORDER_SEQUENCE_NUMBER would be true as well, but librdkafka takes
/// a new epoch on it and sends again what other partitions may have written; and a log that does not know the producer would take the
/// second batch for its first.
/// Any thread, because a former leader refuses batches while a stalled write still holds the writer lock.
/// </remarks>
internal sealed class RefusedBatches
{
    /// <summary>Clients' `request.timeout.ms`: who has not sent it again by then may have given it up.</summary>
    private const int KeptMs = 30_000;

    /// <summary>A few KB for a partition. With more the oldest is forgotten, and answered as by Apache Kafka.</summary>
    private const int ProducersMax = 128;

    private readonly OrderedDictionary<ProducerId, (short Epoch, int Sequence, ErrorCode Why, long UntilMs)> _first = [];
    private readonly Lock _gate = new();
    private long _untilMs;

    /// <summary>Whether nothing is to be remembered any more.</summary>
    public bool IsOver(long nowMs) => _first.Count == 0 || nowMs >= Volatile.Read(ref _untilMs);

    /// <summary>Whether the log has refused a batch that the next ones of its producer must not overtake.</summary>
    public static bool AnyLacksPredecessor(ReadOnlySpan<PendingBatch> batches)
    {
        foreach (ref readonly var batch in batches)
        {
            if (batch.MayLackPredecessor) return true;
        }

        return false;
    }

    /// <summary>Marks the retry of a refused batch, and the batches that come behind it.</summary>
    public void Mark(Span<PendingBatch> batches, long nowMs)
    {
        if (IsOver(nowMs)) return;
        using var locked = _gate.EnterScope();
        foreach (ref var batch in batches)
            batch = batch with { RefusalBefore = Before(batch, nowMs), IsOldestRetry = IsFirstRefused(batch) };
    }

    /// <summary>What became of batches: all were refused for one reason, or, without one, each says so itself.</summary>
    public void Note(ReadOnlySpan<PendingBatch> batches, ErrorCode ofAll, long nowMs)
    {
        using var locked = _gate.EnterScope();
        foreach (ref readonly var batch in batches)
        {
            ref readonly var header = ref batch.Header;
            var why = ofAll == ErrorCode.None ? batch.Error : ofAll;
            if (!header.HasProducerId || header.BaseSequence < 0 || (why != ErrorCode.None && Before(batch, nowMs) != ErrorCode.None)) continue;
            _first.Remove(header.ProducerId);
            var isRetriable = why is ErrorCode.KafkaStorageError or ErrorCode.NotEnoughReplicas or ErrorCode.NotLeaderOrFollower;
            if (!isRetriable && !batch.MayLackPredecessor) continue;
            if (_first.Count == ProducersMax)
            {
                // Producers that evicted each other before their retries would keep an empty log empty.
                if (batch.KeepsSequence && batch.MayLackPredecessor && HasOnlyAwaitedRetries(nowMs)) continue;
                _first.RemoveAt(0);
            }

            _untilMs = nowMs + KeptMs;
            _first.Add(header.ProducerId, (header.ProducerEpoch, header.BaseSequence, why, _untilMs));
        }
    }

    private bool HasOnlyAwaitedRetries(long nowMs) => nowMs < _first.GetAt(0).Value.UntilMs;

    private bool IsFirstRefused(in PendingBatch batch) => _first.TryGetValue(batch.Header.ProducerId, out var first)
        && first.Epoch == batch.Header.ProducerEpoch
        && first.Sequence == batch.Header.BaseSequence;

    private ErrorCode Before(in PendingBatch batch, long nowMs) =>
        _first.TryGetValue(batch.Header.ProducerId, out var first) && first.Epoch == batch.Header.ProducerEpoch && first.Sequence < batch.Header.BaseSequence
        && nowMs < first.UntilMs ? first.Why : ErrorCode.None;
}
