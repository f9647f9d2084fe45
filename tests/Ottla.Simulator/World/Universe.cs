namespace Ottla.Simulator.World;

/// <summary>All that happens in one run: what is due at which moment, and the order that the seed gives it.</summary>
/// <remarks>
/// Production code leaves continuations to the thread pool, and this program's pool has one thread (`ThreadPoolMaxThreads` in the project file): whatever is queued runs
/// one after the other, the newest of that thread's own first, then the rest in the order in which it came. The universe is a work item of that pool that goes back to
/// the end of the queue when anything else waits there, and moves time only when nothing does. So nothing has to be taken out of production code: what escapes is only what has a
/// thread of its own, and the analyzer bans that outside of `Runtime/Platform`.
/// Everything here belongs to that thread. Moments are ticks of 100 ns since the beginning.
/// </remarks>
internal sealed class Universe : IThreadPoolWorkItem
{
    public const long TicksPerMs = TimeSpan.TicksPerMillisecond;

    /// <summary>Turns of the pool that one event may bring about: far more than a request takes, and an end to work that makes itself again and again.</summary>
    private const int TurnsMax = 1_000_000;

    /// <summary>No single event takes so long on any machine.</summary>
    private static readonly TimeSpan _longestEvent = TimeSpan.FromMinutes(1);

    private readonly PriorityQueue<Happening, (long At, long Number)> _coming = new();
    private readonly TaskCompletionSource _over = new();
    private readonly long _endAt;
    private Task? _story;
    private long _number;
    private long _happened;
    private int _turns;

    public Universe(int seed, TimeSpan longest)
    {
        Random = new Random(seed);
        _endAt = longest.Ticks;
    }

    /// <summary>What chance decides in this world. Nodes have theirs from it.</summary>
    public Random Random { get; }

    public Trace Trace { get; } = new();

    public long Now { get; private set; }

    /// <summary>The first thing that is wrong, in a sentence; null where nothing is.</summary>
    public string? Finding { get; private set; }

    /// <summary>The pool's thread does not come back from an event; no other run can follow in this process.</summary>
    public bool HasHung { get; private set; }

    /// <summary>Asked after each thing that happened; what it finds ends the run.</summary>
    public Func<string?> Watch { get; set; } = static () => null;

    /// <summary>Runs a story to its end, or to the first finding, on the pool's thread; blocks the caller, who must be another one.</summary>
    public void Run(Func<Task> story)
    {
        At(0, null, () => _story = story());
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        for (long before = -1; !_over.Task.Wait(_longestEvent); before = Volatile.Read(ref _happened))
        {
            if (before != Volatile.Read(ref _happened)) continue;
            // its thread does not come back: the program has to end
            Find("the run stands still: code goes on and on without waiting for anything");
            HasHung = true;
            return;
        }
    }

    public void Find(string sentence) => Finding ??= sentence;

    /// <summary>Does something at a moment; not at all once its process is dead, and when it goes on where it is frozen.</summary>
    public void At(long at, Process? owner, Action act) => _coming.Enqueue(new(owner, act), (Math.Max(at, Now), _number++));

    public void After(long ticks, Process? owner, Action act) => At(Now + ticks, owner, act);

    /// <summary>For stories: goes on so many ms later.</summary>
    public Task Pass(long ms)
    {
        var passed = new TaskCompletionSource();
        After(ms * TicksPerMs, null, passed.SetResult);
        return passed.Task;
    }

    /// <summary>A span from chance, both ends within.</summary>
    public long Between(long leastTicks, long mostTicks) => Random.NextInt64(leastTicks, mostTicks + 1);

    void IThreadPoolWorkItem.Execute()
    {
        try
        {
            while (ThreadPool.PendingWorkItemCount == 0)
            {
                if (GoOn()) continue;
                _over.SetResult();
                return;
            }

            if (++_turns == TurnsMax) throw new InvalidOperationException("work goes on and on without waiting for anything");
        }
#pragma warning disable CA1031 // what is thrown into the world is a finding, whatever it is
        catch (Exception fault)
#pragma warning restore CA1031
        {
            Find($"an exception that nobody caught: {fault}");
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <returns>Whether the run goes on.</returns>
    private bool GoOn()
    {
        if (Watch() is { } wrong) Find(wrong);
        if (Finding is not null) return false;
        if (_story is { IsCompleted: true })
        {
            if (_story.Exception is { } fault) Find($"the story broke off: {fault.InnerException}");
            return false;
        }

        if (!_coming.TryDequeue(out var next, out var key))
        {
            Find("nothing is left to happen, and the story is not at its end");
            return false;
        }

        if (key.At > _endAt)
        {
            Find($"the story is not at its end after {TimeSpan.FromTicks(_endAt).TotalSeconds:0} simulated seconds");
            return false;
        }

        Now = key.At;
        _turns = 0;
        _happened++;
        if (next.Owner is null) next.Act();
        else next.Owner.Do(next.Act);
        return true;
    }

    private readonly record struct Happening(Process? Owner, Action Act);
}
