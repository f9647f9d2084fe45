using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Clusters;

/// <summary>Lists the reassignments for the pages that count under-replicated partitions.</summary>
/// <remarks>
/// It is thread-safe. If the reassignments cannot be listed, the replicas that they add count as out of sync.
/// </remarks>
internal sealed class AddingReplicaReader(ConsoleCluster cluster, QuorumOutageMonitor outageMonitor)
{
    private readonly CachedRequest<IReadOnlyDictionary<TopicPartition, Reassignment>> _cache = new(cluster.Time);

    public async Task<AddingReplicas> Read(ClusterMetadata metadata, CancellationToken cancellation)
    {
        // During a quorum outage, the broker would hold the request, which blocks the whole connection.
        var partitions = metadata.Topics.Values.SelectMany(topic => topic.Partitions);
        var areAllInSync = partitions.All(partition => partition.InSyncReplicas.Count == partition.Replicas.Count);
        if (areAllInSync || outageMonitor.Outage is not null)
            return new AddingReplicas([]);

        var listing = _cache.Get(() => cluster.Admin.ListReassignments(CancellationToken.None), cancellation);
        var current = await cluster.AwaitOptionalData(listing).ConfigureAwait(false);

        // The cached metadata can still show a move that has just ended, which the latest diagnosis has seen.
        var earlier = cluster.Diagnosis.GetLatestWithoutWaiting()?.Snapshot.Reassignments;
        return new AddingReplicas([.. current?.AsEnumerable() ?? [], .. earlier?.AsEnumerable() ?? []]);
    }
}
