namespace Ottla.Client;

/// <summary>A source that is cancelled after a timeout or with a token.</summary>
/// <remarks>The framework's linked source always uses the system's clock.</remarks>
internal sealed class TimeoutSource : CancellationTokenSource
{
    private readonly CancellationTokenRegistration _link;

    public TimeoutSource(TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
        : base(Timeout.InfiniteTimeSpan, time)
    {
        CancelAfter(timeout);
        _link = cancellationToken.UnsafeRegister(static source => ((TimeoutSource)source!).Cancel(), this);
    }

    protected override void Dispose(bool disposing)
    {
        // This waits for a cancellation in progress, which would fail on a disposed source.
        _link.Dispose();
        base.Dispose(disposing);
    }
}
