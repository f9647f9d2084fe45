using Ottla.Client.Clusters;
using Ottla.Network;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Shares;

/// <summary>Reads topics as queues, as a member of a share group (KIP-932).</summary>
/// <remarks>
/// It is not thread-safe. The next <see cref="Poll"/> or <see cref="Commit"/> accepts the records that the application
/// has read. <see cref="Acknowledge"/> overrides that, and records that the application's loop did not reach are
/// released. It does not renew locks: for slow jobs, use <see cref="IKafkaShareConsumer{TKey, TValue}"/>.
/// </remarks>
public sealed class ShareConsumer : IAsyncDisposable
{
    private readonly Cluster _cluster;
    private readonly ShareConsumerOptions _options;
    private readonly ShareFetcher _fetcher;

    /// <summary>
    /// The last poll's records whose acknowledgement is not queued yet. The value is null until the application
    /// acknowledges the record.
    /// </summary>
    private readonly Dictionary<(TopicPartition Partition, long Offset), AcknowledgeType?> _unqueuedAcknowledgements =
    [];

    /// <summary>
    /// The fetch result of each partition in the last poll, through which its records are acknowledged.
    /// </summary>
    private readonly Dictionary<TopicPartition, ShareFetchedRecords> _fetchResults = [];

    /// <summary>
    /// The result of the last poll, which counts the records that the application has read. If a <c>foreach</c> over
    /// five records is left at the third, a commit or the next poll accepts three. Closing accepts only two, because
    /// the third may have failed.
    /// </summary>
    private PolledRecords _lastPoll = new([]);

    /// <summary>Creates the client, which connects on first use.</summary>
    /// <exception cref="Settings.SettingException">An option is invalid.</exception>
    public ShareConsumer(ClientOptions client, ShareConsumerOptions options, NetworkPlatform platform)
    {
        options.Validate();
        _cluster = new Cluster(client, platform);
        _options = options;
        _fetcher = new ShareFetcher(_cluster, options);
    }

    /// <summary>Reads these topics, from the next poll on.</summary>
    public void Subscribe(IReadOnlyList<string> topics) => _fetcher.Subscribe(topics);

    /// <summary>Returns acquired records as soon as some are available, or an empty list after the timeout.</summary>
    /// <exception cref="BrokerException">An error that is not retriable, such as a missing permission.</exception>
    public async ValueTask<IReadOnlyList<ConsumedRecord>> Poll(int timeoutMs, CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_fetcher.IsClosed, this);
        cancellation.ThrowIfCancellationRequested();
        if (_options.ExplicitAcknowledgement && _unqueuedAcknowledgements.ContainsValue(null))
            throw new InvalidOperationException(
                "With share.acknowledgement.mode=explicit, acknowledge every record before the next poll."
            );
        FinishPoll(_lastPoll.CountForNextPoll);
        var records = new List<ConsumedRecord>();
        foreach (var fetched in await _fetcher.Poll(timeoutMs, recordsMax: null, cancellation).ConfigureAwait(false))
        {
            _fetchResults[fetched.Partition] = fetched;
            foreach (var record in fetched.Records)
                _unqueuedAcknowledgements[(fetched.Partition, record.Offset.Value)] = null;
            records.AddRange(fetched.Records);
        }

        _lastPoll = new PolledRecords(records);
        return _lastPoll;
    }

    /// <summary>
    /// Sets the acknowledgement for a record of the last poll. In implicit mode, the default is to accept it.
    /// </summary>
    public void Acknowledge(ConsumedRecord record, AcknowledgeType type)
    {
        var partition = new TopicPartition(record.Topic, record.Partition);
        var key = (partition, record.Offset.Value);
        if (!_unqueuedAcknowledgements.ContainsKey(key))
            throw new InvalidOperationException(
                $"{partition} at offset {record.Offset} was not returned by the last poll."
            );
        _unqueuedAcknowledgements[key] = type;
    }

    /// <summary>Sends the acknowledgements now, and returns the result for each partition.</summary>
    /// <exception cref="BrokerException">A request to a broker failed.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, ErrorCode>> Commit(CancellationToken cancellation = default)
    {
        cancellation.ThrowIfCancellationRequested();
        QueueAcknowledgements(_lastPoll.CountForCommit);
        var results = new Dictionary<TopicPartition, ErrorCode>();
        foreach (var session in _fetcher.SessionsWithoutFetchInFlight)
        {
            var sessionResults = await session
                .CommitAcknowledgements(closesSession: false, cancellation)
                .ConfigureAwait(false);
            foreach (var (partition, error) in sessionResults)
                results[partition] = error;
        }

        return results;
    }

    /// <summary>
    /// Accepts the records of the last poll that were processed, releases the others, and leaves the group.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        using var timeout = new CancellationTokenSource(
            TimeSpan.FromMilliseconds(_cluster.Options.RequestTimeoutMs),
            _cluster.Platform.Time
        );
        if (_fetcher.IsClosed)
            return;
        FinishPoll(_lastPoll.CountForClose);
        await _fetcher.Close(timeout.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Acknowledges all records of the last poll; those that are neither read nor acknowledged are released.
    /// </summary>
    private void FinishPoll(int readCount)
    {
        QueueAcknowledgements(readCount);
        foreach (var record in _unqueuedAcknowledgements.Keys)
            QueueAcknowledgement(record, AcknowledgeType.Release);
        _unqueuedAcknowledgements.Clear();
        _fetchResults.Clear();
        _lastPoll = new([]);
    }

    /// <summary>
    /// Queues the explicit acknowledgements, and in implicit mode accepts the first <paramref name="readCount"/>
    /// records.
    /// </summary>
    private void QueueAcknowledgements(int readCount)
    {
        // Enumerating the list itself would mark its records as read by the application.
        foreach (var (index, record) in _lastPoll.PeekFrom(0).Index())
        {
            var key = (new TopicPartition(record.Topic, record.Partition), record.Offset.Value);
            if (!_unqueuedAcknowledgements.TryGetValue(key, out var type))
                continue;

            var isImplicitlyAccepted = index < readCount && !_options.ExplicitAcknowledgement;
            if (type is null && !isImplicitlyAccepted)
                continue;
            QueueAcknowledgement(key, type ?? AcknowledgeType.Accept);
            _unqueuedAcknowledgements.Remove(key);
        }
    }

    private void QueueAcknowledgement((TopicPartition Partition, long Offset) record, AcknowledgeType type) =>
        _fetchResults[record.Partition].Acknowledge(record.Offset, type);
}
