using Ottla.Broker.Metrics.Recording;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>
/// The wait of a Produce request for the replication of its appended batches. It uses neither the request's buffer nor
/// its context, so the connection can reuse both for the next request.
/// </summary>
internal interface IPendingCommit
{
    /// <summary>Called once. Completes when the response has its final error codes.</summary>
    Task Wait();

    /// <summary>Ends the wait with this error for the batches that are not committed. Any thread.</summary>
    void Fail(ErrorCode error);
}

/// <summary>Marks a stream that needs each response before the next request is read.</summary>
internal interface IUnpipelinedStream : IByteStream;

/// <summary>
/// The response of a Produce request that waits for replication. It copies what it needs from the request context,
/// which the connection reuses for the next request.
/// </summary>
internal sealed class PendingResponse(
    RequestHeader header,
    IMessage response,
    IPendingCommit commit,
    RequestContext context
)
{
    private readonly int _frameBytes = context.FrameBytes;
    private readonly int _throttleMs = context.ThrottleMs;
    private readonly RequestArena _arena = context.Arena;

    public IMessage Request { get; } = context.Request!;

    public IMessage Response => response;

    public RequestTimer? Timer { get; } = context.Timer?.Detach();

    public IPendingCommit Commit { get; } = commit;

    public Task CommitCompleted { get; } = commit.Wait();

    public void WriteTo(ResponseBuffer buffer)
    {
        var error = buffer.Add(header, Response);
        // The context already serves the next request, but the client's identity is the same.
        if (error != ErrorCode.None)
            context.RecordErrors(header.ApiKey, Request, Response, error);
        Timer?.End(header.ApiVersion, _frameBytes, _throttleMs);
    }

    /// <summary>Called once the response is encoded and has left the pipeline.</summary>
    public void ReleaseArena() => context.Arenas.Release(_arena);
}

/// <summary>
/// Holds a connection's Produce responses while their batches are replicated, and sends them in request order.
/// Meanwhile the connection's read loop (the reader) can already append the next Produce requests.
/// </summary>
/// <remarks>
/// While the pipeline is not idle, only the pipeline may use the response buffer. Only the reader adds responses, so
/// once the reader has seen an idle pipeline, it can use the buffer without a lock. After a failure, the pipeline
/// closes the connection and never becomes idle again.
/// </remarks>
internal sealed class ResponsePipeline(ResponseBuffer buffer, IByteStream stream, Action becameIdle)
{
    /// <summary>
    /// The limit on pending responses. It is five because a log recognizes the retries of only a producer's last five
    /// batches.
    /// </summary>
    public const int PendingResponsesMax = 5;

    private readonly Queue<PendingResponse> _pending = new(PendingResponsesMax);
    private TaskCompletionSource? _capacityAvailable;
    private volatile bool _isBusy;
    private bool _hasFailed;

    public bool IsIdle => !_isBusy;

    /// <summary>Completes when all responses are sent, or with the failure.</summary>
    public Task Drained { get; private set; } = Task.CompletedTask;

    /// <summary>A snapshot of the responses that have not been encoded yet, oldest first. Any thread.</summary>
    public PendingResponse[] Pending
    {
        get
        {
            lock (_pending)
                return [.. _pending];
        }
    }

    /// <summary>Completes when another request may be appended.</summary>
    public Task WaitForCapacity()
    {
        lock (_pending)
        {
            if (_hasFailed)
                return Drained;
            if (_pending.Count < PendingResponsesMax)
                return Task.CompletedTask;

            // The reader may block in a disk write, so it must not resume on the thread that sends the responses.
            _capacityAvailable = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _capacityAvailable.Task;
        }
    }

    /// <summary>
    /// Queues a response, and starts the send loop if it is not running. The reader must have waited for capacity.
    /// </summary>
    public void Add(PendingResponse response)
    {
        lock (_pending)
        {
            Invariant.That(_pending.Count < PendingResponsesMax);
            _pending.Enqueue(response);
            if (_isBusy)
                return;
            _isBusy = true;
        }

        Drained = SendAll(response);
    }

    /// <summary>Gives up the remaining responses, and waits until the buffer is no longer in use.</summary>
    public async Task Abort()
    {
        stream.Close();
        foreach (var response in Pending)
            response.Commit.Fail(ErrorCode.NetworkException);
        await Drained.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The responses that were never sent must no longer count as delayed in the metrics.
        foreach (var response in Pending)
            response.Timer?.EndWait();
    }

    private async Task SendAll(PendingResponse first)
    {
        try
        {
            for (var next = first; next is not null; next = PeekOrBecomeIdle())
            {
                if (!next.CommitCompleted.IsCompletedSuccessfully)
                {
                    // Send the earlier responses before waiting. If the peer closes its side meanwhile, check whether
                    // it still reads.
                    await buffer.Flush().ConfigureAwait(false);
                    using var probing = stream.PeerClosed.UnsafeRegister(
                        static state => ((ResponseBuffer)state!).ProbeHalfClosedPeer(),
                        buffer
                    );
                    await next.CommitCompleted.ConfigureAwait(false);
                }

                next.WriteTo(buffer);
                var remaining = RemoveFirst();
                next.ReleaseArena();
                if (remaining == 0 || buffer.ShouldFlush)
                    await buffer.Flush().ConfigureAwait(false);
            }
        }
        catch
        {
            FailAndCloseConnection();
            throw;
        }

        becameIdle();
    }

    /// <summary>Returns how many responses remain.</summary>
    private int RemoveFirst()
    {
        lock (_pending)
        {
            _pending.Dequeue();
            _capacityAvailable?.TrySetResult();
            return _pending.Count;
        }
    }

    private PendingResponse? PeekOrBecomeIdle()
    {
        lock (_pending)
        {
            _isBusy = _pending.TryPeek(out var next);
            return next;
        }
    }

    private void FailAndCloseConnection()
    {
        lock (_pending)
        {
            _hasFailed = true;
            _capacityAvailable?.TrySetCanceled();
        }

        stream.Close();
    }
}
