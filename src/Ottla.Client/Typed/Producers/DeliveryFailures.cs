using Microsoft.Extensions.Logging;
using Ottla.Client.Producing;

namespace Ottla.Client;

/// <summary>
/// Collects the delivery failures of records sent with <c>EnqueueAsync</c>, whose callers do not wait for a result.
/// Only the first failure is logged and kept; later failures are counted. Thread-safe.
/// </summary>
/// <remarks>
/// Callers share a producer, and one may flush for another. Every flush that began after a record was sent therefore
/// reports that record's failure, unless another such flush had already ended when it began. Even then, the record's
/// own caller is told (<see cref="EnqueueCallers"/>). A flush neither reports nor clears the failure of a later record,
/// and a cancelled flush clears nothing.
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

    public EnqueueCallers Callers { get; } = new();

    public void Add(ProducerRecord record, BrokerException error)
    {
        var (topic, flushNumber) = (record.Topic, record.FlushNumber);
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
            Callers.Add((EnqueueCallers.Caller)record.Caller!, new(topic, flushNumber, error));
            _unreported = _unreported.Add(topic, error);
            if (_unreported.Count > 1)
                return;
        }

        ClientLog.DeliveryFailed(log, error, topic);
    }

    /// <summary>Runs a flush, and then throws the failures of the records that were sent before it.</summary>
    /// <remarks>It is not async, because it changes the caller's flow.</remarks>
    public Task ReportAfter(Func<Task> flush)
    {
        PendingFlush pending;
        lock (_lock)
        {
            pending = new PendingFlush(_nextFlushNumber++, Callers.BeginFlush()) { OfEarlierRecords = _unreported };
            _flushes.Add(pending);
        }

        return Run(flush, pending);
    }

    /// <summary>Runs a close, and then throws the failures that no flush has reported, or not to this caller.</summary>
    /// <remarks>It is not async, because it changes the caller's flow.</remarks>
    /// <param name="close">Returns false if the producer was closed before.</param>
    public Task ReportAfterClose(Func<Task<bool>> close)
    {
        return Close(Callers.BeginClose());

        async Task Close(EnqueueCallers.Failure? untold)
        {
            if (await close().ConfigureAwait(false) && (Take() ?? ToException(untold)) is { } failure)
                throw failure;
        }
    }

    /// <summary>All failures that no flush has reported, as one exception, or null.</summary>
    public BrokerException? Take()
    {
        lock (_lock)
        {
            var failure = _unreported.ToException();
            _unreported = default;
            _reportedBelow = ++_nextFlushNumber;
            Callers.DiscardBelow(_nextFlushNumber);
            return failure;
        }
    }

    private static BrokerException? ToException(EnqueueCallers.Failure? failure)
    {
        if (failure is not var (topic, _, error))
            return null;
        var message =
            $"At least one enqueued record was not delivered. The last one, for topic {topic}: {error.Message}";
        return new BrokerException(error.Code, message, error) { InTransaction = error.InTransaction };
    }

    private async Task Run(Func<Task> flush, PendingFlush pending)
    {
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

            Callers.EndFlush(flush.OfCaller, flush.Number);
            return flush.OfEarlierRecords.ToException() ?? ToException(flush.OfCaller.Untold);
        }
    }

    private sealed class PendingFlush(long number, EnqueueCallers.CallerFlush ofCaller)
    {
        public long Number => number;

        public EnqueueCallers.CallerFlush OfCaller => ofCaller;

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
