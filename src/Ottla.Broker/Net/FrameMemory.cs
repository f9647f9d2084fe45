using System.Buffers;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Net;

/// <summary>Pools the buffers of request frames.</summary>
/// <remarks>
/// Thread-safe. Tests and debug builds overwrite returned buffers, so that a use after release fails every time and
/// not just occasionally.
/// Buffers above <see cref="PooledBytesMax"/> come from <see cref="LargeBufferPool"/>, because the shared pool would
/// keep one of each size per thread.
/// </remarks>
internal static class FrameMemory
{
    /// <summary>A producer's default batch of 16 KiB and its header.</summary>
    public const int PooledBytesMax = 32 << 10;

    private static readonly bool _poisons = AppContext.TryGetSwitch("Ottla.PoisonFrames", out var isOn) && isOn;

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

    public static void Poison(Span<byte> bytes)
    {
        if (_poisons)
            bytes.Fill(0xDB);
    }
}
