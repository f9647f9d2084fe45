using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>A record batch in one replica.</summary>
/// <param name="Crc">The checksum of the batch, for comparing replicas.</param>
public readonly record struct BatchSummary(Offset First, Offset Last, uint Crc);

/// <summary>The batches of one replica, from an offset up to its high watermark.</summary>
public sealed record ReplicaRead(ErrorCode Error, Offset HighWatermark, IReadOnlyList<BatchSummary> Batches);

/// <summary>Reads the replicas of one broker, whether they are leaders or followers (KIP-392).</summary>
internal static class ReplicaReads
{
    private const int NoSession = 0;
    private const int NoSessionEpoch = -1;
    private const int FirstVersionWithIds = 13;

    public static async Task<IReadOnlyDictionary<TopicPartition, ReplicaRead>> Read(
        AdminCalls calls,
        int broker,
        IReadOnlyDictionary<TopicPartition, Offset> from,
        int bytesMax,
        int waitMs,
        CancellationToken cancellation
    )
    {
        var metadata = calls.Cluster.Metadata;
        var connection = await calls
            .Cluster.ConnectToNode(broker, ConnectionPurpose.Data, cancellation)
            .ConfigureAwait(false);
        var request = Request(metadata, from, bytesMax, waitMs);
        var api = Apis.FetchOf(request);
        var response = await connection
            .SendRequest(api, request, cancellation, waitMs + calls.Options.RequestTimeoutMs)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        var isById = connection.VersionOf(api) >= FirstVersionWithIds;
        var reads = new Dictionary<TopicPartition, ReplicaRead>();
        foreach (var topic in response.Responses)
        {
            var name = isById ? metadata.Topic(topic.TopicId)?.Name : topic.Topic;
            foreach (var p in topic.Partitions)
                reads[new TopicPartition(name ?? "", p.PartitionIndex)] = new ReplicaRead(
                    p.ErrorCode,
                    new Offset(p.HighWatermark),
                    Batches(p.Records.Memory.Span)
                );
        }

        return reads;
    }

    public static FetchRequest Request(
        ClusterMetadata metadata,
        IReadOnlyDictionary<TopicPartition, Offset> from,
        int bytesMax,
        int waitMs
    ) =>
        new()
        {
            MaxWaitMs = waitMs,
            MinBytes = 1,
            MaxBytes = int.MaxValue,
            SessionId = NoSession,
            SessionEpoch = NoSessionEpoch,
            Topics = ToFetchTopics(metadata, from, bytesMax),
        };

    private static List<FetchRequest.FetchTopic> ToFetchTopics(
        ClusterMetadata metadata,
        IReadOnlyDictionary<TopicPartition, Offset> fetchOffsets,
        int bytesMax
    )
    {
        var topics = new List<FetchRequest.FetchTopic>();
        foreach (var topicOffsets in fetchOffsets.GroupBy(entry => entry.Key.Topic))
        {
            var name = topicOffsets.Key;
            var topicId = metadata.Topic(name)?.Id ?? Uuid.Zero;
            var partitions = topicOffsets.Select(entry => new FetchRequest.FetchPartition
            {
                Partition = entry.Key.Partition,
                FetchOffset = entry.Value.Value,
                PartitionMaxBytes = bytesMax,
            });
            topics.Add(
                new()
                {
                    Topic = name,
                    TopicId = topicId,
                    Partitions = [.. partitions],
                }
            );
        }

        return topics;
    }

    private static List<BatchSummary> Batches(ReadOnlySpan<byte> bytes)
    {
        var batches = new List<BatchSummary>();
        var reader = new BatchReader(bytes, checkCrc: false);
        while (reader.Next())
            batches.Add(new BatchSummary(reader.Header.BaseOffset, reader.Header.LastOffset, reader.Header.Crc));
        return batches;
    }
}
