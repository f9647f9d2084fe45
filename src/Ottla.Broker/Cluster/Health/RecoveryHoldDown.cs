using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Times the end of a reaction to a fault, such as keeping a slow follower out of the ISR. The reaction stays active
/// until the fault has been gone for a hold-down period. That period is 10 s at first, and doubles up to 40 s with each
/// relapse, which is a new fault within 30 minutes.
/// </summary>
internal sealed class RecoveryHoldDown
{
    private long _healthySinceMs;
    private long _endedMs;
    private int _faultCount;

    public bool IsActive { get; private set; }

    public void Begin(long now)
    {
        Invariant.That(!IsActive);
        var isRelapse = now - _endedMs < HealthTiming.RelapseMs;
        _faultCount = isRelapse ? _faultCount + 1 : 1;
        _healthySinceMs = now;
        IsActive = true;
    }

    /// <summary>Restarts the hold-down period, because the fault is still present.</summary>
    public void RecordFault(long now) => _healthySinceMs = now;

    /// <param name="isNeeded">
    /// Whether the recovering node is needed because another node has become faulty. The shortest period then applies,
    /// regardless of relapses.
    /// </param>
    public bool HasElapsed(long now, bool isNeeded = false) =>
        now - _healthySinceMs >= HealthTiming.HoldDownMs(isNeeded ? 1 : _faultCount);

    public void End(long now)
    {
        Invariant.That(IsActive);
        _endedMs = now;
        IsActive = false;
    }
}
