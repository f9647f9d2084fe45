using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Runs the <see cref="FailureDetector"/>, which is a state machine without I/O. This class provides its event loop,
/// the timer for its periodic checks (ticks), and the connections with which it checks other nodes (probes).
/// </summary>
/// <remarks>Nothing on this loop waits for a disk or a writer lock, so it keeps running when they hang.</remarks>
internal sealed class HealthMonitor : IDisposable
{
    private readonly FailureDetector _detector;
    private readonly Func<HealthSamples> _takeSamples;
    private readonly Action<HealthAction> _perform;
    private readonly TimeProvider _time;
    private readonly EventLoop _loop;
    private readonly PeerConnections _peers;
    private readonly ITimer _timer;

    /// <summary>The deadline for which the timer is set, or long.MaxValue if it is not set.</summary>
    private long _timerAtMs = long.MaxValue;
    private volatile bool _isDisposed;

    /// <param name="perform">Called on the loop with each action except probes. It must not block.</param>
    public HealthMonitor(
        BrokerId node,
        FailureDetector detector,
        BrokerHost host,
        Func<ProcessRole, NetworkPlatform> platformOf,
        Func<HealthSamples> sample,
        Action<HealthAction> perform
    )
    {
        (_detector, _takeSamples, _perform, _time) = (detector, sample, perform, host.Time);
        _loop = new EventLoop("failure-detector", host.Fault, host.Loops);
        _peers = new PeerConnections(
            node,
            platformOf,
            _loop,
            _time,
            input => RunDetector((_, now) => _detector.OnProbeInput(input, now)),
            host.Fault
        );
        _timer = _time.CreateTimer(_ => Post(TimerFired), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Gives the detector an input, with the current time. Any thread.</summary>
    public void Post(Action<FailureDetector, long> input) => _loop.Post(() => RunDetector(input));

    /// <summary>Reports that this node's controller has accepted a broker's heartbeat. Any thread.</summary>
    public void HeartbeatAccepted(AcceptedHeartbeat heartbeat) =>
        Post(
            (detector, now) =>
            {
                // Connection is a token that is canceled when the heartbeat's connection closes. That can complete the
                // evidence that the broker is dead, so the detector must run again then.
                var isNewConnection = detector.OnHeartbeatAccepted(heartbeat, now);
                if (isNewConnection)
                    heartbeat.Connection.UnsafeRegister(_ => HeartbeatConnectionClosed(), null);
            }
        );

    public void Dispose()
    {
        _isDisposed = true;
        _loop.Post(() =>
        {
            _timer.Dispose();
            _peers.Dispose();
        });
    }

    /// <summary>Posts an empty input, so that the detector decides again and sees the closed connection.</summary>
    private void HeartbeatConnectionClosed() => Post(static (_, _) => { });

    /// <summary>
    /// Marks the timer as unset. It can fire slightly early, and must then be set again for the same deadline.
    /// </summary>
    private void TimerFired(FailureDetector detector, long now) => _timerAtMs = long.MaxValue;

    private void RunDetector(Action<FailureDetector, long> input)
    {
        if (_isDisposed)
            return;
        var now = _time.MonotonicMs();

        while (_peers.TakeResponse() is { } response)
            _detector.OnProbeInput(response, now);

        // Run a due tick before the input. A very late tick shows the detector that this process was paused, so that it
        // does not blame its peers for the silence.
        if (now >= _detector.NextTickMs)
            _detector.Tick(_takeSamples(), now);
        input(_detector, now);
        foreach (var action in _detector.Decide(now))
        {
            if (action is HealthAction.Probe probe)
                _peers.Perform(probe.Output);
            else
                _perform(action);
        }

        SetTimerIfDeadlineIsEarlier(now);
    }

    /// <summary>
    /// The timer is never moved to a later time. If it fires too soon, the detector runs and the timer is set again.
    /// </summary>
    private void SetTimerIfDeadlineIsEarlier(long now)
    {
        if (_detector.Deadline >= _timerAtMs)
            return;
        _timerAtMs = _detector.Deadline;
        _timer.Change(TimeSpan.FromMilliseconds(Math.Max(1, _timerAtMs - now)), Timeout.InfiniteTimeSpan);
    }
}
