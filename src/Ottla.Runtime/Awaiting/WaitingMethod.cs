using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace Ottla.Runtime.Awaiting;

/// <summary>The result of one call of an async method. The caller continues on the thread that sets it.</summary>
internal class PendingResult<T> : IValueTaskSource<T>, IValueTaskSource
{
    private ManualResetValueTaskSourceCore<T> _source;

    public short Version => _source.Version;

    public void SetResult(T result) => _source.SetResult(result);

    public void SetException(Exception exception) => _source.SetException(exception);

    public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

    public void OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    ) => _source.OnCompleted(continuation, state, token, flags);

    /// <summary>After an exception, this object is not reused.</summary>
    public T GetResult(short token)
    {
        var result = _source.GetResult(token);
        _source.Reset();
        OnResultTaken();
        return result;
    }

    void IValueTaskSource.GetResult(short token) => GetResult(token);

    protected virtual void OnResultTaken() { }
}

/// <summary>Holds the state of an async method while it waits. Each thread keeps the objects that it has finished.</summary>
internal sealed class WaitingMethod<TStateMachine, T> : PendingResult<T>
    where TStateMachine : IAsyncStateMachine
{
    /// <summary>As many requests as one turn of a polling thread can begin.</summary>
    private const int KeptPerThreadMax = 256;

    [ThreadStatic]
    private static Stack<WaitingMethod<TStateMachine, T>>? _kept;

    /// <summary>A field, because a state machine is a struct that changes in place.</summary>
    public TStateMachine? StateMachine;

    private WaitingMethod() => Resume = () => StateMachine!.MoveNext();

    public Action Resume { get; }

    public static WaitingMethod<TStateMachine, T> Rent() =>
        _kept is { } kept && kept.TryPop(out var method) ? method : new();

    protected override void OnResultTaken()
    {
        StateMachine = default;
        var kept = _kept ??= new();
        if (kept.Count < KeptPerThreadMax)
            kept.Push(this);
    }
}
