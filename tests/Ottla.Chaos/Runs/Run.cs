using Ottla.Chaos.Nodes;
using Ottla.Client;

namespace Ottla.Chaos.Runs;

/// <summary>A cluster from its first start over its rounds to its end.</summary>
internal sealed class Run(RealWorld world, ChaosCluster cluster, ChaosOptions options)
{
    private const int LookEachMs = 200;

    private readonly Faults _faults = new(world, cluster);
    private readonly List<string> _summaries = [];
    private Round? _round;

    /// <summary>What came of each round.</summary>
    public IReadOnlyList<string> Summaries => _summaries;

    public int Faults => _faults.Count;

    /// <summary>Ends with the last round, the first finding, or when somebody stops it; stops all nodes.</summary>
    public async Task Play()
    {
        var first = await Task.WhenAny(world.Over, Story(), Watch()).ConfigureAwait(false);
        if (first.Exception?.InnerException is { } fault) world.Find($"the run broke off: {(fault is IOException ? fault.Message : fault)}");
        world.Stop();
        if (_round is not null) await _round.GuestsGone.ConfigureAwait(false);
        await Task.WhenAll(cluster.Nodes.Select(node => node.End())).ConfigureAwait(false);
    }

    private async Task Story()
    {
        try
        {
            await cluster.Format().ConfigureAwait(false);
            foreach (var node in cluster.Nodes) world.Tell(node.Start());
            var end = world.Now + options.Length;
            while (world.Now < end && !world.Over.IsCompleted)
            {
                var round = _round = new Round(world, cluster, _faults, _summaries.Count + 1, options.KafkaHome);
                var left = end - world.Now;
                var length = TimeSpan.FromSeconds(options.RoundSeconds);
                await round.Run(left < length ? left : length).ConfigureAwait(false);
                _summaries.Add($"round {_summaries.Count + 1}: {round.Summary}");
                world.Tell(_summaries[^1]);
            }
        }
        catch (BrokerException refused)
        {
            world.Find($"somebody who looks after the cluster is refused while all is well: {refused.Message}");
        }
    }

    private async Task Watch()
    {
        while (!world.Over.IsCompleted)
        {
            if (cluster.Ended() is { } ended) world.Find(ended);
            await world.Pass(LookEachMs).ConfigureAwait(false);
        }
    }
}
