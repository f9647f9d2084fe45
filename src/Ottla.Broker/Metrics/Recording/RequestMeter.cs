using System.Runtime.CompilerServices;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Recording;

/// <summary>How many requests came, of which API and version, how large they were, and how long they took. Kafka's RequestMetrics.</summary>
/// <remarks>Any thread records, on a copy for each processor. A node whose metrics nobody can read has no meter, and reads no clock for it.</remarks>
internal sealed class RequestMeter(TimeProvider time)
{
    private readonly Striped<ApiTimes?[]> _times = new(static () => new ApiTimes?[(int)RequestKind.Count]);
    private readonly SharedTable<(RequestKind Kind, ErrorCode Error), StrongBox<long>> _errors = new();

    private readonly int[] _waiting = new int[(int)RequestKind.Count];

    /// <summary>Of a clock that only goes forward.</summary>
    public long Now => time.GetTimestamp();

    public long Microseconds(long from, long to) => (long)time.GetElapsedTime(from, to).TotalMicroseconds;

    /// <summary>Where a request of that kind is recorded.</summary>
    public ApiTimes Of(RequestKind kind)
    {
        ref var times = ref _times.Mine[(int)kind];
        return Volatile.Read(ref times) ?? Interlocked.CompareExchange(ref times, new ApiTimes(), null) ?? times!;
    }

    /// <summary>How many requests of a kind wait for others now.</summary>
    public int Waiting(RequestKind kind) => Volatile.Read(ref _waiting[(int)kind]);

    /// <summary>One more, or one less, waits.</summary>
    public void Wait(RequestKind kind, int change) => Interlocked.Add(ref _waiting[(int)kind], change);

    /// <summary>An answer tells of an error, each of its partitions or groups by itself.</summary>
    public void Failed(RequestKind kind, ErrorCode error) =>
        Interlocked.Increment(ref _errors.GetOrAdd((kind, error), static _ => new StrongBox<long>()).Value);

    public IEnumerable<(RequestKind Kind, ErrorCode Error, long Count)> Errors =>
        _errors.Select(static found => (found.Key.Kind, found.Key.Error, Volatile.Read(ref found.Value.Value)));

    /// <summary>What all processors have of one kind; none where no such request came.</summary>
    public IEnumerable<ApiTimes> All(RequestKind kind) => _times.All.Select(table => Volatile.Read(ref table[(int)kind])).OfType<ApiTimes>();
}

/// <summary>An API as metrics know it: by its key, but fetches of consumers and followers apart.</summary>
internal enum RequestKind
{
    FetchConsumer = 126,
    FetchFollower = 127,
    Count = 128,
}
