using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Clusters;

/// <summary>
/// Warns the user about a slow call. After one second, it reports the last failure and how long the call will keep
/// retrying. If no attempt has failed by then, it reports that there is no response yet, and later also reports the
/// first failure other than a timeout.
/// </summary>
/// <remarks>Any thread. A call that ends sooner reports nothing.</remarks>
internal sealed class WaitNotice : IDisposable
{
    private static readonly TimeSpan _reportDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Action<string> _report;
    private readonly ITimer _timer;
    private BrokerException? _failure;

    /// <summary>
    /// Whether the warning was reported before any failure was known, so that the cause is still to be reported.
    /// </summary>
    private bool _isCauseMissing;

    public WaitNotice(Action<string> report, IReadOnlyList<NodeAddress> servers, Deadline deadline, TimeProvider time)
    {
        _report = message =>
            report($"{message.TrimEnd('.')}; retrying for another {Math.Ceiling(deadline.Left.TotalSeconds):0} s");
        _timer = time.CreateTimer(_ => Report(servers), null, _reportDelay, Timeout.InfiniteTimeSpan);
    }

    public void RecordFailure(BrokerException failure)
    {
        lock (_gate)
        {
            _failure = failure;
            if (!_isCauseMissing || failure.Code == ErrorCode.RequestTimedOut)
                return;
            _isCauseMissing = false;
        }

        _report(failure.Message);
    }

    public void Dispose() => _timer.Dispose();

    private void Report(IReadOnlyList<NodeAddress> servers)
    {
        BrokerException? failure;
        lock (_gate)
        {
            failure = _failure;
            _isCauseMissing = failure is null;
        }
        _report(failure?.Message ?? $"no response yet from {string.Join(", ", servers)} (busy, or not a Kafka port)");
    }
}
