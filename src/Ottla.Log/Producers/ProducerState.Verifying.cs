using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Producers;

/// <content>Which transactions may begin here (KIP-890).</content>
internal sealed partial class ProducerState
{
    private readonly Dictionary<long, TransactionVerification> _verifications = [];

    /// <summary>Null where the transaction is open here already.</summary>
    public TransactionVerification? BeginVerification(ProducerId producer, short epoch, int sequence, bool raisesEpochs)
    {
        if (Find(producer.Value) is { TransactionFirstOffset: >= 0 } open && open.Epoch == epoch) return null;
        if (_verifications.TryGetValue(producer.Value, out var known) && known.Epoch >= epoch)
        {
            // of a former epoch: it counts for nothing, and the coordinator will say so
            if (known.Epoch > epoch) return new TransactionVerification(producer, epoch, sequence, raisesEpochs);
            known.LowestSequence = Math.Min(known.LowestSequence, sequence);
            known.Holders++;
            return known;
        }

        return _verifications[producer.Value] = new TransactionVerification(producer, epoch, sequence, raisesEpochs) { Holders = 1 };
    }

    public void EndVerification(TransactionVerification verification)
    {
        if (--verification.Holders > 0 || !IsValid(verification)) return;
        _verifications.Remove(verification.Producer.Value);
    }

    /// <summary>Whether its producer is known to have sent nothing before this batch that is still missing.</summary>
    public bool HasAllBefore(in BatchHeader header) => _entries.TryGetValue(header.ProducerId.Value, out var entry)
        && (entry.Epoch > header.ProducerEpoch || (entry.Epoch == header.ProducerEpoch && header.BaseSequence - 1 <= entry.LastSequence));

    /// <summary>A transaction has ended. Where epochs rise with each, a marker has the epoch of the next one's records, which may be waiting for
    /// just that end.</summary>
    private void TakeBackVerification(long producerId, short markerEpoch)
    {
        if (!_verifications.TryGetValue(producerId, out var known)) return;
        if (known.Epoch < markerEpoch || (known.Epoch == markerEpoch && !known.RaisesEpochs)) _verifications.Remove(producerId);
    }

    private bool IsValid(TransactionVerification verification) =>
        _verifications.TryGetValue(verification.Producer.Value, out var known) && ReferenceEquals(known, verification);

    private static ErrorCode CheckKnown(ProducerEntry entry, in BatchHeader header)
    {
        if (header.ProducerEpoch < entry.Epoch) return ErrorCode.InvalidProducerEpoch;
        // a coordinator's records have no sequence
        var isOfCoordinator = header is { IsTransactional: true, BaseSequence: BatchHeader.None };
        if (isOfCoordinator) return ErrorCode.None;
        if (header.ProducerEpoch != entry.Epoch)
        {
            if (header.BaseSequence != 0 && entry.Epoch >= 0) return ErrorCode.OutOfOrderSequenceNumber;
        }
        else if (header.BaseSequence != BatchHeader.AddToSequence(entry.LastSequence, 1))
        {
            return ErrorCode.OutOfOrderSequenceNumber;
        }

        return entry.TransactionFirstOffset >= 0 && !header.IsTransactional ? ErrorCode.InvalidTxnState : ErrorCode.None;
    }

    private ErrorCode CheckTransaction(ProducerEntry? entry, in BatchHeader header, TransactionVerification? verification)
    {
        if (entry is { TransactionFirstOffset: >= 0 } && entry.Epoch == header.ProducerEpoch) return ErrorCode.None;
        if (verification is null) return ErrorCode.InvalidTxnState;
        if (ReferenceEquals(verification, TransactionVerification.Waived)) return ErrorCode.None;
        if (!IsValid(verification) || verification.Epoch != header.ProducerEpoch) return ErrorCode.InvalidTxnState;
        if (entry is { BatchCount: > 0 } || header.BaseSequence == BatchHeader.None) return ErrorCode.None;
        // nothing is known of its sequence: then it begins with 0, or with the lowest that is under way
        var isLater = header.BaseSequence > verification.LowestSequence || (verification.RaisesEpochs && header.BaseSequence != 0);
        return isLater ? ErrorCode.OutOfOrderSequenceNumber : ErrorCode.None;
    }
}
