using Ottla.Runtime.Loops;
using Ottla.Runtime.Platform;

namespace Ottla.Testing;

/// <summary>
/// Runs the event loops of an embedded test node, on the thread pool or on dedicated threads. The
/// <see cref="NodeGate"/> is checked before each work item. While the test has
/// frozen the node, its loops pause. Once the test has killed it, they stop.
/// </summary>
internal sealed class GatedLoops(NodeGate process, WorkerThreads? ownThreads = null) : ILoopScheduler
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
    public ILoopScheduler ForBlocking(string name, int threads) => new GatedLoops(process, new(name, threads));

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

            if (!process.TryBeginStep())
                return;
            hasWork = loop.RunOne();
            process.EndStep();
        }
    }

    private void ScheduleAfter(Task resumed, EventLoop loop) =>
        resumed.ContinueWith(_ => Schedule(loop), TaskScheduler.Default);
}
