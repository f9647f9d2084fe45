using Ottla.Protocol.Wire;

namespace Ottla.Broker.Net;

/// <summary>
/// Lets another thread send an error response for a request whose handler is stuck, for example in a write to a hung
/// disk. It ensures that either that thread or the handler responds, but never both. Any thread.
/// </summary>
/// <remarks>
/// An early response can begin only in the window between <see cref="Allow"/> and
/// <see cref="ForbidAndGetStartedResponse"/>, which is open while the handler runs.
/// </remarks>
internal sealed class EarlyResponseGate
{
    /// <summary>
    /// Holds the request while the window is open, the task of the early response once that has begun, and otherwise
    /// null.
    /// </summary>
    private object? _state;

    public void Allow(IMessage request) => Volatile.Write(ref _state, request);

    /// <summary>
    /// Closes the window. Returns the early response if one has begun; the connection must then wait for it and end.
    /// </summary>
    public Task? ForbidAndGetStartedResponse() => Interlocked.Exchange(ref _state, null) as Task;

    /// <summary>Starts <paramref name="respond"/> if the window is open for this request.</summary>
    public void Begin(IMessage request, Func<Task> respond)
    {
        // The state must hold the response's task before the response may start. So it gets a stand-in task, which
        // completes with the real one.
        var started = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Interlocked.CompareExchange(ref _state, started.Task.Unwrap(), request) == request)
            started.SetResult(respond());
    }
}
