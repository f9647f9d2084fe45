using Microsoft.Extensions.Logging;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Logging;

namespace Ottla.Runtime.Capacity;

/// <summary>Remembers what has recently lacked memory, for `doctor`, and logs long waits. Thread-safe.</summary>
public sealed partial class MemoryShortages(MemoryBudget budget, TimeProvider time, ILogger log)
{
    /// <summary>A shorter wait is the time that other requests need for their work.</summary>
    public static readonly TimeSpan NotableWait = TimeSpan.FromSeconds(2);

    /// <summary>A series of shortages ends after this time without another one.</summary>
    public static readonly TimeSpan ReportedFor = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<MemoryUse, Series> _series = [];
    private readonly SparseLog _waitLog = new(time, TimeSpan.FromMinutes(1));

    /// <summary>Records a refusal. The caller logs it, because it knows the client.</summary>
    public void Record(MemoryUse use)
    {
        lock (_gate)
        {
            var count = _series.TryGetValue(use, out var earlier) && IsRecent(earlier) ? earlier.Count : 0;
            _series[use] = new Series(count + 1, time.GetTimestamp());
        }
    }

    /// <summary>Records a wait that has just ended, if it was long.</summary>
    public void RecordWait(MemoryUse use, long startedAt)
    {
        var waited = time.GetElapsedTime(startedAt);
        if (waited < NotableWait)
            return;

        Record(use);
        if (_waitLog.MaySay(out _))
            LogWaited(log, use.Describe(), (long)waited.TotalSeconds, budget.HeapBytes >> 20);
    }

    public List<BrokerStatus.MemoryShortage> FindRecent()
    {
        lock (_gate)
        {
            return
            [
                .. from entry in _series
                where IsRecent(entry.Value)
                orderby entry.Key
                select new BrokerStatus.MemoryShortage
                {
                    Use = entry.Key,
                    Count = entry.Value.Count,
                    AgeMs = (long)time.GetElapsedTime(entry.Value.LastAt).TotalMilliseconds,
                },
            ];
        }
    }

    private bool IsRecent(Series series) => time.GetElapsedTime(series.LastAt) < ReportedFor;

    [LoggerMessage(
        EventId = 1390,
        Level = LogLevel.Warning,
        Message = "The node is short of memory for {Use}: one has waited {Seconds} s. The heap has {HeapMiB} MiB. "
            + "If this continues, look for a slow disk or a slow peer that holds memory, or give the node more memory"
    )]
    private static partial void LogWaited(ILogger logger, string use, long seconds, long heapMiB);

    private readonly record struct Series(long Count, long LastAt);
}
