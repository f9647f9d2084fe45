namespace Ottla.Client;

/// <summary>
/// Keeps a delivery failure for the caller that has enqueued the record, although another caller's flush may report it
/// first. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// A caller is recognized by its asynchronous flow. The methods that set it must therefore be called without an async
/// method between them and the application. Tasks that a caller starts inherit its identity, so each flow tracks for
/// itself what it has been told. A failure that its caller has been told ends with that caller's next record.
/// </para>
/// <para>
/// A flow does not learn the identity that an async method has got before it returned. Such a flow may own any record,
/// so its flush reports every failure that no caller has claimed. Those end with the producer's next record after that.
/// </para>
/// </remarks>
internal sealed class EnqueueCallers
{
    /// <summary>
    /// Callers that never flush stay unclaimed. One of them is enough to fail an unknown flow's flush.
    /// </summary>
    private const int UnclaimedMax = 1_000;

    private readonly Lock _lock = new();
    private readonly AsyncLocal<Flow?> _flow = new();
    private readonly HashSet<Caller> _unclaimed = [];

    /// <summary>The flush number below which an unknown flow has been told the unclaimed failures, or 0.</summary>
    private long _unclaimedToldBelow;
    private long _discardedBelow;

    /// <summary>Returns the caller of an <c>EnqueueAsync</c>.</summary>
    public Caller BeginEnqueue()
    {
        var caller = (_flow.Value ??= new Flow(new Caller())).Caller;
        if (caller.LastFailure is not null || Volatile.Read(ref _unclaimedToldBelow) > 0)
            ForgetToldFailures(caller);
        return caller;
    }

    public void Add(Caller caller, Failure failure)
    {
        lock (_lock)
        {
            if (failure.FlushNumber >= (caller.LastFailure?.FlushNumber ?? 0))
                caller.LastFailure = failure;
            if (_unclaimed.Count < UnclaimedMax)
                _unclaimed.Add(caller);
        }
    }

    /// <summary>Begins a flush in the current flow, and finds the failure that this flow has not been told.</summary>
    public CallerFlush BeginFlush()
    {
        var inherited = _flow.Value;
        var flow = _flow.Value = new Flow(inherited?.Caller ?? new Caller()) { ToldBelow = inherited?.ToldBelow ?? 0 };
        lock (_lock)
        {
            var untold = inherited is null
                ? _unclaimed.FirstOrDefault()?.LastFailure
                : FailureFrom(flow.Caller, flow.ToldBelow);
            return new CallerFlush(flow, untold, IsOfUnknownFlow: inherited is null);
        }
    }

    /// <summary>Notes that a flush has reported the failures of all records up to its number.</summary>
    public void EndFlush(CallerFlush flush, long number)
    {
        lock (_lock)
        {
            var caller = flush.Flow.Caller;
            flush.Flow.ToldBelow = number + 1;
            caller.ToldBelow = Math.Max(caller.ToldBelow, number + 1);
            if (FailureFrom(caller, caller.ToldBelow) is null)
                _unclaimed.Remove(caller);
            if (flush.IsOfUnknownFlow && _unclaimed.Count > 0)
                _unclaimedToldBelow = Math.Max(_unclaimedToldBelow, number + 1);
        }
    }

    /// <summary>
    /// Removes this producer from the current flow, and returns the failure that its caller was not told.
    /// </summary>
    public Failure? BeginClose()
    {
        if (_flow.Value?.Caller is not { } caller)
            return null;
        _flow.Value = null;
        lock (_lock)
            return FailureFrom(caller, caller.ToldBelow);
    }

    /// <summary>Ends the failures of all records below a flush number, as an aborted transaction does.</summary>
    public void DiscardBelow(long number)
    {
        lock (_lock)
        {
            _discardedBelow = number;
            _unclaimed.Clear();
        }
    }

    /// <summary>The caller must hold the lock.</summary>
    private Failure? FailureFrom(Caller caller, long flushNumber) =>
        caller.LastFailure?.FlushNumber >= Math.Max(flushNumber, _discardedBelow) ? caller.LastFailure : null;

    private void ForgetToldFailures(Caller caller)
    {
        lock (_lock)
        {
            if (FailureFrom(caller, caller.ToldBelow) is null)
            {
                caller.LastFailure = null;
                _unclaimed.Remove(caller);
            }

            if (_unclaimedToldBelow > 0)
                _unclaimed.RemoveWhere(other => FailureFrom(other, _unclaimedToldBelow) is null);
            _unclaimedToldBelow = 0;
        }
    }

    /// <param name="FlushNumber">The number of the first flush that covers the record.</param>
    internal sealed record Failure(string Topic, long FlushNumber, BrokerException Error);

    internal sealed record CallerFlush(Flow Flow, Failure? Untold, bool IsOfUnknownFlow);

    internal sealed class Caller
    {
        public Failure? LastFailure { get; set; }

        /// <summary>One of the caller's flows has been told the failures below this flush number.</summary>
        public long ToldBelow { get; set; }
    }

    /// <summary>Each flush replaces it, so that the flows which have inherited it are not affected.</summary>
    internal sealed class Flow(Caller caller)
    {
        public Caller Caller => caller;

        public long ToldBelow { get; set; }
    }
}
