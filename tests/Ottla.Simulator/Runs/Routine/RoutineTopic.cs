using System.Text;
using Ottla.Broker.Replication;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Histories.Checkers;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Routine;

/// <summary>A partition that is written with acks=1, and a model of the records that it must keep.</summary>
/// <param name="shortRetention">The only node whose retention deletes records.</param>
internal sealed class RoutineTopic(Cluster cluster, string name, ClusterNode shortRetention)
{
    private const int ValueBytes = 250;
    private const int WriteIntervalMs = 200;

    /// <summary>A new leader copies at least this many records from its predecessor before its wait ends.</summary>
    private const int TailRecordsMax = 20;

    /// <summary>A change to a leader that lacks more may lose what was acknowledged this shortly before it.</summary>
    private const int AtRiskMs = 2 * ClusterNode.LagMsMax;

    private readonly List<Acknowledgement> _acknowledged = [];
    private readonly List<long> _leaderChangesMs = [];
    private readonly Dictionary<ClusterNode, long> _lags = [];
    private ClusterNode? _lastLeader;
    private long _leaderSinceMs;
    private int[] _lastIsr = [];
    private Offset _expiredOnLeaderBelow;

    public TopicPartition Partition { get; } = new(name, 0);

    public bool ShouldStop { get; set; }

    /// <summary>Whether the short retention no longer applies, so that it excuses no further loss.</summary>
    public bool IsRetentionUndone { get; set; }

    public ClusterNode? Leader =>
        cluster
            .Nodes.Where(node => ReplicaOn(node)?.IsLeader == true)
            .MaxBy(node => ReplicaOn(node)!.LeaderEpoch.Value);

    private long NowMs => cluster.Network.Simulation.Now / Simulation.TicksPerMs;

    public NewTopic Describe(int[] replicas, int minInsyncReplicas) =>
        new(name)
        {
            Assignment = [replicas],
            Configs = new Dictionary<string, string?>
            {
                ["internal.segment.bytes"] = "5000",
                ["min.insync.replicas"] = $"{minInsyncReplicas}",
                ["leader.replication.throttled.replicas"] = "*",
            },
        };

    public async Task Write()
    {
        await using var producer = NewProducer(new() { Acks = Acks.Leader, Idempotent = false });
        for (var number = 0; !ShouldStop; number++)
        {
            var value = $"{number}".PadRight(ValueBytes, '.');
            var written = await producer.Send(Record(value)).ConfigureAwait(false);
            _acknowledged.Add(new(written.Offset, value, NowMs));
            await cluster.Delay(WriteIntervalMs).ConfigureAwait(false);
        }
    }

    /// <summary>Writes one record with acks=all, and returns the error if that fails.</summary>
    public async Task<string?> FindRefusal()
    {
        await using var producer = NewProducer(new() { Idempotent = false, DeliveryTimeoutMs = 35_000 });
        try
        {
            await producer.Send(Record("all")).ConfigureAwait(false);
            return null;
        }
        catch (Exception refused) when (refused is BrokerException or TimeoutException)
        {
            return refused.Message;
        }
    }

    /// <summary>
    /// Notes the two events that excuse a loss, and checks new ISR members.
    /// Call it more often than a fetch can be made.
    /// </summary>
    public void Observe()
    {
        if (!IsRetentionUndone && ReplicaOn(shortRetention) is { IsLeader: true, Log: { } log })
            _expiredOnLeaderBelow = Offset.Max(_expiredOnLeaderBelow, log.LogStartOffset);
        if (Leader is not { } leader)
            return;
        if (leader != _lastLeader && _lags.GetValueOrDefault(leader) > TailRecordsMax)
            _leaderChangesMs.Add(NowMs);

        if (leader != _lastLeader)
            _leaderSinceMs = NowMs;
        _lastLeader = leader;
        foreach (var node in cluster.Nodes)
            _lags[node] = EndOn(leader) - EndOn(node);
        CheckNewMembers(ReplicaOn(leader)!.Registration!.Isr);
    }

    /// <summary>
    /// A replica must not join the ISR far behind its leader. A loss would seldom show that, because a new leader
    /// first copies from its predecessor.
    /// </summary>
    private void CheckNewMembers(int[] isr)
    {
        foreach (var node in cluster.Nodes.Where(node => isr.Contains(node.Id) && !_lastIsr.Contains(node.Id)))
        {
            var due = _acknowledged.FindLast(record => record.AtMs > _leaderSinceMs && record.AtMs < NowMs - AtRiskMs);
            if (due is not null && ReplicaOn(node)?.Log?.LogEndOffset <= due.Offset)
                cluster.ReportViolation($"{node.Host} has joined the ISR of {Partition} without offset {due.Offset}");
        }

        _lastIsr = isr;
    }

    public void ObserveStoppedLeader(ClusterNode node)
    {
        if (node != shortRetention || IsRetentionUndone)
            return;
        foreach (var log in node.LogsAtStop.Where(log => log.Partition == Partition))
            _expiredOnLeaderBelow = Offset.Max(_expiredOnLeaderBelow, log.LogStartOffset);
    }

    /// <summary>Returns a loss since the last call that nothing excuses. The partition must have a leader.</summary>
    public string? Verify()
    {
        Observe();
        var leader = Leader!;
        var log = ReplicaOn(leader)!.Log!;
        var stored = StoredLog.Read(leader.Disk, leader.Host, log.Directory, hasText: true, out var invalid);
        var values = stored
            .Records.Where(record => record.Offset >= log.LogStartOffset.Value)
            .Select(record => record.Value)
            .ToHashSet();
        var lost = _acknowledged.FindAll(record => !values.Contains(record.Value) && !MayBeLost(record));
        if (lost is [var first, ..])
            return $"{Partition} lacks {lost.Count} acknowledged records on {leader.Host}, from offset {first.Offset}";
        if (_acknowledged is not [.., var last] || NowMs - last.AtMs > AtRiskMs)
            return $"{Partition} acknowledges no records";

        _acknowledged.RemoveAll(record => !values.Contains(record.Value));
        _leaderChangesMs.Clear();
        return invalid;
    }

    private bool MayBeLost(Acknowledgement record) =>
        record.Offset < _expiredOnLeaderBelow
        || _leaderChangesMs.Exists(changeMs => Math.Abs(changeMs - record.AtMs) <= AtRiskMs);

    private long EndOn(ClusterNode node) => ReplicaOn(node)?.Log?.LogEndOffset.Value ?? 0;

    private Partition? ReplicaOn(ClusterNode node) => node.Server?.Partitions.Find(Partition);

    private ProducerRecord Record(string value) => new(name) { Partition = 0, Value = Encoding.UTF8.GetBytes(value) };

    private Producer NewProducer(ProducerOptions producerOptions)
    {
        var (options, platform) = cluster.Client($"writes-{name}");
        return new Producer(options, producerOptions, platform);
    }

    private sealed record Acknowledgement(Offset Offset, string Value, long AtMs);
}
