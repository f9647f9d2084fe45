using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>Owns a connection's response buffer, and sends its responses in request order. Thread-safe.</summary>
/// <remarks>
/// <para>
/// Only the send loop writes to the stream. It has no thread of its own: whoever gives it work starts it, unless it is
/// already running. That can be the connection's read loop (the reader), a commit, a half-close, or a thread that
/// interrupts a stuck request. <see cref="TakeStep"/> decides all that it does, under the lock.
/// </para>
/// <para>
/// While the loop runs, it alone uses the buffer. The reader may add a finished response only while the loop has no
/// work and can get none, which <see cref="BufferAtRest"/> asserts. Encoding can read from a disk, so it never holds
/// the lock. After a failure, the sender closes the connection and never becomes idle again.
/// </para>
/// </remarks>
internal sealed class ResponseSender : IDisposable
{
    /// <summary>
    /// The limit on pending responses. It is five because a log recognizes the retries of only a producer's last five
    /// batches.
    /// </summary>
    private const int PendingResponsesMax = 5;

    private readonly Lock _gate = new();
    private readonly ResponseBuffer _buffer;
    private readonly IByteStream _stream;
    private readonly Action _becameIdle;
    private readonly Queue<QueuedResponse> _queue = [];

    /// <summary>The delegate of <see cref="SendWhatIsReady"/>, cached to avoid an allocation per use.</summary>
    private Action? _sendWhatIsReady;

    /// <summary>Only the reader uses it.</summary>
    private CancellationTokenRegistration? _halfCloseWatch;

    private TaskCompletionSource? _drained;
    private TaskCompletionSource? _capacityAvailable;
    private Exception? _failure;
    private bool _isRunning;
    private bool _needsFlush;
    private bool _isHandlerWaiting;
    private bool _hasEarlyResponse;
    private bool _hasPeerFinishedSending;
    private bool _hasProbed;
    private volatile bool _isIdle = true;

    public ResponseSender(ResponseBuffer buffer, IByteStream stream, Action becameIdle) =>
        (_buffer, _stream, _becameIdle) = (buffer, stream, becameIdle);

    private enum Step
    {
        None,
        Encode,
        Flush,
        Probe,
    }

    /// <summary>
    /// Whether no response is queued or being sent. Between two handlers, only the reader can end that state.
    /// </summary>
    public bool IsIdle => _isIdle;

    /// <summary>
    /// Whether the added responses may wait for that of the next request, so that they leave together.
    /// </summary>
    public bool CanDeferFlush => _isIdle && !BufferAtRest.ShouldFlush;

    /// <inheritdoc cref="ResponseBuffer.Total"/>
    public (long Count, long Bytes) Total => _buffer.Total;

    /// <summary>A snapshot of the pipelined responses that have not been encoded yet, oldest first.</summary>
    public PendingResponse[] Pending
    {
        get
        {
            lock (_gate)
                return _queue.Count == 0 ? [] : [.. _queue.OfType<PendingResponse>()];
        }
    }

    /// <summary>A failed sender still accepts a response, so that the disposal closes the response's files.</summary>
    private ResponseBuffer BufferAtRest
    {
        get
        {
            lock (_gate)
                Invariant.That(_failure is not null || (_isIdle && !_needsFlush && !_isHandlerWaiting));
            return _buffer;
        }
    }

    /// <summary>
    /// Encodes a finished response for the next flush. The reader must have awaited the earlier ones.
    /// </summary>
    /// <returns>The response's first error that is not part of normal operation, or None.</returns>
    public ErrorCode Add(in RequestHeader request, IMessage response) => BufferAtRest.Add(request, response);

    /// <summary>Encodes a response of the login, which does not count as the client's traffic.</summary>
    public void AddForLogin(int correlationId, bool flexibleHeader, short version, IMessage response) =>
        BufferAtRest.Add(correlationId, flexibleHeader, version, response);

    /// <inheritdoc cref="ResponseBuffer.AddWithoutHeader"/>
    public void AddWithoutHeader(ReadOnlyMemory<byte> bytes) => BufferAtRest.AddWithoutHeader(bytes);

    /// <summary>Queues a response that awaits its commit. The reader must have waited for capacity.</summary>
    public void AddPending(PendingResponse response)
    {
        WatchForHalfClose();
        var isReady = response.Ready.IsCompleted;
        Enqueue(response);
        if (!isReady)
            response.Ready.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(_sendWhatIsReady ??= SendWhatIsReady);
    }

    /// <summary>Queues the connection's last response, in place of that of a stuck handler.</summary>
    public void AddEarly(in RequestHeader request, IMessage response)
    {
        lock (_gate)
            _hasEarlyResponse = true;
        Enqueue(new QueuedResponse(request, response, Task.CompletedTask));
    }

    /// <summary>Sends the earlier responses, so that they do not wait for the handler.</summary>
    /// <param name="willRespond">False for acks=0. A half-closed peer can be probed only if a response follows.</param>
    public void BeginHandlerWait(bool willRespond)
    {
        if (willRespond)
            WatchForHalfClose();
        Step first;
        lock (_gate)
        {
            (_isHandlerWaiting, _needsFlush) = (willRespond, true);
            first = TryStart();
        }

        Run(first);
    }

    public void EndHandlerWait()
    {
        lock (_gate)
            _isHandlerWaiting = false;
    }

    /// <summary>Sends all responses. The task ends when they are sent, or with the failure.</summary>
    public Task Flush()
    {
        Step first;
        lock (_gate)
        {
            _needsFlush = true;
            first = TryStart();
        }

        Run(first);
        return WhenIdle();
    }

    /// <summary>Completes when the sender is idle, or ends with its failure.</summary>
    public Task WhenIdle()
    {
        if (_isIdle)
            return Task.CompletedTask;
        lock (_gate)
        {
            if (_failure is not null)
                return Task.FromException(_failure);
            return _isIdle ? Task.CompletedTask : (_drained ??= new()).Task;
        }
    }

    /// <summary>Completes when another request may be appended.</summary>
    public Task WaitForCapacity()
    {
        lock (_gate)
        {
            if (_failure is not null)
                return Task.FromException(_failure);
            if (_queue.Count < PendingResponsesMax)
                return Task.CompletedTask;

            // The reader may block in a disk write, so it must not resume on the thread that sends the responses.
            _capacityAvailable = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _capacityAvailable.Task;
        }
    }

    /// <summary>Gives up the remaining responses, and waits until the loop has stopped.</summary>
    public async Task Abort()
    {
        _stream.Close();
        foreach (var response in Pending)
            response.Commit.Fail(ErrorCode.NetworkException);
        await WhenIdle().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The responses that were never sent must no longer count as delayed in the metrics.
        foreach (var response in Pending)
            response.Timer?.EndWait();
    }

    /// <summary>Call it after <see cref="Abort"/>, or while the sender is idle.</summary>
    public void Dispose()
    {
        _halfCloseWatch?.Unregister();
        BufferAtRest.Dispose();
    }

    private void Enqueue(QueuedResponse response)
    {
        Step first;
        lock (_gate)
        {
            Invariant.That(_queue.Count < PendingResponsesMax);
            _queue.Enqueue(response);
            _needsFlush = true;
            first = TryStart();
        }

        Run(first);
    }

    private void WatchForHalfClose()
    {
        // The token is read before every wait, because a stream may stop watching when data arrives.
        var peerClosed = _stream.PeerClosed;
        _halfCloseWatch ??= peerClosed.UnsafeRegister(static sender => ((ResponseSender)sender!).OnHalfClose(), this);
    }

    private void OnHalfClose()
    {
        lock (_gate)
            _hasPeerFinishedSending = true;
        SendWhatIsReady();
    }

    private void SendWhatIsReady()
    {
        Step first;
        lock (_gate)
            first = TryStart();
        Run(first);
    }

    /// <summary>
    /// Returns the step with which the caller must run the loop. A loop that is running finds new work itself.
    /// </summary>
    private Step TryStart() => _isRunning || _failure is not null ? Step.None : TakeStep();

    /// <summary>
    /// Selects the loop's next step, and records whether the loop runs. The caller must hold the lock.
    /// </summary>
    private Step TakeStep()
    {
        _needsFlush = _needsFlush && !_buffer.IsEmpty;
        var step = SelectStep();
        if (step == Step.Flush)
            _hasProbed = false;
        else if (step == Step.Probe)
            _hasProbed = true;

        _isRunning = step != Step.None;
        _isIdle = !_isRunning && _queue.Count == 0;
        return step;
    }

    private Step SelectStep()
    {
        var next = _queue.TryPeek(out var first) ? first.Ready : null;
        if (next is { IsCompletedSuccessfully: true } && !_buffer.ShouldFlush)
            return Step.Encode;
        if (_needsFlush)
            return Step.Flush;

        // A canceled commit ends the connection, but only after the earlier responses.
        if (next is { IsCompleted: true })
            return Step.Encode;

        var owesResponse = next is not null || (_isHandlerWaiting && !_hasEarlyResponse);
        return owesResponse && _hasPeerFinishedSending && !_hasProbed ? Step.Probe : Step.None;
    }

    private void Run(Step first)
    {
        if (first != Step.None)
            _ = RunLoop(first);
    }

    /// <summary>It does not throw. A failure reaches the reader through <see cref="WhenIdle"/>.</summary>
    private async Task RunLoop(Step step)
    {
        TaskCompletionSource? drained = null;
        try
        {
            for (; step != Step.None; step = Continue(out drained))
            {
                if (step == Step.Encode)
                    EncodeFirst();
                else if (step == Step.Flush)
                    await _buffer.Flush().ConfigureAwait(false);
                else
                    await _buffer.ProbeHalfClosedPeer().ConfigureAwait(false);
            }
        }
#pragma warning disable CA1031 // The reader throws it again.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            Fail(fault);
            return;
        }

        if (_isIdle)
            _becameIdle();
        drained?.SetResult();
    }

    /// <param name="drained">What the caller must complete outside the lock, if the sender has become idle.</param>
    private Step Continue(out TaskCompletionSource? drained)
    {
        lock (_gate)
        {
            var step = TakeStep();
            drained = null;
            if (_isIdle)
                (drained, _drained) = (_drained, null);
            return step;
        }
    }

    private void EncodeFirst()
    {
        QueuedResponse first;
        lock (_gate)
            first = _queue.Peek();
        first.WriteTo(_buffer);
        lock (_gate)
        {
            _queue.Dequeue();
            _needsFlush = true;
            _capacityAvailable?.TrySetResult();
        }

        first.Release();
    }

    private void Fail(Exception fault)
    {
        TaskCompletionSource? drained;
        lock (_gate)
        {
            (_failure, drained) = (fault, _drained);
            _capacityAvailable?.TrySetCanceled();
        }

        _stream.Close();
        drained?.SetException(fault);
    }
}
