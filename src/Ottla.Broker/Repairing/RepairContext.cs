using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Log.Directories;
using Ottla.Runtime;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Repairing;

/// <summary>The state and services that all steps of one damaged log's repair share.</summary>
/// <remarks>
/// A repair replaces corrupt or missing records with copies from the other replicas, which are called donors. It works
/// in time slices of two seconds. A loss is accepted if the operator has allowed the broker to give up records that it
/// cannot recover.
/// </remarks>
internal sealed class RepairContext(Partition partition, HostedLog hosted, EventLoop disk)
{
    /// <summary>
    /// A repair pauses after this time, so that a large repair does not hold up those of other
    /// partitions.
    /// </summary>
    private const int TimeSliceMs = 2_000;

    private long _timeSliceEndMs;

    public Partition Partition => partition;

    public HostedLog Hosted => hosted;

    public PartitionLog Log { get; } = hosted.Log;

    public EventLoop DiskLoop => disk;

    public required DonorClient Donors { get; init; }

    public required LogCleaner Cleaner { get; init; }

    public required AcceptedLosses AcceptedLosses { get; init; }

    public required TimeProvider Time { get; init; }

    public bool IsTimeSliceOver => Time.MonotonicMs() >= _timeSliceEndMs;

    public bool IsLossAccepted => AcceptedLosses.Covers(partition);

    public string AcceptLossCommand =>
        $"ottla scrub --bootstrap-server HOST:PORT --accept-loss --topics {partition.Name.Topic}";

    public string HowToAcceptLoss => $"To give up these records, run {AcceptLossCommand}";

    public void BeginTimeSlice() => _timeSliceEndMs = Time.MonotonicMs() + TimeSliceMs;

    public bool IsInSync(int broker) => partition.Registration?.Isr.Contains(broker) == true;

    /// <summary>Whether the donor is known to have the same records as this replica up to an offset.</summary>
    public bool SharesHistory(int broker, long upTo) =>
        IsInSync(broker) && IsInSync(Donors.Self) && upTo <= hosted.HighWatermark.Value;
}
