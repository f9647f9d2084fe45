using System.Buffers;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Codecs;

/// <summary>
/// A growable byte buffer. Arrays of up to 2 MiB are rented from the shared pool and returned on disposal.
/// </summary>
/// <remarks>
/// Not thread-safe. <see cref="Written"/> and <see cref="WrittenMemory"/> are valid until the next write,
/// <see cref="Clear"/> or <see cref="Dispose"/>.
/// </remarks>
public sealed class PooledBytes(int initialBytes = 4096) : IBufferWriter<byte>, IDisposable
{
    /// <summary>
    /// Twice the default message size limit. Larger arrays are rare, so they are garbage collected instead of pooled.
    /// </summary>
    private const int RentedBytesMax = 2 << 20;

    private byte[] _bytes = RentOrAllocate(initialBytes);

    public int Length { get; private set; }

    public Span<byte> Written => _bytes.AsSpan(0, Length);

    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, Length);

    public void Clear() => Length = 0;

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)count, (uint)(_bytes.Length - Length));
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        EnsureFreeSpace(Math.Max(sizeHint, 1));
        return _bytes.AsMemory(Length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        EnsureFreeSpace(Math.Max(sizeHint, 1));
        return _bytes.AsSpan(Length);
    }

    /// <summary>Appends <paramref name="count"/> uninitialized bytes and returns them for the caller to fill.</summary>
    public Span<byte> Take(int count)
    {
        EnsureFreeSpace(count);
        Length += count;
        return _bytes.AsSpan(Length - count, count);
    }

    public void Dispose()
    {
        ReturnToPool();
        _bytes = [];
        Length = 0;
    }

    private void EnsureFreeSpace(int freeBytes)
    {
        if (_bytes.Length - Length >= freeBytes)
            return;
        var larger = RentOrAllocate(
            (int)Math.Min(Math.Max(2L * _bytes.Length, (long)Length + freeBytes), Array.MaxLength)
        );
        _bytes.AsSpan(0, Length).CopyTo(larger);
        ReturnToPool();
        _bytes = larger;
    }

    private static byte[] RentOrAllocate(int bytes) =>
        bytes > RentedBytesMax ? LargeArrays.Allocate(bytes) : ArrayPool<byte>.Shared.Rent(bytes);

    private void ReturnToPool()
    {
        if (_bytes.Length is > 0 and <= RentedBytesMax)
            ArrayPool<byte>.Shared.Return(_bytes);
    }
}
