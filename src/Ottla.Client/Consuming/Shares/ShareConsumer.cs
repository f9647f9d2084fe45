using Ottla.Client.Clusters;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Shares;

/// <summary>Reads topics as from a queue, together with others (KIP-932): each record goes to one member of the group, until one says that it is done.</summary>
/// <remarks>
/// One caller at a time. The next <see cref="Poll"/> or <see cref="Commit"/> accepts the records that the application has read.
/// <see cref="Acknowledge"/> overrides that; records that a loop did not reach are released.
/// The brokers take back what is not acknowledged in time.
/// Failure: what may pass is tried again within Poll; it throws <see cref="BrokerException"/> for what will not: UNSUPPORTED_VERSION where the
/// brokers have no share groups.
/// </remarks>
public sealed class ShareConsumer : IAsyncDisposable
{
    private const int PauseMs = 100;

    private readonly Cluster _cluster;
    private readonly ShareConsumerOptions _options;
    private readonly ShareMembership _member;
    private readonly Dictionary<int, ShareSession> _sessions = [];
    private readonly Dictionary<(TopicPartition Partition, long Offset), AcknowledgeType?> _handed = [];
    private readonly Dictionary<TopicPartition, int> _from = [];
    private readonly CancellationTokenSource _closed = new();
    private IReadOnlyList<string> _topics = [];
    private PolledRecords _polled = new([]);
    private BrokerException? _deferredFailure;

    /// <summary>Connects with the first call that needs the cluster.</summary>
    /// <exception cref="Settings.SettingException">An option is invalid.</exception>
    public ShareConsumer(ClientOptions client, ShareConsumerOptions options, NetworkPlatform platform)
    {
        options.Validate();
        _cluster = new Cluster(client, platform);
        _options = options;
        _member = new ShareMembership(_cluster, options);
    }

    /// <summary>Reads these topics, from the next poll on.</summary>
    public void Subscribe(IReadOnlyList<string> topics)
    {
        _topics = topics;
        _member.Subscribe(topics);
    }

    /// <summary>Records for this consumer, as soon as there are some; none when the time is up.</summary>
    /// <exception cref="BrokerException">Something that does not pass by itself.</exception>
    public async ValueTask<IReadOnlyList<ConsumedRecord>> Poll(int timeoutMs, CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, this);
        cancellation.ThrowIfCancellationRequested();
        if (_options.ExplicitAcknowledgement && _handed.ContainsValue(null))
            throw new InvalidOperationException("With share.acknowledgement.mode=explicit, acknowledge every record before the next poll.");
        FinishPoll(_polled.Consumed);
        var deadline = Deadline.In(_cluster.Platform.Time, timeoutMs);
        while (true)
        {
            var records = await Collect().ConfigureAwait(false);
            if (records.Count > 0) return _polled = new(records);
            await Fetch(cancellation).ConfigureAwait(false);
            if (deadline.Passed) return records;
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var underWay = _sessions.Values.Where(s => !s.IsIdle).Select(s => (Task)s.Fetching).ToList();
            underWay.Add(deadline.Pause(underWay.Count == 0 ? TimeSpan.FromMilliseconds(PauseMs) : deadline.Left, waiting.Token));
            await Task.WhenAny(underWay).ConfigureAwait(false);
            await waiting.CancelAsync().ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Says what became of a record of the last poll. Without it the record counts as done.</summary>
    public void Acknowledge(ConsumedRecord record, AcknowledgeType type)
    {
        var key = (new TopicPartition(record.Topic, record.Partition), record.Offset.Value);
        if (!_handed.ContainsKey(key)) throw new InvalidOperationException($"{key.Item1} at offset {record.Offset} was not returned by the last poll.");
        _handed[key] = type;
    }

    /// <summary>Tells the brokers at once, and waits for their answers.</summary>
    /// <exception cref="BrokerException">A broker could not be told.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, ErrorCode>> Commit(CancellationToken cancellation = default)
    {
        cancellation.ThrowIfCancellationRequested();
        QueueAcknowledgements(_polled.Received);
        var results = new Dictionary<TopicPartition, ErrorCode>();
        foreach (var session in _sessions.Values.Where(s => s.HasPending))
        {
            if (!session.Fetching.IsCompleted) await ((Task)session.Fetching).WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var (partition, error) in await session.Commit(isLast: false, cancellation).ConfigureAwait(false)) results[partition] = error;
        }

        return results;
    }

    /// <summary>Accepts the records of the last poll that were processed, releases the others, and leaves the group.</summary>
    public async ValueTask DisposeAsync()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMilliseconds(_cluster.Options.RequestTimeoutMs), _cluster.Platform.Time);
        await Close(patience.Token).ConfigureAwait(false);
    }

    /// <summary>Closes the consumer, and stops waiting for the brokers when <paramref name="limit"/> is cancelled.</summary>
    internal async ValueTask Close(CancellationToken limit)
    {
        if (_closed.IsCancellationRequested) return;
        FinishPoll(_polled.Processed);
        foreach (var session in _sessions.Values)
        {
            try
            {
                if (!session.Fetching.IsCompleted) await session.Fetching.WaitAsync(limit).ConfigureAwait(false);
                await session.Commit(isLast: true, limit).ConfigureAwait(false);
            }
            catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
            {
                // the broker hands the records to somebody else when its lock on them ends
            }
        }

        await _member.Leave(limit).ConfigureAwait(false);
        await _closed.CancelAsync().ConfigureAwait(false);
        _cluster.Dispose();
        _member.Dispose();
        _closed.Dispose();
    }

    /// <summary>Acknowledges all records of the last poll; those that are neither read nor acknowledged are released.</summary>
    private void FinishPoll(int read)
    {
        QueueAcknowledgements(read);
        foreach (var record in _handed.Keys) Queue(record, AcknowledgeType.Release);
        _handed.Clear();
        _polled = new([]);
    }

    /// <summary>Queues the explicit acknowledgements, and in implicit mode accepts the first <paramref name="read"/> records.</summary>
    private void QueueAcknowledgements(int read)
    {
        foreach (var (index, record) in _polled.After(0).Index())
        {
            var key = (new TopicPartition(record.Topic, record.Partition), record.Offset.Value);
            if (!_handed.TryGetValue(key, out var type) || (type is null && (index >= read || _options.ExplicitAcknowledgement))) continue;
            Queue(key, type ?? AcknowledgeType.Accept);
            _handed.Remove(key);
        }
    }

    private void Queue((TopicPartition Partition, long Offset) record, AcknowledgeType type)
    {
        var (partition, offset) = record;
        if (_cluster.Metadata.Topic(partition.Topic) is { } topic && _from.TryGetValue(partition, out var broker))
            _sessions[broker].Acknowledge(topic.Id, partition.Partition, offset, offset, type);
    }

    private async Task<List<ConsumedRecord>> Collect()
    {
        var records = new List<ConsumedRecord>();
        if (Interlocked.Exchange(ref _deferredFailure, null) is { } deferred) throw deferred;
        foreach (var (broker, session) in _sessions)
        {
            if (!session.Fetching.IsCompleted) continue;
            try
            {
                foreach (var handed in await session.TakeFetched().ConfigureAwait(false))
                {
                    _from[handed.Partition] = broker;
                    foreach (var record in handed.Records) _handed[(handed.Partition, record.Offset.Value)] = null;
                    records.AddRange(handed.Records);
                }
            }
            catch (BrokerException failed) when (failed.Code.IsRetriable() || failed.Code == ErrorCode.BrokerNotAvailable)
            {
                // the session begins anew with the next fetch
            }
            catch (BrokerException failed) when (records.Count > 0)
            {
                // the records of the other brokers are returned first
                _deferredFailure = failed;
                break;
            }
        }

        return records;
    }

    /// <summary>Starts a fetch at every leader that is not busy.</summary>
    private async Task Fetch(CancellationToken cancellation)
    {
        var assigned = _member.Assigned;
        if (assigned.Count == 0) return;
        try
        {
            var hasFailed = _sessions.Values.Any(s => s.NeedsMetadata) && _cluster.Age.TotalMilliseconds >= PauseMs;
            if (hasFailed || _cluster.IsStale)
            {
                await _cluster.Refresh(_topics, autoCreate: false, cancellation).ConfigureAwait(false);
                foreach (var session in _sessions.Values) session.NeedsMetadata = false;
            }

            var metadata = _cluster.Metadata;
            var leaders = assigned.SelectMany(t => t.Value.Select(p => (Topic: t.Key, Partition: p)))
                .GroupBy(p => metadata.Topic(p.Topic)?.Partition(p.Partition)?.Leader ?? -1).ToDictionary(g => g.Key, g => g.ToList());
            if (leaders.ContainsKey(-1)) await _cluster.Refresh(_topics, autoCreate: false, cancellation).ConfigureAwait(false);
            foreach (var (leader, partitions) in leaders.Where(l => l.Key >= 0))
            {
                if (!_sessions.TryGetValue(leader, out var session)) _sessions[leader] = session = new ShareSession(_cluster, _options, _member.MemberId, leader);
                if (session.IsIdle) session.Fetch(partitions, _options.FetchMaxWaitMs, _closed.Token);
            }
        }
        catch (BrokerException passing) when (passing.Code.IsRetriable())
        {
            // the next round asks again
        }
    }
}
