using Ottla.Broker;
using Ottla.Runtime.Files;
using Ottla.Simulator.Checkers;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Runs;

/// <summary>
/// Causes one fault at a time in an otherwise healthy cluster, so that the right reaction to each is known.
/// </summary>
internal sealed class SickBrokers(Cluster cluster, string topic, Func<Task<bool>> becomesHealthy)
{
    private const int Rounds = 3;
    private const int SettleMs = 3_000;

    /// <summary>Shorter than a session, so only the failure detector can react in time.</summary>
    private const int FaultMs = 3_000;

    private const int LongFaultMs = 6_000;
    private const int SlowWriteMs = 300;
    private const int BetweenWritesMs = 25;
    private const int Relapses = 3;

    /// <summary>With this many stalled writes, a directory passes all further ones to its own threads.</summary>
    private const int StalledWrites = 8;

    private readonly HealthChecker _checker = new(cluster, topic);

    /// <summary>Frequent preferred elections would expose a broker that is trusted again too early.</summary>
    public static IEnumerable<(string Name, string Value)> BrokerConfigs =>
        [("leader.imbalance.check.interval.seconds", "1"), ("replica.lag.time.max.ms", "30000")];

    public async Task Run()
    {
        Func<ClusterNode, Task>[] faults =
        [
            Freeze,
            CutInbound,
            Hang,
            HangWithMetadata,
            Slow,
            Relapse,
            CutOneLink,
            SlowAll,
            FreezeAll,
        ];
        for (var round = 0; round < Rounds; round++)
        {
            await cluster.Delay(SettleMs).ConfigureAwait(false);
            using var faultScope = cluster.MarkAllFaulty();
            var (fault, node) = (faults[cluster.Random.Next(faults.Length)], cluster.Pick(cluster.Random));
            cluster.AddToTrace(fault.Method.Name, node.Host);
            await fault(node).ConfigureAwait(false);
            if (!await becomesHealthy().ConfigureAwait(false))
                return;
        }
    }

    private async Task Freeze(ClusterNode node)
    {
        node.Freeze();
        await _checker.ExpectDemotion(node, cluster.Delay(FaultMs)).ConfigureAwait(false);
        node.Thaw();
    }

    private async Task CutInbound(ClusterNode node)
    {
        foreach (var other in cluster.Others(node))
            cluster.Network.Cut(other.Host, node.Host);
        await _checker.ExpectDemotion(node, cluster.Delay(FaultMs), isCutOff: true).ConfigureAwait(false);
        cluster.Network.HealAll();
    }

    private Task Hang(ClusterNode node) => ExpectDemotionAmongFastDisks(node, BlockWrites(cluster, node, FaultMs));

    private async Task ExpectDemotionAmongFastDisks(ClusterNode node, Task fault)
    {
        var demotion = _checker.ExpectDemotion(node, fault);
        while (!demotion.IsCompleted)
        {
            // After an earlier round in which all disks were slow, only fast writes show that the others have
            // recovered.
            foreach (var directory in cluster.Others(node).SelectMany(other => other.Server!.Directories))
                directory.Writes.Begin().Dispose();

            await cluster.Delay(BetweenWritesMs).ConfigureAwait(false);
        }

        await demotion.ConfigureAwait(false);
    }

    private Task HangWithMetadata(ClusterNode node) =>
        ExpectDemotionAmongFastDisks(node, BlockWrites(cluster, node, LongFaultMs, withMetadata: true));

    private Task Slow(ClusterNode node) => _checker.ExpectDemotion(node, SlowWrites(node));

    /// <summary>
    /// When the slow writes end, every follower is rated as sick. No packet is late during the recovery, because a few
    /// late packets would keep one follower sick longer than the others, and its leader would demote it.
    /// </summary>
    private async Task SlowAll(ClusterNode node)
    {
        var slowWrites = Task.WhenAll(cluster.Nodes.Select(each => SlowWrites(each)));
        await _checker.ExpectNothing(slowWrites).ConfigureAwait(false);
        cluster.Network.HasLatePackets = false;
        await _checker.ExpectNothing(cluster.Delay(LongFaultMs)).ConfigureAwait(false);
        cluster.Network.HasLatePackets = true;
    }

    private Task Relapse(ClusterNode node)
    {
        return _checker.ExpectDemotion(node, HangRepeatedly());

        async Task HangRepeatedly()
        {
            for (var relapse = 0; relapse < Relapses; relapse++)
            {
                await SlowWrites(node, writeMs: 0).ConfigureAwait(false);
                await BlockWrites(cluster, node, FaultMs).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Neither end is at fault. Each may drop the other from its own ISRs, but the controller must not take sides.
    /// </summary>
    private async Task CutOneLink(ClusterNode node)
    {
        var other = cluster.Others(node).First();
        cluster.Network.Cut(node.Host, other.Host);
        await _checker.ExpectNothing(cluster.Delay(FaultMs), node, other).ConfigureAwait(false);
        cluster.Network.HealAll();
    }

    private async Task FreezeAll(ClusterNode node)
    {
        foreach (var frozen in cluster.Nodes)
            frozen.Freeze();
        await cluster.Delay(FaultMs).ConfigureAwait(false);
        foreach (var frozen in cluster.Nodes)
            frozen.Thaw();
        await _checker.ExpectNothing(cluster.Delay(FaultMs)).ConfigureAwait(false);
    }

    private async Task SlowWrites(ClusterNode node, int writeMs = SlowWriteMs)
    {
        for (var passed = 0; passed < LongFaultMs; passed += writeMs + BetweenWritesMs)
        {
            // The workload can pause for seconds, and the controller needs writes on the other nodes to compare with.
            foreach (var other in cluster.Others(node))
                other.Server!.Directories.First().Writes.Begin().Dispose();
            await BlockWrites(cluster, node, writeMs).ConfigureAwait(false);
            await cluster.Delay(BetweenWritesMs).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// A file call takes no simulated time, so the writes are marked as in progress while their loops get no turns.
    /// </summary>
    public static async Task BlockWrites(Cluster cluster, ClusterNode node, int ms, bool withMetadata = false)
    {
        var writes = BeginWrites(node.Server!, withMetadata);
        node.BlockedLoops = withMetadata ? ["appends", "metadata"] : ["appends"];
        await cluster.Delay(ms).ConfigureAwait(false);
        node.BlockedLoops = [];
        foreach (var write in writes)
            write.Dispose();
    }

    private static List<DiskActivity.Operation> BeginWrites(BrokerServer server, bool withMetadata)
    {
        var disks = server.Directories.SelectMany(directory => Enumerable.Repeat(directory.Writes, StalledWrites));
        return [.. disks.Concat(withMetadata ? [server.Controller.WriteTimer] : []).Select(disk => disk.Begin())];
    }
}
