using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>
/// The buffer of a connection's current large frame, and the <see cref="RequestMemory"/> that it holds. The
/// connection's <see cref="FrameReader"/> owns it, and reuses it for each such frame.
/// </summary>
/// <remarks>
/// <para>
/// The buffer grows in steps with the received bytes, and not with the announced length. While the node has memory to
/// spare, each step takes only its own size and never waits. Otherwise the frame waits at two points at most: for its
/// first buffer, and then for its whole length, which is a reservation or the oversize slot.
/// </para>
/// <para>
/// Slow uploads must not delay fast clients. So a frame passes the waiting ones, and uses the overflow, if
/// <see cref="OverflowPolicy"/> allows it.
/// </para>
/// </remarks>
internal sealed class LargeFrame : IUploader, IDisposable
{
    /// <summary>With the growth factor, a producer's usual 1 MiB takes two further steps.</summary>
    public const int InitialBufferBytes = 32 << 10;

    public const int GrowthFactor = 8;

    /// <summary>A frame that arrives within this time holds its memory hardly longer than a complete one.</summary>
    private static readonly TimeSpan _quickUpload = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A new connection counts as quick if <see cref="InitialBufferBytes"/> of its first frame arrive in this time. A
    /// distant client needs several round trips for that much.
    /// </summary>
    private static readonly TimeSpan _quickStart = TimeSpan.FromMilliseconds(20);

    // A waiting frame checks whether it may pass after the first interval, which doubles up to the second one.
    private static readonly TimeSpan _firstPassCheck = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan _passCheckIntervalMax = TimeSpan.FromMilliseconds(500);

    private readonly IByteStream _stream;
    private readonly RequestMemory _memory;
    private RequestBuffer? _buffer;

    /// <summary>The memory of the current buffer, unless that is in the overflow.</summary>
    private ByteSemaphore.Lease? _lease;
    private IDisposable? _overflowLease;

    /// <summary>Goes with the oversize slot.</summary>
    private IDisposable? _loan;

    /// <summary>The largest frame that this client has sent completely. See <see cref="IsTrusted"/>.</summary>
    private int _largestFrameBytes;
    private readonly long _firstFrameBegunAt;
    private long _uploadStartedAt;
    private bool _hasStartedQuickly;
    private bool _wasLastUploadQuick;

    // The upload monitor reads these fields on its own thread.
    private volatile int _length;
    private volatile int _receivedBytes;
    private volatile int _heldBytes;
    private volatile int _uploadNumber;
    private volatile bool _isUploading;

    public LargeFrame(IByteStream stream, RequestMemory memory)
    {
        (_stream, _memory) = (stream, memory);
        _firstFrameBegunAt = memory.Time.GetTimestamp();
        memory.Uploads.Add(this);
    }

    /// <summary>The name of the principal, once the client has logged in.</summary>
    public string? User { get; set; }

    /// <summary>Empty if there is no frame. It can be longer than the frame.</summary>
    public byte[] Buffer => _buffer?.Bytes ?? [];

    /// <summary>The bytes in the buffer, which can include the start of the next frame.</summary>
    public int ReceivedBytes => _receivedBytes;

    string IUploader.RemoteHost => _stream.RemoteHost;

    long IUploader.HeldBytes => _heldBytes;

    UploadProgress? IUploader.Progress =>
        _isUploading ? new UploadProgress(_uploadNumber, _receivedBytes, _length, IsOversize) : null;

    bool IUploader.HasUnreadBytes => _stream.AvailableBytes > 0;

    private bool IsOversize => RequestBuffers.SizeFor(_length) > _memory.ShareBytes;

    /// <summary>Whether this client has already sent a frame of at least half this length.</summary>
    private bool IsTrusted => _length <= 2L * _largestFrameBytes && !IsOversize;

    void IUploader.Abort() => _stream.Close();

    /// <summary>Gets the first buffer of a frame, and copies the bytes that have arrived with its length.</summary>
    public async ValueTask Begin(int length, ReadOnlyMemory<byte> start)
    {
        Invariant.That(_buffer is null && start.Length < length);
        (_length, _receivedBytes) = (length, start.Length);

        // A trusted frame that would need one growth step skips it. For a few batches of 16 KiB, that step would cost a
        // receive and a copy of half the frame.
        var initialBytes = Math.Min(length, InitialBufferBytes);
        var skipsGrowth = length <= InitialBufferBytes * GrowthFactor && IsTrusted;
        if (!TryGrowWithoutWaiting(skipsGrowth ? length : initialBytes, start.Span))
        {
            var lease = await WaitUnlessPassing(_memory.GrowingBuffers, RequestBuffers.SizeFor(initialBytes))
                .ConfigureAwait(false);
            MoveToNewBuffer(lease is null ? length : initialBytes, lease, start.Span);
        }

        StartUpload();
    }

    /// <summary>Replaces a full buffer with a larger one.</summary>
    public async ValueTask Grow()
    {
        Invariant.That(_receivedBytes == Buffer.Length && _receivedBytes < _length && _overflowLease is null);
        var nextBytes = IsTrusted ? _length : (int)Math.Min(_length, _receivedBytes * (long)GrowthFactor);
        if (TryGrowWithoutWaiting(nextBytes, Buffer))
            return;

        _isUploading = false;
        var lease = IsOversize
            ? await WaitForOversizeSlot().ConfigureAwait(false)
            : await WaitUnlessPassing(_memory.Reservations, RequestBuffers.SizeFor(_length)).ConfigureAwait(false);
        MoveToNewBuffer(_length, lease, Buffer);
        StartUpload();
    }

    /// <summary>Accounts for bytes that were received into <see cref="Buffer"/>.</summary>
    public void Advance(int count)
    {
        _receivedBytes += count;
        if (_receivedBytes < _length)
            return;

        _isUploading = false;
        _largestFrameBytes = Math.Max(_largestFrameBytes, _length);
        _wasLastUploadQuick = _memory.Time.GetElapsedTime(_uploadStartedAt) <= _quickUpload;
    }

    /// <summary>Returns the frame's buffer and memory. A second call does nothing.</summary>
    public void Release()
    {
        _isUploading = false;
        ReturnBuffer();
        _overflowLease?.Dispose();
        _overflowLease = null;
        _loan?.Dispose();
        _loan = null;
    }

    public void Dispose()
    {
        Release();
        _memory.Uploads.Remove(this);
    }

    private void StartUpload()
    {
        _uploadStartedAt = _memory.Time.GetTimestamp();
        _uploadNumber++;
        _isUploading = true;
    }

    private bool TryGrowWithoutWaiting(int bytes, ReadOnlySpan<byte> received)
    {
        var size = RequestBuffers.SizeFor(bytes);
        if (size > _memory.ShareBytes || _memory.GrowingBuffers.TryTake(size) is not { } lease)
            return false;

        MoveToNewBuffer(bytes, lease, received);
        return true;
    }

    private async ValueTask<ByteSemaphore.Lease?> WaitForOversizeSlot()
    {
        if (await WaitUnlessPassing(_memory.OversizeSlot, amount: 1).ConfigureAwait(false) is not { } slot)
            return null;

        _loan = await _memory.Ledger.Borrow(_length, MemoryUse.LargeRequests, default).ConfigureAwait(false);
        return slot;
    }

    /// <summary>Returns null if the frame has got its whole length in the overflow instead.</summary>
    private async ValueTask<ByteSemaphore.Lease?> WaitUnlessPassing(ByteSemaphore semaphore, long amount)
    {
        if (semaphore.TryTake(amount) is { } available)
            return available;
        if (TryPass())
            return null;

        var startedAt = _memory.Time.GetTimestamp();
        var lease = await WaitInQueue(semaphore, amount).ConfigureAwait(false);
        _memory.Ledger.Shortages.RecordWait(MemoryUse.LargeRequests, startedAt);
        return lease;
    }

    private async ValueTask<ByteSemaphore.Lease?> WaitInQueue(ByteSemaphore semaphore, long amount)
    {
        var waiter = semaphore.Enqueue(amount);
        _memory.Uploads.StartChecks();
        for (var interval = _firstPassCheck; ; interval = Shorter(2 * interval, _passCheckIntervalMax))
        {
            Task servedOrDue = waiter.Task.WaitAsync(interval, _memory.Time);
            await servedOrDue.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (waiter.Task.IsCompleted)
                return await waiter.Task.ConfigureAwait(false);
            if (!TryPass())
                continue;

            semaphore.Cancel(waiter);
            return null;
        }

        static TimeSpan Shorter(TimeSpan first, TimeSpan second) => first < second ? first : second;
    }

    private bool TryPass()
    {
        var arrivedBytes = (long)_receivedBytes + _stream.AvailableBytes;
        if (arrivedBytes >= InitialBufferBytes && _memory.Time.GetElapsedTime(_firstFrameBegunAt) <= _quickStart)
            _hasStartedQuickly = true;

        var frame = new WaitingFrame(_length, arrivedBytes)
        {
            WasLastUploadQuick = _wasLastUploadQuick,
            IsFirstOfConnection = _largestFrameBytes == 0,
            HasStartedQuickly = _hasStartedQuickly,
            IsLoggedIn = User is not null,
        };
        var share = OverflowPolicy.ShareOf(frame);
        if (share == OverflowShare.None)
            return false;

        var holder = share == OverflowShare.Any ? null : new OverflowHolder(share, User);
        _overflowLease = _memory.Overflow.TryTake(holder, RequestBuffers.SizeFor(_length));
        return _overflowLease is not null;
    }

    private void MoveToNewBuffer(int bytes, ByteSemaphore.Lease? lease, ReadOnlySpan<byte> received)
    {
        // The lease is stored first, so that it is released even if the heap has no room for the buffer.
        var previousLease = _lease;
        _lease = lease;
        try
        {
            var grown = _memory.Buffers.Rent(bytes);
            received.CopyTo(grown.Bytes);
            if (_buffer is { } previous)
                _memory.Buffers.Return(previous);
            _buffer = grown;
            _heldBytes = grown.Bytes.Length;
        }
        finally
        {
            previousLease?.Release();
        }
    }

    private void ReturnBuffer()
    {
        if (_buffer is { } buffer)
            _memory.Buffers.Return(buffer);
        _buffer = null;
        _heldBytes = 0;
        _lease?.Release();
        _lease = null;
    }
}
