using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Transactions.Markers;

/// <summary>A transaction whose end is decided and has to be told to its partitions.</summary>
/// <param name="StatePartition">Partition of `__transaction_state` whose coordinator decided.</param>
/// <param name="Id">The transactional id.</param>
/// <param name="Producer">Whose.</param>
/// <param name="Epoch">Of the markers.</param>
/// <param name="Commits">Or is aborted.</param>
/// <param name="CoordinatorEpoch">Of the coordinator: partitions refuse those of older ones.</param>
/// <param name="TransactionVersion">As the client speaks it.</param>
/// <param name="Partitions">Who has to hear of it.</param>
internal sealed record MarkerOrder(
    int StatePartition, string Id, ProducerId Producer, short Epoch, bool Commits, LeaderEpoch CoordinatorEpoch, sbyte TransactionVersion,
    TransactionPartitions Partitions);

/// <summary>Where ends that are decided go; tells the coordinator when a transaction's partitions all know.</summary>
internal interface IMarkerSink
{
    /// <summary>Does not wait, and calls nobody back on this thread.</summary>
    void Send(MarkerOrder order);

    /// <summary>This node coordinates that partition of `__transaction_state` no more, or not in that epoch: nothing is sent for
    /// it.</summary>
    void Forget(int statePartition, LeaderEpoch coordinatorEpoch);
}
