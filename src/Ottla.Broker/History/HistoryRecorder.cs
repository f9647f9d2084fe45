using Ottla.Broker.Audit;
using Ottla.Coordination.Groups;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Loops;
using Ottla.Security;

namespace Ottla.Broker.History;

/// <summary>Queues a broker's events for its history, and gives one user at a time the store. Thread-safe.</summary>
/// <remarks>
/// Adding an event never waits for the disk. A hung disk blocks one thread of the pool, and the events beyond the
/// queue's limit become a gap.
/// </remarks>
internal sealed class HistoryRecorder(HistoryStore store, TimeProvider time, Action<Exception> fault)
{
    /// <summary>Enough for one request that resets a group in all partitions of a large broker.</summary>
    private const int QueuedEventsMax = 50_000;

    /// <summary>A query decodes a whole frame, and damage costs one.</summary>
    private const int EventsPerFrameMax = 1_000;

    /// <summary>Events that are written together compress better. A killed process loses this much.</summary>
    private static readonly TimeSpan _writeDelay = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly ByteSemaphore _turn = new(capacity: 1);
    private readonly long _startedMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private HistoryBody _queued = new();
    private HistoryBody.Gap? _overflow;
    private bool _isWriteScheduled;

    // The holder of the turn owns these.
    private bool _isStarted;
    private bool _isStopped;

    public long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    public void Start()
    {
        lock (_gate)
            ScheduleWrite();
    }

    public void Add(HistoryBody.Change change)
    {
        lock (_gate)
            Enqueue(_queued.Changes, change);
    }

    public void Add(ApiKey api, IEnumerable<AuditEvent> items, MetadataRange range)
    {
        foreach (var request in HistoryEntries.Of(api, items, range, NowMs))
            Add(request);
    }

    public void Add(OffsetJump jump)
    {
        var entry = HistoryEntries.Of(jump, NowMs);
        lock (_gate)
            Enqueue(_queued.Jumps, entry);
    }

    /// <summary>The history of an unregistered broker is out of reach, so the others report that.</summary>
    public void AddRemovedBroker(int broker)
    {
        lock (_gate)
            Enqueue(
                _queued.Gaps,
                new()
                {
                    Broker = broker,
                    Cause = GapCause.Removed,
                    ToMs = NowMs,
                }
            );
    }

    /// <summary>
    /// Writes the queued events, and then runs the work on the thread pool. After the stop, it does nothing.
    /// </summary>
    public async Task Use(Action<HistoryStore> work, CancellationToken cancellation)
    {
        var turn = await _turn.Take(1, cancellation).ConfigureAwait(false);
        try
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (_isStopped)
                return;
            if (!_isStarted)
                store.RecordStart(_startedMs);
            _isStarted = true;
            WriteQueued();
            work(store);
        }
        finally
        {
            turn.Release();
        }
    }

    public Task Stop() =>
        Use(
            stopping =>
            {
                stopping.RecordStop(NowMs);
                _isStopped = true;
            },
            CancellationToken.None
        );

    /// <summary>The caller must hold the lock.</summary>
    private void Enqueue<T>(List<T> queue, T entry)
    {
        if (queue.Count < QueuedEventsMax)
        {
            queue.Add(entry);

            // A burst that waited would reach the old generation, and stay in memory until a full collection.
            if (queue.Count == EventsPerFrameMax)
                Unawaited.Watch(Write(), fault);
        }
        else
        {
            _overflow ??= store.Gap(GapCause.NotWritten, NowMs, NowMs);
            _overflow.ToMs = NowMs + 1;
        }

        ScheduleWrite();
    }

    /// <summary>The caller must hold the lock.</summary>
    private void ScheduleWrite()
    {
        if (_isWriteScheduled)
            return;
        _isWriteScheduled = true;
        Unawaited.Watch(WriteAfterDelay(), fault);
    }

    private async Task WriteAfterDelay()
    {
        await Task.Delay(_writeDelay, time).ConfigureAwait(false);
        await Write().ConfigureAwait(false);
    }

    private Task Write() => Use(static _ => { }, CancellationToken.None);

    private void WriteQueued()
    {
        HistoryBody queued;
        lock (_gate)
        {
            (queued, _queued, _isWriteScheduled) = (_queued, new HistoryBody(), false);
            if (_overflow is { } overflow)
                queued.Gaps.Add(overflow);
            _overflow = null;
        }

        queued.Gaps.ForEach(store.AddGap);
        foreach (var changes in queued.Changes.Chunk(EventsPerFrameMax))
            store.Append(
                store.Changes,
                new() { Changes = [.. changes] },
                changes[0].TimeMs,
                changes.Max(static change => change.TimeMs)
            );
        foreach (var jumps in queued.Jumps.Chunk(EventsPerFrameMax))
            store.Append(
                store.Jumps,
                new() { Jumps = [.. jumps] },
                jumps[0].TimeMs,
                jumps.Max(static jump => jump.TimeMs)
            );
        store.WriteGaps(NowMs);
    }
}
