using Ottla.Broker.Coordination.Shards;
using Ottla.Broker.Coordination.Transactions.Markers;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Transactions;

/// <summary>How transactions end: by EndTxn, by a time-out, because their producer is fenced.</summary>
/// <remarks>
/// Owned by the shard's loop; decides on records and an answer, and changes nothing. The end is decided with one record, and from when that
/// is committed nothing takes it back: markers go to all partitions (<see cref="IMarkerSink"/>), also from the next coordinator, and when
/// they are there a second record says so.
/// </remarks>
internal sealed class TransactionEnds(TransactionTable table, int partition, LeaderEpoch epoch, IMarkerSink markers)
{
    /// <param name="Id">The transactional id.</param>
    /// <param name="Producer">Whose.</param>
    /// <param name="Epoch">In which epoch.</param>
    /// <param name="Commits">Or aborts.</param>
    /// <param name="Version">`transaction.version` as the client speaks it.</param>
    public readonly record struct Request(string Id, ProducerId Producer, short Epoch, bool Commits, short Version)
    {
        public bool RaisesEpochs => Version >= Transaction.EpochsRise;
    }

    /// <param name="request">What the client says.</param>
    /// <param name="fresh">An id that was never given out; none where the step runs for the first time.</param>
    /// <param name="reply">Gets the answer.</param>
    /// <param name="decision">Gets the record.</param>
    public void End(in Request request, ProducerId fresh, Reply<ProducerAnswer> reply, Decision decision)
    {
        if (table.Find(request.Id) is not { } known)
        {
            decision.Answer(reply, ProducerAnswer.Refused(ErrorCode.InvalidProducerIdMapping));
            return;
        }

        var isRepeated = IsRepeated(request, known);
        if (known.IsAwaitedBy(request.Producer)) decision.Answer(reply, ProducerAnswer.Refused(ErrorCode.ConcurrentTransactions));
        else if (known.Producer != request.Producer && !isRepeated) decision.Answer(reply, ProducerAnswer.Refused(ErrorCode.InvalidProducerIdMapping));
        else if (!isRepeated && !known.IsOf(request.Epoch)) decision.Answer(reply, ProducerAnswer.Refused(ErrorCode.ProducerFenced));
        else if (AnswerOf(request, known, isRepeated) is not { } answer) End(request, known, fresh, reply, decision);
        else if (answer is { Error: ErrorCode.None, Epoch: Transaction.FencingEpochMax }) ReplaceProducerId(known, fresh, reply, decision);
        else decision.Answer(reply, answer);
    }

    /// <summary>The coordinator aborted the transaction with the last epoch, which no producer may use: it continues with a new id.</summary>
    private static void ReplaceProducerId(Transaction aborted, ProducerId fresh, Reply<ProducerAnswer> reply, Decision decision)
    {
        Invariant.That(!aborted.Status.IsPrepared());
        if (fresh == ProducerId.None)
        {
            decision.Answer(reply, ProducerAnswer.AskAgain);
            return;
        }

        var replaced = aborted with { Producer = fresh, PreviousProducer = aborted.Producer, Epoch = 0, UpdatedMs = decision.NowMs };
        decision.Append(new CoordinatorRecord(replaced.Id, replaced));
        decision.Answer(reply, ProducerAnswer.Of(replaced));
    }

    /// <summary>Shuts the producer out with a higher epoch and aborts what it has begun. Another one has come, so it may not ask for that
    /// epoch with its own, as if it had raised it itself.</summary>
    public void Fence(Transaction ongoing, Decision decision) => Prepare(Aborted(ongoing, decision) with { LastEpoch = Transaction.NoEpoch }, decision);

    /// <summary>Aborts with a higher epoch, so that nothing of it comes later. Its producer is still the only one and may go on: it asks for
    /// the new epoch with the one that it has (KIP-588).</summary>
    public void Abort(Transaction ongoing, Decision decision) => Prepare(Aborted(ongoing, decision), decision);

    /// <summary>Aborts what takes too long.</summary>
    public void Expire(string id, Decision decision)
    {
        if (table.Find(id) is not { } known) return;
        if (known.IsTimedOut(decision.NowMs)) Abort(known, decision);
        // its time counts from now on: if its producer is gone, nobody could read on until this clock is where the other one was
        else if (known.IsOfFuture(decision.NowMs)) decision.Append(new CoordinatorRecord(id, known with { StartMs = decision.NowMs }));
    }

    /// <summary>The log was loaded: what was decided and not completed goes on.</summary>
    public void Resume(string id, Decision decision)
    {
        if (table.Find(id) is { } known && known.Status.IsPrepared()) Send(known, decision);
    }

    /// <summary>All partitions have the marker of this end.</summary>
    public void Complete(MarkerOrder order, Decision decision)
    {
        // another end since then, or one that was completed
        if (table.Find(order.Id) is not { } known || !known.Status.IsPrepared()) return;
        // where epochs don't rise, the producer's next transaction differs in nothing but being another
        if (known.Producer != order.Producer || known.Epoch != order.Epoch || !ReferenceEquals(known.Partitions, order.Partitions)) return;
        decision.Append(new CoordinatorRecord(known.Id, known.Complete(decision.NowMs)));
    }

    /// <summary>Asked once more because the answer was lost: the epoch that it has was raised since by that very request.</summary>
    private static bool IsRepeated(in Request request, Transaction known)
    {
        if (!known.RaisesEpochs || !request.RaisesEpochs || known.Status is TransactionStatus.Empty or TransactionStatus.Ongoing) return false;
        if (request.Producer == known.Producer) return request.Epoch + 1 == known.Epoch;
        return request.Producer == known.PreviousProducer && request.Epoch == Transaction.ExhaustedEpoch && known.Epoch == 0
            && !known.Status.IsPrepared();
    }

    /// <summary>Null where there is something to end.</summary>
    private static ProducerAnswer? AnswerOf(in Request request, Transaction known, bool isRepeated)
    {
        // of epochs that rise only the next transaction has this one: it was begun without partitions. The last one may have been of a
        // version whose epochs don't
        var isNext = request.RaisesEpochs && !isRepeated;
        switch (known.Status)
        {
            case TransactionStatus.Ongoing:
                return null;
            case TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort when isNext:
                return ProducerAnswer.Refused(ErrorCode.ConcurrentTransactions);
            case TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort:
                return ProducerAnswer.Refused(request.Commits == (known.Status == TransactionStatus.PrepareCommit)
                    ? ErrorCode.ConcurrentTransactions
                    : ErrorCode.InvalidTxnState);
            case TransactionStatus.CompleteCommit or TransactionStatus.CompleteAbort when !isNext:
                return request.Commits == (known.Status == TransactionStatus.CompleteCommit)
                    ? ProducerAnswer.Of(known)
                    : ProducerAnswer.Refused(ErrorCode.InvalidTxnState);
            default:
                return request is { Commits: false, RaisesEpochs: true } ? null : ProducerAnswer.Refused(ErrorCode.InvalidTxnState);
        }
    }

    private void End(in Request request, Transaction known, ProducerId fresh, Reply<ProducerAnswer> reply, Decision decision)
    {
        var isExhausted = request.RaisesEpochs && known.Epoch >= Transaction.ExhaustedEpoch;
        if (isExhausted && fresh == ProducerId.None)
        {
            decision.Answer(reply, ProducerAnswer.AskAgain);
            return;
        }

        var raised = request.RaisesEpochs ? (short)(known.Epoch + 1) : known.Epoch;
        var prepared = known.Prepare(request.Commits, raised, request.Version, isExhausted ? fresh : ProducerId.None, decision.NowMs);
        Prepare(prepared, decision);
        decision.Answer(reply, new ProducerAnswer(ErrorCode.None, prepared.Next.Producer, prepared.Next.Epoch));
    }

    private static Transaction Aborted(Transaction ongoing, Decision decision)
    {
        Invariant.That(ongoing.Status == TransactionStatus.Ongoing);
        var epoch = (short)Math.Min(Transaction.FencingEpochMax, ongoing.Epoch + 1);
        return ongoing.Prepare(commits: false, epoch, ongoing.ClientVersion, ProducerId.None, decision.NowMs);
    }

    private void Prepare(Transaction prepared, Decision decision)
    {
        decision.Append(new CoordinatorRecord(prepared.Id, prepared));
        Send(prepared, decision);
    }

    /// <summary>Not before the decision is committed: else another coordinator might decide otherwise.</summary>
    private void Send(Transaction prepared, Decision decision)
    {
        var order = new MarkerOrder(
            partition, prepared.Id, prepared.Producer, prepared.Epoch, prepared.Status == TransactionStatus.PrepareCommit, epoch,
            (sbyte)prepared.ClientVersion, prepared.Partitions);
        decision.WhenCommitted(() => markers.Send(order));
    }
}
