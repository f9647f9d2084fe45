using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Waiting;
using Ottla.Broker.Shares.InFlight;
using Ottla.Configuration.Settings;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Shares.Leading;

/// <summary>One share partition at its leader: drives <see cref="InFlightRecords"/> with the log, timers and the share coordinator.</summary>
/// <remarks>
/// Any thread, under one lock. It is loaded at the first fetch, and closed when this broker stops leading, when the coordinator fences it,
/// or when no session uses it and nothing is pending. A closed instance is never reused: the next fetch loads a new one.
/// This file has its life cycle and waiters; reading and storing have files of their own.
/// </remarks>
/// <param name="key">Which one it is.</param>
/// <param name="partition">The partition, which this broker leads.</param>
/// <param name="services">Shared by all share partitions.</param>
/// <param name="closed">Called once, without the lock.</param>
internal sealed partial class SharePartition(SharePartitionKey key, Partition partition, SharePartitionServices services, Action<SharePartition> closed)
{
    private readonly Lock _gate = new();
    private readonly ShareWaiters _waiters = new();
    private LeaderEpoch _leaderEpoch = partition.LeaderEpoch;

    /// <summary>Null while loading.</summary>
    private InFlightRecords? _records;
    private int _sessions;
    private ITimer? _timer;
    private long _timerDueMs = long.MaxValue;
    private volatile bool _isClosed;

    public SharePartitionKey Key => key;

    public Partition Partition => partition;

    public bool IsClosed => _isClosed;

    /// <summary>Why it was closed before it could deliver anything. The sessions that waited for it report this once.</summary>
    public ShareStateResult? LoadFailure { get; private set; }

    public (long Acquired, long Delayed) Counts
    {
        get
        {
            lock (_gate) return (_records?.Acquired ?? 0, _records?.Delayed ?? 0);
        }
    }

    /// <summary>Counts a session as a user, and loads or verifies the state. False if this instance is closed.</summary>
    public bool TryAttach()
    {
        bool isLoaded;
        lock (_gate)
        {
            if (_isClosed) return false;
            _sessions++;
            isLoaded = _records is not null;
            if (_isReadingState) return true;
            _isReadingState = true;
            _mayBeStale = isLoaded && _sessions == 1;
        }

        Unawaited.Watch(isLoaded ? Verify() : Load(), services.Fault);
        return true;
    }

    /// <summary>A session has ended: releases the member's records. The task ends when that is stored or has failed.</summary>
    public ValueTask<ErrorCode> Detach(string member)
    {
        lock (_gate)
        {
            _sessions--;
            _records?.ReleaseAll(member, services.SettingsOf(key.Group), services.ClockMs);
            OnChanged();
        }

        CloseIfUnused();
        return Flush();
    }

    /// <summary>Applies acknowledgements in memory. The caller then calls <see cref="Flush"/> and <see cref="WakeWaiters"/>.</summary>
    public (ErrorCode Error, string? Message) Acknowledge(string member, ReadOnlySpan<AcknowledgedRange> ranges, ShareGroupSettings settings)
    {
        lock (_gate)
        {
            if (_isClosed) return (ErrorCode.NotLeaderOrFollower, null);
            if (_records is null) return (ErrorCode.InvalidRecordState, "The records were acquired from a previous leader.");
            var result = _records.Acknowledge(member, ranges, settings, services.ClockMs);
            if (result.Error != ErrorCode.None) return result;
            foreach (var range in ranges) services.Counters.AddAcknowledged(range);
            ArmTimer();
            return result;
        }
    }

    /// <summary>Queues a fetch, unless it is queued. It must look for records afterwards.</summary>
    public void AddWaiter(LinkedListNode<FetchWaiter> place, bool isSelective)
    {
        lock (_gate)
        {
            if (_isClosed) place.Value.Signal();
            else _waiters.Add(place, isSelective);
        }
    }

    /// <summary>A fetch has ended. It may have been woken for records that it did not take, so the next one gets its turn.</summary>
    public void RemoveWaiter(LinkedListNode<FetchWaiter> place)
    {
        lock (_gate)
        {
            _waiters.Remove(place);
            if (!_waiters.IsEmpty && HasAcquirable()) _waiters.WakeNext();
        }
    }

    /// <summary>Records may have become available.</summary>
    public void WakeWaiters()
    {
        // Pairs with the increment in ShareWaiters.Add: either this sees the waiter, or the waiter sees the change.
        Interlocked.MemoryBarrier();
        if (_waiters.IsEmpty) return;
        lock (_gate) Wake();
    }

    /// <summary>Closes this instance unless this broker has led the partition without interruption.</summary>
    public void CheckLeadership()
    {
        if (partition.Registration is { } registration && partition.CheckLeader(registration.LeaderEpoch) == ErrorCode.None)
        {
            lock (_gate)
            {
                // If the epoch rose by one, no other broker can have led in between, and the locks remain valid.
                if (registration.LeaderEpoch.Value == _leaderEpoch.Value + 1) _leaderEpoch = registration.LeaderEpoch;
                if (registration.LeaderEpoch <= _leaderEpoch) return;
            }
        }

        Close();
    }

    public void Close(ShareStateResult? loadFailure = null)
    {
        lock (_gate)
        {
            if (_isClosed) return;
            LoadFailure = loadFailure;
            MarkClosed();
        }

        closed(this);
    }

    private void CloseIfUnused()
    {
        lock (_gate)
        {
            var isPending = _isWriting || _records is { HasChanges: true } or { Archiving: > 0 } or { Delayed: > 0 };
            if (_isClosed || _sessions > 0 || isPending) return;
            MarkClosed();
        }

        closed(this);
    }

    private void MarkClosed()
    {
        _isClosed = true;
        _timer?.Dispose();
        _waiters.WakeAll();
    }

    private void OnChanged()
    {
        Wake();
        ArmTimer();
    }

    private void Wake()
    {
        if (_waiters.IsEmpty || !HasAcquirable()) return;
        _waiters.WakeNext();
        _waiters.WakeSelective();
    }

    /// <summary>One timer serves all locks and delays, the retry of a failed write, and dead letters.</summary>
    private void ArmTimer()
    {
        if (_isClosed || _records is null) return;
        var hasWork = (_records.Archiving > 0 && !_isWritingDeadLetters) || (_retryAtMs > 0 && _records.HasChanges && !_isWriting);
        var dueMs = hasWork ? Math.Min(_retryAtMs, _records.NextDueMs) : _records.NextDueMs;
        if (dueMs >= _timerDueMs) return;
        _timerDueMs = dueMs;
        _timer ??= services.Time.CreateTimer(
            static self => ((SharePartition)self!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(TimerWait.OfMs(dueMs - services.ClockMs), Timeout.InfiniteTimeSpan);
    }

    private void OnTimer() => Unawaited.Watch(RunDueWork(), services.Fault);

    private async Task RunDueWork()
    {
        bool writesDeadLetters;
        lock (_gate)
        {
            if (_isClosed) return;
            var nowMs = services.ClockMs;
            _timerDueMs = long.MaxValue;
            if (nowMs >= _retryAtMs) _retryAtMs = 0;
            services.Counters.AddExpiredLocks(_records!.Expire(services.SettingsOf(key.Group), nowMs));
            writesDeadLetters = _records.Archiving > 0 && !_isWritingDeadLetters && _retryAtMs == 0;
            _isWritingDeadLetters |= writesDeadLetters;
            OnChanged();
        }

        if (writesDeadLetters) await WriteDeadLetters().ConfigureAwait(false);
        await Flush().ConfigureAwait(false);
        CloseIfUnused();
    }
}
