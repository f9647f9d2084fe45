using Ottla.Runtime.Platform;

namespace Ottla;

/// <summary>Returns the memory of a burst to the operating system once the node has been idle for half a minute.</summary>
/// <remarks>The garbage collector runs only when something is allocated, so an idle node would keep that memory.</remarks>
internal sealed class IdleMemory : IDisposable
{
    /// <summary>The pools of large buffers have dropped the unused ones by then.</summary>
    private const int IdlePeriods = 3;

    private const long GrowthBytesMin = 8 << 20;

    private static readonly TimeSpan _period = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _idleCpuMax = _period * 0.03;

    private readonly ITimer _timer;
    private TimeSpan _cpu;
    private long _settledBytes;
    private int _idlePeriods = IdlePeriods;

    public IdleMemory() => _timer = TimeProvider.System.CreateTimer(_ => Check(), null, _period, _period);

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        var cpuBefore = _cpu;
        _cpu = Environment.CpuUsage.TotalTime;
        _idlePeriods = _cpu - cpuBefore > _idleCpuMax ? 0 : Math.Min(_idlePeriods, IdlePeriods) + 1;
        if (_idlePeriods != IdlePeriods) return;

        // A collection pauses the node for a time that grows with its live objects, so a large heap must have grown by more.
        if (Environment.WorkingSet - _settledBytes < Math.Max(GrowthBytesMin, _settledBytes / 4)) return;
        ProcessMemory.GiveBack();
        ProcessMemory.GiveBackProgram();
        _settledBytes = Environment.WorkingSet;
    }
}
