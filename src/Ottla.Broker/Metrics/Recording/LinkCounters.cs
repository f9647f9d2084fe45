using Ottla.Network.Links;

namespace Ottla.Broker.Metrics.Recording;

/// <summary>Counts the outgoing connections of some links, and their traffic. Thread-safe.</summary>
internal sealed class LinkCounters : ILinkTraffic
{
    private long _opened;
    private long _closed;
    private long _requests;
    private long _bytesOut;
    private long _responses;
    private long _bytesIn;

    public long OpenedCount => Volatile.Read(ref _opened);

    public long ClosedCount => Volatile.Read(ref _closed);

    public long Requests => Volatile.Read(ref _requests);

    public long BytesOut => Volatile.Read(ref _bytesOut);

    public long Responses => Volatile.Read(ref _responses);

    public long BytesIn => Volatile.Read(ref _bytesIn);

    public void Opened() => Interlocked.Increment(ref _opened);

    public void Closed() => Interlocked.Increment(ref _closed);

    public void Sent(int bytes)
    {
        Interlocked.Increment(ref _requests);
        Interlocked.Add(ref _bytesOut, bytes);
    }

    public void Received(int bytes)
    {
        Interlocked.Increment(ref _responses);
        Interlocked.Add(ref _bytesIn, bytes);
    }
}
