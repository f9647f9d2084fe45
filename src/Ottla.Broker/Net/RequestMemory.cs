using Microsoft.Extensions.Logging;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Net;

/// <summary>A large request that is being received.</summary>
internal interface IUpload
{
    /// <summary>Who sends it, for the log.</summary>
    string From { get; }

    long Expected { get; }

    long Received { get; }

    /// <summary>Its connection is closed; its memory comes back a moment later.</summary>
    void GiveUp();
}

/// <summary>Bounds the bytes of large requests that are being received or are at work, over all connections.</summary>
/// <remarks>
/// A large request begins only while less than the bound is in use; whoever finds none waits its turn, and its socket's buffer fills: that is the
/// back-pressure. What has begun may finish, so nobody waits for a neighbour that waits for it. Each counts up to <see cref="ShareBytesMax"/>; what
/// goes beyond that is for one at a time, and outside of the bound. So memory stays below the bound, a share for each that began just below it, and
/// one `socket.request.max.bytes`. What counts is buffers filled by bytes that came, not lengths that were announced.
/// Many requests can begin below the bound and then grow. So each reserves its whole share once it has filled its first buffer, and waits
/// while the reservations have reached the bound.
/// The slow do not keep the fast waiting: while somebody waits there is a look each second, and the upload that would take longest at the rate of the
/// last second is given up, if that is more than <see cref="PatienceSeconds"/>. While nobody waits an upload may be as slow as it likes.
/// Requests that wait for others have given their frames back (<see cref="RequestContext.ReleaseFrame"/>). Thread-safe.
/// </remarks>
internal sealed partial class RequestMemory : IDisposable
{
    private const int PatienceSeconds = 5;

    /// <summary>A producer's usual 1 MiB and its header.</summary>
    private const int UsualBytesMax = 2 << 20;

    /// <summary>Dropped buffers of this size together are worth a collection: a fetch of a million partitions leaves ten times of it.</summary>
    private const long CollectAfterBytes = 16 << 20;

    /// <summary>Several large requests in a row are collected together.</summary>
    private static readonly TimeSpan CollectionPause = TimeSpan.FromSeconds(10);

    /// <summary>Buffers of large frames that wait for the next: two for each of some producers that send at the same time.</summary>
    private const long LargeBytesKeptMax = 36 << 20;

    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private readonly Queue<(IUpload Upload, TaskCompletionSource Ready)> _waitingGiants = new();
    private readonly OrderedDictionary<IUpload, (long Bytes, TaskCompletionSource Ready)> _waitingToGrow = [];
    private readonly Dictionary<IUpload, long> _uploads = [];
    private readonly long _bytesMax;
    private readonly ILogger _log;
    private readonly ITimer _looks;
    private readonly ITimer _collection;
    private readonly LargeBuffers _large;
    private readonly FairShare _overflow;
    private IUpload? _giant;
    private long _used;
    private long _reserved;
    private long _dropped;
    private int _isKeeping;
    private bool _isLooking;

    public RequestMemory(long bytesMax, TimeProvider time, ILogger log)
    {
        (_bytesMax, _log) = (bytesMax, log);
        _overflow = new(bytesMax / 4);
        _large = new LargeBuffers(Math.Min(bytesMax, LargeBytesKeptMax));
        _looks = time.CreateTimer(static memory => ((RequestMemory)memory!).Look(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _collection = time.CreateTimer(static memory => ((RequestMemory)memory!).Collect(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public MemoryBudget Budget { get; init; } = MemoryBudget.Unlimited;

    /// <summary>Bytes that large requests may take together.</summary>
    public long Max => _bytesMax;

    /// <summary>Bytes that they take now.</summary>
    public long Used => Volatile.Read(ref _used);

    /// <summary>What one request may hold beside others; beyond it, it waits to be the only one.</summary>
    public int ShareBytesMax => (int)Math.Clamp(_bytesMax / 4, 64 << 10, 16 << 20);

    /// <summary>Waits until a large request may begin; to be followed by <see cref="End"/>.</summary>
    public ValueTask Begin(IUpload upload)
    {
        lock (_gate)
        {
            _uploads.Add(upload, -1);
            if (_used < _bytesMax) return ValueTask.CompletedTask;
            var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(ready);
            LookSoon();
            return new ValueTask(ready.Task);
        }
    }

    /// <summary>
    /// Lets a user's request begin at once although the memory is in use, so that another user's stalled uploads do not delay it.
    /// Users share a further quarter of the bound for this. Null if the request must use <see cref="Begin"/>.
    /// </summary>
    public IDisposable? TryBeginInOverflow(IUpload upload, string user, long bytes)
    {
        lock (_gate)
        {
            var wouldWait = _used >= _bytesMax || _waitingToGrow.Count > 0 || _reserved + bytes > _bytesMax;
            if (!wouldWait || bytes > UsualBytesMax || _overflow.TryTake(user, bytes) is not { } lease) return null;
            _uploads.Add(upload, -1);
            return lease;
        }
    }

    /// <summary>It has come whole, or nothing more of it will.</summary>
    public void End(IUpload upload)
    {
        lock (_gate) _uploads.Remove(upload);
    }

    /// <summary>Waits until there is room for an upload to grow to this size; to be followed by <see cref="Unreserve"/>.</summary>
    public ValueTask Reserve(IUpload upload, long bytes)
    {
        lock (_gate)
        {
            if (_waitingToGrow.Count == 0 && TryReserve(bytes)) return ValueTask.CompletedTask;
            var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waitingToGrow.Add(upload, (bytes, ready));
            LookSoon();
            return new ValueTask(ready.Task);
        }
    }

    public void Unreserve(long bytes)
    {
        lock (_gate)
        {
            _reserved -= bytes;
            Invariant.That(_reserved >= 0);
            while (_waitingToGrow.Count > 0 && _waitingToGrow.GetAt(0).Value is var next && TryReserve(next.Bytes))
            {
                _waitingToGrow.RemoveAt(0);
                next.Ready.SetResult();
            }
        }
    }

    /// <summary>Waits until an upload may hold more than a share; to be followed by <see cref="LeaveAlone"/>.</summary>
    public ValueTask BeAlone(IUpload upload)
    {
        lock (_gate)
        {
            if (_giant is null)
            {
                _giant = upload;
                return ValueTask.CompletedTask;
            }

            var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waitingGiants.Enqueue((upload, ready));
            LookSoon();
            return new ValueTask(ready.Task);
        }
    }

    /// <summary>What was above a share is given back.</summary>
    public void LeaveAlone(IUpload upload)
    {
        lock (_gate)
        {
            Invariant.That(_giant == upload);
            _giant = null;
            if (!_waitingGiants.TryDequeue(out var next)) return;
            _giant = next.Upload;
            next.Ready.SetResult();
        }
    }

    /// <summary>A buffer of at least so many bytes; to be counted by <see cref="Take"/>.</summary>
    public byte[] Rent(int bytes) => bytes <= FrameMemory.PooledBytesMax ? FrameMemory.Rent(bytes) : _large.Rent(bytes);

    /// <summary>Nobody reads or writes the buffer any more.</summary>
    public void Return(byte[] buffer)
    {
        if (buffer.Length <= FrameMemory.PooledBytesMax)
        {
            FrameMemory.Return(buffer);
            return;
        }

        FrameMemory.Poison(buffer);
        if (!_large.TryKeep(buffer)) NoteDropped(buffer.Length);
        else if (Volatile.Read(ref _isKeeping) == 0 && Interlocked.Exchange(ref _isKeeping, 1) == 0) CollectLater();
    }

    /// <summary>A buffer was taken.</summary>
    public void Take(long bytes)
    {
        // whoever was let in has taken its first buffer: the next may come if there is room left, not only once this one is done
        if (Interlocked.Add(ref _used, bytes) < _bytesMax) LetNextIn();
    }

    /// <summary>A buffer was given back.</summary>
    public void Release(long bytes)
    {
        if (bytes == 0) return;
        var used = Interlocked.Add(ref _used, -bytes);
        Invariant.That(used >= 0);
        if (used < _bytesMax) LetNextIn();
    }

    /// <summary>A large buffer was left to the garbage collector, which would not look for it while the node is at rest.</summary>
    public void NoteDropped(long bytes)
    {
        if (bytes <= UsualBytesMax) return;
        var dropped = Interlocked.Add(ref _dropped, bytes);
        if (dropped >= CollectAfterBytes && dropped - bytes < CollectAfterBytes) CollectLater();
    }

    public void Dispose()
    {
        _looks.Dispose();
        _collection.Dispose();
    }

    private bool TryReserve(long bytes)
    {
        if (_reserved > 0 && _reserved + bytes > _bytesMax) return false;
        _reserved += bytes;
        return true;
    }

    private void LetNextIn()
    {
        lock (_gate)
        {
            if (_waiting.TryDequeue(out var next)) next.SetResult();
        }
    }

    private void LookSoon()
    {
        if (_isLooking) return;
        _isLooking = true;
        foreach (var upload in _uploads.Keys) _uploads[upload] = upload.Received;
        _looks.Change(LookPause, Timeout.InfiniteTimeSpan);
    }

    private void Look()
    {
        IUpload? slowest = null;
        long inLastSecond = 0;
        lock (_gate)
        {
            var waiting = _waiting.Count + _waitingToGrow.Count;
            if (waiting + _waitingGiants.Count == 0)
            {
                _isLooking = false;
                return;
            }

            var longest = (double)PatienceSeconds;
            foreach (var (upload, before) in _uploads)
            {
                var received = upload.Received;
                _uploads[upload] = _waitingToGrow.ContainsKey(upload) ? -1 : received;
                // those who wait have nothing that could be given back, and those that came since the last look are not known yet
                if (before < 0 || received == 0 || _uploads[upload] < 0 || (waiting == 0 && upload != _giant)) continue;
                var seconds = (upload.Expected - received) / Math.Max(received - before, 1d);
                if (seconds <= longest) continue;
                (slowest, longest, inLastSecond) = (upload, seconds, received - before);
            }

            _looks.Change(LookPause, Timeout.InfiniteTimeSpan);
        }

        if (slowest is null) return;
        LogGivenUp(_log, slowest.From, slowest.Received, slowest.Expected, inLastSecond, _bytesMax);
        slowest.GiveUp();
    }

    private void CollectLater() => _collection.Change(CollectionPause, Timeout.InfiniteTimeSpan);

    private void Collect()
    {
        var dropped = Interlocked.Add(ref _dropped, _large.DropUnused());
        Interlocked.Exchange(ref _isKeeping, 0);
        if (!_large.IsEmpty && Interlocked.Exchange(ref _isKeeping, 1) == 0) CollectLater();
        if (dropped < CollectAfterBytes) return;
        Interlocked.Exchange(ref _dropped, 0);
        ProcessMemory.GiveBackIfOwnProcess();
    }

    [LoggerMessage(EventId = 1104, Level = LogLevel.Warning, Message =
        "{Host} has sent {Received} of a request's {Expected} bytes, {Rate} of them in the last second, while other requests wait for its memory. " +
        "Closing the connection. Large requests share {Max} bytes (queued.max.request.bytes)")]
    private static partial void LogGivenUp(ILogger logger, string host, long received, long expected, long rate, long max);
}
