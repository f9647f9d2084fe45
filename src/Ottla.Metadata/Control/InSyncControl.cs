using Ottla.Metadata.Image;
using Ottla.Metadata.Records;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control;

/// <summary>Handles AlterPartition, in which a leader proposes a new ISR (KIP-497, KIP-841, KIP-903).</summary>
/// <remarks>
/// It is part of the active <see cref="Controller"/>, and runs only on the metadata event loop. A handler changes no
/// metadata itself: it returns the records to append, and the response to send once they are committed. Adding the last
/// new replica of a reassignment to the ISR completes the reassignment, which may remove the requesting leader.
/// </remarks>
public sealed class InSyncControl
{
    // The values of LeaderRecoveryState (KIP-704). The last occurs only in a PartitionChangeRecord.
    internal const sbyte Recovered = 0;
    internal const sbyte Recovering = 1;
    internal const sbyte NoRecoveryStateChange = -1;

    private readonly ControlState _state;

    internal InSyncControl(ControlState state) => _state = state;

    /// <param name="request">The request of the partitions' leader.</param>
    /// <param name="version">
    /// The request version. Before version 3 it has no broker epochs for the ISR members, so they are not checked.
    /// </param>
    public MetadataDecision<AlterPartitionResponse> AlterPartition(AlterPartitionRequest request, short version)
    {
        var response = new AlterPartitionResponse();
        var epochCheck = _state.ValidateBrokerEpoch(request.BrokerId, request.BrokerEpoch);
        if (!epochCheck.IsOk)
        {
            response.ErrorCode = epochCheck.Code;
            return MetadataDecision.WithoutRecords(response);
        }

        var records = new List<VersionedRecord>();
        var seenPartitions = new HashSet<(Uuid Topic, int Partition)>();
        foreach (var topicRequest in request.Topics)
        {
            var topic = _state.Image.Topics.Find(topicRequest.TopicId);
            var topicResponse = new AlterPartitionResponse.TopicData
            {
                TopicId = topicRequest.TopicId,
                Partitions = [],
            };
            foreach (var partition in topicRequest.Partitions)
                topicResponse.Partitions.Add(AlterUnlessDuplicate(topic, partition));

            response.Topics.Add(topicResponse);
        }

        // The records may be split over several batches, because each partition's change is valid on its own.
        return MetadataDecision.NonAtomic(records, response);

        AlterPartitionResponse.PartitionData AlterUnlessDuplicate(
            TopicImage? topic,
            AlterPartitionRequest.PartitionData partition
        )
        {
            if (topic is null)
                return ErrorResult(partition, ErrorCode.UnknownTopicId);

            // A second change of the same partition is based on a state that the first has made stale.
            var isFirstChange = seenPartitions.Add((topic.Id, partition.PartitionIndex));
            if (!isFirstChange)
                return ErrorResult(partition, ErrorCode.InvalidUpdateVersion);

            return ChangeIsr(request.BrokerId, topic, partition, ProposedIsr(partition, version), records);
        }
    }

    private AlterPartitionResponse.PartitionData ChangeIsr(
        int broker,
        TopicImage topic,
        AlterPartitionRequest.PartitionData request,
        (int Id, long Epoch)[] proposedIsr,
        List<VersionedRecord> records
    )
    {
        var partition = topic.Partition(request.PartitionIndex);
        if (partition is null)
            return ErrorResult(request, ErrorCode.UnknownTopicOrPartition);

        var error = ValidateIsrChange(broker, partition, request, proposedIsr);
        if (error != ErrorCode.None)
            return ErrorResult(request, error);

        // A withdrawal is an Ottla extension in a tagged field: the leader gives up the partition because its log is
        // damaged, or because it may lack records that an offline replica has.
        if (LeaderWithdrawal.Read(request.UnknownTags) is { } withdrawal)
        {
            // The response has no field for a withdrawal, so the error code is its result: INELIGIBLE_REPLICA if the
            // leader stays, and NEW_LEADER_ELECTED if it no longer leads.
            var election = ElectionAfterWithdrawal(withdrawal, topic, request.PartitionIndex, partition);
            if (election is null)
                return ErrorResult(request, ErrorCode.IneligibleReplica);

            election.BuildAndAddTo(records, out _);
            return ErrorResult(request, ErrorCode.NewLeaderElected);
        }

        var builder = new PartitionChangeBuilder(_state, topic, request.PartitionIndex, partition)
        {
            Election = _state.DefaultElectionKind(topic),
            TargetIsr = [.. proposedIsr.Select(member => member.Id)],
            RecoveryState = request.LeaderRecoveryState,
        };
        var updatedPartition = builder.BuildAndAddTo(records, out var change);

        // The leader changes if this ISR completes a reassignment that removes the requesting leader.
        var electedAnotherLeader =
            change is not null && change.Leader != PartitionRegistration.NoLeaderChange && change.Leader != broker;
        if (electedAnotherLeader)
            return ErrorResult(request, ErrorCode.NewLeaderElected);

        return new AlterPartitionResponse.PartitionData
        {
            PartitionIndex = request.PartitionIndex,
            ErrorCode = ErrorCode.None,
            LeaderId = updatedPartition.Leader,
            LeaderEpoch = updatedPartition.LeaderEpoch.Value,
            Isr = [.. updatedPartition.Isr],
            LeaderRecoveryState = updatedPartition.LeaderRecoveryState,
            PartitionEpoch = updatedPartition.PartitionEpoch,
        };
    }

    /// <summary>
    /// Returns the election that replaces a leader that asked to give up the partition. Returns null if the leader must
    /// stay, because it has no successor or no longer needs to wait for a replica.
    /// </summary>
    /// <remarks>
    /// A withdrawal because of missing records can leave the partition without a leader. The controller does not store
    /// which replica it then waits for. Whenever one of the partition's replicas returns, the last leader is elected
    /// again and compares the logs. If an offline replica may still have more records, that leader withdraws again.
    /// </remarks>
    private PartitionChangeBuilder? ElectionAfterWithdrawal(
        LeaderWithdrawal withdrawal,
        TopicImage topic,
        int partitionIndex,
        PartitionRegistration partition
    )
    {
        bool CanTakeOver(int id) => id != partition.Leader && _state.Image.Cluster.CanServe(partition, id);
        if (withdrawal.Reason == WithdrawalReason.Damaged)
        {
            // Here the withdrawal lists the replicas that may succeed the leader.
            var successors = withdrawal.Brokers.Intersect(partition.Isr).Where(CanTakeOver).ToList();
            return successors.Count == 0
                ? null
                : new PartitionChangeBuilder(_state, topic, partitionIndex, partition)
                {
                    MayLead = successors.Contains,
                };
        }

        // The leader lacks the end of its log, and the withdrawal lists the offline replicas that may have those
        // records. The leader stays if one of these replicas is online again, because it can then fetch the records
        // from there. It also stays if the topic allows unclean elections.
        if (withdrawal.Brokers.Any(CanTakeOver) || _state.DefaultElectionKind(topic) == ElectionKind.Unclean)
            return null;

        // Treat the leader as if it had shut down uncleanly, so that it is in neither the ISR nor the ELR.
        return new PartitionChangeBuilder(_state, topic, partitionIndex, partition)
        {
            MayLead = CanTakeOver,
            TargetIsr = [.. partition.Isr.Where(id => id != partition.Leader)],
            UncleanShutdownBroker = partition.Leader,
        };
    }

    private static AlterPartitionResponse.PartitionData ErrorResult(
        AlterPartitionRequest.PartitionData partition,
        ErrorCode error
    ) => new() { PartitionIndex = partition.PartitionIndex, ErrorCode = error };

    /// <summary>
    /// Whether the proposed ISR consists of distinct replicas of the partition, and includes the leader.
    /// </summary>
    private static bool IsWellFormedIsr(PartitionRegistration partition, (int Id, long Epoch)[] proposedIsr)
    {
        var hasDuplicates = proposedIsr.DistinctBy(member => member.Id).Count() != proposedIsr.Length;
        var hasOnlyReplicas = Array.TrueForAll(proposedIsr, member => partition.Replicas.Contains(member.Id));
        var includesLeader = Array.Exists(proposedIsr, member => member.Id == partition.Leader);
        return !hasDuplicates && hasOnlyReplicas && includesLeader;
    }

    private ErrorCode ValidateIsrChange(
        int broker,
        PartitionRegistration partition,
        AlterPartitionRequest.PartitionData request,
        (int Id, long Epoch)[] proposedIsr
    )
    {
        // A leader with newer epochs has received them from a newer controller.
        if (request.LeaderEpoch > partition.LeaderEpoch.Value || request.PartitionEpoch > partition.PartitionEpoch)
            return ErrorCode.NotController;
        if (request.LeaderEpoch < partition.LeaderEpoch.Value)
            return ErrorCode.FencedLeaderEpoch;
        if (broker != partition.Leader)
            return ErrorCode.InvalidRequest;
        if (request.PartitionEpoch < partition.PartitionEpoch)
            return ErrorCode.InvalidUpdateVersion;
        if (!IsWellFormedIsr(partition, proposedIsr))
            return ErrorCode.InvalidRequest;
        if (request.LeaderRecoveryState is not (Recovered or Recovering))
            return ErrorCode.InvalidRequest;

        // A recovering leader must be the only ISR member, and a recovered partition cannot return to recovering.
        var mayBeRecovering = proposedIsr.Length <= 1 && partition.LeaderRecoveryState != Recovered;
        if (request.LeaderRecoveryState == Recovering && !mayBeRecovering)
            return ErrorCode.InvalidRequest;

        return Array.TrueForAll(proposedIsr, member => IsEligible(partition, member))
            ? ErrorCode.None
            : ErrorCode.IneligibleReplica;
    }

    /// <summary>
    /// Whether the replica may be in the ISR. A joining replica's log directory must be online too, because the
    /// follower's last fetch may reach the leader after the directory's failure was reported.
    /// </summary>
    private bool IsEligible(PartitionRegistration partition, (int Id, long Epoch) member)
    {
        if (_state.Image.Cluster.Broker(new BrokerId(member.Id)) is not { IsActive: true } broker)
            return false;

        var hasStaleEpoch = member.Epoch != BrokerEpoch.None.Value && member.Epoch != broker.Epoch.Value;
        if (hasStaleEpoch)
            return false;

        return partition.Isr.Contains(member.Id) || broker.CanServeFrom(partition.DirectoryOf(member.Id));
    }

    private static (int Id, long Epoch)[] ProposedIsr(AlterPartitionRequest.PartitionData partition, short version) =>
        version < 3
            ? [.. partition.NewIsr.Select(id => (id, BrokerEpoch.None.Value))]
            : [.. partition.NewIsrWithEpochs.Select(member => (member.BrokerId, member.BrokerEpoch))];
}
