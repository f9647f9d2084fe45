using Ottla.Coordination;
using Ottla.Coordination.Transactions;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Transactions;

/// <summary>
/// Handles TxnOffsetCommit: verifies the transaction with its coordinator before the group coordinator stores the
/// offsets.
/// </summary>
/// <remarks>
/// Thread-safe. The group's `__consumer_offsets` partition joins the transaction like any other: earlier through
/// AddOffsetsToTxn, or here with transaction version 2.
/// </remarks>
/// <param name="groups">This node's group coordinator.</param>
/// <param name="log">The group coordinator's log.</param>
/// <param name="verifier">Sends the verification requests.</param>
/// <param name="isVerificationEnabled">Returns the current `transaction.partition.verification.enable`.</param>
internal sealed class TransactionalOffsets(
    GroupCoordinator groups,
    ICoordinatorLog log,
    TransactionVerifier verifier,
    Func<bool> isVerificationEnabled
)
{
    /// <summary>The first TxnOffsetCommit version for which the broker adds the partition to the transaction.</summary>
    private const short ImplicitAddMinVersion = 5;

    /// <summary>The first TxnOffsetCommit version that supports TRANSACTION_ABORTABLE.</summary>
    private const short AbortableErrorMinVersion = 4;

    public async Task<TxnOffsetCommitResponse> Commit(
        TxnOffsetCommitRequest request,
        Caller caller,
        CancellationToken cancellation
    )
    {
        var addsPartition = caller.ApiVersion >= ImplicitAddMinVersion;
        if (!addsPartition && !isVerificationEnabled())
            return await groups
                .Transactions.Commit(request, TransactionVerification.Waived, caller)
                .ConfigureAwait(false);
        var partition = groups.PartitionOf(request.GroupId);
        var producer = new ProducerId(request.ProducerId);
        var (error, verification) = log.BeginVerification(partition, producer, request.ProducerEpoch, addsPartition);
        if (error != ErrorCode.None)
            return TransactionalOffsetRequests.Refused(request, ErrorCode.NotCoordinator);
        try
        {
            // The verification is a token like Kafka's verification guard. It is null if the log already knows that
            // this transaction is open, so the transaction coordinator is not needed.
            if (verification is not null)
            {
                var offsetsPartition = new TopicPartition(GroupCoordinator.OffsetsTopic, partition);

                // A producer that lets the broker add the partition uses transaction version 2, the first with epoch
                // bumps.
                var transactionVersion = addsPartition ? Transaction.FirstVersionWithEpochBumps : (short)0;
                var verifyRequest = new AddPartitionsOperations.Request(
                    request.TransactionalId,
                    producer,
                    request.ProducerEpoch,
                    [offsetsPartition],
                    transactionVersion
                );
                var response = await verifier
                    .VerifyOrAdd(verifyRequest, addsPartition, cancellation)
                    .ConfigureAwait(false);
                var clientError = ToClientError(response.ErrorOf(offsetsPartition), caller.ApiVersion);
                if (clientError != ErrorCode.None)
                    return TransactionalOffsetRequests.Refused(request, clientError);
            }

            return await groups.Transactions.Commit(request, verification, caller).ConfigureAwait(false);
        }
        finally
        {
            if (verification is not null)
                log.EndVerification(partition, verification);
        }
    }

    /// <summary>
    /// Maps a verification error for the client. Retriable errors become codes that group clients retry.
    /// </summary>
    internal static ErrorCode ToClientError(ErrorCode error, short version)
    {
        if (error == ErrorCode.NotCoordinator)
            return ErrorCode.CoordinatorNotAvailable;

        var producerError = TransactionVerifier.ToProducerError(
            error,
            supportsAbortable: version >= AbortableErrorMinVersion,
            addsPartitions: version >= ImplicitAddMinVersion
        );
        // ToProducerError maps transient errors to NOT_ENOUGH_REPLICAS, which only Produce clients expect.
        var isRetriable = producerError == ErrorCode.NotEnoughReplicas;
        return isRetriable ? ErrorCode.CoordinatorLoadInProgress : producerError;
    }
}
