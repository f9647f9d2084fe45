using Microsoft.Extensions.Logging;

namespace Ottla.Broker.Net;

/// <summary>What requests are waiting for, which shows whose uploads hold them up.</summary>
internal enum AwaitedMemory
{
    None,
    OversizeSlot,
    Any,
}

/// <summary>A large request for whose next bytes the broker is waiting.</summary>
/// <param name="Number">It changes with each request of the connection, and after each wait for memory.</param>
internal readonly record struct UploadProgress(int Number, long ReceivedBytes, long ExpectedBytes, bool IsOversize);

/// <summary>The large requests of one connection. Any thread.</summary>
internal interface IUploader
{
    /// <summary>The sender's address, for the log.</summary>
    string RemoteHost { get; }

    /// <summary>The size of the current request's buffer, or 0.</summary>
    long HeldBytes { get; }

    /// <summary>Null if no request is being received, or if it waits for memory.</summary>
    UploadProgress? Progress { get; }

    /// <summary>Whether bytes have arrived that the broker has not read yet.</summary>
    bool HasUnreadBytes { get; }

    /// <summary>Closes the connection. Its memory is released shortly afterwards.</summary>
    void Abort();
}

/// <summary>Closes the connections whose uploads have stalled, while other requests wait for memory. Thread-safe.</summary>
/// <remarks>
/// While no request waits, any rate is allowed. A connection is added only once, so its requests take no lock here.
/// </remarks>
internal sealed partial class UploadMonitor : IDisposable
{
    /// <summary>Longer than the pause after a lost packet.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    /// <summary>Twice a producer's default `request.timeout.ms`, so the sender would give up anyway.</summary>
    private const int RemainingSecondsMax = 60;

    /// <summary>No link is this slow. Without the limit, the last bytes of a request could arrive at any rate.</summary>
    private const int BytesPerSecondMin = 1 << 10;

    private readonly Lock _gate = new();

    /// <summary>The connections that have sent a large request, each with its progress at the last check.</summary>
    private readonly Dictionary<IUploader, UploadProgress?> _uploaders = [];
    private readonly Func<AwaitedMemory> _findAwaitedMemory;
    private readonly long _memoryBytesMax;
    private readonly ILogger _log;
    private readonly ITimer _timer;
    private bool _isCheckScheduled;

    public UploadMonitor(Func<AwaitedMemory> findAwaitedMemory, long memoryBytesMax, TimeProvider time, ILogger log)
    {
        _findAwaitedMemory = findAwaitedMemory;
        _memoryBytesMax = memoryBytesMax;
        _log = log;
        _timer = time.CreateTimer(
            static monitor => ((UploadMonitor)monitor!).Check(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    public long HeldBytes
    {
        get
        {
            lock (_gate)
                return _uploaders.Keys.Sum(static uploader => uploader.HeldBytes);
        }
    }

    public void Add(IUploader uploader)
    {
        lock (_gate)
            _uploaders.Add(uploader, null);
    }

    public void Remove(IUploader uploader)
    {
        lock (_gate)
            _uploaders.Remove(uploader);
    }

    /// <summary>Starts the periodic check, unless it is running. Call it after a request has begun to wait.</summary>
    public void StartChecks()
    {
        lock (_gate)
        {
            if (_isCheckScheduled)
                return;

            _isCheckScheduled = true;
            foreach (var uploader in _uploaders.Keys)
                _uploaders[uploader] = uploader.Progress;
            _timer.Change(CheckInterval, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        List<StalledUpload> stalled;
        lock (_gate)
        {
            var awaited = _findAwaitedMemory();
            _isCheckScheduled = awaited != AwaitedMemory.None;
            if (!_isCheckScheduled)
                return;

            stalled = FindStalled(awaited);
            _timer.Change(CheckInterval, Timeout.InfiniteTimeSpan);
        }

        if (stalled is not [var first, ..])
            return;

        LogUploadsAborted(
            _log,
            first.Uploader.RemoteHost,
            first.Progress.ReceivedBytes,
            first.Progress.ExpectedBytes,
            first.BytesPerSecond,
            stalled.Count - 1,
            _memoryBytesMax
        );
        foreach (var upload in stalled)
            upload.Uploader.Abort();
    }

    /// <summary>Also records the progress for the next check. The caller must hold the lock.</summary>
    private List<StalledUpload> FindStalled(AwaitedMemory awaited)
    {
        List<StalledUpload> stalled = [];
        foreach (var (uploader, earlier) in _uploaders)
        {
            var current = uploader.Progress;
            _uploaders[uploader] = current;
            if (current is not { } progress || earlier is not { } baseline || progress.Number != baseline.Number)
                continue;

            var holdsUpOthers = awaited == AwaitedMemory.Any || progress.IsOversize;
            var bytesPerSecond = (long)((progress.ReceivedBytes - baseline.ReceivedBytes) / CheckInterval.TotalSeconds);
            // With unread bytes, the delay is this broker's and not the sender's.
            if (holdsUpOthers && IsTooSlow(progress, bytesPerSecond) && !uploader.HasUnreadBytes)
                stalled.Add(new StalledUpload(uploader, progress, bytesPerSecond));
        }

        return stalled;
    }

    private static bool IsTooSlow(UploadProgress progress, long bytesPerSecond)
    {
        var remainingBytes = progress.ExpectedBytes - progress.ReceivedBytes;
        return bytesPerSecond < BytesPerSecondMin || remainingBytes > bytesPerSecond * RemainingSecondsMax;
    }

    [LoggerMessage(
        EventId = 1104,
        Level = LogLevel.Warning,
        Message = "{Host} has sent {Received} of a request's {Expected} bytes, at {Rate} bytes per second, while other "
            + "requests wait for its memory. Closing this connection, and {Others} more that are too slow. "
            + "Large requests share {Max} bytes (queued.max.request.bytes, and at most an eighth of the heap)"
    )]
    private static partial void LogUploadsAborted(
        ILogger logger,
        string host,
        long received,
        long expected,
        long rate,
        int others,
        long max
    );

    private sealed record StalledUpload(IUploader Uploader, UploadProgress Progress, long BytesPerSecond);
}
