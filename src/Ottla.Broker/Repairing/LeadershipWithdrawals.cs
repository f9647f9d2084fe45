using Ottla.Broker.Replication;
using Ottla.Metadata.Control;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Repairing;

/// <summary>
/// Sends withdrawals. With a withdrawal, a partition leader asks the controller to take its leadership away, because
/// its log is damaged or lacks records that an offline replica may have. Any thread.
/// </summary>
/// <remarks>
/// A withdrawal is a tagged field in an AlterPartition request that leaves the ISR unchanged. The result arrives as a
/// metadata change. Each attempt to repair the log repeats the request, so a lost request does no harm.
/// </remarks>
/// <param name="changes">
/// An AlterPartition queue that only withdrawals use, so that a withdrawal does not replace a queued ISR change.
/// </param>
internal sealed class LeadershipWithdrawals(IAlterPartitionManager changes)
{
    /// <param name="epoch">The leader epoch in which the reason was found.</param>
    /// <param name="brokers">
    /// The replicas that could lead instead, or the offline replicas that this leader waits for.
    /// </param>
    public void Request(Partition partition, LeaderEpoch epoch, WithdrawalReason reason, int[] brokers)
    {
        if (partition.Registration is not { } registration || registration.LeaderEpoch != epoch)
            return;

        var brokerEpochs = Array.ConvertAll(registration.Isr, _ => BrokerEpoch.None);
        var unchanged = new IsrProposal(
            epoch,
            registration.PartitionEpoch,
            registration.Isr,
            brokerEpochs,
            registration.LeaderRecoveryState
        );
        changes.Propose(partition, unchanged with { Withdrawal = new(reason, brokers) });
    }
}
