using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Checkers;

/// <summary>
/// Checks the memory of this process, which hosts all nodes and clients, to find queues, pools and caches without a
/// bound.
/// </summary>
/// <remarks>
/// A checker must hold a node's objects weakly. Otherwise it keeps every dead process, which then counts here too.
/// </remarks>
internal sealed class MemoryChecker(IReadOnlyList<ClusterNode> nodes)
{
    /// <summary>Three idle nodes and their clients use about a tenth of this.</summary>
    private const long IdleBytesMax = 32L << 20;

    /// <summary>
    /// The limit under load, which includes requests and responses in flight and logs that are being loaded.
    /// </summary>
    private const long BusyBytesMax = 256L << 20;

    private const int CheckInterval = 10_000;

    private int _callCount;

    /// <summary>
    /// Returns a violation of the limit under load, or null. It forces a collection only if the heap is large.
    /// </summary>
    public string? Check()
    {
        if (++_callCount % CheckInterval != 0 || GC.GetTotalMemory(forceFullCollection: false) < 2 * BusyBytesMax)
            return null;
        return CheckLimit(BusyBytesMax, "at work");
    }

    /// <summary>Returns a violation of the idle limit, or null. The clients must have stopped.</summary>
    public string? CheckIdle() => CheckLimit(IdleBytesMax, "at rest");

    private string? CheckLimit(long bytesMax, string when)
    {
        var onDisks = 2 * nodes.Sum(node => node.Disk.UsedBytes);
        // Try the cheapest collection first. A full one, which also waits for finalizers, is needed only if those free
        // too little.
        for (var generation = 1; generation <= GC.MaxGeneration; generation++)
        {
            GC.Collect(generation);
            if (GC.GetTotalMemory(forceFullCollection: false) - onDisks <= bytesMax)
                return null;
        }

        var held = GC.GetTotalMemory(forceFullCollection: true) - onDisks;
        return held <= bytesMax
            ? null
            : $"{nodes.Count} nodes and their clients hold {held >> 20} MiB {when}, but the limit is {bytesMax >> 20} MiB";
    }
}
