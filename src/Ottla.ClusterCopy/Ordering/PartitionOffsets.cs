using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.ClusterCopy.Ordering;

/// <summary>Lists the offsets of partitions for one operation. Not thread-safe.</summary>
/// <remarks>
/// A partition that fails is left out of that result and all later ones, so it delays the others only once.
/// </remarks>
internal sealed class PartitionOffsets(AdminClient admin, bool waitsForLeaders, CancellationToken cancellation)
{
    private const long Earliest = -2,
        Latest = -1;

    private readonly Dictionary<TopicPartition, ErrorCode> _failures = [];

    public AdminClient Admin => admin;

    public CancellationToken Cancellation => cancellation;

    public IReadOnlyDictionary<TopicPartition, ErrorCode> Failures => _failures;

    public Task<Dictionary<TopicPartition, long>> ReadLogStartOffsets(IEnumerable<TopicPartition> partitions) =>
        List(partitions, Earliest, IsolationLevel.ReadUncommitted);

    public Task<Dictionary<TopicPartition, long>> ReadHighWatermarks(IEnumerable<TopicPartition> partitions) =>
        List(partitions, Latest, IsolationLevel.ReadUncommitted);

    public Task<Dictionary<TopicPartition, long>> ReadLastStableOffsets(IEnumerable<TopicPartition> partitions) =>
        List(partitions, Latest, IsolationLevel.ReadCommitted);

    private async Task<Dictionary<TopicPartition, long>> List(
        IEnumerable<TopicPartition> partitions,
        long timestamp,
        IsolationLevel isolation
    )
    {
        var requested = partitions.Except(_failures.Keys).ToDictionary(partition => partition, _ => timestamp);
        var listing = waitsForLeaders
            ? admin.ListOffsets(requested, isolation, cancellation)
            : admin.ListAvailableOffsets(requested, isolation, cancellation);
        Dictionary<TopicPartition, long> offsets = [];
        foreach (var (partition, found) in await listing.ConfigureAwait(false))
        {
            if (found.Error == ErrorCode.None)
                offsets[partition] = found.Offset.Value;
            else
                _failures[partition] = found.Error;
        }

        return offsets;
    }
}
