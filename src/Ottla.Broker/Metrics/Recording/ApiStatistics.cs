using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Recording;

/// <summary>The statistics of one API's requests that completed on one processor. Times are in microseconds.</summary>
/// <remarks>
/// Most requests complete without waiting, so all their time is local time and one histogram is enough. The others are
/// in <see cref="Waits"/>.
/// </remarks>
internal sealed class ApiStatistics
{
    /// <summary>Greater than the highest version of any API.</summary>
    public const int VersionsMax = 32;

    private Histogram? _sends;
    private Histogram? _throttles;
    private Histogram? _requestQueueTimes;
    private Histogram? _responseQueueTimes;
    private WaitTimes? _waits;

    public long[] RequestCountsByVersion { get; } = new long[VersionsMax];

    /// <summary>Sizes of the requests.</summary>
    public Histogram RequestSizes { get; } = new();

    /// <summary>The times of requests that completed without waiting.</summary>
    public Histogram TimesWithoutWait { get; } = new();

    /// <summary>The times of requests that waited, or null before the first.</summary>
    public WaitTimes? Waits => Volatile.Read(ref _waits);

    /// <summary>The send times of responses that could not be sent immediately, or null before the first.</summary>
    public Histogram? SendTimes => Volatile.Read(ref _sends);

    /// <summary>The quota throttle times, or null before the first.</summary>
    public Histogram? ThrottleTimes => Volatile.Read(ref _throttles);

    /// <summary>The times of requests that waited for their turn, or null before the first.</summary>
    public Histogram? RequestQueueTimes => Volatile.Read(ref _requestQueueTimes);

    /// <summary>The times of responses that waited for their turn, or null before the first.</summary>
    public Histogram? ResponseQueueTimes => Volatile.Read(ref _responseQueueTimes);

    public void RecordRequestQueue(long time) =>
        LazyInitializer.EnsureInitialized(ref _requestQueueTimes, static () => new Histogram()).Record(time);

    public void RecordResponseQueue(long time) =>
        LazyInitializer.EnsureInitialized(ref _responseQueueTimes, static () => new Histogram()).Record(time);

    public void RecordThrottle(long time) =>
        LazyInitializer.EnsureInitialized(ref _throttles, static () => new Histogram()).Record(time);

    public void RecordWait(long local, long remote) =>
        LazyInitializer.EnsureInitialized(ref _waits, static () => new WaitTimes()).Record(local, remote);

    public void RecordSend(long time) =>
        LazyInitializer.EnsureInitialized(ref _sends, static () => new Histogram()).Record(time);
}

/// <summary>The times of requests that waited for records, replicas or group members.</summary>
internal sealed class WaitTimes
{
    public Histogram Local { get; } = new();

    public Histogram Remote { get; } = new();

    public Histogram Total { get; } = new();

    public void Record(long local, long remote)
    {
        Local.Record(local);
        Remote.Record(remote);
        Total.Record(local + remote);
    }
}
