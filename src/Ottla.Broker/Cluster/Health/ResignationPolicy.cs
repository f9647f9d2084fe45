using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Broker.Cluster.Health;

/// <summary>
/// Decides when the active controller gives up the quorum leadership because the disk of its metadata log is slow or
/// full. Part of the <see cref="FailureDetector"/>.
/// </summary>
/// <remarks>
/// Resigning helps only if another node has a better disk, so the policy also reads the health reports in the brokers'
/// heartbeats. <see cref="HealthLevel.Sick"/> means that a disk is full or has been slow for long enough to act on.
/// </remarks>
internal sealed class ResignationPolicy(BrokerId self, LocalDiskHealth disks, ClusterHealthReports reports)
{
    private const int FirstBackoffMs = 1_000;
    private const int BackoffMsMax = 5 * 60_000;

    /// <summary>
    /// Whether a healthy write latency was measured on the metadata log since this node's election or its last attempt
    /// to resign.
    /// </summary>
    private bool _wasHealthyAsLeader;
    private int _fullDiskResignations;
    private long _fullDiskBackoffEndMs;

    public void OnQuorumChanged() => _wasHealthyAsLeader = false;

    /// <summary>
    /// Returns the event to log if this node should resign now, otherwise null. Call it in each periodic check while
    /// this node is the active controller.
    /// </summary>
    public HealthEvent? Decide(HealthView view, long now)
    {
        var reason = disks.IsMetadataDiskFull ? DecideOnFullDisk(view, now) : DecideOnSlowDisk(view);
        return reason is null
            ? null
            : new(HealthEventKind.Resigned, $"Node {self} resigned as the active controller: {reason}.");
    }

    /// <summary>
    /// Returns the reason to resign with a full disk, or null to stay leader. Dedicated controllers send no health
    /// reports, so the successor's disk may be full too, and this node may be elected again. Repeated resignations
    /// therefore back off exponentially.
    /// </summary>
    private string? DecideOnFullDisk(HealthView view, long now)
    {
        var otherControllers = view.Image.Cluster.Controllers.Values.Where(other => other.Id != self).ToList();
        var areAllSick =
            otherControllers.Count > 0
            && otherControllers.TrueForAll(other =>
                reports.RecentReportOf(other.Id)?.MetadataLogLevel == HealthLevel.Sick
            );
        if (areAllSick || now < _fullDiskBackoffEndMs)
            return null;
        // The backoff keeps growing if the disk is full again soon after the last backoff ended. Otherwise it starts
        // over.
        var isRelapse = now - _fullDiskBackoffEndMs < HealthTiming.RelapseMs;
        _fullDiskResignations = isRelapse ? _fullDiskResignations + 1 : 1;
        _fullDiskBackoffEndMs = now + ExponentialDelay.After(_fullDiskResignations, FirstBackoffMs, BackoffMsMax);
        return "the disk of its metadata log is full";
    }

    /// <summary>
    /// Returns the reason to resign with a slow disk, or null to stay leader. A node whose disk has been slow ever
    /// since its election stays leader, so that the leadership does not circle among slow controllers.
    /// </summary>
    private string? DecideOnSlowDisk(HealthView view)
    {
        var metadataLogHealth = disks.MetadataLog;
        var hasHealthyMeasurement =
            metadataLogHealth.Level == HealthLevel.Healthy && metadataLogHealth.LatencyMs is not null;
        if (hasHealthyMeasurement)
            _wasHealthyAsLeader = true;
        if (!_wasHealthyAsLeader || metadataLogHealth.Level != HealthLevel.Sick)
            return null;

        // Resigning does not help if other nodes are slow too.
        if (IsAnyPeerSlow(view))
            return null;
        // Do not try again until the disk has been healthy in between.
        _wasHealthyAsLeader = false;
        return $"writes to its metadata log take {metadataLogHealth.LatencyMs} ms";
    }

    /// <summary>
    /// Whether another broker reports a slow metadata log. A broker that the controller has already marked as unhealthy
    /// (demoted) does not count.
    /// </summary>
    private bool IsAnyPeerSlow(HealthView view)
    {
        foreach (var peer in view.Brokers)
        {
            if (peer.Id == self || view.Demotions.Of(peer.Id.Value) is { IsUnhealthy: true })
                continue;

            if (reports.RecentReportOf(peer.Id)?.MetadataLogLevel > HealthLevel.Healthy)
                return true;
        }

        return false;
    }
}
