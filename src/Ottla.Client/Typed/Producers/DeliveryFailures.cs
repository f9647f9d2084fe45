using Microsoft.Extensions.Logging;

namespace Ottla.Client;

/// <summary>
/// Collects the delivery failures of records sent with <c>EnqueueAsync</c>, whose callers do not wait for a result.
/// Only the first failure is logged and kept; later failures are counted. Thread-safe.
/// </summary>
/// <remarks>
/// Callers share a producer, and it cannot tell whose record has failed. Every flush that began after a record was sent
/// therefore reports that record's failure, unless another such flush had already ended when it began. A flush neither
/// reports nor clears the failure of a later record, and a cancelled flush clears nothing.
/// </remarks>
internal sealed class DeliveryFailures(ILogger log)
{
    private readonly Lock _lock = new();

    /// <summary>The flushes that are waiting. The number of callers bounds this list.</summary>
    private readonly List<PendingFlush> _flushes = [];
    private FailureCount _unreported;
    private long _nextFlushNumber;

    /// <summary>The flushes below this number clear nothing, because a later one has already ended.</summary>
    private long _reportedBelow;

    /// <summary>Set during an abort, which discards records on purpose. Only waiting flushes report those.</summary>
    public bool AreExpected { get; set; }

    /// <summary>The number of the first flush that covers a record which is sent now.</summary>
    public long NextFlushNumber => Volatile.Read(ref _nextFlushNumber);

    /// <param name="flushNumber">The value of <see cref="NextFlushNumber"/> when the record was sent.</param>
    public void Add(string topic, long flushNumber, BrokerException error)
    {
        lock (_lock)
        {
            foreach (var flush in _flushes)
            {
                if (flushNumber <= flush.Number)
                    flush.OfEarlierRecords = flush.OfEarlierRecords.Add(topic, error);
                else if (!AreExpected)
                    flush.OfLaterRecords = flush.OfLaterRecords.Add(topic, error);
            }

            if (AreExpected)
                return;
            _unreported = _unreported.Add(topic, error);
            if (_unreported.Count > 1)
                return;
        }

        ClientLog.DeliveryFailed(log, error, topic);
    }

    /// <summary>Runs a flush, and then throws the failures of the records that were sent before it.</summary>
    public async Task ReportAfter(Func<Task> flush)
    {
        PendingFlush pending;
        lock (_lock)
        {
            pending = new PendingFlush(_nextFlushNumber++) { OfEarlierRecords = _unreported };
            _flushes.Add(pending);
        }

        try
        {
            await flush().ConfigureAwait(false);
            if (TakeFailuresOf(pending) is { } failure)
                throw failure;
        }
        finally
        {
            Remove(pending);
        }
    }

    /// <summary>All failures that no flush has reported, as one exception, or null.</summary>
    public BrokerException? Take()
    {
        lock (_lock)
        {
            var failure = _unreported.ToException();
            _unreported = default;
            _reportedBelow = _nextFlushNumber;
            return failure;
        }
    }

    private void Remove(PendingFlush flush)
    {
        lock (_lock)
            _flushes.Remove(flush);
    }

    private BrokerException? TakeFailuresOf(PendingFlush flush)
    {
        lock (_lock)
        {
            if (flush.Number >= _reportedBelow)
            {
                _unreported = flush.OfLaterRecords;
                _reportedBelow = flush.Number + 1;
            }

            return flush.OfEarlierRecords.ToException();
        }
    }

    private sealed class PendingFlush(long number)
    {
        public long Number => number;

        public FailureCount OfEarlierRecords { get; set; }

        public FailureCount OfLaterRecords { get; set; }
    }

    private readonly record struct FailureCount(long Count, BrokerException? First, string? FirstTopic)
    {
        public FailureCount Add(string topic, BrokerException error) =>
            new(Count + 1, First ?? error, FirstTopic ?? topic);

        public BrokerException? ToException()
        {
            if (First is null)
                return null;
            var message =
                $"{Count} enqueued record(s) were not delivered. "
                + $"The first one, for topic {FirstTopic}: {First.Message}";
            return new BrokerException(First.Code, message, First) { InTransaction = First.InTransaction };
        }
    }
}
