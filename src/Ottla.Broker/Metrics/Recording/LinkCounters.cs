using Ottla.Network.Links;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Recording;

/// <summary>Counts the outgoing connections of some links, and their traffic. Thread-safe.</summary>
internal sealed class LinkCounters : ILinkTraffic
{
    private readonly StripedCounter _requests = new();
    private readonly StripedCounter _bytesOut = new();
    private readonly StripedCounter _responses = new();
    private readonly StripedCounter _bytesIn = new();
    private long _opened;
    private long _closed;

    public long OpenedCount => Volatile.Read(ref _opened);

    public long ClosedCount => Volatile.Read(ref _closed);

    public long Requests => _requests.Value;

    public long BytesOut => _bytesOut.Value;

    public long Responses => _responses.Value;

    public long BytesIn => _bytesIn.Value;

    public void Opened() => Interlocked.Increment(ref _opened);

    public void Closed() => Interlocked.Increment(ref _closed);

    public void Sent(int bytes)
    {
        _requests.Add(1);
        _bytesOut.Add(bytes);
    }

    public void Received(int bytes)
    {
        _responses.Add(1);
        _bytesIn.Add(bytes);
    }
}
