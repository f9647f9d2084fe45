using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Diagnosis.Gathering;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Migration.Reading;

/// <summary>Fetches the oldest batch of a sample of partitions, to find message formats 0 and 1.</summary>
/// <remarks>
/// A broker returns only a request's first batch whole, so each partition needs a request of its own.
/// </remarks>
internal sealed class FormatReader(ClusterScope scope)
{
    private const int SampledPartitionsMax = 500;
    private const long BytesMax = 64 << 20;
    private const long Earliest = -2;

    public Task Read() => scope.Read("message formats", RequiredPermission.ReadTopics, ReadSample);

    private async Task ReadSample()
    {
        // The first partition of every topic comes before the second of any.
        var all = scope.Partitions.Where(partition => partition.State.HasLeader).Select(p => p.Name).ToList();
        var sample = Sampling.Shuffled(all).OrderBy(partition => partition.Partition).Take(SampledPartitionsMax);
        var starts = await scope.Admin.ListAvailableOffsets(
            sample.ToDictionary(partition => partition, _ => Earliest),
            cancellation: scope.Deadline
        );

        SortedSet<string> oldTopics = new(StringComparer.Ordinal);
        var (sampled, bytesRead, isDenied) = (0, 0L, false);
        foreach (var (partition, start) in starts.Where(start => start.Value.Error == ErrorCode.None))
        {
            if (bytesRead > BytesMax)
                break;

            var fetched = await FetchFirstBatch(partition, start.Offset);
            isDenied |= fetched?.ErrorCode.IsDenial() == true;
            if (fetched is not { ErrorCode: ErrorCode.None })
                continue;

            sampled++;
            bytesRead += fetched.Records.Memory.Length;
            if (PartitionFiles.IsOldFormat(fetched.Records.Memory.Span))
                oldTopics.Add(partition.Topic);
        }

        if (isDenied)
            scope.Facts.Skip("message formats", SkipReasons.Lacks(RequiredPermission.ReadTopics));
        scope.Facts.Cluster.Formats = new FormatSample(sampled, all.Count, [.. oldTopics], HasRecords: bytesRead > 0);
    }

    private async Task<FetchResponse.PartitionData?> FetchFirstBatch(TopicPartition partition, Offset start)
    {
        var from = new Dictionary<TopicPartition, Offset> { [partition] = start };
        var request = ReplicaReads.Request(scope.Metadata, from, bytesMax: 1, waitMs: 0);
        var leader = scope.Metadata.Partition(partition)!.Leader;
        var connection = await scope.Admin.Calls.Cluster.ConnectToNode(leader, ConnectionPurpose.Data, scope.Deadline);
        var response = await connection.SendRequest(Apis.FetchOf(request), request, scope.Deadline);
        return response.Responses is [{ Partitions: [var fetched] }] ? fetched : null;
    }
}
