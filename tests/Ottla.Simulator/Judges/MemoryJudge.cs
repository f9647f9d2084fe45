using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Judges;

/// <summary>Watches the memory of this process, in which all nodes and clients live: nothing that they queue, pool or remember grows without end.</summary>
internal sealed class MemoryJudge(IReadOnlyList<ClusterNode> nodes)
{
    /// <summary>Three nodes and their clients have a third of it when all is at rest.</summary>
    private const long RestBytesMax = 32L << 20;

    /// <summary>While they work: requests and answers of every connection, and logs that are loaded.</summary>
    private const long WorkBytesMax = 256L << 20;

    private const int LookEach = 10_000;

    private int _looks;

    /// <summary>What is wrong while the cluster works, or null. Cheap, as long as there is no reason to look closely.</summary>
    public string? Look()
    {
        if (++_looks % LookEach != 0 || GC.GetTotalMemory(forceFullCollection: false) < 2 * WorkBytesMax) return null;
        return Judge(WorkBytesMax, "at work");
    }

    /// <summary>What is wrong when nobody asks for anything any more, or null.</summary>
    public string? LookAtRest() => Judge(RestBytesMax, "at rest");

    private string? Judge(long bytesMax, string when)
    {
        var onDisks = 2 * nodes.Sum(node => node.Disk.UsedBytes);
        // the cheapest collection after which little is held says enough; several, which find what finalizers let go, are for the other case
        for (var generation = 1; generation <= GC.MaxGeneration; generation++)
        {
            GC.Collect(generation);
            if (GC.GetTotalMemory(forceFullCollection: false) - onDisks <= bytesMax) return null;
        }

        var held = GC.GetTotalMemory(forceFullCollection: true) - onDisks;
        return held <= bytesMax ? null : $"{nodes.Count} nodes and their clients hold {held >> 20} MiB {when}, and {bytesMax >> 20} should do";
    }
}
