using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Fetching;

/// <summary>Bounds the memory of the consumers' fetches that wait for records. Thread-safe.</summary>
/// <remarks>
/// A fetch that finds no room responds at once, and its connection is muted instead, which takes no memory. Followers
/// always wait.
/// </remarks>
internal sealed class WaitingFetches(MemoryLedger memory)
{
    /// <summary>The longest pause after a fetch that could not wait. It is the clients' default wait.</summary>
    public const int PauseMsMax = 500;

    /// <summary>A partition's part of the request, of the plan and of the response.</summary>
    private const int BytesPerPartition = 500;

    /// <summary>A fetch of so few partitions counts as part of its connection, and writes no shared counter.</summary>
    private const int UncountedPartitionsMax = 8;

    private readonly ByteSemaphore _share = memory.CreateShare(memory.Budget.WaitingFetchBytes);

    /// <summary>
    /// Returns false if there is no room. Otherwise the caller must release the lease, if it gets one.
    /// </summary>
    public bool TryAdmit(int partitions, out ByteSemaphore.Lease? lease)
    {
        lease = null;
        if (partitions <= UncountedPartitionsMax)
            return true;

        lease = _share.TryTake((long)partitions * BytesPerPartition);
        if (lease is null)
            memory.Shortages.Record(MemoryUse.WaitingFetches);
        return lease is not null;
    }
}
