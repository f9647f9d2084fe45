using Ottla.Broker.Metrics;
using Ottla.Log;
using Ottla.Security;
using Ottla.Security.Tls;

namespace Ottla.Broker;

/// <summary>What a node lets others know of itself beside its listeners: whether it serves, and what is missing where it does not; its figures.</summary>
/// <remarks>Any thread. There from before the node's start on, which may wait for others for as long as they take.</remarks>
public sealed class NodeStatus
{
    private readonly TaskCompletionSource<Func<string, TlsContext>> _tls = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Func<string?> _missing = static () => "The node has not started yet.";
    private volatile RunningNode? _node;

    /// <summary>A sentence for a person; null where the node serves.</summary>
    public string? Missing => _missing();

    /// <summary>Null before the node is up.</summary>
    public NodeMetrics? Metrics => _node?.Metrics();

    /// <summary>`CLUSTER/NODE`; null before the node is up.</summary>
    public string? Identity => _node?.Identity;

    /// <summary>The segments of a topic's partitions on this node, by partition; none before it is up.</summary>
    public IEnumerable<(int Partition, SegmentFacts Segment)> Segments(string topic) => _node?.Segments(topic) ?? [];

    /// <summary>The current TLS context of a listener, or of `ottla.http.listener` by that name. Waits until the node has loaded it.</summary>
    public async Task<TlsContext> TlsOf(string listener) => (await _tls.Task.ConfigureAwait(false))(listener);

    /// <summary>Writes an event to the node's audit log, if it has one.</summary>
    internal void Audit(AuditEvent audited) => AuditSink?.Invoke(audited);

    internal Action<AuditEvent>? AuditSink { get; set; }

    internal void TlsIsLoaded(Func<string, TlsContext> contextOf) => _tls.TrySetResult(contextOf);

    /// <summary>The start, or the stop, has come to there.</summary>
    internal void WaitsFor(string what) => _missing = () => what;

    internal void IsUp(RunningNode node, Func<string?> whyNotServing)
    {
        _node = node;
        _missing = whyNotServing;
    }

    /// <summary>What can be read from a node once it has started.</summary>
    internal sealed record RunningNode(string Identity, Func<NodeMetrics> Metrics, Func<string, IEnumerable<(int Partition, SegmentFacts Segment)>> Segments);
}
