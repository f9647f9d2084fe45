namespace Ottla.Broker.Net;

/// <summary>Pools the buffers of large requests while such requests keep arriving.</summary>
/// <remarks>
/// A producer with several partitions sends megabytes per request, and the page faults of a fresh buffer cost as much
/// as the copy into the log. .NET's shared array pool would keep rare sizes forever. This pool drops buffers that were
/// unused between two calls of <see cref="DropUnused"/>. It is LIFO, so unused buffers collect at the front.
/// Thread-safe.
/// It keeps at most <paramref name="keptBytesMax"/> in total and <see cref="KeptBufferBytesMax"/> per buffer, and
/// leaves the rest to the GC.
/// </remarks>
internal sealed class LargeBufferPool(long keptBytesMax)
{
    /// <summary>The largest buffer that is pooled. A larger one is allocated at its exact size.</summary>
    public const int KeptBufferBytesMax = 16 << 20;

    private readonly Lock _gate = new();
    private readonly List<byte[]> _pooledBuffers = [];
    private long _pooledBytes;

    /// <summary>
    /// The number of buffers at the front of the list that have not been rented since the last
    /// <see cref="DropUnused"/>.
    /// </summary>
    private int _unusedBufferCount;

    public bool IsEmpty
    {
        get
        {
            lock (_gate)
                return _pooledBuffers.Count == 0;
        }
    }

    /// <summary>Returns a pooled buffer of exactly this size, or null.</summary>
    public byte[]? TryRent(int size)
    {
        lock (_gate)
        {
            for (var i = _pooledBuffers.Count - 1; i >= 0; i--)
            {
                var buffer = _pooledBuffers[i];
                if (buffer.Length != size)
                    continue;
                _pooledBuffers.RemoveAt(i);
                _pooledBytes -= buffer.Length;
                // Only the buffers in front of the rented one still count as unused.
                _unusedBufferCount = Math.Min(_unusedBufferCount, i);
                return buffer;
            }
        }

        return null;
    }

    /// <summary>Returns a buffer to the pool. False if it is left to the GC.</summary>
    public bool TryKeep(byte[] buffer)
    {
        if (buffer.Length > KeptBufferBytesMax)
            return false;
        lock (_gate)
        {
            if (_pooledBytes + buffer.Length > keptBytesMax)
                return false;
            _pooledBuffers.Add(buffer);
            _pooledBytes += buffer.Length;
            return true;
        }
    }

    /// <summary>Drops the buffers that have been unused since the last call.</summary>
    /// <returns>The number of bytes dropped.</returns>
    public long DropUnused()
    {
        lock (_gate)
        {
            var bytes = _pooledBuffers.Take(_unusedBufferCount).Sum(static buffer => (long)buffer.Length);
            _pooledBuffers.RemoveRange(0, _unusedBufferCount);
            _pooledBytes -= bytes;
            _unusedBufferCount = _pooledBuffers.Count;
            return bytes;
        }
    }
}
