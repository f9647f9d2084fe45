using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Shares.InFlight;
using Ottla.Broker.Shares.State;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Shares.Leading;

internal sealed partial class SharePartition
{
    /// <summary>The pause after a failed write to the share coordinator or the dead-letter topic.</summary>
    private const int RetryMs = 250;

    private int _stateEpoch;

    /// <summary>The start offset that the coordinator has confirmed.</summary>
    private long _storedStartOffset;
    private bool _isReadingState;

    /// <summary>No session used it for a while, so the group's offsets can have been reset. Nothing is delivered until that is known.</summary>
    private bool _mayBeStale;
    private bool _isWriting;
    private bool _isWritingDeadLetters;

    /// <summary>When the timer repeats what has failed; 0 if nothing has.</summary>
    private long _retryAtMs;
    private TaskCompletionSource<ErrorCode>? _currentWrite;
    private TaskCompletionSource<ErrorCode>? _nextWrite;

    /// <summary>Completes when all changes so far are committed at the share coordinator, or with the reason why that is unknown.</summary>
    /// <remarks>One write is in flight at a time, and the changes of all members that arrive meanwhile share the next.</remarks>
    public ValueTask<ErrorCode> Flush()
    {
        ShareStateOperation write;
        lock (_gate)
        {
            if (_isClosed) return new(ErrorCode.NotLeaderOrFollower);
            if (_isWriting)
            {
                ref var waiting = ref _records!.HasChanges ? ref _nextWrite : ref _currentWrite;
                return new((waiting ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task);
            }

            if (_records is not { HasChanges: true }) return new(ErrorCode.None);
            _isWriting = true;
            write = TakeWrite(mayRunInline: true);
        }

        return Write(write);
    }

    private static ErrorCode ForClients(ErrorCode error) => error switch
    {
        ErrorCode.FencedLeaderEpoch or ErrorCode.FencedStateEpoch => ErrorCode.NotLeaderOrFollower,
        ErrorCode.None or ErrorCode.CoordinatorNotAvailable or ErrorCode.UnknownTopicOrPartition => error,
        _ => ErrorCode.UnknownServerError,
    };

    private ShareStateOperation TakeWrite(bool mayRunInline)
    {
        var (startOffset, completeCount, ranges) = _records!.TakeChanges();
        return new(ShareStateAction.Write, key)
        {
            StateEpoch = _stateEpoch,
            LeaderEpoch = _leaderEpoch.Value,
            StartOffset = startOffset,
            CompleteCount = completeCount,
            Ranges = ranges,
            MayRunInline = mayRunInline,
        };
    }

    private async ValueTask<ErrorCode> Write(ShareStateOperation write)
    {
        var stored = (await services.Store.Execute(write).ConfigureAwait(false)).Error;
        var error = ForClients(stored);
        ShareStateOperation? next = null;
        lock (_gate)
        {
            _currentWrite?.SetResult(error);
            (_currentWrite, _nextWrite) = (_nextWrite, null);
            if (error == ErrorCode.None)
            {
                _storedStartOffset = write.StartOffset;

                // Not inline: this thread has a response of its own to send.
                if (_records!.HasChanges) next = TakeWrite(mayRunInline: false);
            }
            else
            {
                _currentWrite?.SetResult(error);
                _currentWrite = null;
                _records!.WriteFailed();
                _retryAtMs = services.ClockMs + RetryMs;
            }

            _isWriting = next is not null;
            if (error != ErrorCode.None) ArmTimer();
        }

        if (next is not null) Unawaited.Watch(Write(next).AsTask(), services.Fault);
        else if (stored == ErrorCode.CoordinatorNotAvailable) services.ReportUnavailable(key, partition.Name, stored);
        else if (stored != ErrorCode.None) Close();
        else if (Volatile.Read(ref _sessions) == 0) CloseIfUnused();
        return error;
    }

    private async Task Load()
    {
        var begun = services.Time.GetTimestamp();
        var stored = await ReadOrStart().ConfigureAwait(false);
        while (stored.Error == ErrorCode.CoordinatorNotAvailable && !_isClosed)
        {
            services.ReportUnavailable(key, partition.Name, stored.Error);
            await Task.Delay(TimeSpan.FromMilliseconds(RetryMs), services.Time).ConfigureAwait(false);
            stored = await ReadOrStart().ConfigureAwait(false);
        }

        if (stored.Error != ErrorCode.None)
        {
            Close(stored);
            return;
        }

        lock (_gate)
        {
            _records = new InFlightRecords(stored.StartOffset, stored.Ranges, services.SettingsOf(key.Group));
            (_stateEpoch, _storedStartOffset, _isReadingState) = (stored.StateEpoch, stored.StartOffset, false);
            OnChanged();
        }

        services.Counters.LoadTimes.Record((long)services.Time.GetElapsedTime(begun).TotalMicroseconds);
    }

    /// <summary>Reads the state, which also fences earlier leaders. For a new group it chooses and stores the start offset.</summary>
    /// <remarks>Kafka stores it with the first acknowledgement, and so skips delivered records if the leader fails before that.</remarks>
    private async Task<ShareStateResult> ReadOrStart()
    {
        var read = new ShareStateOperation(ShareStateAction.Read, key) { LeaderEpoch = _leaderEpoch.Value };
        var stored = await services.Store.Execute(read).ConfigureAwait(false);
        if (stored.Error != ErrorCode.None) return new(ForClients(stored.Error), stored.Message);
        if (stored.StartOffset >= 0) return stored;
        var timestamp = PartitionLookups.StartTimestamp(services.SettingsOf(key.Group), services.Time);
        var (error, start) = await PartitionLookups.Find(partition, timestamp).ConfigureAwait(false);
        if (start < 0) return ShareStateResult.Failure(error == ErrorCode.None ? ErrorCode.OffsetNotAvailable : error);
        var write = read with { Action = ShareStateAction.Write, StateEpoch = stored.StateEpoch, StartOffset = start, CompleteCount = 0 };
        var written = await services.Store.Execute(write).ConfigureAwait(false);
        return written.Error == ErrorCode.None ? stored with { StartOffset = start } : new(ForClients(written.Error), written.Message);
    }

    /// <summary>Closes this instance if the group's offsets were reset or deleted since it was loaded.</summary>
    /// <remarks>Nothing else would notice: a share partition with no records left to deliver never writes, and is never fenced.</remarks>
    private async Task Verify()
    {
        long confirmed;
        lock (_gate) confirmed = _storedStartOffset;
        var stored = await services.Store.Execute(new(ShareStateAction.ReadSummary, key)).ConfigureAwait(false);
        lock (_gate)
        {
            var isCurrent = stored.StateEpoch == _stateEpoch && stored.StartOffset >= confirmed && stored.StartOffset <= _records!.StartOffset;
            if (isCurrent || stored.Error != ErrorCode.None)
            {
                (_isReadingState, _mayBeStale) = (false, false);
                Wake();
                return;
            }
        }

        Close();
    }

    /// <summary>Moves archiving records on: stored as archiving, then written as letters, then archived.</summary>
    private async Task WriteDeadLetters()
    {
        List<InFlightRange> ranges;
        lock (_gate) ranges = _records!.DeadLetters();
        var through = await Flush().ConfigureAwait(false) == ErrorCode.None
            ? await services.DeadLetters.Write(key, partition, ranges, services.SettingsOf(key.Group)).ConfigureAwait(false)
            : null;
        lock (_gate)
        {
            foreach (var range in ranges.Where(range => range.First <= through))
                _records!.CompleteDeadLetters(range.First, Math.Min(range.Last, through!.Value));
            if (through is null) _retryAtMs = services.ClockMs + RetryMs;
            _isWritingDeadLetters = false;
            OnChanged();
        }
    }
}
