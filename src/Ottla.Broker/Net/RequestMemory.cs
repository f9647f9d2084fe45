using Microsoft.Extensions.Logging;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Net;

/// <summary>A large request that is being received.</summary>
internal interface IIncomingRequest
{
    /// <summary>The sender's address, for the log.</summary>
    string RemoteHost { get; }

    long ExpectedBytes { get; }

    long ReceivedBytes { get; }

    /// <summary>Closes the request's connection. Its memory is released shortly afterwards.</summary>
    void Abort();
}

/// <summary>
/// Bounds the memory of the large requests that are being received or processed, across all connections. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// A large request begins only while usage is below the limit. Otherwise it queues, and its socket buffer fills, which
/// applies back pressure. A request that has begun can always finish, so requests cannot deadlock. Usage counts the
/// buffers for received bytes, not declared lengths.
/// </para>
/// <para>
/// A share (<see cref="PerRequestShareBytes"/>) is the most that one request may hold within the limit, for example 9
/// MiB of 36 MiB. As a request's buffer grows, the request can wait at three points, each with its own queue:
/// </para>
/// <list type="number">
/// <item><see cref="BeginReceiving"/> waits until usage is below the limit.</item>
/// <item>
/// <see cref="Reserve"/> follows once the first buffer is full. Many requests can begin below the limit and then grow,
/// so each reserves all that it will need of its share, and waits if the reservations have reached the limit.
/// </item>
/// <item>
/// <see cref="AcquireOversizeSlot"/> waits to grow beyond a share, which only one request at a time may do. Its extra
/// bytes do not count as usage.
/// </item>
/// </list>
/// <para>
/// While the memory is exhausted, a logged-in user's request of up to 2 MiB can skip the wait and use the overflow,
/// which is extra memory of a quarter of the limit (<see cref="TryBeginInOverflow"/>). It does not count as usage.
/// </para>
/// <para>
/// Memory therefore stays below the limit, plus one share per request that began just below the limit, plus one
/// `socket.request.max.bytes` for the oversize slot, plus the overflow.
/// </para>
/// <para>
/// Slow senders must not block fast senders. While requests wait, a check each second aborts the request that would
/// take longest to finish at its current rate, if that time exceeds <see cref="RemainingSecondsMax"/>. While no request
/// waits, any rate is allowed. Requests that wait for records or replicas hold no memory, because they release their
/// buffers first.
/// </para>
/// <para>
/// This class also provides the buffers (<see cref="Rent"/>). It trims their pool and triggers a garbage collection
/// after large ones were dropped, because an idle node would otherwise keep that memory.
/// </para>
/// </remarks>
internal sealed partial class RequestMemory : IDisposable
{
    private const int RemainingSecondsMax = 5;

    /// <summary>In place of a byte count: the request has no baseline from which to compute its rate.</summary>
    private const long NotMeasured = -1;

    /// <summary>
    /// The buffer size that a producer's usual request needs: 1 MiB plus headers, rounded up to a power of two.
    /// </summary>
    private const int TypicalProduceBufferBytes = 2 << 20;

    /// <summary>
    /// A garbage collection is triggered once this many bytes of buffers have been dropped. The real garbage can be
    /// larger: a Fetch request with a million partitions leaves ten times this much.
    /// </summary>
    private const long CollectAfterBytes = 16 << 20;

    /// <summary>Delays the garbage collection, so that one collection covers several large requests in a row.</summary>
    private static readonly TimeSpan CollectionDelay = TimeSpan.FromSeconds(10);

    /// <summary>The size of the large buffer pool: two buffers each for several concurrent producers.</summary>
    private const long PooledLargeBytesMax = 36 << 20;

    private static readonly TimeSpan SlowSenderCheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waitingToBegin = new();
    private readonly Queue<(IIncomingRequest Request, TaskCompletionSource Ready)> _waitingForOversizeSlot = new();
    private readonly OrderedDictionary<IIncomingRequest, (long Bytes, TaskCompletionSource Ready)> _waitingToGrow = [];

    /// <summary>
    /// All requests that are being received, each with its received bytes at the last check for slow senders.
    /// </summary>
    private readonly Dictionary<IIncomingRequest, long> _receivedAtLastCheck = [];
    private readonly long _bytesMax;
    private readonly ILogger _log;
    private readonly ITimer _slowSenderTimer;
    private readonly ITimer _garbageCollectionTimer;
    private readonly LargeBufferPool _largeBuffers;

    /// <summary>Tracks how much of the overflow each user holds.</summary>
    private readonly FairShare _overflowAllowances;
    private IIncomingRequest? _oversizeSlotOwner;

    /// <summary>The size of the buffers that requests hold now. It decides whether a new request may begin.</summary>
    private long _usedBytes;

    /// <summary>
    /// The total size to which the requests in progress may grow. It decides whether another request may grow.
    /// </summary>
    private long _reservedBytes;

    /// <summary>
    /// The size of the buffers that were left to the garbage collector since this class last triggered a collection.
    /// </summary>
    private long _droppedBytes;

    /// <summary>1 while a trim of the large buffer pool is scheduled, otherwise 0. An int, for Interlocked.</summary>
    private int _isTrimScheduled;
    private bool _isSlowSenderCheckScheduled;

    public RequestMemory(long bytesMax, TimeProvider time, ILogger log)
    {
        (_bytesMax, _log) = (bytesMax, log);
        _overflowAllowances = new FairShare(bytesMax / 4);
        _largeBuffers = new LargeBufferPool(Math.Min(bytesMax, PooledLargeBytesMax));
        _slowSenderTimer = time.CreateTimer(
            static memory => ((RequestMemory)memory!).AbortSlowestIfBlocking(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        _garbageCollectionTimer = time.CreateTimer(
            static memory => ((RequestMemory)memory!).TrimPoolAndCollectGarbage(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>The node's other memory limits. This class only carries them to the connections.</summary>
    public MemoryBudget Budget { get; init; } = MemoryBudget.Unlimited;

    /// <summary>The limit on the total bytes of large requests.</summary>
    public long BytesMax => _bytesMax;

    /// <summary>The bytes currently in use.</summary>
    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <summary>The most that one request can hold without the oversize slot.</summary>
    public int PerRequestShareBytes => (int)Math.Clamp(_bytesMax / 4, 64 << 10, 16 << 20);

    /// <summary>Waits until a large request may begin; to be followed by <see cref="EndReceiving"/>.</summary>
    public ValueTask BeginReceiving(IIncomingRequest request)
    {
        lock (_gate)
        {
            _receivedAtLastCheck.Add(request, NotMeasured);
            if (_usedBytes < _bytesMax)
                return ValueTask.CompletedTask;
            var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waitingToBegin.Enqueue(ready);
            ScheduleSlowSenderCheck();
            return new ValueTask(ready.Task);
        }
    }

    /// <summary>
    /// Lets a request begin at once in the overflow, so that another user's stalled requests do not delay it. Returns
    /// the lease of that memory, or null if the request must use <see cref="BeginReceiving"/> instead.
    /// </summary>
    public IDisposable? TryBeginInOverflow(IIncomingRequest request, string user, long bytes)
    {
        lock (_gate)
        {
            var wouldWait = _usedBytes >= _bytesMax || _waitingToGrow.Count > 0 || _reservedBytes + bytes > _bytesMax;
            if (!wouldWait || bytes > TypicalProduceBufferBytes)
                return null;
            if (_overflowAllowances.TryTake(user, bytes) is not { } lease)
                return null;
            _receivedAtLastCheck.Add(request, NotMeasured);
            return lease;
        }
    }

    /// <summary>Called when the request has been fully received, or its connection has closed.</summary>
    public void EndReceiving(IIncomingRequest request)
    {
        lock (_gate)
            _receivedAtLastCheck.Remove(request);
    }

    /// <summary>Waits until the request may grow to this size. Must be followed by <see cref="Unreserve"/>.</summary>
    public ValueTask Reserve(IIncomingRequest request, long bytes)
    {
        lock (_gate)
        {
            if (_waitingToGrow.Count == 0 && TryReserve(bytes))
                return ValueTask.CompletedTask;
            var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waitingToGrow.Add(request, (bytes, ready));
            ScheduleSlowSenderCheck();
            return new ValueTask(ready.Task);
        }
    }

    public void Unreserve(long bytes)
    {
        lock (_gate)
        {
            _reservedBytes -= bytes;
            Invariant.That(_reservedBytes >= 0);
            while (_waitingToGrow.Count > 0)
            {
                var next = _waitingToGrow.GetAt(0).Value;
                if (!TryReserve(next.Bytes))
                    break;
                _waitingToGrow.RemoveAt(0);
                next.Ready.SetResult();
            }
        }
    }

    /// <summary>
    /// Waits until the request may hold more than a share. Must be followed by <see cref="ReleaseOversizeSlot"/>.
    /// </summary>
    public ValueTask AcquireOversizeSlot(IIncomingRequest request)
    {
        lock (_gate)
        {
            if (_oversizeSlotOwner is null)
            {
                _oversizeSlotOwner = request;
                return ValueTask.CompletedTask;
            }

            var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waitingForOversizeSlot.Enqueue((request, ready));
            ScheduleSlowSenderCheck();
            return new ValueTask(ready.Task);
        }
    }

    /// <summary>Passes the oversize slot to the next waiter.</summary>
    public void ReleaseOversizeSlot(IIncomingRequest request)
    {
        lock (_gate)
        {
            Invariant.That(_oversizeSlotOwner == request);
            _oversizeSlotOwner = null;
            if (!_waitingForOversizeSlot.TryDequeue(out var next))
                return;
            _oversizeSlotOwner = next.Request;
            next.Ready.SetResult();
        }
    }

    /// <summary>
    /// Rents a buffer of at least this size. The caller must account for it with <see cref="AddUsage"/>.
    /// </summary>
    public byte[] Rent(int bytes) =>
        bytes <= FrameMemory.PooledBytesMax ? FrameMemory.Rent(bytes) : _largeBuffers.Rent(bytes);

    /// <summary>Returns a buffer that is no longer in use.</summary>
    public void Return(byte[] buffer)
    {
        if (buffer.Length <= FrameMemory.PooledBytesMax)
        {
            FrameMemory.Return(buffer);
            return;
        }

        // Debug builds overwrite the buffer, so that tests notice any use after its return.
        FrameMemory.Poison(buffer);
        if (!_largeBuffers.TryKeep(buffer))
        {
            RecordDroppedBuffer(buffer.Length);
            return;
        }

        // The pool keeps the buffer, so schedule a trim unless one is pending.
        if (Volatile.Read(ref _isTrimScheduled) == 0 && Interlocked.Exchange(ref _isTrimScheduled, 1) == 0)
            ScheduleTrimAndCollection();
    }

    /// <summary>Accounts for a rented buffer.</summary>
    public void AddUsage(long bytes)
    {
        // The admitted request now has its first buffer. If memory remains, admit the next one without waiting for this
        // one to finish.
        if (Interlocked.Add(ref _usedBytes, bytes) < _bytesMax)
            AdmitNextWaiter();
    }

    /// <summary>Accounts for a returned buffer.</summary>
    public void RemoveUsage(long bytes)
    {
        if (bytes == 0)
            return;
        var used = Interlocked.Add(ref _usedBytes, -bytes);
        Invariant.That(used >= 0);
        if (used < _bytesMax)
            AdmitNextWaiter();
    }

    /// <summary>
    /// Records a large buffer that was left to the GC, which would not run by itself while the node is idle.
    /// </summary>
    public void RecordDroppedBuffer(long bytes)
    {
        if (bytes <= TypicalProduceBufferBytes)
            return;
        var dropped = Interlocked.Add(ref _droppedBytes, bytes);
        var hasCrossedThreshold = dropped >= CollectAfterBytes && dropped - bytes < CollectAfterBytes;
        if (hasCrossedThreshold)
            ScheduleTrimAndCollection();
    }

    public void Dispose()
    {
        _slowSenderTimer.Dispose();
        _garbageCollectionTimer.Dispose();
    }

    /// <summary>The caller must hold the lock.</summary>
    private bool TryReserve(long bytes)
    {
        // The first reservation always succeeds, even above the limit, so that one request can make progress.
        if (_reservedBytes > 0 && _reservedBytes + bytes > _bytesMax)
            return false;
        _reservedBytes += bytes;
        return true;
    }

    private void AdmitNextWaiter()
    {
        lock (_gate)
        {
            if (_waitingToBegin.TryDequeue(out var next))
                next.SetResult();
        }
    }

    /// <summary>
    /// Starts the periodic check for slow senders unless it is running, and records the baseline for their rates. The
    /// caller holds the lock.
    /// </summary>
    private void ScheduleSlowSenderCheck()
    {
        if (_isSlowSenderCheckScheduled)
            return;
        _isSlowSenderCheckScheduled = true;
        foreach (var request in _receivedAtLastCheck.Keys)
            _receivedAtLastCheck[request] = request.ReceivedBytes;
        _slowSenderTimer.Change(SlowSenderCheckInterval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Runs once a second while requests wait, and aborts at most one slow sender that holds them up.
    /// </summary>
    private void AbortSlowestIfBlocking()
    {
        SlowSender? slowest;
        lock (_gate)
        {
            var hasMemoryWaiters = _waitingToBegin.Count > 0 || _waitingToGrow.Count > 0;
            if (!hasMemoryWaiters && _waitingForOversizeSlot.Count == 0)
            {
                _isSlowSenderCheckScheduled = false;
                return;
            }

            slowest = MeasureRatesAndFindSlowest(hasMemoryWaiters);
            _slowSenderTimer.Change(SlowSenderCheckInterval, Timeout.InfiniteTimeSpan);
        }

        if (slowest is null)
            return;

        var request = slowest.Request;
        LogSlowSenderAborted(
            _log,
            request.RemoteHost,
            request.ReceivedBytes,
            request.ExpectedBytes,
            slowest.BytesPerSecond,
            _bytesMax
        );
        request.Abort();
    }

    /// <summary>
    /// Returns the request that would hold up others for the longest time, or null if all will finish soon. The caller
    /// holds the lock.
    /// </summary>
    private SlowSender? MeasureRatesAndFindSlowest(bool hasMemoryWaiters)
    {
        SlowSender? slowest = null;
        var longestRemainingSeconds = (double)RemainingSecondsMax;
        foreach (var (request, receivedBefore) in _receivedAtLastCheck)
        {
            var received = request.ReceivedBytes;
            var waitsForMemory = _waitingToGrow.ContainsKey(request);
            _receivedAtLastCheck[request] = waitsForMemory ? NotMeasured : received;

            // A request that began since the last check has no rate yet. A request that waits to grow is delayed by
            // this broker, and not by its sender. A request without any bytes may still be waiting to begin.
            var hasBaseline = receivedBefore != NotMeasured;
            var mayBeDelayedByBroker = waitsForMemory || received == 0;
            var isMeasurable = hasBaseline && !mayBeDelayedByBroker;
            // Any request holds up those that wait for memory, but only the owner of the oversize slot holds up those
            // that wait for the slot.
            var blocksOthers = hasMemoryWaiters || request == _oversizeSlotOwner;
            if (!isMeasurable || !blocksOthers)
                continue;

            // The checks are one second apart, so the difference is a rate.
            var bytesPerSecond = received - receivedBefore;
            var remainingSeconds = (request.ExpectedBytes - received) / Math.Max(bytesPerSecond, 1d);
            if (remainingSeconds <= longestRemainingSeconds)
                continue;

            slowest = new SlowSender(request, bytesPerSecond);
            longestRemainingSeconds = remainingSeconds;
        }

        return slowest;
    }

    private void ScheduleTrimAndCollection() =>
        _garbageCollectionTimer.Change(CollectionDelay, Timeout.InfiniteTimeSpan);

    /// <summary>Trims the pool of large buffers, and triggers a GC if enough bytes have been dropped.</summary>
    private void TrimPoolAndCollectGarbage()
    {
        var dropped = Interlocked.Add(ref _droppedBytes, _largeBuffers.DropUnused());
        // Clear the flag before checking the pool, so that a buffer that is returned concurrently cannot be left
        // without a trim.
        Interlocked.Exchange(ref _isTrimScheduled, 0);
        if (!_largeBuffers.IsEmpty && Interlocked.Exchange(ref _isTrimScheduled, 1) == 0)
            ScheduleTrimAndCollection();
        if (dropped < CollectAfterBytes)
            return;
        Interlocked.Exchange(ref _droppedBytes, 0);
        // This runs the collection, unless it would pause an application that embeds the node.
        ProcessMemory.GiveBackIfOwnProcess();
    }

    [LoggerMessage(
        EventId = 1104,
        Level = LogLevel.Warning,
        Message = "{Host} has sent {Received} of a request's {Expected} bytes, {Rate} of them in the last second, while other requests wait for its memory. "
            + "Closing the connection. Large requests share {Max} bytes (queued.max.request.bytes)"
    )]
    private static partial void LogSlowSenderAborted(
        ILogger logger,
        string host,
        long received,
        long expected,
        long rate,
        long max
    );

    private sealed record SlowSender(IIncomingRequest Request, long BytesPerSecond);
}
