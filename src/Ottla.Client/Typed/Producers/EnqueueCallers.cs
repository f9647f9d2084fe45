using System.Runtime.CompilerServices;

namespace Ottla.Client;

/// <summary>
/// Keeps a delivery failure for the caller that has enqueued the record, although another caller's flush may report it
/// first. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// A caller is recognized by its asynchronous flow. The methods that set it must therefore be called without an async
/// method between them and the application. Tasks that a caller starts inherit its identity, so each flow tracks for
/// itself what it has been told. A flush in an async method leaves no such trace, so a failure that its caller has
/// been told ends with the next record of a flow that does not know that.
/// </para>
/// <para>
/// A flow does not learn the identity that an async method has got before it returned. Such a flow may own any record,
/// so its flush reports every failure that no caller has claimed. Those end with the producer's next record after that.
/// </para>
/// <para>
/// An async method that sets no <c>AsyncLocal</c> has the same <see cref="ExecutionContext"/> as the flow that calls
/// it, and each web request has its own. A failure is therefore also kept for that context, where the flushes and
/// records of other requests cannot end it.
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

    /// <summary>Each entry stands for all callers of one origin. It exists only once one of them has failed.</summary>
    private readonly ConditionalWeakTable<ExecutionContext, Caller> _byOrigin = [];

    /// <summary>The flush number below which an unknown flow has been told the unclaimed failures, or 0.</summary>
    private long _unclaimedToldBelow;
    private long _discardedBelow;

    /// <summary>Returns the caller of an <c>EnqueueAsync</c>.</summary>
    public Caller BeginEnqueue()
    {
        var flow = _flow.Value ??= new Flow(new Caller(ExecutionContext.Capture()));
        if (flow.HasUntoldFailureOf(flow.Caller))
            ForgetToldFailure(flow.Caller);
        if (FindOriginOf(flow.Caller) is { } origin && flow.HasUntoldFailureOf(origin))
            ForgetToldFailure(origin);
        if (Volatile.Read(ref _unclaimedToldBelow) > 0)
            ForgetToldUnclaimed();
        return flow.Caller;
    }

    public void Add(Caller caller, Failure failure)
    {
        lock (_lock)
        {
            caller.Add(failure);
            if (caller.Origin is { } origin)
                _byOrigin.GetValue(origin, static _ => new Caller(origin: null)).Add(failure);
            if (_unclaimed.Count < UnclaimedMax)
                _unclaimed.Add(caller);
        }
    }

    /// <summary>Begins a flush in the current flow, and finds the failure that this flow has not been told.</summary>
    public CallerFlush BeginFlush()
    {
        var inherited = _flow.Value;
        var caller = inherited?.Caller ?? new Caller(ExecutionContext.Capture());
        var flow = _flow.Value = new Flow(caller) { ToldBelow = inherited?.ToldBelow ?? 0 };
        lock (_lock)
        {
            var untold = inherited is null
                ? _unclaimed.FirstOrDefault()?.LastFailure
                : FailureFrom(caller, flow.ToldBelow);
            if (untold is null && FindOriginOf(caller) is { } origin)
                untold = FailureFrom(origin, flow.ToldBelow);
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
            if (FindOriginOf(caller) is { } origin)
            {
                origin.ToldBelow = Math.Max(origin.ToldBelow, number + 1);
                // The record's own caller has been told, so the other callers of this origin need not be.
                if (ReferenceEquals(origin.LastFailure, caller.LastFailure))
                    origin.LastFailure = FailureFrom(origin, origin.ToldBelow);
            }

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

    private Caller? FindOriginOf(Caller caller) =>
        caller.Origin is { } context && _byOrigin.TryGetValue(context, out var origin) ? origin : null;

    private void ForgetToldFailure(Caller caller)
    {
        lock (_lock)
        {
            if (FailureFrom(caller, caller.ToldBelow) is null)
            {
                caller.LastFailure = null;
                _unclaimed.Remove(caller);
            }
        }
    }

    private void ForgetToldUnclaimed()
    {
        lock (_lock)
        {
            if (_unclaimedToldBelow > 0)
                _unclaimed.RemoveWhere(other => FailureFrom(other, _unclaimedToldBelow) is null);
            _unclaimedToldBelow = 0;
        }
    }

    /// <param name="FlushNumber">The number of the first flush that covers the record.</param>
    internal sealed record Failure(string Topic, long FlushNumber, BrokerException Error);

    internal sealed record CallerFlush(Flow Flow, Failure? Untold, bool IsOfUnknownFlow);

    /// <param name="origin">The context in which the caller has got its identity. Null if no context flows.</param>
    internal sealed class Caller(ExecutionContext? origin)
    {
        public ExecutionContext? Origin => origin;

        public Failure? LastFailure { get; set; }

        /// <summary>One of the caller's flows has been told the failures below this flush number.</summary>
        public long ToldBelow { get; set; }

        public void Add(Failure failure)
        {
            if (failure.FlushNumber >= (LastFailure?.FlushNumber ?? 0))
                LastFailure = failure;
        }
    }

    /// <summary>Each flush replaces it, so that the flows which have inherited it are not affected.</summary>
    internal sealed class Flow(Caller caller)
    {
        public Caller Caller => caller;

        public long ToldBelow { get; set; }

        public bool HasUntoldFailureOf(Caller owner) => owner.LastFailure?.FlushNumber >= ToldBelow;
    }
}
