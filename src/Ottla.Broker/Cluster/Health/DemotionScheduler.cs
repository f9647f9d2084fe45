using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Decides when the <see cref="DemotionPlanner"/> runs. The planner demotes faulty brokers, which means that they
/// neither lead partitions nor are waited for as followers. Part of the <see cref="FailureDetector"/>.
/// </summary>
/// <remarks>
/// The planner runs only on the active controller, and only if all of the following hold:
/// <list type="number">
/// <item>Its inputs may have changed since its last run (<see cref="RequestPlanning"/>).</item>
/// <item>Its previous change has been committed to the metadata log, or has failed.</item>
/// <item>This process has not just resumed from a pause.</item>
/// </list>
/// </remarks>
/// <param name="reportAgeMsMax">The time within which every live broker sends a health report.</param>
internal sealed class DemotionScheduler(ClusterHealthReports reports, long reportAgeMsMax)
{
    /// <summary>
    /// How long no demotion is planned after a pause of this process. Within this time, fresh heartbeats replace the
    /// ones that queued up during the pause.
    /// </summary>
    private const int DelayAfterPauseMs = 1_000;

    /// <summary>Null unless this node is the active controller.</summary>
    private DemotionPlanner? _planner;
    private bool _isPlanningRequested;
    private bool _isWriteInFlight;
    private long _delayedUntilMs;

    public bool IsActiveController => _planner is not null;

    /// <summary>Discards the planner with its timers, and creates a new one on the active controller.</summary>
    public void OnQuorumChanged(bool isActiveController, long now)
    {
        _planner = isActiveController ? new DemotionPlanner(reports, recoveryFromMs: now + reportAgeMsMax) : null;
        RequestPlanning();
    }

    public void RequestPlanning() => _isPlanningRequested = true;

    public void DelayAfterPause(long now) => _delayedUntilMs = now + DelayAfterPauseMs;

    public void EndDelay(long now) => _delayedUntilMs = now;

    /// <summary>
    /// Runs the planner if it is due, and returns the change to write to the metadata log, or null if there is none.
    /// The caller must call <see cref="OnWriteCompleted"/> when that write ends.
    /// </summary>
    public HealthAction? PlanIfDue(HealthView view, long now)
    {
        if (!_isPlanningRequested || _isWriteInFlight || now < _delayedUntilMs)
            return null;

        _isPlanningRequested = false;
        var change = _planner?.NextAction(view, now);
        if (change is not null)
            _isWriteInFlight = true;
        return change;
    }

    public void OnWriteCompleted()
    {
        Invariant.That(_isWriteInFlight);
        _isWriteInFlight = false;
    }
}
