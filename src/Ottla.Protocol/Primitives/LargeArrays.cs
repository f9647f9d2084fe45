namespace Ottla.Protocol.Primitives;

/// <summary>
/// Allocates every buffer whose size depends on a request or a batch, and may be a large part of the heap.
/// </summary>
public static class LargeArrays
{
    /// <summary>The contents of the result are undefined.</summary>
    /// <remarks>
    /// Under a hard limit, the runtime can fail although garbage and free regions would make room. An aggressive
    /// collection releases those, and its pause is short in a heap that one buffer can fill.
    /// </remarks>
    /// <exception cref="OutOfMemoryException">The live objects leave no room.</exception>
    public static byte[] Allocate(int bytes)
    {
        try
        {
            return GC.AllocateUninitializedArray<byte>(bytes);
        }
        catch (OutOfMemoryException) when (bytes <= Array.MaxLength)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            return GC.AllocateUninitializedArray<byte>(bytes);
        }
    }
}
