using Ottla.Protocol.Primitives;

namespace Ottla.Network.Links;

/// <summary>The bytes of one response, without the length prefix.</summary>
/// <remarks>
/// The receive loop fills the frame, and then the holder of the response owns it. <see cref="Dispose"/> returns the
/// memory and is idempotent. The buffer grows as bytes arrive, so an announced length alone allocates no more than an
/// earlier response did, or <see cref="ResponseBufferPool.InitialBytes"/>. A frame with a lease allocates its length at
/// once instead, and leaves no spare buffer behind.
/// </remarks>
internal sealed class ResponseFrame(int length, ResponseBufferPool memory, IDisposable? lease = null) : IDisposable
{
    /// <summary>
    /// A full buffer grows by this factor, so that a 1 MiB fetch response needs only two resizes from the initial 32
    /// KiB.
    /// </summary>
    private const int GrowthFactor = 8;

    private byte[]? _buffer = lease is null ? memory.Rent(length) : LargeArrays.Allocate(length);
    private int _filled;
    private int _leaseHolders = 1;

    public ReadOnlyMemory<byte> Memory => _buffer.AsMemory(0, _filled);

    public bool IsComplete => _filled == length;

    /// <summary>The memory for the next bytes. Reading this property grows a full buffer.</summary>
    public Memory<byte> FreeSpace
    {
        get
        {
            var buffer = _buffer!;
            if (_filled == buffer.Length)
            {
                var newSize = (int)Math.Min(length, buffer.Length * (long)GrowthFactor);
                buffer = memory.Grow(buffer, newSize);
                _buffer = buffer;
            }

            return buffer.AsMemory(_filled, Math.Min(length, buffer.Length) - _filled);
        }
    }

    public void Advance(int count)
    {
        Invariant.That(count >= 0 && count <= length - _filled);
        _filled += count;
        if (IsComplete && lease is null)
            memory.OnResponseComplete(length);
    }

    /// <inheritdoc cref="LinkResponse{TResponse}.TryRetain"/>
    public IDisposable? TryRetain()
    {
        if (lease is null)
            return null;
        Invariant.That(Interlocked.Increment(ref _leaseHolders) > 1);
        return new Retention(this);
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _buffer, null) is not { } buffer)
            return;
        if (lease is null)
            memory.Return(buffer);
        else
            RemoveLeaseHolder();
    }

    private void RemoveLeaseHolder()
    {
        if (Interlocked.Decrement(ref _leaseHolders) == 0)
            lease!.Dispose();
    }

    private sealed class Retention(ResponseFrame frame) : IDisposable
    {
        public void Dispose() => frame.RemoveLeaseHolder();
    }
}
