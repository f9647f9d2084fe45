using Ottla.Configuration.Changes;
using Ottla.Metadata.Image;
using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control;

/// <summary>Which replicas a leader election may choose.</summary>
internal enum ElectionKind
{
    /// <summary>Any replica that has all committed records.</summary>
    Clean,

    /// <summary>The preferred replica, if it has all committed records.</summary>
    Preferred,

    /// <summary>
    /// Any active replica if there is no clean candidate. Records that only the other replicas have are lost.
    /// </summary>
    Unclean,
}

/// <summary>
/// Builds the change record of one partition. The caller sets the target state, and <see cref="Build"/> derives the
/// rest.
/// </summary>
/// <remarks>
/// It has no side effects and is used once. The steps, in order:
/// <list type="number">
/// <item>Complete a reassignment whose new replicas are all in sync, unless too few replicas would be in sync
/// afterwards.</item>
/// <item>Keep eligible leader replicas (ELR) while the ISR is below <c>min.insync.replicas</c> (KIP-966).</item>
/// <item>Elect a leader if there is no valid one.</item>
/// <item>Bump the leader epoch if a replica was removed.</item>
/// </list>
/// <para>
/// Without ELR, the ISR never loses its last member, which has all records. With ELR, the ISR may become empty and its
/// former members stay eligible. If the ELR becomes empty too, the last leader is elected uncleanly when it returns.
/// </para>
/// <para>
/// An uncleanly elected leader is "recovering": it compares its log with those of the other replicas, and waits for
/// offline replicas unless an operator has accepted the loss (<see cref="AcceptsDataLoss"/>).
/// </para>
/// <para>
/// <c>LastKnownElr</c> has two uses. While the partition has no leader, it holds the last leader, as in Kafka. While a
/// leader is recovering, it holds that leader to record that the loss was accepted.
/// </para>
/// </remarks>
internal sealed class PartitionChangeBuilder
{
    private readonly ControlState _state;
    private readonly TopicImage _topic;
    private readonly int _partitionIndex;
    private readonly PartitionRegistration _partition;
    private readonly bool _isElrEnabled;
    private readonly int[] _initialIsr;
    private int[] _targetElr;

    public PartitionChangeBuilder(
        ControlState state,
        TopicImage topic,
        int partitionIndex,
        PartitionRegistration partition
    )
    {
        _state = state;
        _topic = topic;
        _partitionIndex = partitionIndex;
        _partition = partition;
        _isElrEnabled = state.IsElrEnabled;
        _targetElr = _isElrEnabled ? partition.EligibleLeaderReplicas : [];
        _initialIsr = _isElrEnabled ? partition.Isr : IsrWhenElrIsDisabled(partition);
        TargetIsr = _initialIsr;
        TargetReplicas = partition.Replicas;
        AddingReplicas = partition.AddingReplicas;
        RemovingReplicas = partition.RemovingReplicas;
        RecoveryState = partition.LeaderRecoveryState;
        MayLead = id => state.Image.Cluster.CanServe(partition, id);
    }

    public ElectionKind Election { get; set; }

    /// <summary>
    /// Whether the replica on a broker may lead. By default, the broker must be active and the replica's directory
    /// online.
    /// </summary>
    public Func<int, bool> MayLead { get; init; }

    public int[] TargetIsr { get; set; }

    public int[] TargetReplicas { get; set; }

    public int[] AddingReplicas { get; set; }

    public int[] RemovingReplicas { get; set; }

    /// <summary>The target leader recovery state (KIP-704): 0 for recovered, or 1 for recovering.</summary>
    public sbyte RecoveryState { get; set; }

    /// <summary>A broker that stopped uncleanly: it may lack what was committed, so it is not eligible.</summary>
    public int? UncleanShutdownBroker { get; init; }

    /// <summary>
    /// Whether an operator has requested this unclean election, and so accepts that records are lost. The new leader
    /// then does not wait for offline replicas that may have more records.
    /// </summary>
    public bool AcceptsDataLoss { get; init; }

    /// <summary>The record of the change; null where nothing changes.</summary>
    public PartitionChangeRecord? Build()
    {
        var record = new PartitionChangeRecord { Leader = PartitionRegistration.NoLeaderChange };
        CompleteReassignmentIfReady();
        if (_isElrEnabled)
            UpdateElr();
        Elect(record);
        // Without ELR, the ISR must not become empty.
        if (TargetIsr.Length == 0 && !_isElrEnabled)
            TargetIsr = _initialIsr;
        SetIsrAndElr(record);

        // Setting the leader, even to the same broker, bumps the leader epoch.
        if (record.Leader == PartitionRegistration.NoLeaderChange && NeedsLeaderEpochBump(record))
            record.Leader = _partition.Leader;

        SetLastKnownElr(record);
        SetAssignmentChanges(record);
        if (RecoveryState != _partition.LeaderRecoveryState)
            record.LeaderRecoveryState = RecoveryState;

        return IsNoOp(record) ? null : CheckInvariants(record);
    }

    /// <summary>Adds the record of the change, if there is one.</summary>
    /// <returns>The partition's state after the change.</returns>
    public PartitionRegistration BuildAndAddTo(List<Records.VersionedRecord> records, out PartitionChangeRecord? change)
    {
        change = Build();
        if (change is null)
            return _partition;
        records.Add(_state.ToPartitionChangeRecord(_topic.Id, _partitionIndex, change));
        return _partition.After(change, _state.Lists);
    }

    /// <summary>
    /// Returns the ISR to use when ELR is disabled. If it became empty while ELR was enabled, falls back to the ELR and
    /// then to the last leader, which would have stayed in the ISR without the feature.
    /// </summary>
    private static int[] IsrWhenElrIsDisabled(PartitionRegistration partition)
    {
        if (partition.Isr.Length > 0)
            return partition.Isr;

        return partition.EligibleLeaderReplicas.Length > 0 ? partition.EligibleLeaderReplicas : partition.LastKnownElr;
    }

    private void CompleteReassignmentIfReady()
    {
        if (AddingReplicas.Length == 0 && RemovingReplicas.Length == 0)
            return;

        int[] isr = [.. TargetIsr.Except(RemovingReplicas)];
        int[] replicas = [.. TargetReplicas.Except(RemovingReplicas)];
        var hasLeaderCandidate = isr.Any(MayLead);
        var areAddedReplicasInSync = AddingReplicas.All(isr.Contains);
        if (!hasLeaderCandidate || !areAddedReplicasInSync)
            return;

        // A replica being removed may have all committed records even after it has left the ISR. If nothing replaces
        // it, all remaining replicas must be in sync first.
        var lowersReplicationFactor = AddingReplicas.Length < RemovingReplicas.Length;
        if (lowersReplicationFactor && isr.Length < replicas.Length)
            return;

        TargetIsr = isr;
        TargetReplicas = replicas;
        AddingReplicas = [];
        RemovingReplicas = [];
    }

    /// <summary>
    /// Computes the new ELR. It is empty while the ISR has <c>min.insync.replicas</c> members. Below that, the high
    /// watermark does not advance, so former ISR members stay eligible, unless they shut down uncleanly or were
    /// reassigned.
    /// </summary>
    private void UpdateElr()
    {
        var capWithoutElr = MinIsrCap.Of(TargetReplicas.Length, AddingReplicas.Length, mayHaveElr: false);
        if (TargetIsr.Length >= capWithoutElr.Apply(_state.MinIsrOf(_topic)))
        {
            _targetElr = [];
            return;
        }

        var candidates = _partition.Isr.Concat(_partition.EligibleLeaderReplicas).Distinct();
        _targetElr =
        [
            .. candidates
                .Where(id => id != UncleanShutdownBroker && !TargetIsr.Contains(id) && TargetReplicas.Contains(id))
                .Order(),
        ];
    }

    /// <summary>Chooses the leader, and sets it in the record if it changes.</summary>
    private void Elect(PartitionChangeRecord record)
    {
        var (leader, isUnclean) = ChooseLeader();
        if (leader == _partition.Leader)
            return;
        record.Leader = leader;
        // A leader that is elected from the ELR becomes the only ISR member.
        if (_targetElr.Contains(leader))
        {
            TargetIsr = [leader];
            _targetElr = [.. _targetElr.Where(id => id != leader)];
        }

        var isOperatorsUncleanElection = AcceptsDataLoss && leader != PartitionRegistration.NoLeader;
        if (isUnclean || isOperatorsUncleanElection)
            ApplyUncleanElection(record, leader);
    }

    /// <summary>Makes the leader the only ISR member, clears the ELR, and marks the leader as recovering.</summary>
    private void ApplyUncleanElection(PartitionChangeRecord record, int leader)
    {
        record.Isr = [leader];
        _targetElr = [];
        if (_partition.LeaderRecoveryState == InSyncControl.Recovered)
            RecoveryState = InSyncControl.Recovering;
    }

    /// <summary>
    /// Chooses the preferred replica if that was requested, else the current leader, else the healthiest clean
    /// candidate.
    /// </summary>
    /// <remarks>
    /// Ottla's failure detector demotes a broker that is unreachable or has a slow or full disk. The broker is
    /// "unhealthy" while the fault lasts, and stays demoted for a while afterwards.
    /// </remarks>
    private (int Leader, bool IsUnclean) ChooseLeader()
    {
        var wantsPreferred = Election == ElectionKind.Preferred && TargetReplicas.Length > 0;
        if (wantsPreferred && IsUndemotedCleanCandidate(TargetReplicas[0]))
            return (TargetReplicas[0], IsUnclean: false);
        if (_partition.HasLeader && IsCleanCandidate(_partition.Leader))
            return (_partition.Leader, IsUnclean: false);

        // Prefer a replica that is not demoted, then a demoted replica whose fault is gone, then any clean candidate.
        foreach (var id in TargetReplicas)
        {
            if (IsUndemotedCleanCandidate(id))
                return (id, IsUnclean: false);
        }

        foreach (var id in TargetReplicas)
        {
            if (IsCleanCandidate(id) && !_state.Demotions.IsReplicaUnhealthy(_partition, id))
                return (id, IsUnclean: false);
        }

        foreach (var id in TargetReplicas)
        {
            if (IsCleanCandidate(id))
                return (id, IsUnclean: false);
        }

        return ChooseUncleanLeader();
    }

    /// <summary>
    /// Whether the replica may lead and has all committed records. Both ISR and ELR members have them. ISR members also
    /// have the uncommitted records, so the ELR is used only if the ISR is empty.
    /// </summary>
    private bool IsCleanCandidate(int id)
    {
        var completeReplicas = TargetIsr.Length > 0 ? TargetIsr : _targetElr;
        return MayLead(id) && completeReplicas.Contains(id);
    }

    private bool IsUndemotedCleanCandidate(int id) =>
        IsCleanCandidate(id) && !_state.Demotions.IsReplicaDemoted(_partition, id);

    /// <summary>Chooses among the replicas that may lack committed records, or returns no leader.</summary>
    private (int Leader, bool IsUnclean) ChooseUncleanLeader()
    {
        // If no replica is known to have all committed records, the last leader is the best candidate. It is elected
        // even if unclean elections are not allowed.
        var areIsrAndElrEmpty = _isElrEnabled && TargetIsr.Length == 0 && _targetElr.Length == 0;
        if (areIsrAndElrEmpty && _partition.LastKnownElr is [var lastLeader] && MayLead(lastLeader))
            return (lastLeader, IsUnclean: true);
        if (Election != ElectionKind.Unclean)
            return (PartitionRegistration.NoLeader, IsUnclean: false);
        foreach (var id in TargetReplicas)
        {
            // Skip a replica whose disk is full. Electing it would lose records, and the partition still could not
            // accept writes.
            if (MayLead(id) && !_state.Demotions.IsReplicaOnFullDisk(_partition, id))
                return (id, IsUnclean: true);
        }

        return (PartitionRegistration.NoLeader, IsUnclean: false);
    }

    private void SetIsrAndElr(PartitionChangeRecord record)
    {
        var isIsrSetByUncleanElection = record.Isr is not null;
        if (!isIsrSetByUncleanElection && !TargetIsr.AsSpan().SequenceEqual(_partition.Isr))
            record.Isr = [.. TargetIsr];

        if (!_targetElr.AsSpan().SequenceEqual(_partition.EligibleLeaderReplicas))
            record.EligibleLeaderReplicas = [.. _targetElr];
    }

    private bool NeedsLeaderEpochBump(PartitionChangeRecord record)
    {
        var removesReplica = !_partition.Replicas.All(TargetReplicas.Contains);
        if (removesReplica)
            return true;

        // Older metadata versions also bump the leader epoch when the ISR shrinks.
        return _state.Version.BumpsEpochOnIsrShrink && record.Isr is { } isr && !_partition.Isr.All(isr.Contains);
    }

    private void SetLastKnownElr(PartitionChangeRecord record)
    {
        var leader = record.Leader == PartitionRegistration.NoLeaderChange ? _partition.Leader : record.Leader;
        var lastKnown = _isElrEnabled ? ComputeLastKnownElr(leader) : [];
        if (!lastKnown.AsSpan().SequenceEqual(_partition.LastKnownElr))
            record.LastKnownElr = [.. lastKnown];
    }

    /// <summary>Returns the new LastKnownElr, whose two uses are described on the class.</summary>
    private int[] ComputeLastKnownElr(int leader)
    {
        // Without a leader, remember the last one.
        if (leader == PartitionRegistration.NoLeader)
        {
            var isLosingItsLeader = _partition is { HasLeader: true, LastKnownElr: [] };
            return isLosingItsLeader ? [_partition.Leader] : _partition.LastKnownElr;
        }

        // With a leader, remember an accepted loss until that leader has recovered or is replaced.
        var wasAcceptedForThisLeader = _partition.IsLossAccepted && leader == _partition.Leader;
        var isLossAccepted = AcceptsDataLoss || wasAcceptedForThisLeader;
        var recoversFromOtherReplicas = RecoveryState != InSyncControl.Recovered && TargetReplicas.Length > 1;
        return isLossAccepted && recoversFromOtherReplicas ? [leader] : [];
    }

    private void SetAssignmentChanges(PartitionChangeRecord record)
    {
        if (!AddingReplicas.AsSpan().SequenceEqual(_partition.AddingReplicas))
            record.AddingReplicas = [.. AddingReplicas];
        if (!RemovingReplicas.AsSpan().SequenceEqual(_partition.RemovingReplicas))
            record.RemovingReplicas = [.. RemovingReplicas];
        if (TargetReplicas.AsSpan().SequenceEqual(_partition.Replicas))
            return;
        record.Replicas = [.. TargetReplicas];
        if (_state.Version.HasDirectories)
            record.Directories = [.. TargetReplicas.Select(DirectoryOf)];
    }

    private Uuid DirectoryOf(int broker)
    {
        var index = Array.IndexOf(_partition.Replicas, broker);
        return index >= 0 ? _partition.Directories[index] : _state.DefaultDirectory(broker);
    }

    private static bool IsNoOp(PartitionChangeRecord record) =>
        record.Leader == PartitionRegistration.NoLeaderChange
        && record.Isr is null
        && record.Replicas is null
        && record.AddingReplicas is null
        && record.RemovingReplicas is null
        && record.EligibleLeaderReplicas is null
        && record.LastKnownElr is null
        && record.LeaderRecoveryState <= InSyncControl.NoRecoveryStateChange;

    /// <summary>Asserts the invariants that must hold after every change, and returns the record.</summary>
    private PartitionChangeRecord CheckInvariants(PartitionChangeRecord record)
    {
        var after = _partition.After(record, _state.Lists);
        Invariant.That(after.Replicas.Length > 0);
        Invariant.That(after.Isr.All(after.Replicas.Contains));
        Invariant.That(!after.EligibleLeaderReplicas.Any(after.Isr.Contains));
        Invariant.That(
            record.EligibleLeaderReplicas is null || after.EligibleLeaderReplicas.All(after.Replicas.Contains)
        );
        Invariant.That(!after.HasLeader || after.Isr.Contains(after.Leader));
        Invariant.That(after.Isr.Length > 0 || _isElrEnabled || _initialIsr.Length == 0);
        return record;
    }
}
