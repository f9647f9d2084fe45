using Ottla.Protocol.Batches;

namespace Ottla.Client.Consuming;

/// <summary>Where the keys and values of records lie that a consumer returned: for as long as their user holds them.</summary>
/// <remarks>
/// In pieces, so that a record which is kept keeps little else alive, and the collector gets back what is still in the processor's caches. Records as slices of
/// their answer took a third more CPU: each answer then touched megabytes of new memory, 4 KiB a page fault. One caller at a time.
/// </remarks>
internal sealed class RecordMemory
{
    private const int PieceBytes = 32 << 10;

    /// <summary>What is larger has a piece of its own, so at most a quarter of one is left empty.</summary>
    private const int SharedBytesMax = PieceBytes / 4;

    private byte[] _piece = [];
    private int _used;

    /// <summary>Every key and value gets an array of its own, for a reader that would otherwise copy it into one.</summary>
    public bool UsesOwnArrays { get; init; }

    public ReadOnlyMemory<byte>? Copy(NullableBytes field)
    {
        if (field.IsNull) return null;
        // an empty array: a ProducerRecord would send ReadOnlyMemory.Empty as null
        if (field.Length == 0) return Array.Empty<byte>();
        var copy = Take(field.Length);
        field.Span.CopyTo(copy.Span);
        return copy;
    }

    private Memory<byte> Take(int bytes)
    {
        if (bytes > SharedBytesMax || UsesOwnArrays) return GC.AllocateUninitializedArray<byte>(bytes);
        if (bytes > _piece.Length - _used) (_piece, _used) = (GC.AllocateUninitializedArray<byte>(PieceBytes), 0);
        _used += bytes;
        return _piece.AsMemory(_used - bytes, bytes);
    }
}
