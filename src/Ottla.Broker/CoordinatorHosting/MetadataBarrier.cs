using Ottla.Broker.Cluster;

namespace Ottla.Broker.CoordinatorHosting;

/// <summary>
/// Waits until this broker has caught up with the controller's metadata. Used before an action that depends on the
/// metadata and cannot be undone. Thread-safe.
/// </summary>
/// <remarks>
/// The barrier makes the controller append a record, and waits until that record shows in this broker's image. All
/// earlier records have then been applied too. The record is the allocation of a block of producer IDs, because every
/// controller, including Apache Kafka's, accepts that request from a broker without further rights.
/// Concurrent callers share an allocation only if it has not begun yet, because an earlier allocation would prove
/// nothing about the time of their call.
/// </remarks>
internal sealed class MetadataBarrier(ControllerLink controller, PublishedMetadata cluster, TimeProvider time)
{
    private const int ChecksMax = 200;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private Task<bool> _latestAllocation = Task.FromResult(false);
    private bool _hasLatestAllocationBegun = true;

    /// <summary>
    /// True once all metadata that were committed before the call are applied; false if that takes too long.
    /// </summary>
    public Task<bool> WaitUntilCurrent()
    {
        lock (_gate)
        {
            if (!_hasLatestAllocationBegun)
                return _latestAllocation;
            _hasLatestAllocationBegun = false;
            return _latestAllocation = AllocateAndWaitUntilApplied(_latestAllocation);
        }
    }

    private async Task<bool> AllocateAndWaitUntilApplied(Task previous)
    {
        // Allocations run one at a time. The forced yield leaves the caller's lock even if the previous allocation has
        // completed.
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
            _hasLatestAllocationBegun = true;
        // A new instance has no IDs left over, so it always requests a block from the controller.
        var allocated = await new ProducerIdManager(controller, cluster).Next().ConfigureAwait(false);
        if (allocated is not { } allocatedId)
            return false;
        for (var check = 0; check < ChecksMax; check++)
        {
            if (cluster.Image.ProducerIds.NextProducerId > allocatedId.Value)
                return true;
            await Task.Delay(_pollInterval, time).ConfigureAwait(false);
        }

        return false;
    }
}
