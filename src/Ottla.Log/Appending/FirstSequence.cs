using Ottla.Protocol.Primitives;

namespace Ottla.Log.Appending;

/// <summary>
/// Requires that the first batch that an idempotent producer writes to a log that has never held a record has sequence
/// 0.
/// </summary>
/// <remarks>
/// A batch with a higher sequence has two possible causes:
/// - The partition was created between the producer's first two requests, so the first batch failed and will be
/// retried. If the log accepted the second batch, it would refuse that retry forever.
/// - The earlier batches were written to a topic that was deleted, or to a replica that was lost. The producer must
/// then start a new epoch, which OUT_OF_ORDER_SEQUENCE_NUMBER prompts.
/// Some clients treat that error as fatal (`IsSequenceErrorFatal`). They get a retriable error instead, and their batch
/// is accepted once a retry shows that it is the oldest one that they still have (`IsOldestRetry`).
/// </remarks>
internal static class FirstSequence
{
    /// <summary>Returns whether the batch passes this rule. If it does not, the batch's error is set.</summary>
    public static bool Admit(ref PendingBatch batch, long logEndOffset)
    {
        if (logEndOffset > 0 || batch.Header.BaseSequence <= 0)
            return true;
        if (batch.IsSequenceErrorFatal && batch.IsOldestRetry)
            return true;
        batch.MayLackPredecessor = true;

        // NOT_ENOUGH_REPLICAS is retriable, and guarantees to the producer that nothing was written.
        batch.Error = batch.IsSequenceErrorFatal ? ErrorCode.NotEnoughReplicas : ErrorCode.OutOfOrderSequenceNumber;
        return false;
    }
}
