using System.Runtime.CompilerServices;

namespace Ottla.Races.Sharing;

/// <summary>How often a lock was taken or a variable was written, and the first method that did so.</summary>
internal readonly record struct WriteCount(string Method, int Count);

/// <summary>Counts the locks and atomic writes of all threads, by their address.</summary>
/// <remarks>The caller must prevent garbage collections, which would change the addresses.</remarks>
internal static class WriteRecorder
{
    private const int ProcessorCount = 32;

    private static readonly Lock _gate = new();
    private static Dictionary<nuint, WriteCount>? _counts;
    private static volatile int _processorId;

    /// <summary>Runs the work as if all threads were on one processor, and returns what they have written.</summary>
    public static Dictionary<nuint, WriteCount> Record(int processorId, Action work)
    {
        Dictionary<nuint, WriteCount> counts = [];
        _processorId = processorId;
        lock (_gate)
            _counts = counts;
        work();
        lock (_gate)
            _counts = null;
        return counts;
    }

    public static int GetProcessorId() => _processorId;

    public static int GetProcessorCount() => ProcessorCount;

    public static void RecordLock(object gate, string method) =>
        RecordWrite(Unsafe.As<object, nuint>(ref gate), method);

    public static void RecordWrite(nuint address, string method)
    {
        lock (_gate)
        {
            if (_counts is null)
                return;

            var earlier = _counts.GetValueOrDefault(address, new WriteCount(method, Count: 0));
            _counts[address] = earlier with { Count = earlier.Count + 1 };
        }
    }
}
