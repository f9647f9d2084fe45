using Microsoft.Extensions.Logging;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Net;

/// <summary>
/// The memory for the large requests that are being received or processed, across all connections. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// It has four parts, and <see cref="LargeFrame"/> decides which of them a request uses. A request that gets no memory
/// waits, and its socket buffer fills, which applies back pressure.
/// </para>
/// <para>
/// Requests cannot deadlock. One that holds a reservation or a part of the overflow never waits again, the holder of
/// the oversize slot waits only for the <see cref="Ledger"/>, and any other request can get one of these. Memory stays
/// below the limit, plus a quarter of it for the overflow, plus one `socket.request.max.bytes` for the oversize slot.
/// </para>
/// <para>Requests that wait for records or replicas hold no memory, because they release their buffers first.</para>
/// </remarks>
internal sealed class RequestMemory : IDisposable
{
    public RequestMemory(long bytesMax, MemoryLedger ledger, TimeProvider time, ILogger log)
    {
        BytesMax = bytesMax;
        Ledger = ledger;
        Time = time;

        // With a tiny limit, one request must still fit.
        ShareBytes = Math.Max(bytesMax / 4, LargeFrame.InitialBufferBytes);
        var halfBytes = Math.Max(bytesMax / 2, ShareBytes);
        GrowingBuffers = ledger.CreateShare(halfBytes);
        Reservations = ledger.CreateShare(halfBytes);
        Overflow = new FairShare<OverflowHolder>(bytesMax / 4);
        Buffers = new RequestBuffers(bytesMax, time);
        Uploads = new UploadMonitor(FindAwaitedMemory, bytesMax, time, log);
        CopiedRecords = ledger.CreateShare(ledger.Budget.AllCopiedRecordBytes);
        TlsBuffers = ledger.CreateShare(ledger.Budget.TlsBufferBytes);
        UnreadResponses = new UnreadResponses(ledger, time, log);
        RemoteRecordCopies = new RemoteRecordCopies(ledger, time);
    }

    public MemoryLedger Ledger { get; }

    /// <summary>For the records that are copied into responses. It is not part of the limit on requests.</summary>
    public ByteSemaphore CopiedRecords { get; }

    /// <summary>For the large buffers of TLS connections. It is not part of the limit on requests.</summary>
    public ByteSemaphore TlsBuffers { get; }

    public UnreadResponses UnreadResponses { get; }

    public RemoteRecordCopies RemoteRecordCopies { get; }

    /// <summary>The limit on the total bytes of large requests.</summary>
    public long BytesMax { get; }

    /// <summary>The bytes currently in use.</summary>
    public long UsedBytes => Uploads.HeldBytes;

    /// <summary>The most that one request can hold without the oversize slot.</summary>
    public long ShareBytes { get; }

    /// <summary>
    /// Half of the limit, for buffers that grow with the received bytes. An announced length takes nothing of it.
    /// </summary>
    public ByteSemaphore GrowingBuffers { get; }

    /// <summary>The other half, for the whole length of the requests that could not grow in the first half.</summary>
    public ByteSemaphore Reservations { get; }

    /// <summary>Lets one request at a time exceed its share. Its unit is a request, and not a byte.</summary>
    public ByteSemaphore OversizeSlot { get; } = new(capacity: 1);

    /// <summary>
    /// For requests that pass the waiting ones. It is outside the limit, so they take nothing that those wait for.
    /// </summary>
    public FairShare<OverflowHolder> Overflow { get; }

    public RequestBuffers Buffers { get; }

    public UploadMonitor Uploads { get; }

    public TimeProvider Time { get; }

    public void Dispose()
    {
        Uploads.Dispose();
        Buffers.Dispose();
    }

    private AwaitedMemory FindAwaitedMemory()
    {
        if (GrowingBuffers.HasWaiters || Reservations.HasWaiters)
            return AwaitedMemory.Any;
        return OversizeSlot.HasWaiters ? AwaitedMemory.OversizeSlot : AwaitedMemory.None;
    }
}
