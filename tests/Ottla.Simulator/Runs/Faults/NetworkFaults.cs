using Ottla.Histories.Clients;
using Ottla.Runtime.Files;
using Ottla.Simulator.Network;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Faults;

/// <summary>Ways that are cut or slow, and connections that are lost.</summary>
internal sealed class NetworkFaults(Universe universe, Cluster cluster, Workload workload)
{
    private const double ResetShare = 0.3;

    /// <summary>From 2 ms to half a second.</summary>
    private const int SlownessDoublings = 8;

    /// <summary>A follower that does not come is out of the ISR by then: once and a half of `replica.lag.time.max.ms`, and what AlterPartition takes.</summary>
    private const int LetGoMs = ClusterNode.LagMsMax * 3 / 2 + 1_500;

    private const int ProgressMsMax = 10_000;
    private const int RequestMsMax = 40_000;
    private const int LookEachMs = 500;

    private const int HurryMs = 1_000;

    /// <summary>What a transaction takes from its first record to its markers.</summary>
    private const int StepMsMax = 20;

    private WorldNetwork Network => cluster.Network;

    public async Task Isolate(Random chance)
    {
        var (node, ms) = (cluster.Pick(chance), chance.Span());
        using var trouble = cluster.TroubleAll();
        universe.Trace.Add(universe.Now, "is cut off", node.Host);
        foreach (var other in cluster.Others(node)) CutBothWays(node.Host, other.Host);
        await universe.Pass(ms).ConfigureAwait(false);
        universe.Trace.Add(universe.Now, "is reached again", node.Host);
        foreach (var other in cluster.Others(node)) HealBothWays(node.Host, other.Host);
    }

    public async Task CutOneWay(Random chance)
    {
        var (node, ms) = (cluster.Pick(chance), chance.Span());
        var other = cluster.Others(node).ElementAt(chance.Next(cluster.Nodes.Count - 1));
        using var trouble = cluster.TroubleAll();
        universe.Trace.Add(universe.Now, "does not reach", node.Host, other.Host);
        Network.Cut(node.Host, other.Host);
        await universe.Pass(ms).ConfigureAwait(false);
        Network.Heal(node.Host, other.Host);
    }

    /// <summary>No node reaches the next one: each has its own opinion of who is there.</summary>
    public async Task CutRing(Random chance)
    {
        var ways = cluster.Nodes.Select(node => (From: node.Host, To: cluster.Nodes[node.Id % cluster.Nodes.Count].Host)).ToList();
        using var trouble = cluster.TroubleAll();
        universe.Trace.Add(universe.Now, "is cut in a ring", "network");
        foreach (var (from, to) in ways) Network.Cut(from, to);
        await universe.Pass(chance.Span()).ConfigureAwait(false);
        foreach (var (from, to) in ways) Network.Heal(from, to);
    }

    /// <summary>What a coordinator sends in the middle of a transaction arrives when another one has long taken over.</summary>
    public async Task Depose(Random chance)
    {
        var node = cluster.Pick(chance);
        using var trouble = cluster.TroubleAll();
        await Task.WhenAny(node.Next(FileOperation.Write, "/__transaction_state-"), universe.Pass(HurryMs)).ConfigureAwait(false);
        await universe.Pass(chance.Next(StepMsMax)).ConfigureAwait(false);
        universe.Trace.Add(universe.Now, "is heard by no other node", node.Host);
        foreach (var other in cluster.Others(node)) Network.Cut(node.Host, other.Host);
        await universe.Pass((2 * ClusterNode.SessionMs) + chance.Span()).ConfigureAwait(false);
        foreach (var other in cluster.Others(node)) Network.Heal(node.Host, other.Host);
    }

    /// <summary>What two nodes send to one another takes long, in both directions or one: their logs and what they know of one another differ for as long.</summary>
    public async Task Slow(Random chance)
    {
        var (node, ms) = (cluster.Pick(chance), chance.Span());
        var other = cluster.Others(node).ElementAt(chance.Next(cluster.Nodes.Count - 1));
        var (latencyMs, isBoth) = (Latency(chance), chance.Next(2) == 0);
        using var trouble = cluster.TroubleAll();
        universe.Trace.Add(universe.Now, "reaches slowly", node.Host, other.Host, latencyMs);
        Network.Slow(node.Host, other.Host, latencyMs);
        if (isBoth) Network.Slow(other.Host, node.Host, latencyMs);
        await universe.Pass(ms).ConfigureAwait(false);
        Network.Slow(node.Host, other.Host, 0);
        if (isBoth) Network.Slow(other.Host, node.Host, 0);
    }

    /// <summary>A node reaches each other one more slowly than the next, and dies of that: it leaves followers that differ, and that heard last at different times what is
    /// committed.</summary>
    public async Task Wither(Random chance)
    {
        var (node, ms) = (cluster.Pick(chance), chance.Span());
        using var trouble = cluster.TroubleAll();
        universe.Trace.Add(universe.Now, "withers", node.Host);
        foreach (var other in cluster.Others(node)) Network.Slow(node.Host, other.Host, Latency(chance));
        await universe.Pass(ms).ConfigureAwait(false);
        workload.Hurry(true);
        await universe.Pass(chance.Next(HurryMs / 2, HurryMs)).ConfigureAwait(false);
        workload.Hurry(false);
        node.Kill(isPower: false);
        foreach (var other in cluster.Others(node)) Network.Slow(node.Host, other.Host, 0);
        await universe.Pass(chance.Span()).ConfigureAwait(false);
        if (!node.IsUp) node.Start();
    }

    /// <summary>A node hears clients, and they don't hear it: what they ask is done, and asked again elsewhere when their connections are lost.</summary>
    public async Task Silence(Random chance)
    {
        var (node, ms) = (cluster.Pick(chance), chance.Span());
        universe.Trace.Add(universe.Now, "is not heard by clients", node.Host);
        Network.Silence([node.Host]);
        await universe.Pass(ms).ConfigureAwait(false);
        if (chance.Next(2) == 0) Network.ResetSome(1);
        Network.Hear([node.Host]);
    }

    /// <summary>The leader of the <see cref="OvertakingWriter"/> replicates records and dies, and its clients learn neither.</summary>
    public async Task DieUnheard(Random chance)
    {
        var (topic, partition) = workload.Partitions.First();
        var leader = cluster.Pick(chance).Server?.Applied.Topics.Find(topic)?.Partition(partition)?.Leader;
        if (cluster.Nodes.FirstOrDefault(node => node.Id == leader) is not { } node) return;
        using var trouble = cluster.TroubleAll();
        universe.Trace.Add(universe.Now, "is not heard by clients", node.Host);
        Network.Silence([node.Host]);
        cluster.Pacing.StirAll();
        await universe.Pass(HurryMs).ConfigureAwait(false);
        node.Kill(isPower: false);
        await universe.Pass(ClusterNode.SessionMs + chance.Span()).ConfigureAwait(false);
        if (!node.IsUp) node.Start();
        Network.Hear([node.Host]);
    }

    public Task Reset(Random chance)
    {
        universe.Trace.Add(universe.Now, "resets connections", "network");
        Network.ResetSome(ResetShare);
        return Task.CompletedTask;
    }

    /// <summary>Two nodes do not reach one another, and whoever leads the quorum reaches both: the leaders let go of the followers that they miss, and records are
    /// acknowledged again.</summary>
    public async Task Estrange(Random chance)
    {
        // who had asked a machine that lost its power waits for his answer until his request's time is over
        if ((await StandingStill(RequestMsMax).ConfigureAwait(false)).Count > 0) return;
        var pair = cluster.Nodes.Where(node => node.Id != cluster.QuorumLeader).Take(2).ToArray();
        using var trouble = cluster.TroubleAll();
        universe.Trace.Add(universe.Now, "and this one do not reach one another", pair[0].Host, pair[1].Host);
        CutBothWays(pair[0].Host, pair[1].Host);
        await universe.Pass(LetGoMs).ConfigureAwait(false);
        foreach (var partition in await StandingStill(ProgressMsMax).ConfigureAwait(false))
            universe.Find($"partition {partition} took no record for {ProgressMsMax / 1000} s, although only {pair[0].Host} and {pair[1].Host} do not reach one another");
        HealBothWays(pair[0].Host, pair[1].Host);
    }

    private static int Latency(Random chance) => chance.Next(1, 2 << chance.Next(SlownessDoublings + 1));

    /// <summary>Which partitions take no record within a time; none as soon as all did.</summary>
    private async Task<IReadOnlyList<int>> StandingStill(int withinMs)
    {
        var before = workload.Progress;
        for (var left = withinMs / LookEachMs; ; left--)
        {
            var after = workload.Progress;
            int[] still = [.. Enumerable.Range(0, before.Count).Where(partition => after[partition] <= before[partition])];
            if (still.Length == 0 || left == 0) return still;
            await universe.Pass(LookEachMs).ConfigureAwait(false);
        }
    }

    private void CutBothWays(string one, string other)
    {
        Network.Cut(one, other);
        Network.Cut(other, one);
    }

    private void HealBothWays(string one, string other)
    {
        Network.Heal(one, other);
        Network.Heal(other, one);
    }
}
