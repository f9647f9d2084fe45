using Microsoft.Extensions.Logging;

namespace Ottla.Client;

/// <summary>
/// Collects the delivery failures of records sent with <c>EnqueueAsync</c>, whose callers do not wait for a result. The
/// next flush or close throws them as one exception. Only the first failure is logged and kept; later failures are
/// counted. Thread-safe.
/// </summary>
internal sealed class DeliveryFailures(ILogger log)
{
    private readonly Lock _lock = new();
    private BrokerException? _first;
    private string? _topic;
    private long _count;

    /// <summary>Set during an abort, which discards records on purpose.</summary>
    public bool AreExpected { get; set; }

    public void Add(string topic, BrokerException error)
    {
        lock (_lock)
        {
            if (AreExpected)
                return;
            _count++;
            if (_count > 1)
                return;
            _first = error;
            _topic = topic;
        }

        ClientLog.DeliveryFailed(log, error, topic);
    }

    /// <summary>The failures since the last call as one exception, or null.</summary>
    public BrokerException? Take()
    {
        lock (_lock)
        {
            if (_first is not { } first)
                return null;
            var message =
                $"{_count} enqueued record(s) were not delivered. The first one, for topic {_topic}: {first.Message}";
            (_first, _count) = (null, 0);
            return new BrokerException(first.Code, message, first) { InTransaction = first.InTransaction };
        }
    }
}
