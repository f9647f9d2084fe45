using Ottla.Network;
using Ottla.Network.Links;

namespace Ottla.Client.Clusters;

/// <summary>Says once, after a second, what a call waits for and how long it will go on.</summary>
/// <remarks>The timer runs on a thread of its own choice, so what failed last is one reference. A call that ends sooner says nothing.</remarks>
internal sealed class WaitNotice : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    private readonly ITimer _timer;
    private volatile BrokerException? _failure;

    public WaitNotice(Action<string> tell, IReadOnlyList<NodeAddress> servers, Deadline deadline, TimeProvider time) =>
        _timer = time.CreateTimer(_ => tell(Text(servers, deadline)), null, _patience, Timeout.InfiniteTimeSpan);

    public void Failed(BrokerException failure) => _failure = failure;

    public void Dispose() => _timer.Dispose();

    private string Text(IReadOnlyList<NodeAddress> servers, Deadline deadline)
    {
        var what = _failure?.Message ?? $"no response yet from {string.Join(", ", servers)} (busy, or not a Kafka port)";
        return $"{what.TrimEnd('.')}; retrying for another {Math.Ceiling(deadline.Left.TotalSeconds):0} s";
    }
}
