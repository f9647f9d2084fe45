namespace Ottla.Protocol.Primitives;

/// <summary>
/// Allocates every buffer whose size depends on a request or a batch, and may be a large part of the heap.
/// </summary>
public static class LargeArrays
{
    /// <summary>A smaller array than this part of the heap cannot take all of its free memory at once.</summary>
    private const int HeapPartsPerLargeArray = 64;

    /// <summary>The heap's limit in Ottla's own program, which may collect early. Elsewhere it is 0.</summary>
    public static long OwnHeapBytesMax { get; set; }

    /// <summary>The contents of the result are undefined.</summary>
    /// <remarks>
    /// Under a hard limit, the runtime can fail although garbage and free regions would make room. An aggressive
    /// collection releases those, and its pause is short in a heap that one buffer can fill.
    /// </remarks>
    /// <exception cref="OutOfMemoryException">The live objects leave no room.</exception>
    public static byte[] Allocate(int bytes)
    {
        if (WouldCrowdOutSmallObjects(bytes))
            CollectAggressively();
        try
        {
            return GC.AllocateUninitializedArray<byte>(bytes);
        }
        catch (OutOfMemoryException) when (bytes <= Array.MaxLength)
        {
            CollectAggressively();
            return GC.AllocateUninitializedArray<byte>(bytes);
        }
    }

    /// <summary>
    /// If dead arrays fill the heap, the allocation that fails can be a small one on any thread, which ends the node.
    /// So the last eighth of the heap goes only to arrays that have no room without it.
    /// </summary>
    private static bool WouldCrowdOutSmallObjects(int bytes)
    {
        if (OwnHeapBytesMax == 0 || bytes < OwnHeapBytesMax / HeapPartsPerLargeArray)
            return false;

        var allocatedBytes = GC.GetTotalMemory(forceFullCollection: false);
        var committedBytes = Math.Max(allocatedBytes, GC.GetGCMemoryInfo().TotalCommittedBytes);
        return committedBytes + bytes > OwnHeapBytesMax / 8 * 7;
    }

    private static void CollectAggressively() =>
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
}
