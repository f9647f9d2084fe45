using Ottla.Metadata.Image;
using Ottla.Metadata.Records;
using Ottla.Protocol.Messages;
using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control;

/// <summary>Tracks which log directories are online and which directory holds each replica (KIP-858).</summary>
/// <remarks>
/// It is part of the active <see cref="Controller"/>, and runs only on the metadata event loop. A handler changes no
/// metadata itself: it returns the records to append, and the response to send once they are committed.
/// </remarks>
public sealed class DirectoryControl
{
    // The versions of BrokerRegistrationChangeRecord that added LogDirs and CordonedLogDirs.
    private const short LogDirsRecordVersion = 2;
    private const short CordonedDirsRecordVersion = 3;

    private readonly ControlState _state;
    private readonly ElectionControl _elections;

    internal DirectoryControl(ControlState state, ElectionControl elections)
    {
        _state = state;
        _elections = elections;
    }

    private static readonly Comparer<Uuid> UuidOrder = Comparer<Uuid>.Create(
        (a, b) => a.High != b.High ? a.High.CompareTo(b.High) : a.Low.CompareTo(b.Low)
    );

    /// <summary>Handles AssignReplicasToDirs, in which a broker reports the directory of each replica.</summary>
    /// <remarks>
    /// A replica that is assigned to an offline directory, or to the reserved ID for a lost log, loses leadership. An
    /// assignment to an online directory triggers an election if the partition has no leader.
    /// </remarks>
    public MetadataDecision<AssignReplicasToDirsResponse> AssignReplicasToDirs(AssignReplicasToDirsRequest request)
    {
        var response = new AssignReplicasToDirsResponse();
        if (!_state.Version.HasDirectories)
        {
            response.ErrorCode = ErrorCode.UnsupportedVersion;
            return MetadataDecision.WithoutRecords(response);
        }

        var validation = _state.ValidateBrokerEpoch(request.BrokerId, request.BrokerEpoch);
        if (!validation.IsOk)
        {
            response.ErrorCode = validation.Code;
            return MetadataDecision.WithoutRecords(response);
        }

        var records = new List<VersionedRecord>();
        foreach (var directory in request.Directories)
        {
            var directoryResponse = new AssignReplicasToDirsResponse.DirectoryData { Id = directory.Id };
            foreach (var topic in directory.Topics)
            {
                var topicResponse = new AssignReplicasToDirsResponse.TopicData
                {
                    TopicId = topic.TopicId,
                    Partitions = [],
                };
                foreach (var partition in topic.Partitions)
                {
                    var error = AssignReplica(
                        request.BrokerId,
                        directory.Id,
                        topic.TopicId,
                        partition.PartitionIndex,
                        records
                    );
                    topicResponse.Partitions.Add(
                        new() { PartitionIndex = partition.PartitionIndex, ErrorCode = error }
                    );
                }

                directoryResponse.Topics.Add(topicResponse);
            }

            response.Directories.Add(directoryResponse);
        }

        return MetadataDecision.Of(records, response);
    }

    private ErrorCode AssignReplica(
        int broker,
        Uuid directory,
        Uuid topicId,
        int partitionIndex,
        List<VersionedRecord> records
    )
    {
        if (_state.Image.Topics.Find(topicId) is not { } topic)
            return ErrorCode.UnknownTopicId;
        if (topic.Partition(partitionIndex) is not { } partition)
            return ErrorCode.UnknownTopicOrPartition;
        var replicaIndex = Array.IndexOf(partition.Replicas, broker);
        if (replicaIndex < 0)
            return ErrorCode.NotLeaderOrFollower;
        if (partition.Directories[replicaIndex] == directory)
            return ErrorCode.None;
        List<Uuid> directories = [.. partition.Directories];
        directories[replicaIndex] = directory;
        var directoryChange = new PartitionChangeRecord { Directories = directories };
        if (HasLastLeaderLostItsDisk(partition, broker, directory))
            directoryChange.LastKnownElr = [];
        // Derive the leader and ISR changes from the partition as it is after the move, and merge both into one record.
        var movedPartition = partition.After(directoryChange, _state.Lists);
        var change = BuildChangeAfterMove(topic, partitionIndex, movedPartition, broker);
        change.LastKnownElr ??= directoryChange.LastKnownElr;
        change.Directories = directories;
        records.Add(_state.ToPartitionChangeRecord(topicId, partitionIndex, change));
        return ErrorCode.None;
    }

    /// <summary>
    /// Whether the broker is the partition's last known leader and its replica moves from a failed directory to an
    /// online directory. The new replica is empty. If it were elected as the last known leader, the other replicas
    /// would truncate their logs to match.
    /// </summary>
    private bool HasLastLeaderLostItsDisk(PartitionRegistration partition, int broker, Uuid directory)
    {
        // As in Kafka, LastKnownElr holds the last leader of a leaderless partition.
        if (partition.Replicas.Length == 1 || !partition.LastKnownElr.Contains(broker))
            return false;
        var registration = _state.Image.Cluster.Brokers[broker];
        var previousDirectory = partition.DirectoryOf(broker);

        // A reserved ID, such as UNASSIGNED, names no real directory, so it does not show that a disk has failed.
        return !DirectoryIds.IsReserved(previousDirectory)
            && !registration.CanServeFrom(previousDirectory)
            && registration.CanServeFrom(directory);
    }

    /// <summary>Returns the leader and ISR changes that follow from a replica's new directory.</summary>
    private PartitionChangeRecord BuildChangeAfterMove(
        TopicImage topic,
        int partitionIndex,
        PartitionRegistration partition,
        int broker
    )
    {
        var isOnline = _state.Image.Cluster.Brokers[broker].CanServeFrom(partition.DirectoryOf(broker));
        var isLeaderOrInIsr = partition.Leader == broker || partition.Isr.Contains(broker);
        // A replica that comes online matters only if it can give the partition a leader. One that goes offline matters
        // only if it leads or is in the ISR.
        var isAffected = isOnline ? !partition.HasLeader : isLeaderOrInIsr;
        if (!isAffected)
            return new PartitionChangeRecord { Leader = PartitionRegistration.NoLeaderChange };
        var builder = new PartitionChangeBuilder(_state, topic, partitionIndex, partition)
        {
            Election = _state.DefaultElectionKind(topic),
        };
        if (!isOnline)
            builder.TargetIsr = [.. partition.Isr.Where(id => id != broker)];
        return builder.Build() ?? new PartitionChangeRecord { Leader = PartitionRegistration.NoLeaderChange };
    }

    /// <summary>
    /// Adds the records for the offline and cordoned directories (KIP-1066) that a heartbeat reports.
    /// </summary>
    /// <param name="broker">The sender of the heartbeat.</param>
    /// <param name="lostDirectories">Its registered directories that are now offline.</param>
    /// <param name="cordoned">Its cordoned directories, or null if they were not reported.</param>
    /// <param name="removeReplicas">
    /// Whether the replicas in the lost directories still have to be removed from leadership and the ISR.
    /// </param>
    /// <param name="records">Receives the records.</param>
    internal void AddHeartbeatChanges(
        BrokerRegistration broker,
        Uuid[] lostDirectories,
        IReadOnlyList<Uuid>? cordoned,
        bool removeReplicas,
        List<VersionedRecord> records
    )
    {
        if (!_state.Version.HasDirectories)
            return;
        if (removeReplicas && lostDirectories.Length > 0)
            _elections.AddChangesForLeavingBroker(broker.Id.Value, lostDirectories, records);

        List<Uuid>? online = lostDirectories.Length == 0 ? null : [.. broker.Directories.Except(lostDirectories)];
        AddRegistrationChange(broker, online, cordoned, records);
    }

    /// <summary>Adds the record that updates the directories in a broker's registration, if they changed.</summary>
    /// <param name="online">All online directories, or null if they are unchanged.</param>
    /// <param name="cordoned">All cordoned directories, or null if they were not reported.</param>
    private void AddRegistrationChange(
        BrokerRegistration broker,
        IReadOnlyList<Uuid>? online,
        IReadOnlyList<Uuid>? cordoned,
        List<VersionedRecord> records
    )
    {
        var change = new BrokerRegistrationChangeRecord
        {
            BrokerId = broker.Id.Value,
            BrokerEpoch = broker.Epoch.Value,
        };
        // The lowest record version that has the fields that are set; null if nothing has changed.
        short? version = null;

        // The record cannot express an empty list. A broker without online directories is fenced instead.
        if (online is { Count: > 0 })
        {
            change.LogDirs = [.. online];
            version = LogDirsRecordVersion;
        }

        var hasCordonChanged =
            cordoned is not null
            && _state.Version.HasCordonedDirectories
            && !HaveSameIds(cordoned, broker.CordonedDirectories ?? []);
        if (hasCordonChanged)
        {
            change.CordonedLogDirs = [.. cordoned!];
            version = CordonedDirsRecordVersion;
        }

        if (version is { } recordVersion)
            records.Add(new VersionedRecord(change, recordVersion));
    }

    private static bool HaveSameIds(IReadOnlyList<Uuid> list, IReadOnlyList<Uuid> other) =>
        list.Order(UuidOrder).SequenceEqual(other.Order(UuidOrder));
}
