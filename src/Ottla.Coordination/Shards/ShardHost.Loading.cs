using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Coordination.Shards;

/// <content>Reads the log: one read is one step of the loop, so requests are answered with COORDINATOR_LOAD_IN_PROGRESS meanwhile, and
/// resigning ends it. Where the disk can't serve for the moment (it was full when the partition was made, no file can be opened), the log is read anew
/// after a pause.</content>
internal sealed partial class ShardHost<TShard>
{
    private static readonly TimeSpan StoragePause = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<Action<string, TShard, Decision>> _whenLoaded = [];
    private Offset _next;
    private long _recordsRead;
    private long _loadingSinceMs;
    private bool _isPaused;
    private bool _hasToldOfPause;

    /// <summary>Replays the log; until that is done requests get COORDINATOR_LOAD_IN_PROGRESS. The task ends when the shard serves, failed
    /// or was told to stop.</summary>
    public Task Load()
    {
        _loop.Post(BeginLoading);
        return _loaded.Task;
    }

    private void BeginLoading()
    {
        if (_state != State.Loading) return;
        _isPaused = false;
        (_next, _recordsRead, _loadingSinceMs) = (Offset.None, 0, ClockMs);
        ReadOn();
    }

    private void ReadOn()
    {
        if (_state != State.Loading) return;
        LogRead read;
        try
        {
            read = _log.Read(_partition, _epoch, _next);
            foreach (var batch in read.Batches) Replay(batch);
        }
        catch (IOException shortage) when (DiskFault.IsShortage(shortage))
        {
            Pause(shortage.Message);
            return;
        }
#pragma warning disable CA1031 // whatever is wrong with one partition's log must not end the process; the shard stays unavailable and says why
        catch (Exception exception) when (exception is not InvariantException)
#pragma warning restore CA1031
        {
            LoadFailed(exception is IOException or MalformedMessageException ? exception.Message : exception.ToString());
            return;
        }
        // who leads it now, or in which epoch, is on its way here
        if (read.Error is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch) Unserved();
        else if (read.Error == ErrorCode.KafkaStorageError) Pause("its log is missing");
        else if (read.Error != ErrorCode.None) LoadFailed($"the partition returned {read.Error.ProtocolName()}");
        else if (read.Committed is { } committed) Loaded(committed);
        else GoOn(read.Next);
    }

    private void Pause(string reason)
    {
        if (!_hasToldOfPause) ShardMessages.LoadPaused(_logger, _options.Topic, _partition, _options.Keys, reason);
        (_isPaused, _hasToldOfPause) = (true, true);
        if (_recordsRead > 0) _shard = _make();
        _timer.Change(StoragePause, Timeout.InfiniteTimeSpan);
    }

    private void GoOn(Offset next)
    {
        Invariant.That(_next == Offset.None || next > _next);
        _next = next;
        _loop.Post(ReadOn);
    }

    private void Replay(LogBatch batch)
    {
        if (batch.Marker is { } commit) _shard.ReplayEndTransaction(batch.Producer, commit);
        foreach (var (offset, record) in batch.Records)
        {
            _recordsRead++;
            if (_shard.Read(record) is { } decoded) _shard.Replay(offset, batch.Producer, decoded);
        }
    }

    /// <summary>The state is what the log says to its end. What of that is not committed yet nobody hears of before it is.</summary>
    private void Loaded(Task<ErrorCode> committed)
    {
        _state = State.Active;
        _hasToldOfPause = false;
        if (_recordsRead > 0) ShardMessages.Loaded(_logger, _options.Topic, _partition, _shard.Summary, _recordsRead, ClockMs - _loadingSinceMs);
        _options.Garbage?.Add(_recordsRead);
        Watch(committed);
        foreach (var key in _shard.Keys) _followers.Enqueue(new Step(new(key), decision => _shard.Loaded(key, decision)));
        _followers.Enqueue(new Step(new(""), _shard.Loaded));
        foreach (var step in _whenLoaded) EnqueueForEachKey(step);
        _whenLoaded.Clear();
        Drain();
        _loaded.TrySetResult();
    }

    private void LoadFailed(string reason)
    {
        ShardMessages.LoadFailed(_logger, _options.Topic, _partition, _options.Keys, reason);
        Unserved();
    }

    private void Unserved()
    {
        Fail();
        _loaded.TrySetResult();
    }
}
