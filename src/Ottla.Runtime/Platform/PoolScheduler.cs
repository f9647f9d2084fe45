using System.Runtime.ExceptionServices;
using Ottla.Runtime.Loops;

namespace Ottla.Runtime.Platform;

/// <summary>Turns of loops on the thread pool.</summary>
public sealed class PoolScheduler : ILoopScheduler
{
    public static readonly PoolScheduler Shared = new();

    private PoolScheduler()
    {
    }

    public bool LendsThreads => true;

    public void Schedule(EventLoop loop) => ThreadPool.UnsafeQueueUserWorkItem(loop, preferLocal: false);

    public void Share(int count, int atOnce, Action<int> work)
    {
        try
        {
            Parallel.For(0, count, new ParallelOptions { MaxDegreeOfParallelism = atOnce }, work);
        }
        catch (AggregateException several)
        {
            ExceptionDispatchInfo.Throw(several.Flatten().InnerExceptions[0]);
        }
    }
}
