using System.Runtime.ExceptionServices;
using Ottla.Runtime.Loops;

namespace Ottla.Runtime.Platform;

/// <summary>
/// Runs event loops on the thread pool. An <see cref="EventLoop"/> is a queue of steps that run one at a time, and has
/// no thread of its own.
/// </summary>
public sealed class PoolScheduler : ILoopScheduler
{
    /// <summary>How many pool threads can block without leaving a processor unused.</summary>
    private const int BlockedThreads = 32;

    public static readonly PoolScheduler Shared = new();

    private PoolScheduler() { }

    /// <summary>True, so a thread that posts a short step to an idle loop may run that step itself.</summary>
    public bool LendsThreads => true;

    public void Schedule(EventLoop loop) => ThreadPool.UnsafeQueueUserWorkItem(loop, preferLocal: false);

    /// <summary>
    /// Raises the thread pool's minimum size, so that the pool adds threads immediately when some are blocked on disk
    /// I/O. By default it adds only two per second, which would delay heartbeats.
    /// </summary>
    public static void AllowBlocking()
    {
        ThreadPool.GetMinThreads(out var workers, out var completions);
        ThreadPool.SetMinThreads(Math.Max(workers, Environment.ProcessorCount + BlockedThreads), completions);
    }

    /// <summary>Creates a scheduler with threads of its own, for loops whose steps may block.</summary>
    public ILoopScheduler ForBlocking(string name, int threads) => new DedicatedScheduler(new(name, threads));

    /// <summary>
    /// Calls <paramref name="work"/> for each index below <paramref name="count"/>, on up to <paramref name="atOnce"/>
    /// threads, and waits for all calls. It rethrows the first failure unwrapped.
    /// </summary>
    public void Share(int count, int atOnce, Action<int> work)
    {
        try
        {
            Parallel.For(0, count, new ParallelOptions { MaxDegreeOfParallelism = atOnce }, work);
        }
        catch (AggregateException aggregate)
        {
            ExceptionDispatchInfo.Throw(aggregate.Flatten().InnerExceptions[0]);
        }
    }

    /// <summary>Runs one step at a time, so that loops take turns when all threads are in use.</summary>
    private sealed class DedicatedScheduler(WorkerThreads threads) : ILoopScheduler
    {
        public void Schedule(EventLoop loop) =>
            threads.Post(() =>
            {
                if (loop.RunOne())
                    Schedule(loop);
            });

        public void Share(int count, int atOnce, Action<int> work) => Shared.Share(count, atOnce, work);
    }
}
