namespace Ottla.Runtime.Platform;

/// <summary>A garbage collection that has stopped all threads.</summary>
/// <param name="Timestamp">When it was noticed, by the clock of its <see cref="CollectionPauses"/>.</param>
public sealed record CollectionPause(TimeSpan Duration, int Generation, long HeapBytes, long Timestamp);

/// <summary>Watches how long the process's garbage collections stop it. Thread-safe.</summary>
/// <remarks>
/// It has no timer, so it costs an idle node nothing: the finalizer of an unreachable object runs after a collection,
/// and creates the next such object. No finalizer is due when a background collection ends, so on an idle node only
/// <see cref="Refresh"/> notices its pauses. The runtime keeps just the last collection of each kind, so a pause is
/// missed if another collection of its kind ends before the finalizer runs.
/// </remarks>
public sealed class CollectionPauses : IDisposable
{
    /// <summary>Clients notice such a pause, and ordinary collections stay far below it.</summary>
    private static readonly TimeSpan _longPause = TimeSpan.FromMilliseconds(200);

    /// <summary>A shorter pause cannot make peers report this node as silent.</summary>
    private static readonly TimeSpan _silencingPause = TimeSpan.FromSeconds(1);

    private static readonly GCKind[] _kinds = [GCKind.Ephemeral, GCKind.FullBlocking, GCKind.Background];

    private readonly TimeProvider _time;
    private readonly Action<CollectionPause> _onLongPause;
    private readonly long _createdAt;
    private readonly Lock _lock = new();

    /// <summary>The last collection of each kind that has been seen.</summary>
    private readonly long[] _seenIndexes = new long[_kinds.Length];
    private long _minute;
    private TimeSpan _longestOfMinute;
    private TimeSpan _longestOfPreviousMinute;
    private volatile CollectionPause? _lastSilencingPause;
    private volatile bool _isDisposed;

    /// <param name="time">The clock.</param>
    /// <param name="onLongPause">Called under a lock, usually on the finalizer thread. It must not block.</param>
    public CollectionPauses(TimeProvider time, Action<CollectionPause> onLongPause)
    {
        (_time, _onLongPause) = (time, onLongPause);
        _createdAt = time.GetTimestamp();
        Sentinel.Plant(this);
    }

    /// <summary>The longest pause of the last one to two minutes, or zero if there was none.</summary>
    public TimeSpan RecentLongest
    {
        get
        {
            using var locked = _lock.EnterScope();
            AdvanceMinute();
            return _longestOfMinute > _longestOfPreviousMinute ? _longestOfMinute : _longestOfPreviousMinute;
        }
    }

    /// <summary>The last pause that was long enough for a demotion.</summary>
    public CollectionPause? LastSilencingPause => _lastSilencingPause;

    public TimeSpan AgeOf(CollectionPause pause) => _time.GetElapsedTime(pause.Timestamp);

    public void Dispose() => _isDisposed = true;

    /// <summary>Records the pauses of the collections that have ended since the last call.</summary>
    public void Refresh()
    {
        using var locked = _lock.EnterScope();
        if (_isDisposed)
            return;

        for (var index = 0; index < _kinds.Length; index++)
        {
            var collection = GC.GetGCMemoryInfo(_kinds[index]);
            if (collection.Index <= _seenIndexes[index])
                continue;

            _seenIndexes[index] = collection.Index;
            foreach (var duration in collection.PauseDurations)
                Record(duration, collection.Generation, collection.HeapSizeBytes);
        }
    }

    /// <summary>Records one pause. A background collection has two.</summary>
    public void Record(TimeSpan duration, int generation, long heapBytes)
    {
        using var locked = _lock.EnterScope();
        AdvanceMinute();
        if (duration > _longestOfMinute)
            _longestOfMinute = duration;
        if (duration < _longPause)
            return;

        var pause = new CollectionPause(duration, generation, heapBytes, _time.GetTimestamp());
        if (duration >= _silencingPause)
            _lastSilencingPause = pause;
        _onLongPause(pause);
    }

    private void AdvanceMinute()
    {
        var minute = (long)_time.GetElapsedTime(_createdAt).TotalMinutes;
        if (minute == _minute)
            return;

        _longestOfPreviousMinute = minute == _minute + 1 ? _longestOfMinute : TimeSpan.Zero;
        _longestOfMinute = TimeSpan.Zero;
        _minute = minute;
    }

    private sealed class Sentinel
    {
        private readonly CollectionPauses _owner;

        private Sentinel(CollectionPauses owner) => _owner = owner;

        ~Sentinel()
        {
            if (_owner._isDisposed)
                return;

            try
            {
                _owner.Refresh();

                // A new object is in the youngest generation, so that every collection finds it.
                Plant(_owner);
            }
            catch (OutOfMemoryException)
            {
                // An exception in a finalizer would end the node, although the heap is full only for a moment.
                GC.ReRegisterForFinalize(this);
            }
        }

        public static void Plant(CollectionPauses owner) => _ = new Sentinel(owner);
    }
}
