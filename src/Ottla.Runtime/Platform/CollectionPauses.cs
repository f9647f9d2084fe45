namespace Ottla.Runtime.Platform;

/// <summary>A garbage collection that has stopped all threads.</summary>
/// <param name="Timestamp">When it was noticed, as a timestamp of <see cref="TimeProvider.System"/>.</param>
internal sealed record CollectionPause(TimeSpan Duration, int Generation, long HeapBytes, long Timestamp);

/// <summary>Watches how long the process's garbage collections stop it. Thread-safe.</summary>
/// <remarks>
/// It needs no timer, so it costs an idle node nothing: the finalizer of an unreachable object runs after each
/// collection, and creates the next such object.
/// </remarks>
internal sealed class CollectionPauses : IDisposable
{
    /// <summary>Clients notice such a pause, and ordinary collections stay far below it.</summary>
    public static readonly TimeSpan LongPause = TimeSpan.FromMilliseconds(200);

    private static readonly GCKind[] _kinds = [GCKind.Ephemeral, GCKind.FullBlocking, GCKind.Background];

    private readonly Action<CollectionPause> _onLongPause;

    /// <summary>The last collection of each kind that has been seen. Only the finalizer thread uses it.</summary>
    private readonly long[] _seenIndexes = new long[_kinds.Length];
    private long _longestTicks;
    private volatile CollectionPause? _lastLongPause;
    private volatile bool _isDisposed;

    /// <param name="onLongPause">Called on the finalizer thread. It must not block.</param>
    public CollectionPauses(Action<CollectionPause> onLongPause)
    {
        _onLongPause = onLongPause;
        Sentinel.Plant(this);
    }

    /// <summary>The longest pause since this object was created.</summary>
    public TimeSpan Longest => TimeSpan.FromTicks(Volatile.Read(ref _longestTicks));

    public CollectionPause? LastLongPause => _lastLongPause;

    public void Dispose() => _isDisposed = true;

    /// <summary>Records one pause. A background collection has two.</summary>
    public void Record(TimeSpan duration, int generation, long heapBytes)
    {
        if (duration > Longest)
            Volatile.Write(ref _longestTicks, duration.Ticks);
        if (duration < LongPause)
            return;

        var pause = new CollectionPause(duration, generation, heapBytes, TimeProvider.System.GetTimestamp());
        _lastLongPause = pause;
        _onLongPause(pause);
    }

    private void AfterCollection()
    {
        for (var index = 0; index < _kinds.Length; index++)
        {
            var collection = GC.GetGCMemoryInfo(_kinds[index]);
            if (collection.Index == _seenIndexes[index])
                continue;

            _seenIndexes[index] = collection.Index;
            foreach (var duration in collection.PauseDurations)
                Record(duration, collection.Generation, collection.HeapSizeBytes);
        }
    }

    private sealed class Sentinel
    {
        private readonly CollectionPauses _owner;

        private Sentinel(CollectionPauses owner) => _owner = owner;

        ~Sentinel()
        {
            if (_owner._isDisposed)
                return;

            // A new object is in the youngest generation, so that every collection finds it.
            Plant(_owner);
            _owner.AfterCollection();
        }

        public static void Plant(CollectionPauses owner) => _ = new Sentinel(owner);
    }
}
