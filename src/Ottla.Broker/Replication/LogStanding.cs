using Ottla.Log.Directories;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>
/// Tracks whether a replica may serve as soon as it is elected, or must first compare its log with the other replicas.
/// </summary>
/// <remarks>
/// <para>
/// Followers truncate to their leader's log, so a poor log must not lead while a better one is running. A replica that
/// has stayed in the ISR since it last led or caught up needs no comparison. Any other replica does. That includes one
/// that has just started, because a snapshot of a running broker cannot be told from an ordinary crash.
/// </para>
/// <para>
/// The loop that applies metadata changes it. The follower's appends and the comparison report to it from other
/// threads, and the comparison reads it.
/// </para>
/// </remarks>
internal sealed class LogStanding(BrokerId self)
{
    private readonly Lock _gate = new();

    /// <summary>Whether the latest registration has this replica in the ISR. An append may see an older one.</summary>
    private bool _isInIsr;

    /// <summary>A new partition starts in sync, because none of its replicas has records.</summary>
    private volatile bool _isInSync = true;
    private volatile bool _isUnverifiedAfterCrash;
    private volatile bool _hasCaughtUp;
    private volatile int _comparedInEpoch = LeaderEpoch.None.Value;
    private volatile HandoverChain? _chain;

    /// <summary>The epoch of the latest registration, unless it has no leader or that leader has served.</summary>
    private volatile int _undecidedEpoch = LeaderEpoch.None.Value;

    /// <summary>
    /// Whether the broker has started without a clean shutdown, and this replica was not in sync since.
    /// </summary>
    public bool IsUnverifiedAfterCrash => _isUnverifiedAfterCrash;

    /// <summary>Whether this replica is known to have all committed records.</summary>
    public bool IsInSync => _isInSync;

    /// <summary>Called before the first registration, if the partition existed before this process hosted it.</summary>
    public void MarkPreexisting(bool wasCleanShutdown)
    {
        _isInSync = false;
        _isUnverifiedAfterCrash = !wasCleanShutdown;
    }

    /// <summary>
    /// Records that this replica leads, or that it is in the ISR and has its leader's committed records.
    /// </summary>
    public void MarkInSync()
    {
        // Every append of a follower gets here, so the fields are written only if they change.
        if (_isInSync)
            return;
        lock (_gate)
        {
            if (!_isInIsr)
                return;
            _isUnverifiedAfterCrash = false;
            _isInSync = true;
        }
    }

    /// <summary>Records that this replica has its leader's committed records, but is not in the ISR yet.</summary>
    public void MarkCaughtUp() => _hasCaughtUp = true;

    /// <summary>Allows this replica to lead in the epoch, unless its log still has a lost end.</summary>
    public void MarkCompared(LeaderEpoch epoch) => _comparedInEpoch = epoch.Value;

    /// <summary>Returns the chain to which a comparison in this epoch belongs.</summary>
    public HandoverChain JoinChain(LeaderEpoch epoch, long nowMs)
    {
        lock (_gate)
            return epoch.Value == _undecidedEpoch ? _chain ??= new(nowMs) : new(nowMs);
    }

    /// <summary>Records that a leader serves, so that the next election begins another chain of hand-overs.</summary>
    public void EndChain()
    {
        if (_undecidedEpoch == LeaderEpoch.None.Value)
            return;
        lock (_gate)
        {
            _undecidedEpoch = LeaderEpoch.None.Value;
            _chain = null;
        }
    }

    /// <summary>Follows this replica's membership in the ISR.</summary>
    public void Apply(PartitionRegistration? before, PartitionRegistration registration, HostedLog hosted)
    {
        if (!registration.HasLeader)
            EndChain();
        else if (registration.LeaderEpoch != before?.LeaderEpoch)
            _undecidedEpoch = registration.LeaderEpoch.Value;

        lock (_gate)
        {
            _isInIsr = registration.Isr.Contains(self.Value);
            if (!_isInIsr)
            {
                _isInSync = false;
                return;
            }
        }

        if (before is null || before.Isr.Contains(self.Value))
            return;

        // An election adds a replica to the ISR too, but only another leader has checked that it has caught up.
        if (registration.Leader != self.Value)
            MarkInSync();

        // One image can bring both the entry into the ISR and an election.
        var isElectedAfterCatchingUp = _hasCaughtUp && !registration.IsRecovering;
        if (_isInSync || isElectedAfterCatchingUp)
            ClearLostEnd(hosted);
        _hasCaughtUp = false;
    }

    /// <summary>Whether the registration elects this replica, and it must compare its log before it leads.</summary>
    public bool NeedsComparison(PartitionRegistration registration, HostedLog hosted)
    {
        if (registration.Leader != self.Value)
            return false;
        if (hosted.LostEnd is not null)
            return true;
        if (registration.Replicas.Length == 1 || _comparedInEpoch == registration.LeaderEpoch.Value)
            return false;

        return registration.IsRecovering || !_isInSync;
    }

    /// <summary>On an idle partition, no further fetch response arrives that could clear the lost end.</summary>
    private static void ClearLostEnd(HostedLog hosted)
    {
        if (hosted.LostEnd is not null)
            hosted.TryRunUnderWriterLock(hosted.ClearLostEnd);
    }
}
