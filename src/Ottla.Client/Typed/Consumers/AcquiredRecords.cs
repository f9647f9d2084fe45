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
/// The broker locks acquired records for this member for a limited time (KIP-932). The records of one partition in one
/// ShareFetch response, called a source, share a lock. They are held until that lock expires or the share session ends.
/// A failed acknowledgement or renewal is only logged, because the broker delivers those records again.
/// </remarks>
internal sealed class AcquiredRecords(
    ShareFetcher fetcher,
    ShareConsumerOptions options,
    TimeProvider time,
    ILogger log
)
{
    private readonly Queue<HeldRecord> _waiting = new();

    /// <summary>Limits each fetch to about as many records as the application finishes in a second.</summary>
    private readonly AcquireLimit _acquireLimit = new(options.MaxPollRecords);
    private HeldRecord? _current;
    private long _currentStartedAt;

    public bool HoldsCurrentRecordLock => _current?.Source.IsHeld == true;

    private IEnumerable<HeldRecord> CurrentAndWaiting => _current is { } current ? _waiting.Prepend(current) : _waiting;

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
                .Poll(ConsumerLifetime.PollMs, maxRecords, cancellationToken)
                .ConfigureAwait(false);
            EnqueueRecords(fetched);
        }

        while (_waiting.TryDequeue(out var next))
        {
            if (!next.Source.IsHeld)
                continue;
            (_current, _currentStartedAt) = (next, time.GetTimestamp());
            return next.Record;
        }

        return null;
    }

    public void FinishCurrent(AcknowledgeType type)
    {
        if (_current is not { } current)
            return;
        current.Acknowledge(type);
        _acquireLimit.RecordFinished(time.GetElapsedTime(_currentStartedAt));
        _current = null;
    }

    /// <summary>Forgets the current record without an acknowledgement, because its lock is lost.</summary>
    public void ForgetCurrent() => _current = null;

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
        ReleaseWaitingWhere(static held => held.Source.Lock.NeedsRenewal && held.Record.DeliveryCount == 1);
        await Task.WhenAll(fetcher.ReadySessions.Select(session => AcknowledgeAndRenew(session, cancellationToken)))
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
        var offsetsBySource = CurrentAndWaiting
            .Where(held => held.Source.Session == session)
            .ToLookup(held => held.Source, held => held.Record.Offset.Value);
        var sources = offsetsBySource.Select(static offsets => offsets.Key);
        try
        {
            await SendAcknowledgements(session, sources, cancellationToken).ConfigureAwait(false);
            foreach (var offsets in offsetsBySource)
            {
                var source = offsets.Key;
                if (source.Lock.NeedsRenewal)
                    await RenewLock(source, offsets, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            foreach (var source in sources)
                source.Lock.MarkLost();
            ClientLog.CommitFailed(
                log,
                options.GroupId,
                failed is BrokerException ? failed.Message : "the broker did not respond in time"
            );
        }
    }

    private async Task SendAcknowledgements(
        ShareSession session,
        IEnumerable<ShareFetchedRecords> sources,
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
            foreach (var source in sources.Where(source => source.Partition == partition))
                source.Lock.MarkLost();
        }
    }

    private async Task RenewLock(
        ShareFetchedRecords source,
        IEnumerable<long> offsets,
        CancellationToken cancellationToken
    )
    {
        var error = await source.Session.Renew(source, offsets, cancellationToken).ConfigureAwait(false);
        if (error == ErrorCode.None)
            return;

        source.Lock.MarkLost();
        ClientLog.RenewalFailed(log, options.GroupId, KafkaPartition.From(source.Partition), error.ProtocolName());
    }

    private void EnqueueRecords(List<ShareFetchedRecords> acquired)
    {
        foreach (var source in acquired)
        {
            foreach (var record in source.Records)
                _waiting.Enqueue(new HeldRecord(record, source));
        }
    }

    private void ReleaseWaitingWhere(Func<HeldRecord, bool> shouldRelease)
    {
        // Cycle through the queue once, so that the remaining records keep their order. A record whose lock is lost is
        // dropped without an acknowledgement.
        for (var left = _waiting.Count; left > 0; left--)
        {
            var held = _waiting.Dequeue();
            if (!shouldRelease(held))
                _waiting.Enqueue(held);
            else if (held.Source.IsHeld)
                held.Acknowledge(AcknowledgeType.Release);
        }
    }

    /// <summary>
    /// A record and the fetched partition data that it came from, whose records share one acquisition lock.
    /// </summary>
    private readonly record struct HeldRecord(ConsumedRecord Record, ShareFetchedRecords Source)
    {
        public void Acknowledge(AcknowledgeType type) => Source.Acknowledge(Record.Offset.Value, type);
    }
}
