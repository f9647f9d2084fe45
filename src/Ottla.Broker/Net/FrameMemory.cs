using System.Buffers;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Net;

/// <summary>The buffers that frames lie in.</summary>
/// <remarks>
/// Any thread. A debug build overwrites what is given back, so that a test that reads a frame after its end reads nonsense at once and not now and
/// then; a release build does not touch it.
/// Beyond <see cref="PooledBytesMax"/> they are <see cref="LargeBuffers"/>: the shared pool would keep one of each size for each thread.
/// </remarks>
internal static class FrameMemory
{
    /// <summary>A producer's default batch of 16 KiB and its header.</summary>
    public const int PooledBytesMax = 32 << 10;

    public static byte[] Rent(int bytes)
    {
        Invariant.That(bytes <= PooledBytesMax);
        return ArrayPool<byte>.Shared.Rent(bytes);
    }

    public static void Return(byte[] buffer)
    {
        Poison(buffer);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>Nobody may read these bytes any more.</summary>
    [System.Diagnostics.Conditional("DEBUG")]
    public static void Poison(Span<byte> bytes) => bytes.Fill(0xDB);
}
