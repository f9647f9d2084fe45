using Microsoft.Extensions.Logging;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Logging;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>Bounds the memory of the responses that wait for their clients to read them. Thread-safe.</summary>
/// <remarks>
/// A response's size is known only once it is encoded, so it cannot wait for memory. If it does not fit, the
/// connections whose sockets have taken no bytes for a while are closed. If that is not enough, its own connection is
/// closed, and its client retries. A single response may have any size.
/// </remarks>
internal sealed partial class UnreadResponses
{
    /// <summary>Longer than the pause after a lost packet.</summary>
    public static readonly TimeSpan StallLimit = TimeSpan.FromSeconds(2);

    /// <summary>A search looks at all responses, so a series of refusals must not repeat it for each.</summary>
    private static readonly TimeSpan _searchInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly HashSet<Entry> _entries = [];
    private readonly MemoryLedger _memory;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly SparseLog _logLimiter;
    private long _usedBytes;
    private long? _searchedAt;

    public UnreadResponses(MemoryLedger memory, TimeProvider time, ILogger log)
    {
        (_memory, _time, _log) = (memory, time, log);
        _logLimiter = new SparseLog(time, TimeSpan.FromSeconds(10));
        memory.Count(() => Volatile.Read(ref _usedBytes));
    }

    private long BytesMax => _memory.Budget.UnreadResponseBytes;

    /// <summary>
    /// Counts a response until the result is disposed. Returns null if it has closed the stream instead.
    /// </summary>
    public IDisposable? AddOrClose(IByteStream stream, long bytes)
    {
        List<IByteStream> closing = [];
        Entry? entry = null;
        lock (_gate)
        {
            if (!Fits(bytes))
                RemoveStalled(bytes, closing);
            if (Fits(bytes))
            {
                entry = new Entry(this, stream, bytes) { Moved = stream.Moved, MovedAt = _time.GetTimestamp() };
                _entries.Add(entry);
                _usedBytes += bytes;
            }
            else
            {
                closing.Add(stream);
            }
        }

        if (closing.Count == 0)
            return entry;

        _memory.Shortages.Record(MemoryUse.UnreadResponses);
        if (_logLimiter.MaySay(out var unsaid))
            LogClosed(_log, closing[0].RemoteHost, closing.Count - 1, BytesMax, unsaid);
        closing.ForEach(static closed => closed.Close());
        return entry;
    }

    private bool Fits(long bytes)
    {
        if (_usedBytes == 0 || _usedBytes + bytes <= _memory.Budget.GuaranteedBytes)
            return true;
        return _usedBytes + bytes <= BytesMax && _memory.HasRoomFor(bytes);
    }

    /// <summary>
    /// Makes room for these bytes, and an eighth of the limit for the responses until the next search.
    /// </summary>
    private void RemoveStalled(long bytes, List<IByteStream> closing)
    {
        if (_searchedAt is { } last && _time.GetElapsedTime(last) < _searchInterval)
            return;

        var now = _time.GetTimestamp();
        _searchedAt = now;
        foreach (var entry in _entries.Where(static entry => entry.Moved != entry.Stream.Moved))
            (entry.Moved, entry.MovedAt) = (entry.Stream.Moved, now);

        var stalled = _entries.Where(entry => _time.GetElapsedTime(entry.MovedAt, now) >= StallLimit);
        foreach (var entry in stalled.OrderBy(static entry => entry.MovedAt).ToList())
        {
            if (Fits(bytes + (BytesMax / 8)))
                return;
            Remove(entry);
            closing.Add(entry.Stream);
        }
    }

    private void Remove(Entry entry)
    {
        lock (_gate)
        {
            if (_entries.Remove(entry))
                _usedBytes -= entry.Bytes;
        }
    }

    [LoggerMessage(
        EventId = 1120,
        Level = LogLevel.Warning,
        Message = "Closing the connection of {Host}, and {Others} more, because the responses that clients have not read "
            + "fill their {Max} bytes, a quarter of the heap, or what other buffers have left of that. Clients reconnect "
            + "and retry. If this continues, give the node more memory ({Unsaid} similar messages suppressed)"
    )]
    private static partial void LogClosed(ILogger logger, string host, int others, long max, int unsaid);

    private sealed class Entry(UnreadResponses owner, IByteStream stream, long bytes) : IDisposable
    {
        public IByteStream Stream => stream;

        public long Bytes => bytes;

        /// <summary>The bytes that the stream had transferred at <see cref="MovedAt"/>.</summary>
        public long Moved { get; set; }

        public long MovedAt { get; set; }

        public void Dispose() => owner.Remove(this);
    }
}
