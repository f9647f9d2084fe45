using Ottla.Broker.Replication;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Checkers;

/// <summary>Checks after each event on a node that committed records are on the replicas that must have them.</summary>
/// <remarks>
/// Committed records are on every member of the latest ISR, because any of them may lead next. When they were
/// committed, they were on `min.insync.replicas` replicas (KIP-966). A leader's high watermark never decreases within
/// an epoch. Where the topic flushes before it commits, a replica's log counts only up to its durable end.
/// Only running nodes are checked. A replica may lack records after a crash until the controller knows that it has
/// restarted.
/// </remarks>
internal sealed class ReplicationChecker(IReadOnlyList<ClusterNode> nodes)
{
    private readonly Dictionary<(Uuid Topic, int Number), WatchedPartition> _watched = [];
    private readonly List<WatchedPartition> _changed = [];
    private readonly ReplicaStates[] _states = [.. nodes.Select(_ => new ReplicaStates())];
    private readonly TruncationChecker _truncations = new(nodes);
    private readonly IsrExpansionChecker _isrExpansions = new(nodes);
    private readonly MetadataImage?[] _images = new MetadataImage?[nodes.Count];

    /// <summary>How often each node has been checked.</summary>
    private readonly long[] _checkCounts = new long[nodes.Count];

    /// <summary>Returns a violation after an event on the node, or null.</summary>
    public string? Check(ClusterNode node)
    {
        if (node.Server is not { } server || !_states[node.Id - 1].Update(server))
            return null;
        _changed.Clear();
        var checkNumber = ++_checkCounts[node.Id - 1];
        foreach (var partition in _states[node.Id - 1].Partitions)
        {
            if (partition.Registration is not { } registration || partition.Log is not { } log)
                continue;
            if (
                (
                    _truncations.Check(node, partition, registration, log)
                    ?? _isrExpansions.Check(node, partition)
                    ?? MarkerChecker.Check(node, partition)
                ) is
                { } cut
            )
                return cut;
            var key = (partition.Topic.Id, partition.Name.Partition);
            if (!_watched.TryGetValue(key, out var watched))
                _watched[key] = watched = new(partition.Name, nodes.Count);

            // A replica that knows of its lost end fetches it before it leads, so it may be elected.
            var end = partition is { IsLeader: false, Hosted.LostEnd: { } lost } ? lost.To : Offset.Zero;
            end = Offset.Max(end, log.CommittableEnd);

            // Deleted records need no flush.
            end = Offset.Max(end, log.LogStartOffset);
            if (
                watched.ObserveReplica(checkNumber, node, partition, registration, end.Value, out var isChanged) is
                { } violation
            )
                return violation;
            if (isChanged)
                _changed.Add(watched);
        }

        // A leader learns of a new ISR from the controller's response, before it has applied the image.
        ApplyImage(node, server.Controller.Image);
        foreach (var watched in _changed)
        {
            if (watched.CheckCommittedRecords(_checkCounts, nodes) is { } violation)
                return violation;
        }

        return null;
    }

    public void Forget(Uuid topicId)
    {
        foreach (var key in _watched.Keys.Where(key => key.Topic == topicId).ToArray())
            _watched.Remove(key);
    }

    private void ApplyImage(ClusterNode node, MetadataImage image)
    {
        ref var known = ref _images[node.Id - 1];
        if (ReferenceEquals(known, image))
            return;
        known = image;
        foreach (var (key, watched) in _watched)
        {
            if (
                image.Topics.Find(key.Topic)?.Partition(key.Number) is { } registration
                && watched.UpdateIsr(registration.PartitionEpoch, registration.Isr)
            )
                _changed.Add(watched);
        }
    }

    private sealed class WatchedPartition(TopicPartition name, int nodes)
    {
        private readonly Replica[] _replicas = new Replica[nodes];
        private (int PartitionEpoch, int[] Isr) _latest = (-1, []);
        private long _committed;
        private string _committedBy = "";
        private int _requiredCopies;
        private bool _hasRisen;

        /// <returns>Whether the ISR is newer than the known one.</returns>
        public bool UpdateIsr(int partitionEpoch, ReadOnlySpan<int> isr)
        {
            if (partitionEpoch <= _latest.PartitionEpoch)
                return false;
            _latest = (partitionEpoch, isr.ToArray());
            return true;
        }

        public string? ObserveReplica(
            long checkNumber,
            ClusterNode node,
            Partition partition,
            PartitionRegistration registration,
            long end,
            out bool isChanged
        )
        {
            ref var replica = ref _replicas[node.Id - 1];
            // The controller's response reaches the leader before any image does.
            var hasNewIsr =
                UpdateIsr(registration.PartitionEpoch, registration.Isr)
                | (partition.Leader.IsrState is { } inSync && UpdateIsr(inSync.PartitionEpoch, inSync.Isr));
            isChanged = hasNewIsr || replica.End != end || replica.SeenAt != checkNumber - 1 || partition.IsLeader;
            var (epoch, before) = replica.Led;
            var minIsr = partition.Topic.Policy.MinInsyncReplicas;
            // A stopping node is not checked. The high watermark that it restarts with may have risen then, before
            // min.insync.replicas was raised.
            var highWatermark = partition.HighWatermark.Value.Value;
            (long Mark, int MinIsr) atStart =
                replica.Run is { } run && run != node.Process!.Name ? (highWatermark, replica.MinIsr) : replica.AtStart;
            var minIsrAtCommit = highWatermark <= atStart.Mark ? Math.Min(minIsr, atStart.MinIsr) : minIsr;
            replica = new(checkNumber, end, default, node.Process!.Name, minIsr, atStart);
            if (!partition.IsLeader)
                return null;
            replica.Led = (registration.LeaderEpoch.Value, highWatermark);
            if (highWatermark > end)
                return $"{node.Process!.Name} reports {name} as committed up to {highWatermark}, and its log ends at {end}";
            if (epoch == registration.LeaderEpoch.Value && highWatermark < before)
                return $"the high watermark of {name} at {node.Process!.Name} went back from {before} to {highWatermark} in leader epoch {epoch}";
            if (highWatermark <= _committed)
                return null;
            (_committed, _committedBy, _hasRisen) = (highWatermark, node.Process!.Name, true);
            _requiredCopies = Math.Min(
                minIsrAtCommit,
                registration.Replicas.Length - registration.AddingReplicas.Length
            );
            return null;
        }

        public string? CheckCommittedRecords(long[] checkCounts, IReadOnlyList<ClusterNode> nodes)
        {
            foreach (var member in _latest.Isr)
            {
                if (
                    IsSeen(member - 1, checkCounts, nodes)
                    && _replicas[member - 1] is var replica
                    && replica.End < _committed
                )
                {
                    return $"{name} is committed up to {_committed} according to {_committedBy}, but node {member} ends at {replica.End} though it is in the ISR "
                        + $"({string.Join(',', _latest.Isr)}) of partition epoch {_latest.PartitionEpoch}";
                }
            }

            if (!_hasRisen)
                return null;
            _hasRisen = false;
            var copies = 0;
            for (var i = 0; i < _replicas.Length; i++)
            {
                // The log of a starting node is unknown, so it counts as a copy.
                var isStarting = nodes[i].IsUp && !IsSeen(i, checkCounts, nodes);
                if (isStarting || _replicas[i].End >= _committed || HadAtStop(nodes[i]))
                    copies++;
            }

            return copies >= _requiredCopies
                ? null
                : $"{_committedBy} reports {name} as committed up to {_committed}, which {copies} replicas have; {_requiredCopies} are required";
        }

        private bool HadAtStop(ClusterNode node) =>
            node.LogsAtStop.Any(log => log.Partition == name && log.LogEndOffset.Value >= _committed);

        /// <summary>Whether a node runs and has the replica.</summary>
        private bool IsSeen(int node, long[] checkCounts, IReadOnlyList<ClusterNode> nodes) =>
            nodes[node].Server is not null && _replicas[node].SeenAt == checkCounts[node];
    }

    /// <param name="SeenAt">The number of the last check that found the replica.</param>
    /// <param name="End">The end of the records that it can commit.</param>
    /// <param name="Led">The leader epoch and high watermark if it leads, and otherwise zeros.</param>
    /// <param name="Run">
    /// The process in which it was seen, and <paramref name="MinIsr"/> its min.insync.replicas then.
    /// </param>
    /// <param name="AtStart">
    /// The high watermark that this run began with, and the min.insync.replicas last seen in the run before.
    /// </param>
    private record struct Replica(
        long SeenAt,
        long End,
        (int Epoch, long HighWatermark) Led,
        string? Run,
        int MinIsr,
        (long Mark, int MinIsr) AtStart
    );
}
