using Ottla.Configuration.Settings;
using Ottla.Runtime;

namespace Ottla.Broker.Net;

/// <summary>The limits on connections, derived from the configuration and from system resources.</summary>
/// <param name="FrameBytesMax">`socket.request.max.bytes`.</param>
/// <param name="Memory">The memory for large requests, shared by all connections.</param>
/// <param name="IdleMax">
/// `connections.max.idle.ms`. Infinite if the config is negative or too large for a time span.
/// </param>
internal sealed record ConnectionLimits(int FrameBytesMax, RequestMemory Memory, TimeSpan IdleMax)
{
    /// <summary>
    /// The file descriptors reserved for everything but logs and clients: libraries, locks, checkpoints being written,
    /// and connections to other nodes.
    /// </summary>
    private const int OtherFiles = 128;

    /// <summary>
    /// The smallest such reserve, for a low open file limit: what a single node needs, plus a margin. Without a free
    /// descriptor, the runtime cannot even start a thread, and the process exits.
    /// </summary>
    private const int OtherFilesMin = 96;

    public static ConnectionLimits Of(NetworkSettings network, RequestMemory memory, MemoryBudget budget)
    {
        var neverExpires =
            network.ConnectionsMaxIdleMs < 0 || network.ConnectionsMaxIdleMs > TimeSpan.MaxValue.TotalMilliseconds / 2;
        var idleMax = neverExpires ? TimeSpan.MaxValue : TimeSpan.FromMilliseconds(network.ConnectionsMaxIdleMs);
        return new(Math.Min(network.RequestMaxBytes, budget.RequestBytes), memory, idleMax);
    }

    public static long RequestBytesMax(NetworkSettings network, MemoryBudget budget) =>
        network.QueuedMaxRequestBytes > 0
            ? Math.Min(network.QueuedMaxRequestBytes, budget.QueuedRequestBytes)
            : budget.QueuedRequestBytes;

    /// <summary>
    /// The number of connections that fit into the open file limit without starving the logs. A connection can need two
    /// descriptors: its socket, and a segment file that is still being sent to it after the log has closed that file.
    /// </summary>
    public static int ConnectionsFor(int openFilesMax)
    {
        if (openFilesMax == int.MaxValue)
            return openFilesMax;
        var available = openFilesMax - OtherFilesFor(openFilesMax);
        // The first bound leaves the logs their descriptors. The second allows two descriptors for each connection.
        return Math.Max(1, Math.Min(available - LogFilesFor(openFilesMax), available / 2));
    }

    /// <summary>
    /// The file descriptors for segments and indexes. The cap is enough for three files of each of 20,000 busy
    /// partitions.
    /// </summary>
    public static int LogFilesFor(int openFilesMax) => Math.Min(1 << 16, openFilesMax / 4);

    private static int OtherFilesFor(int openFilesMax) => Math.Clamp(openFilesMax / 4, OtherFilesMin, OtherFiles);
}
