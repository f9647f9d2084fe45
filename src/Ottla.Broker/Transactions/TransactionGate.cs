using Ottla.Broker.Coordination.Transactions;
using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Transactions;

/// <summary>Lets batches of a transaction into their partitions once its coordinator has said that they are part of it (KIP-890).</summary>
/// <remarks>Any thread. Where a transaction is open in all partitions of a request already, nobody is asked and nothing waits.</remarks>
/// <param name="verifier">Asks.</param>
/// <param name="verifies">`transaction.partition.verification.enable`, as of now; producers of version 2 are always asked for, for it is the
/// broker that adds their partitions.</param>
internal sealed class TransactionGate(TransactionVerifier verifier, Func<bool> verifies)
{
    /// <summary>The version of Produce from which on the broker adds partitions.</summary>
    private const short FirstThatAdds = 12;

    /// <summary>The version of Produce that knows TRANSACTION_ABORTABLE.</summary>
    private const short FirstThatKnowsAbortable = 11;

    /// <summary>A batch at the gate. <see cref="End"/> has to be called when it was appended or given up.</summary>
    public sealed class Entry(Partition partition, in BatchHeader header)
    {
        private readonly (ProducerId Id, short Epoch, int Sequence) _producer = (header.ProducerId, header.ProducerEpoch, header.BaseSequence);
        private bool _isHeld;

        public TopicPartition At => partition.Name;

        public (ProducerId Id, short Epoch) Producer => (_producer.Id, _producer.Epoch);

        /// <summary>None where it may be appended, with <see cref="Verification"/>.</summary>
        public ErrorCode Error { get; set; }

        public TransactionVerification? Verification { get; private set; }

        /// <summary>The coordinator has to be asked.</summary>
        public bool Waits => _isHeld && Error == ErrorCode.None;

        public void Begin(bool adds)
        {
            (Error, Verification) = partition.BeginVerification(_producer.Id, _producer.Epoch, _producer.Sequence, adds);
            _isHeld = Verification is not null;
        }

        public void Waive() => Verification = TransactionVerification.Waived;

        public void End()
        {
            if (_isHeld) partition.EndVerification(Verification!);
            _isHeld = false;
        }
    }

    /// <summary>Finds out of each whether it may be appended.</summary>
    /// <param name="id">The transactional id.</param>
    /// <param name="entries">All batches of one request that belong to its transaction.</param>
    /// <param name="version">Of Produce.</param>
    /// <param name="ending">The client is gone, or the node stops.</param>
    public ValueTask Admit(string id, IReadOnlyList<Entry> entries, short version, CancellationToken ending)
    {
        if (entries.Any(entry => entry.Producer != entries[0].Producer))
        {
            foreach (var entry in entries) entry.Error = ErrorCode.InvalidProducerIdMapping;
            return default;
        }

        var adds = version >= FirstThatAdds;
        var asks = adds || verifies();
        List<Entry>? waiting = null;
        foreach (var entry in entries)
        {
            if (asks) entry.Begin(adds);
            else entry.Waive();
            if (entry.Waits) (waiting ??= []).Add(entry);
        }

        return waiting is null ? default : new(Ask(id, waiting, adds, version >= FirstThatKnowsAbortable, ending));
    }

    private async Task Ask(string id, List<Entry> waiting, bool adds, bool knowsAbortable, CancellationToken ending)
    {
        var (producer, epoch) = waiting[0].Producer;
        var request = new TransactionParts.Request(
            id, producer, epoch, waiting.Select(static entry => entry.At).ToHashSet(), adds ? Transaction.EpochsRise : (short)0);
        var answer = await verifier.Ask(request, adds, ending).ConfigureAwait(false);
        foreach (var entry in waiting) entry.Error = TransactionVerifier.ForProducer(answer.ErrorOf(entry.At), knowsAbortable);
    }
}
