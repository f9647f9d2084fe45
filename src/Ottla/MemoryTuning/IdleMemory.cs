using Ottla.Runtime.Capacity;
using Ottla.Runtime.Platform;

namespace Ottla.MemoryTuning;

/// <summary>
/// Returns unused memory to the operating system after a burst of load. A timer measures the CPU time of each period.
/// Once the node has been idle for half a minute and enough memory can be freed, it forces a garbage collection and
/// releases the executable's resident pages.
/// </summary>
/// <remarks>
/// The garbage collector runs only when something is allocated, so an idle node would keep that memory.
/// </remarks>
internal sealed class IdleMemory : IDisposable
{
    /// <summary>The young garbage that a lightly loaded node may hold, apart from that of one period.</summary>
    private const long YoungGarbageBytesMax = 3 << 20;

    private readonly IdleMemoryPolicy _policy = new();
    private readonly Lock _lock = new();
    private readonly CollectionPauses? _pauses;
    private readonly ITimer _timer;
    private TimeSpan _cpu;
    private int _collectionCount;
    private long _allocatedBytesAtCollection;

    public IdleMemory(CollectionPauses? pauses)
    {
        _pauses = pauses;
        _timer = TimeProvider.System.CreateTimer(_ => Check(), null, IdleMemoryPolicy.Period, IdleMemoryPolicy.Period);
    }

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        using var locked = _lock.EnterScope();
        // On an idle node, a background collection can be the last collection for a long time.
        _pauses?.Refresh();
        CollectYoungGarbageIfLoadIsLight();

        var cpuBefore = _cpu;
        _cpu = ProcessUsage.Cpu;
        var isIdle = _policy.EndPeriod(_cpu - cpuBefore);
        if (!isIdle)
            return;
        if (ProcessUsage.TryMeasureMemory() is not { } usage || !_policy.IsWorthCollecting(usage))
            return;
        ProcessMemory.GiveBack();
        ProcessMemory.GiveBackProgram();
        _policy.RecordCollection(ProcessUsage.TryMeasureMemory() ?? usage);
    }

    /// <summary>
    /// The young generation is large, so that a busy node collects it rarely. A light load would fill it slowly and
    /// keep all its pages, so it is collected early if a whole period has passed without a collection.
    /// </summary>
    private void CollectYoungGarbageIfLoadIsLight()
    {
        var allocatedBytes = GC.GetTotalAllocatedBytes();
        var hasCollected = GC.CollectionCount(0) != _collectionCount;
        if (!hasCollected && allocatedBytes - _allocatedBytesAtCollection < YoungGarbageBytesMax)
            return;

        if (!hasCollected)
            GC.Collect(0);
        _collectionCount = GC.CollectionCount(0);
        _allocatedBytesAtCollection = allocatedBytes;
    }
}
