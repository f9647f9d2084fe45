using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Shares;
using Ottla.Network.Links;

namespace Ottla.Client;

/// <summary>
/// A share group consumer (KIP-932) that yields typed records one at a time to the consume loop, which is the
/// application's <c>await foreach</c>. Moving to the next record accepts the current one, and leaving the loop releases
/// it, unless the application has chosen an acknowledgement itself.
/// </summary>
/// <remarks>
/// The consume loop, a timer and a close from another thread share the records under one semaphore. The timer sends
/// acknowledgements and renews the brokers' acquisition locks while the application works on a record, however long
/// that takes.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, and the source has no timer.")]
internal sealed class KafkaShareConsumer<TKey, TValue> : IKafkaShareConsumer<TKey, TValue>
{
    private const int DecodeBackoffMs = 100;
    private const int DecodeBackoffMaxMs = 5_000;

    /// <summary>
    /// Limits one round of acknowledgements and lock renewals, so that a broker that hangs cannot delay the renewals at
    /// other brokers until their locks expire.
    /// </summary>
    private static readonly TimeSpan RenewalRoundTimeout = TimeSpan.FromSeconds(10);

    private readonly ClientContext _context;
    private readonly RecordDecoder<TKey, TValue> _decoder;
    private readonly string _groupId;
    private readonly ShareIsolationCheck? _isolationCheck;
    private readonly ShareFetcher _fetcher;
    private readonly AcquiredRecords _records;
    private readonly ConsumerLifetime _lifetime = new();
    private readonly SemaphoreSlim _recordsGate = new(1, 1);

    /// <summary>
    /// Is cancelled when a close times out. That aborts the requests of the renewal loop and of
    /// <see cref="EndLoop"/>, so that they release the semaphore for which the close waits.
    /// </summary>
    private readonly CancellationTokenSource _closeTimedOut = new();
    private volatile ConsumedRecord? _current;

    /// <summary>
    /// How the current record is to be acknowledged. If it is still null, as when the application leaves the loop, the
    /// record is released.
    /// </summary>
    private AcknowledgeType? _currentAcknowledgement;

    public KafkaShareConsumer(
        ClientContext context,
        RecordDecoder<TKey, TValue> decoder,
        ShareConsumerOptions options,
        ShareIsolationCheck? isolationCheck
    )
    {
        options.Validate();
        _isolationCheck = isolationCheck;
        (_context, _decoder, _groupId) = (context, decoder, options.GroupId);
        _fetcher = new ShareFetcher(new Cluster(context.Options, context.NewPlatform()), options);
        _records = new AcquiredRecords(_fetcher, options, _context.Time, context.Log);
    }

    /// <inheritdoc cref="ShareFetcher.FirstFetch"/>
    public Task FirstFetch => _fetcher.FirstFetch;

    /// <summary>Null outside a hosted queue worker.</summary>
    public IShareConsumerOwner? Owner { get; set; }

    public IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(
        IEnumerable<string> topics,
        CancellationToken cancellationToken = default
    )
    {
        ObjectDisposedException.ThrowIf(_lifetime.IsClosing, this);
        var records = ReadRecords(ConsumerLifetime.ValidTopics(topics), cancellationToken);
        return new TracedRecordStream<TKey, TValue>(records, _context.Options.ClientId, _groupId);
    }

    public void Accept(KafkaRecord<TKey, TValue> record) => SetAcknowledgement(record, AcknowledgeType.Accept);

    public void Release(KafkaRecord<TKey, TValue> record) => SetAcknowledgement(record, AcknowledgeType.Release);

    public void Reject(KafkaRecord<TKey, TValue> record) => SetAcknowledgement(record, AcknowledgeType.Reject);

    public Task CloseAsync(CancellationToken cancellationToken = default) =>
        CloseAsync(_context.CloseTimeLeft, cancellationToken);

    public async Task CloseAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        using var timeoutSource = _context.CreateTimeoutSource(timeout, cancellationToken);
        if (!await _lifetime.BeginClose().ConfigureAwait(false))
            return;
        _context.Unregister(this);

        // During a shutdown, all consumers and producers share one timeout, and this wait counts toward it.
        using var shutdownTimer = _context.Shutdown.CountWaitTime();
        using var timeoutRegistration = timeoutSource.Token.Register(_closeTimedOut.Cancel);
        await _recordsGate.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            AcknowledgeCurrent();
            _records.ReleaseWaiting();
            await _fetcher.Close(timeoutSource.Token).ConfigureAwait(false);
        }
        finally
        {
            _recordsGate.Release();
        }
    }

    public ValueTask DisposeAsync() => new(CloseAsync());

    /// <summary>The highest delivery count among the records that the consumer holds, or 0.</summary>
    public async Task<int> FindHighestDeliveryCount()
    {
        await _recordsGate.WaitAsync().ConfigureAwait(false);
        try
        {
            return _lifetime.IsClosing ? 0 : await _records.FindHighestDeliveryCount().ConfigureAwait(false);
        }
        finally
        {
            _recordsGate.Release();
        }
    }

    /// <summary>Waits until the fetches that are in flight have ended. It throws only if it is cancelled.</summary>
    public async Task WaitForFetches(CancellationToken cancellation)
    {
        await _recordsGate.WaitAsync(cancellation).ConfigureAwait(false);
        var fetches = _fetcher.InFlightFetches;
        _recordsGate.Release();
        await Task.WhenAny(fetches).WaitAsync(cancellation).ConfigureAwait(false);
    }

    private void SetAcknowledgement(KafkaRecord<TKey, TValue> record, AcknowledgeType acknowledgement)
    {
        ArgumentNullException.ThrowIfNull(record);
        if (ReferenceEquals(record.Source, _current))
            _currentAcknowledgement = acknowledgement;
        else if (!_lifetime.IsClosing)
            throw new InvalidOperationException($"{record} is not the current record of the consume loop.");
    }

    private async IAsyncEnumerable<KafkaRecord<TKey, TValue>> ReadRecords(
        string[] topics,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var stop = _lifetime.BeginLoop(cancellationToken);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(ConsumerLifetime.PollTimeoutMs), _context.Time);
        var renewalLoop = AcknowledgeAndRenewPeriodically(timer);
        try
        {
            if (_isolationCheck is not null)
                await _isolationCheck.Verify(stop.Token).ConfigureAwait(false);
            await Subscribe(topics).ConfigureAwait(false);
            while (!stop.IsCancellationRequested && !renewalLoop.IsFaulted)
            {
                var record = await AcknowledgeAndGetNext(stop.Token).ConfigureAwait(false);
                if (record is null)
                {
                    await IdleIfPaused(stop.Token).ConfigureAwait(false);
                    continue;
                }

                var decoded = await DecodeWithRetries(record, stop.Token).ConfigureAwait(false);
                if (decoded is null)
                    continue;
                // Only a custom deserializer can have waited, during which the lock may have expired.
                if (_decoder.HasCustomDeserializer && !await ConfirmAcquisitionLock().ConfigureAwait(false))
                    continue;
                yield return decoded;
                // The application has requested the next record, which accepts this one by default.
                _currentAcknowledgement ??= AcknowledgeType.Accept;
            }

            cancellationToken.ThrowIfCancellationRequested();
        }
        finally
        {
            // Disposing the timer ends the renewal loop.
            timer.Dispose();
            await EndLoop().ConfigureAwait(false);
            await renewalLoop.ConfigureAwait(false);
        }
    }

    private async Task Subscribe(string[] topics)
    {
        await _recordsGate.WaitAsync().ConfigureAwait(false);
        try
        {
            if (!_lifetime.IsClosing)
                _records.Subscribe(topics);
        }
        finally
        {
            _recordsGate.Release();
        }
    }

    /// <summary>
    /// Acknowledges the current record and returns the next. Returns null if none has arrived, or if the loop must end.
    /// </summary>
    private async ValueTask<ConsumedRecord?> AcknowledgeAndGetNext(CancellationToken stop)
    {
        await _recordsGate.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            stop.ThrowIfCancellationRequested();
            AcknowledgeCurrent();
            if (Owner is { IsPaused: true })
                return null;
            var next = await _records.Next(stop).ConfigureAwait(false);
            _current = next;
            return next;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return null;
        }
        finally
        {
            _recordsGate.Release();
        }
    }

    private async Task IdleIfPaused(CancellationToken stop)
    {
        if (Owner is not { IsPaused: true })
            return;
        await Task.Delay(TimeSpan.FromMilliseconds(ConsumerLifetime.PollTimeoutMs), _context.Time, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Decodes a record, and retries while a deserializer fails, as in a schema registry outage. Releasing the record
    /// instead would use up its delivery attempts. Returns null if the loop is to end.
    /// </summary>
    private async ValueTask<KafkaRecord<TKey, TValue>?> DecodeWithRetries(ConsumedRecord record, CancellationToken stop)
    {
        for (var failures = 1; !stop.IsCancellationRequested; failures++)
        {
            try
            {
                var decoded = await _decoder.DecodeAsync(record, stop).ConfigureAwait(false);
                return stop.IsCancellationRequested ? null : decoded;
            }
            catch (Exception failed) when (failed is not (OutOfMemoryException or ObjectDisposedException))
            {
                if (stop.IsCancellationRequested)
                    break;
                var delay = Backoff.After(failures, DecodeBackoffMs, DecodeBackoffMaxMs, _context.Platform.NewRandom());
                var partition = new KafkaPartition(record.Topic, record.Partition);
                ClientLog.PreparationFailed(_context.Log, failed, _groupId, partition, record.Offset.Value, delay);
                await Task.Delay(delay, _context.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether the current record's lock is still held. If not, forgets the record without an acknowledgement.
    /// </summary>
    private async ValueTask<bool> ConfirmAcquisitionLock()
    {
        await _recordsGate.WaitAsync().ConfigureAwait(false);
        var isHeld = _records.HoldsCurrentRecordLock;
        if (!isHeld)
            _records.ForgetCurrent();
        _recordsGate.Release();
        return isHeld;
    }

    private async Task AcknowledgeAndRenewPeriodically(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false) && !_lifetime.IsClosing)
        {
            await _recordsGate.WaitAsync().ConfigureAwait(false);
            try
            {
                using var timeoutSource = _context.CreateTimeoutSource(RenewalRoundTimeout, _closeTimedOut.Token);
                if (!_lifetime.IsClosing)
                    await _records.AcknowledgeAndRenewLocks(timeoutSource.Token).ConfigureAwait(false);
            }
            finally
            {
                _recordsGate.Release();
            }
        }
    }

    /// <summary>
    /// Acknowledges the current record when the consume loop ends, and returns the other acquired records to the group.
    /// If the consumer is closing, the close returns them instead.
    /// </summary>
    private async Task EndLoop()
    {
        using var shutdownTimer = _context.Shutdown.CountWaitTime();
        if (Owner is not null)
        {
            using var limit = _context.CreateTimeoutSource(_context.LoopCommitTimeLeft / 2, _closeTimedOut.Token);
            await Owner.WaitUntilNoneFetches(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _recordsGate.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            using var timeoutSource = _context.CreateTimeoutSource(_context.LoopCommitTimeLeft, _closeTimedOut.Token);
            if (Owner is not null && !_lifetime.IsClosing)
                await AcceptSavedRecords(Owner, timeoutSource.Token).ConfigureAwait(false);
            AcknowledgeCurrent();
            if (!_lifetime.IsClosing)
                await _records.ReleaseAll(timeoutSource.Token).ConfigureAwait(false);
        }
        finally
        {
            _recordsGate.Release();
            _lifetime.EndLoop();
        }
    }

    private async Task AcceptSavedRecords(IShareConsumerOwner owner, CancellationToken cancellation)
    {
        if (_current is { } current && _currentAcknowledgement is null)
        {
            if (await owner.TrySave(current, cancellation).ConfigureAwait(false))
                _currentAcknowledgement = AcknowledgeType.Accept;
        }

        await _records.AcceptWaitingWhere(record => owner.TrySave(record, cancellation)).ConfigureAwait(false);
    }

    private void AcknowledgeCurrent()
    {
        _records.AcknowledgeCurrent(_currentAcknowledgement ?? AcknowledgeType.Release);
        (_current, _currentAcknowledgement) = (null, null);
    }
}
