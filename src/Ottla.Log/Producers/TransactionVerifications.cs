using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Producers;

/// <summary>
/// Decides which transactions may begin in a partition (KIP-890). The caller must hold the writer lock.
/// </summary>
/// <remarks>
/// Before a producer's first transactional batch is appended, the leader verifies with the coordinator that the
/// partition is part of the transaction. A verification is registered here while that request is in flight. If a marker
/// ends the transaction meanwhile, the verification becomes invalid, so the late batch cannot open a hanging
/// transaction.
/// </remarks>
internal sealed class TransactionVerifications
{
    private readonly Dictionary<long, TransactionVerification> _verifications = [];

    /// <summary>
    /// Registers a verification. Concurrent requests of the same producer and epoch share one, and a newer epoch
    /// replaces it.
    /// </summary>
    /// <param name="bumpsEpoch">
    /// Whether the producer uses transaction version 2, in which each transaction has a new epoch.
    /// </param>
    public TransactionVerification Begin(ProducerId producer, short epoch, int sequence, bool bumpsEpoch)
    {
        var isRegistered = _verifications.TryGetValue(producer.Value, out var known);
        if (!isRegistered || known!.Epoch < epoch)
        {
            var created = new TransactionVerification(producer, epoch, sequence, bumpsEpoch) { ReferenceCount = 1 };
            _verifications[producer.Value] = created;
            return created;
        }

        // A verification for a stale epoch is not registered. The coordinator will reject it.
        if (known.Epoch > epoch)
            return new TransactionVerification(producer, epoch, sequence, bumpsEpoch);

        known.LowestSequence = Math.Min(known.LowestSequence, sequence);
        known.ReferenceCount++;
        return known;
    }

    /// <summary>Releases one request's use of a verification, and removes the verification after the last.</summary>
    public void End(TransactionVerification verification)
    {
        verification.ReferenceCount--;
        if (verification.ReferenceCount > 0 || !IsStillRegistered(verification))
            return;
        _verifications.Remove(verification.Producer.Value);
    }

    /// <summary>Removes the verification once the transaction's first batch is in the log.</summary>
    public void Remove(long producerId) => _verifications.Remove(producerId);

    /// <summary>Invalidates the verification of the transaction that a marker ends.</summary>
    /// <remarks>
    /// With transaction version 2, a transaction at epoch 5 ends with a marker at epoch 6, and the next transaction
    /// also uses epoch 6. A verification with the marker's epoch is therefore kept.
    /// </remarks>
    public void ApplyMarker(long producerId, short markerEpoch)
    {
        if (!_verifications.TryGetValue(producerId, out var known))
            return;
        var isForLaterTransaction = known.BumpsEpoch ? known.Epoch >= markerEpoch : known.Epoch > markerEpoch;
        if (!isForLaterTransaction)
            _verifications.Remove(producerId);
    }

    private bool IsStillRegistered(TransactionVerification verification) =>
        _verifications.TryGetValue(verification.Producer.Value, out var known) && ReferenceEquals(known, verification);

    /// <summary>
    /// Checks that a transactional batch continues an open transaction, or may begin one with this verification.
    /// </summary>
    public ErrorCode Check(in ProducerEntry? entry, in BatchHeader header, TransactionVerification? verification)
    {
        var isTransactionOpen = entry is { HasOpenTransaction: true } open && open.Epoch == header.ProducerEpoch;
        if (isTransactionOpen)
            return ErrorCode.None;
        if (verification is null)
            return ErrorCode.InvalidTxnState;
        // Waived stands for a verification that is disabled or not needed.
        if (ReferenceEquals(verification, TransactionVerification.Waived))
            return ErrorCode.None;
        if (!IsStillRegistered(verification) || verification.Epoch != header.ProducerEpoch)
            return ErrorCode.InvalidTxnState;
        // The caller has already checked the sequence if the producer has earlier batches. A coordinator's batch has no
        // sequence to check.
        if (entry is { BatchCount: > 0 } || header.BaseSequence == BatchHeader.None)
            return ErrorCode.None;
        // The log has no batch of this producer to compare with. The first batch must not overtake one that still waits
        // for the same verification. With transaction version 2, it begins a new epoch, and so must have sequence 0.
        var overtakesWaitingBatch = header.BaseSequence > verification.LowestSequence;
        var skipsStartOfEpoch = verification.BumpsEpoch && header.BaseSequence != 0;
        return overtakesWaitingBatch || skipsStartOfEpoch ? ErrorCode.OutOfOrderSequenceNumber : ErrorCode.None;
    }
}
