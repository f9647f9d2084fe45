using Ottla.Client.Clusters;
using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Diagnosis.Gathering;

/// <summary>Finds out why leaders have returned errors instead of offsets for a sample.</summary>
/// <remarks>
/// A deleted topic has nothing left to check, and a partition that has moved is read from its new leader. The others
/// become a skipped check. The topics' configs must have been read.
/// </remarks>
internal sealed class FailedOffsetReader(ReadScope scope, OffsetSample sample)
{
    private const string RestoreReason = "a restore has not finished, and consumers wait for it";
    private const string ElectionReason = "the leader returned no offsets, as during an election";

    private ClusterSnapshot Cluster => scope.Cluster;

    public Task Read() =>
        sample.FailedPartitions.IsEmpty
            ? Task.CompletedTask
            : scope.RunOptionalRead(OffsetReader.CheckName, RequiredPermission.DescribeTopics, RetryAndReport);

    private async Task RetryAndReport()
    {
        var failed = sample.FailedPartitions.OrderBy(partition => partition.Topic, StringComparer.Ordinal).ToList();
        var metadata = await scope.RefreshTopicsOf(failed);
        failed.RemoveAll(partition => Cluster.IsDeletedIn(metadata, partition.Topic));

        var byLeader = failed.GroupBy(partition => metadata.Partition(partition)?.Leader ?? -1);
        await Task.WhenAll(byLeader.Select(led => Retry(led.Key, led, metadata)));
        failed.RemoveAll(sample.Partitions.ContainsKey);

        foreach (var partitions in failed.GroupBy(IsBeingRestored))
        {
            var checkName = $"{OffsetReader.CheckName} in {NameList.Of(partitions)}";
            var reason = partitions.Key ? RestoreReason : ElectionReason;
            Cluster.SkippedChecks.Enqueue(new SkippedCheck(checkName, reason) { IsPlanned = partitions.Key });
        }
    }

    private Task Retry(int leader, IEnumerable<TopicPartition> partitions, ClusterMetadata metadata) =>
        Cluster.Brokers.GetValueOrDefault(leader) is { IsReachable: true }
            ? new OffsetReader(scope, leader) { Metadata = metadata }.ReadRanges(partitions, sample)
            : Task.CompletedTask;

    private bool IsBeingRestored(TopicPartition partition)
    {
        var owner = Cluster.ConfigsOf(partition.Topic).Text(ImportState.OwnerName);
        return new ImportState(owner, IsSealed: false).IsRestoring;
    }
}
