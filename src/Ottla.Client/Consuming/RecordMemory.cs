using System.Runtime.CompilerServices;
using Ottla.Protocol.Batches;

namespace Ottla.Client.Consuming;

/// <summary>
/// Allocates the keys and values of consumed records, which stay valid as long as the application holds them.
/// </summary>
/// <remarks>
/// It uses small chunks, so that a retained record keeps little else alive and the GC reuses memory that is still in
/// the CPU caches. Slicing the response instead costs a third more CPU, because every response then touches megabytes
/// of new memory, with a page fault per 4 KiB. It is not thread-safe.
/// </remarks>
internal sealed class RecordMemory
{
    private const int ChunkBytes = 32 << 10;

    /// <summary>Larger fields get their own array, so at most a quarter of a chunk is wasted.</summary>
    private const int SharedBytesMax = ChunkBytes / 4;

    private byte[] _chunk = [];
    private int _used;

    /// <summary>
    /// Whether every key and value gets its own array. This saves a copy for a reader that needs byte arrays.
    /// </summary>
    public bool UsesOwnArrays { get; init; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlyMemory<byte>? Copy(NullableBytes field)
    {
        if (field.IsNull)
            return null;
        // Return an empty array, because a ProducerRecord would send ReadOnlyMemory.Empty as null.
        if (field.Length == 0)
            return Array.Empty<byte>();
        if (UsesOwnArrays || field.Length > SharedBytesMax)
        {
            var own = GC.AllocateUninitializedArray<byte>(field.Length);
            field.Span.CopyTo(own);
            return own;
        }

        var copy = AllocateShared(field.Length);
        field.Span.CopyTo(copy.Span);
        return copy;
    }

    private Memory<byte> AllocateShared(int bytes)
    {
        if (bytes > _chunk.Length - _used)
            (_chunk, _used) = (GC.AllocateUninitializedArray<byte>(ChunkBytes), 0);
        _used += bytes;
        return _chunk.AsMemory(_used - bytes, bytes);
    }
}
