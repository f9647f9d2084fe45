using Ottla.Runtime.Loops;
using Ottla.Runtime.Platform;

namespace Ottla.Testing;

/// <summary>
/// Runs the event loops of an embedded test node, on the thread pool or on dedicated threads. The
/// <see cref="SimulatedProcess"/> is checked before each work item. While the test has
/// frozen the node, its loops pause. Once the test has killed it, they stop.
/// </summary>
internal sealed class FreezableLoops(SimulatedProcess process, WorkerThreads? ownThreads = null) : ILoopScheduler
{
    public void Schedule(EventLoop loop)
    {
        if (ownThreads is null)
            ThreadPool.UnsafeQueueUserWorkItem(Run, loop, preferLocal: false);
        else
            ownThreads.Post(() => Run(loop));
    }

    /// <summary>
    /// Returns a scheduler with dedicated threads, so that a hung disk does not block the thread pool, which all nodes
    /// share.
    /// </summary>
    public ILoopScheduler ForBlocking(string name, int threads) => new FreezableLoops(process, new(name, threads));

    public void Share(int count, int atOnce, Action<int> work) => PoolScheduler.Shared.Share(count, atOnce, work);

    private void Run(EventLoop loop)
    {
        for (var hasWork = true; hasWork; )
        {
            if (process.PendingResume is { } resumed)
            {
                ScheduleAfter(resumed, loop);
                return;
            }

            if (!process.TryBeginCallback())
                return;
            hasWork = loop.RunOne();
            process.EndCallback();
        }
    }

    private void ScheduleAfter(Task resumed, EventLoop loop) =>
        resumed.ContinueWith(_ => Schedule(loop), TaskScheduler.Default);
}
