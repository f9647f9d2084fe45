using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Gathering;

/// <summary>Reads the offsets of the partitions that one broker leads.</summary>
internal sealed class OffsetReader(ReadScope scope, int broker)
{
    public const string CheckName = "lag and traffic";

    private const long Latest = -1;
    private const long Earliest = -2;

    /// <summary>Keeps each request small enough that it does not delay the broker's other clients.</summary>
    private const int PartitionsPerRequest = 10_000;

    /// <summary>The source of the leader epochs in the requests.</summary>
    public ClusterMetadata Metadata { get; init; } = scope.Cluster.Metadata;

    /// <summary>
    /// Stores each partition's start, last stable and end offset in the sample. A failed request becomes a skipped
    /// check, and a partition with an error is left to <see cref="FailedOffsetReader"/>.
    /// </summary>
    public Task ReadRanges(IEnumerable<TopicPartition> partitions, OffsetSample sample) =>
        scope.RunOptionalRead(CheckName, RequiredPermission.DescribeTopics, async () =>
        {
            foreach (var chunk in partitions.Chunk(PartitionsPerRequest))
                await ReadChunk(chunk, sample);
        });

    /// <summary>Sends one ListOffsets request. Partitions with an error are left out.</summary>
    public async Task<Dictionary<TopicPartition, FoundOffset>> ListOffsets(
        IReadOnlyList<TopicPartition> partitions,
        long timestamp,
        IsolationLevel isolation = IsolationLevel.ReadUncommitted
    )
    {
        if (partitions.Count == 0)
            return [];

        var client = scope.Admin.Calls.Cluster;
        var send = OffsetFinder.CreateLeaderRequest(
            client,
            partitions.ToDictionary(partition => partition, _ => timestamp),
            isolation
        );
        var connection = await client.ConnectToNode(broker, ConnectionPurpose.Control, scope.Deadline);
        var results = await send(connection, partitions, Metadata, scope.Deadline);
        return OffsetFinder.ToFoundOffsets(results.Where(result => result.Error == ErrorCode.None));
    }

    private async Task ReadChunk(TopicPartition[] partitions, OffsetSample sample)
    {
        var ends = await ListOffsets(partitions, Latest);
        var atMs = scope.NowMs;

        // If the end offset is 0, the other offsets are 0 too, and need no request.
        var writtenPartitions = ends.Where(end => end.Value.Offset.Value > 0).Select(end => end.Key).ToList();
        var starts = await ListOffsets(writtenPartitions, Earliest);
        // This is read after the end, so a last stable offset below that end proves an open transaction.
        var lastStable = await ListOffsets(writtenPartitions, Latest, IsolationLevel.ReadCommitted);

        // The other offsets were read later than the end offset and may have passed it, so they are capped.
        foreach (var (partition, found) in ends)
        {
            var end = found.Offset.Value;
            if (end == 0)
                sample.Partitions[partition] = new OffsetRange(Start: 0, LastStable: 0, End: 0, atMs);
            else if (starts.TryGetValue(partition, out var start) && lastStable.TryGetValue(partition, out var stable))
                sample.Partitions[partition] = new OffsetRange(
                    Math.Min(start.Offset.Value, end),
                    Math.Min(stable.Offset.Value, end),
                    end,
                    atMs
                );
        }

        foreach (var failed in partitions.Where(partition => !sample.Partitions.ContainsKey(partition)))
            sample.FailedPartitions.Enqueue(failed);
    }
}
