using Microsoft.Extensions.Logging;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Shares;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// The records that a share consumer has acquired: the one being processed and those waiting behind it. It is not
/// thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// The broker locks acquired records for this member (KIP-932). All records of a fetch result, which is one partition's
/// part of a ShareFetch response, share a lock. They stay acquired until that lock expires or the share session ends.
/// </para>
/// <para>A failed acknowledgement or renewal is only logged, because the broker delivers those records again.</para>
/// </remarks>
internal sealed class AcquiredRecords(
    ShareFetcher fetcher,
    ShareConsumerOptions options,
    TimeProvider time,
    ILogger log
)
{
    private readonly Queue<AcquiredRecord> _waiting = new();

    /// <summary>Limits each fetch to about as many records as the application finishes in a second.</summary>
    private readonly AcquireLimit _acquireLimit = new(options.MaxPollRecords);
    private AcquiredRecord? _current;
    private long _currentStartedAt;

    public bool HoldsCurrentRecordLock => _current?.FetchResult.IsStillAcquired == true;

    private IEnumerable<AcquiredRecord> CurrentAndWaiting =>
        _current is { } current ? _waiting.Prepend(current) : _waiting;

    /// <summary>
    /// Makes the next record the current one, skipping records whose lock was lost. Returns null if none arrives within
    /// one poll.
    /// </summary>
    public async ValueTask<ConsumedRecord?> Next(CancellationToken cancellationToken)
    {
        Invariant.That(_current is null);
        if (_waiting.Count == 0)
        {
            var maxRecords = _acquireLimit.Next();
            var fetched = await fetcher
                .Poll(ConsumerLifetime.PollTimeoutMs, maxRecords, cancellationToken)
                .ConfigureAwait(false);
            EnqueueRecords(fetched);
        }

        while (_waiting.TryDequeue(out var next))
        {
            if (!next.FetchResult.IsStillAcquired)
                continue;
            (_current, _currentStartedAt) = (next, time.GetTimestamp());
            return next.Record;
        }

        return null;
    }

    /// <summary>Changes the subscription, and releases the waiting records of other topics.</summary>
    public void Subscribe(string[] topics)
    {
        fetcher.Subscribe(topics);
        ReleaseWaitingWhere(entry => !topics.Contains(entry.Record.Topic));
    }

    public void AcknowledgeCurrent(AcknowledgeType type)
    {
        if (_current is not { } current)
            return;
        current.Acknowledge(type);
        _acquireLimit.RecordFinished(time.GetElapsedTime(_currentStartedAt));
        _current = null;
    }

    /// <summary>Forgets the current record without an acknowledgement, because its lock is lost.</summary>
    public void ForgetCurrent() => _current = null;

    public async Task<int> FindHighestDeliveryCount()
    {
        EnqueueRecords(await fetcher.CollectCompletedFetches().ConfigureAwait(false));
        return CurrentAndWaiting.Max(entry => entry.Record.DeliveryCount) ?? 0;
    }

    /// <summary>Accepts the waiting records that meet a condition, including those of completed fetches.</summary>
    public async Task AcceptWaitingWhere(Func<ConsumedRecord, Task<bool>> shouldAccept)
    {
        EnqueueRecords(await fetcher.CollectCompletedFetches().ConfigureAwait(false));
        for (var left = _waiting.Count; left > 0; left--)
        {
            var entry = _waiting.Dequeue();
            if (entry.FetchResult.IsStillAcquired && await shouldAccept(entry.Record).ConfigureAwait(false))
                entry.Acknowledge(AcknowledgeType.Accept);
            else
                _waiting.Enqueue(entry);
        }
    }

    public void ReleaseWaiting()
    {
        _acquireLimit.RecordReleased(_waiting.Count);
        ReleaseWaitingWhere(static _ => true);
    }

    /// <summary>Sends the acknowledgements, and renews the locks that are due.</summary>
    public async Task AcknowledgeAndRenewLocks(CancellationToken cancellationToken)
    {
        EnqueueRecords(await fetcher.CollectCompletedFetches().ConfigureAwait(false));
        // Release the records that have waited so long behind a slow record that their lock needs a renewal, so that
        // other members can process them. A release uses up a delivery attempt, so only records in their first delivery
        // are released.
        ReleaseWaitingWhere(static entry => entry.FetchResult.Lock.NeedsRenewal && entry.Record.DeliveryCount == 1);
        await Task.WhenAll(
                fetcher.SessionsWithoutFetchInFlight.Select(session => AcknowledgeAndRenew(session, cancellationToken))
            )
            .ConfigureAwait(false);
    }

    /// <summary>Returns all records to the group, including those of fetches that are still in flight.</summary>
    public async Task ReleaseAll(CancellationToken cancellationToken)
    {
        ReleaseWaiting();
        await AcknowledgeAndRenewLocks(cancellationToken).ConfigureAwait(false);
        // Wait for the fetches in flight, and release their records in a second round.
        await fetcher
            .InFlightFetches.WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        EnqueueRecords(await fetcher.CollectCompletedFetches().ConfigureAwait(false));
        ReleaseWaiting();
        await AcknowledgeAndRenewLocks(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends one session's acknowledgements, and then renews its locks that are due. After an error, the affected locks
    /// count as lost.
    /// </summary>
    private async Task AcknowledgeAndRenew(ShareSession session, CancellationToken cancellationToken)
    {
        var offsetsByFetchResult = CurrentAndWaiting
            .Where(entry => entry.FetchResult.Session == session)
            .ToLookup(entry => entry.FetchResult, entry => entry.Record.Offset.Value);
        var fetchResults = offsetsByFetchResult.Select(static offsets => offsets.Key);
        try
        {
            await SendAcknowledgements(session, fetchResults, cancellationToken).ConfigureAwait(false);
            foreach (var offsets in offsetsByFetchResult)
            {
                var fetchResult = offsets.Key;
                if (fetchResult.Lock.NeedsRenewal)
                    await RenewLock(fetchResult, offsets, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            foreach (var fetchResult in fetchResults)
                fetchResult.Lock.MarkLost();
            ClientLog.CommitFailed(
                log,
                options.GroupId,
                failed is BrokerException ? failed.Message : "the broker did not respond in time"
            );
        }
    }

    private async Task SendAcknowledgements(
        ShareSession session,
        IEnumerable<ShareFetchedRecords> fetchResults,
        CancellationToken cancellationToken
    )
    {
        var errors = await session
            .CommitAcknowledgements(closesSession: false, cancellationToken)
            .ConfigureAwait(false);
        foreach (var (partition, error) in errors)
        {
            if (error == ErrorCode.None)
                continue;

            ClientLog.CommitFailed(log, options.GroupId, $"{partition}: {error.ProtocolName()}");
            foreach (var fetchResult in fetchResults.Where(fetchResult => fetchResult.Partition == partition))
                fetchResult.Lock.MarkLost();
        }
    }

    private async Task RenewLock(
        ShareFetchedRecords fetchResult,
        IEnumerable<long> offsets,
        CancellationToken cancellationToken
    )
    {
        var error = await fetchResult.Session.Renew(fetchResult, offsets, cancellationToken).ConfigureAwait(false);
        if (error == ErrorCode.None)
            return;

        fetchResult.Lock.MarkLost();
        ClientLog.RenewalFailed(log, options.GroupId, KafkaPartition.From(fetchResult.Partition), error.ProtocolName());
    }

    private void EnqueueRecords(List<ShareFetchedRecords> acquired)
    {
        foreach (var fetchResult in acquired)
        {
            foreach (var record in fetchResult.Records)
                _waiting.Enqueue(new AcquiredRecord(record, fetchResult));
        }
    }

    private void ReleaseWaitingWhere(Func<AcquiredRecord, bool> shouldRelease)
    {
        // Cycle through the queue once, so that the remaining records keep their order. A record whose lock is lost is
        // dropped without an acknowledgement.
        for (var left = _waiting.Count; left > 0; left--)
        {
            var entry = _waiting.Dequeue();
            if (!shouldRelease(entry))
                _waiting.Enqueue(entry);
            else if (entry.FetchResult.IsStillAcquired)
                entry.Acknowledge(AcknowledgeType.Release);
        }
    }

    /// <summary>
    /// A record and the fetch result that it came from.
    /// </summary>
    private readonly record struct AcquiredRecord(ConsumedRecord Record, ShareFetchedRecords FetchResult)
    {
        public void Acknowledge(AcknowledgeType type) => FetchResult.Acknowledge(Record.Offset.Value, type);
    }
}
