using Ottla.Metadata.Image;
using Ottla.Metadata.Records;
using Ottla.Protocol.Messages;
using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control;

/// <summary>
/// Handles BrokerHeartbeat, in which a broker reports its metadata offset and its desired state (KIP-631).
/// </summary>
/// <remarks>
/// Owned by the metadata loop. It changes no metadata itself, but returns the records to append. Only the in-memory
/// <see cref="BrokerSessions"/> change at once. The records are "non-atomic": a broker can have too many partitions for
/// one batch.
/// <para>
/// A broker is unfenced once it has replayed its own registration, and so all earlier metadata. In a controlled
/// shutdown its leaderships move first. It may stop when every active broker has replayed that change, so that none
/// still directs clients to it.
/// </para>
/// <para>
/// Besides heartbeats, Ottla has a failure detector. It demotes a broker that is unreachable or has a bad disk, which
/// means that the broker should not lead.
/// </para>
/// </remarks>
public sealed class HeartbeatControl
{
    // The values of Fenced and InControlledShutdown in a BrokerRegistrationChangeRecord.
    internal const sbyte NoChange = 0;
    internal const sbyte Fence = 1;
    internal const sbyte Unfence = -1;
    private const sbyte EnterControlledShutdown = 1;

    private readonly ControlState _state;
    private readonly ElectionControl _elections;
    private readonly DirectoryControl _directories;
    private readonly DemotionControl _demotionControl;

    internal HeartbeatControl(ControlState state, ElectionControl elections, DirectoryControl directories)
    {
        _state = state;
        _elections = elections;
        _directories = directories;
        _demotionControl = new DemotionControl(state, elections);
    }

    private enum BrokerControlState
    {
        Fenced,
        Unfenced,
        ControlledShutdown,
        ShutdownNow,
    }

    /// <summary>The number of brokers that this controller has fenced after a session timeout.</summary>
    public int TimedOut { get; private set; }

    /// <summary>Returns the milliseconds since each broker's last heartbeat.</summary>
    public IReadOnlyDictionary<int, long> Silences(long nowMs) => _state.Sessions.TimesSinceHeartbeat(nowMs);

    /// <summary>Renews the broker's session, and fences it, unfences it or advances its controlled shutdown.</summary>
    /// <param name="request">The broker's current and desired state.</param>
    public MetadataDecision<BrokerHeartbeatResponse> BrokerHeartbeat(BrokerHeartbeatRequest request)
    {
        var epochCheck = _state.ValidateBrokerEpoch(request.BrokerId, request.BrokerEpoch);
        if (!epochCheck.IsOk)
            return MetadataDecision.WithoutRecords(new BrokerHeartbeatResponse { ErrorCode = epochCheck.Code });
        var broker = _state.Image.Cluster.Broker(new BrokerId(request.BrokerId))!;

        // The broker epoch is the offset of its registration record.
        var isCaughtUp = request.CurrentMetadataOffset >= broker.Epoch.Value;
        var current = StateOf(broker);
        var next = current switch
        {
            BrokerControlState.Fenced => NextStateWhenFenced(broker, request, isCaughtUp),
            BrokerControlState.Unfenced => NextStateWhenUnfenced(broker, request),
            _ => NextStateInControlledShutdown(broker),
        };

        var records = new List<VersionedRecord>();
        Uuid[] lostDirectories = [.. broker.Directories.Intersect(request.OfflineLogDirs)];
        if (next != current)
            AddTransitionRecords(broker, next, lostDirectories, records);

        _state.Sessions.RecordHeartbeat(broker, request.CurrentMetadataOffset);

        // An Ottla broker reports its topic defaults in a tagged field, for the topic policy.
        _state.TopicPolicy.RecordBrokerDefaults(broker.Id, request.UnknownTags);

        var beginsControlledShutdown = next == BrokerControlState.ControlledShutdown && current != next;
        if (beginsControlledShutdown)
        {
            var lastRecordOffset = _state.NextOffset + (records.Count - 1);
            _state.Sessions.RecordControlledShutdownOffset(broker, lastRecordOffset);
        }

        // End the session now, so that the broker's next incarnation need not wait for it to expire.
        if (next == BrokerControlState.ShutdownNow)
            EndSession(broker, records);

        // Replicas in lost directories must leave leadership and the ISR. If this heartbeat has fenced the broker or
        // begun its controlled shutdown, the records above already do that for all of its replicas.
        var removesLostReplicas = next == current || next == BrokerControlState.Unfenced;
        _directories.AddHeartbeatChanges(
            broker,
            lostDirectories,
            request.CordonedLogDirs,
            removesLostReplicas,
            records
        );
        return MetadataDecision.NonAtomic(
            records,
            new BrokerHeartbeatResponse
            {
                IsCaughtUp = isCaughtUp,
                IsFenced = next is BrokerControlState.Fenced or BrokerControlState.ShutdownNow,
                ShouldShutDown = next == BrokerControlState.ShutdownNow,
            }
        );
    }

    /// <summary>
    /// Fences one broker whose session has expired, or returns null if there is none. Brokers are fenced one at a time,
    /// because the changes for a shared partition must build on each other.
    /// </summary>
    public MetadataDecision<Done>? FenceSilent()
    {
        foreach (var broker in _state.Image.Cluster.Brokers.Values)
        {
            if (!IsExpectedToSendHeartbeats(broker) || _state.Sessions.IsAlive(broker))
                continue;

            // A broker that still waits for its last heartbeat response cannot send another, so its session is renewed.
            var wasRenewed = _state.Sessions.RenewIfResponsePending(broker);
            if (wasRenewed)
                continue;
            var records = new List<VersionedRecord>();
            if (broker.Fenced)
            {
                // Fencing it again shows that its start has failed, so that elected replicas no longer wait for it.
                records.Add(RegistrationChangeRecord(broker, fenced: Fence, inShutdown: NoChange));
            }
            else
            {
                AddFencing(broker, records);
                TimedOut++;
            }

            return MetadataDecision.NonAtomic(records, Done.Instance);
        }

        return null;
    }

    /// <summary>Immediately fences a broker whose process is confirmed dead.</summary>
    /// <param name="id">The broker's ID.</param>
    /// <param name="epoch">The epoch of the dead incarnation. A later incarnation is not affected.</param>
    public MetadataDecision<Done> FenceDead(BrokerId id, BrokerEpoch epoch)
    {
        if (_state.Image.Cluster.Broker(id) is not { } broker || broker.Epoch != epoch)
            return MetadataDecision.WithoutRecords(new Done(ErrorCode.StaleBrokerEpoch));
        var records = new List<VersionedRecord>();
        if (!broker.Fenced)
            AddFencing(broker, records);
        EndSession(broker, records);
        return MetadataDecision.NonAtomic(records, Done.Instance);
    }

    /// <summary>
    /// When <see cref="FenceSilent"/> is next due if no heartbeat arrives, or <see cref="long.MaxValue"/> for never.
    /// </summary>
    internal long NextSessionExpiryMs =>
        _state.Sessions.NextExpiryMs(_state.Image.Cluster.Brokers.Values.Where(IsExpectedToSendHeartbeats));

    private static bool IsExpectedToSendHeartbeats(BrokerRegistration broker) =>
        !broker.Fenced || broker.Runs.IsStarting;

    private BrokerControlState NextStateWhenFenced(
        BrokerRegistration broker,
        BrokerHeartbeatRequest request,
        bool isCaughtUp
    )
    {
        if (request.WantShutDown)
            return BrokerControlState.ShutdownNow;

        // A broker that the failure detector found unreachable stays fenced despite its heartbeats, unless a partition
        // needs it.
        var isUnreachable = _state.Demotions.IsUnreachable(broker.Id);
        if (isUnreachable && !_demotionControl.IsNeededForAvailability(broker.Id.Value))
            return BrokerControlState.Fenced;

        return !request.WantFence && isCaughtUp ? BrokerControlState.Unfenced : BrokerControlState.Fenced;
    }

    private BrokerControlState NextStateWhenUnfenced(BrokerRegistration broker, BrokerHeartbeatRequest request)
    {
        if (request.WantFence)
            return request.WantShutDown ? BrokerControlState.ShutdownNow : BrokerControlState.Fenced;
        if (!request.WantShutDown)
            return BrokerControlState.Unfenced;

        return _elections.LeadsAnyPartition(broker.Id.Value)
            ? BrokerControlState.ControlledShutdown
            : BrokerControlState.ShutdownNow;
    }

    /// <summary>The broker may stop once it leads nothing, and all active brokers have replayed that change.</summary>
    private BrokerControlState NextStateInControlledShutdown(BrokerRegistration broker)
    {
        var mustKeepRunning =
            _elections.LeadsAnyPartition(broker.Id.Value) || !_state.Sessions.IsShutdownPropagated(broker);
        return mustKeepRunning ? BrokerControlState.ControlledShutdown : BrokerControlState.ShutdownNow;
    }

    private void AddTransitionRecords(
        BrokerRegistration broker,
        BrokerControlState next,
        Uuid[] lostDirectories,
        List<VersionedRecord> records
    )
    {
        switch (next)
        {
            case BrokerControlState.Unfenced:
                records.Add(RegistrationChangeRecord(broker, fenced: Unfence, inShutdown: NoChange));
                _elections.AddElectionsForUnfencedBroker(
                    broker.Id.Value,
                    [.. broker.Directories.Except(lostDirectories)],
                    records
                );
                break;
            case BrokerControlState.ControlledShutdown:
                records.Add(RegistrationChangeRecord(broker, fenced: NoChange, inShutdown: EnterControlledShutdown));
                _elections.AddChangesForLeavingBroker(broker.Id.Value, directories: null, records);
                break;
            default:
                // The next state is Fenced or ShutdownNow. A broker that is already fenced has no leaderships to move.
                if (!broker.Fenced)
                    AddFencing(broker, records);
                break;
        }
    }

    /// <summary>
    /// Ends the session, and with it any demotion of the broker.
    /// </summary>
    private void EndSession(BrokerRegistration broker, List<VersionedRecord> records)
    {
        _state.Sessions.EndSession(broker);
        if (_state.Demotions.Of(broker.Id.Value) is { } demotion)
            records.Add(DemotionControl.RecordOf(demotion with { State = DemotionState.Ended }));
    }

    private void AddFencing(BrokerRegistration broker, List<VersionedRecord> records)
    {
        _elections.AddChangesForLeavingBroker(broker.Id.Value, directories: null, records);
        records.Add(RegistrationChangeRecord(broker, fenced: Fence, inShutdown: NoChange));
    }

    /// <summary>Builds a registration change. Starting a controlled shutdown needs record version 1.</summary>
    internal static VersionedRecord RegistrationChangeRecord(
        BrokerRegistration broker,
        sbyte fenced,
        sbyte inShutdown
    ) =>
        new(
            new BrokerRegistrationChangeRecord
            {
                BrokerId = broker.Id.Value,
                BrokerEpoch = broker.Epoch.Value,
                Fenced = fenced,
                InControlledShutdown = inShutdown,
            },
            inShutdown != NoChange ? (short)1 : (short)0
        );

    private static BrokerControlState StateOf(BrokerRegistration broker) =>
        broker switch
        {
            { Fenced: true } => BrokerControlState.Fenced,
            { InControlledShutdown: true } => BrokerControlState.ControlledShutdown,
            _ => BrokerControlState.Unfenced,
        };
}
