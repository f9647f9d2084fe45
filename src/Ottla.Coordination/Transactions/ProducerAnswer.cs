using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Transactions;

/// <summary>What a producer goes on with: the answer to InitProducerId and EndTxn.</summary>
/// <param name="Error">None, or why there is nothing else in it.</param>
/// <param name="Producer">Its id.</param>
/// <param name="Epoch">Its epoch.</param>
/// <param name="NeedsProducerId">Nothing was decided: the step has to come again with an id that was never given out, for which the
/// controller may have to be asked.</param>
internal sealed record ProducerAnswer(ErrorCode Error, ProducerId Producer, short Epoch, bool NeedsProducerId = false)
{
    public static readonly ProducerAnswer AskAgain = new(ErrorCode.None, ProducerId.None, Transaction.NoEpoch, NeedsProducerId: true);

    public static ProducerAnswer Refused(ErrorCode error) => new(error, ProducerId.None, Transaction.NoEpoch);

    public static ProducerAnswer Of(Transaction transaction) => new(ErrorCode.None, transaction.Producer, transaction.Epoch);
}
