using Ottla.Client;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Judges;

/// <summary>What somebody changed in the cluster, as its answers say; it has to be so in the end.</summary>
/// <remarks>
/// An answer counts where it came at once while no node stood still or died. After any other, the request may lie somewhere, and be obeyed later than what was
/// asked behind it, as with Kafka; nobody knows then what to expect of that thing.
/// A refusal may be the answer to the second try of what was obeyed at the first.
/// </remarks>
internal sealed class Promises(Universe universe, Cluster cluster)
{
    private const long AtOnceTicks = 500 * Universe.TicksPerMs;

    private readonly Dictionary<string, (string Value, Func<MetadataImage, string> Read)> _kept = [];
    private readonly HashSet<string> _doubtful = [];

    /// <summary>Changes that were answered with success.</summary>
    public int Count { get; private set; }

    /// <summary>Changes something, and notes what was said.</summary>
    /// <param name="what">A name for sentences and for what is changed again.</param>
    /// <param name="value">What it is to be.</param>
    /// <param name="read">Finds what it is.</param>
    /// <param name="change">Asks for the change.</param>
    public async Task Ask(string what, string value, Func<MetadataImage, string> read, Func<Task<ErrorCode>> change)
    {
        var begunAt = universe.Now;
        var areAllAwake = cluster.Nodes.All(node => node.Process is not { IsFrozen: true });
        var running = cluster.Nodes.Select(node => node.Process).Where(process => process is { IsDead: false }).ToList();
        var error = await Answer(change).ConfigureAwait(false);
        // what a node had forwarded when it died may still be on its way
        if (running.Exists(process => process!.IsDead)) _doubtful.Add(what);
        universe.Trace.Add(universe.Now, "is told", "operator", $"{what} {value}: {error}");
        if (error == ErrorCode.None) Count++;
        if (!areAllAwake || universe.Now - begunAt > AtOnceTicks || error is ErrorCode.RequestTimedOut or ErrorCode.UnknownServerError) _doubtful.Add(what);
        if (error != ErrorCode.None || _doubtful.Contains(what)) _kept.Remove(what);
        else _kept[what] = (value, read);
    }

    /// <summary>What was promised and is not so, or null.</summary>
    public string? Broken(MetadataImage image)
    {
        foreach (var (what, (value, read)) in _kept)
        {
            if (read(image) is var found && found != value) return $"{what} was changed to '{value}', said the cluster, and is '{found}'";
        }

        return null;
    }

    private static async Task<ErrorCode> Answer(Func<Task<ErrorCode>> change)
    {
        try
        {
            return await change().ConfigureAwait(false);
        }
        catch (BrokerException refused)
        {
            return refused.Code == ErrorCode.None ? ErrorCode.UnknownServerError : refused.Code;
        }
    }
}
