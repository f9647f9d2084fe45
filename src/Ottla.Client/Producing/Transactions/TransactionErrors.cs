using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing.Transactions;

/// <summary>Classifies errors by their effect on a transaction (KIP-1050).</summary>
internal static class TransactionErrors
{
    /// <summary>Classifies the error of a call that had no effect.</summary>
    public static TransactionFault ToTransactionFault(this ErrorCode code)
    {
        if (code.IsFatalToProducer())
            return TransactionFault.Fatal;
        return code.IsRetriable() ? TransactionFault.Retriable : TransactionFault.Abortable;
    }

    /// <summary>
    /// Whether the producer cannot continue, for example because it is fenced or not authorized. An abort recovers from
    /// all other errors.
    /// </summary>
    public static bool IsFatalToProducer(this ErrorCode code) =>
        code
            is ErrorCode.ProducerFenced
                or ErrorCode.InvalidProducerEpoch
                or ErrorCode.InvalidProducerIdMapping
                or ErrorCode.InvalidTxnState
                or ErrorCode.TransactionalIdAuthorizationFailed
                or ErrorCode.ClusterAuthorizationFailed
                or ErrorCode.UnsupportedVersion;
}
