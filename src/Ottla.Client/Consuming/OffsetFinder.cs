using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>The offset that a partition's leader has found for a timestamp.</summary>
public readonly record struct FoundOffset(ErrorCode Error, Offset Offset, long TimestampMs, LeaderEpoch LeaderEpoch);

/// <summary>
/// Looks up offsets with ListOffsets: the earliest, the latest, or the first at or after a timestamp.
/// </summary>
internal static class OffsetFinder
{
    public const long MaxTimestamp = -3;
    public const long EarliestLocal = -4;
    public const long LatestTiered = -5;
    public const long EarliestPendingUpload = -6;

    /// <summary>
    /// Sends one request to each leader, without retries. A partition whose leader is missing or unreachable is
    /// returned with an error.
    /// </summary>
    public static async Task<Dictionary<TopicPartition, FoundOffset>> ListOffsets(
        Cluster cluster,
        IReadOnlyDictionary<TopicPartition, long> timestamps,
        IsolationLevel isolation,
        CancellationToken cancellation
    )
    {
        var metadata = await cluster
            .EnsureTopics([.. timestamps.Keys.Select(p => p.Topic).Distinct()], autoCreate: false, cancellation)
            .ConfigureAwait(false);
        var request = CreateLeaderRequest(cluster, timestamps, isolation);
        return ToFoundOffsets(
            await LeaderCalls.SendOnce(cluster, metadata, timestamps.Keys, request, cancellation).ConfigureAwait(false)
        );
    }

    /// <summary>
    /// Returns the function that <see cref="LeaderCalls"/> calls for each leader, to send ListOffsets for that leader's
    /// partitions.
    /// </summary>
    public static LeaderRequest<FoundOffset> CreateLeaderRequest(
        Cluster cluster,
        IReadOnlyDictionary<TopicPartition, long> timestamps,
        IsolationLevel isolation
    ) =>
        async (leader, partitions, metadata, cancellation) =>
        {
            var request = new ListOffsetsRequest
            {
                // A replica ID of -1 identifies a consumer.
                ReplicaId = -1,
                IsolationLevel = (sbyte)isolation,
                TimeoutMs = cluster.Options.RequestTimeoutMs,
                Topics = BuildRequestTopics(partitions, timestamps, metadata),
            };
            var firstVersion = partitions.Max(partition => FirstVersionWith(timestamps[partition]));
            var api = new Api<ListOffsetsRequest, ListOffsetsResponse>(Apis.ListOffsets.Versions.Max, firstVersion);
            var response = await leader.SendRequest(api, request, cancellation).ConfigureAwait(false);
            return response.Topics.SelectMany(topic =>
                topic.Partitions.Select(p => new PartitionResult<FoundOffset>(
                    new TopicPartition(topic.Name, p.PartitionIndex),
                    p.ErrorCode,
                    new FoundOffset(p.ErrorCode, new Offset(p.Offset), p.Timestamp, new LeaderEpoch(p.LeaderEpoch))
                ))
            );
        };

    /// <summary>
    /// The first version of ListOffsets that knows a special timestamp. An older broker takes it for a time before
    /// 1970, and returns the first offset.
    /// </summary>
    public static short FirstVersionWith(long timestamp) =>
        timestamp switch
        {
            MaxTimestamp => 7,
            EarliestLocal => 8,
            LatestTiered => 9,
            // A broker with version 11 also rejects the lower numbers, which have no meaning yet.
            <= EarliestPendingUpload => 11,
            _ => Apis.ListOffsets.Versions.Min,
        };

    public static Dictionary<TopicPartition, FoundOffset> ToFoundOffsets(
        IEnumerable<PartitionResult<FoundOffset>> results
    ) =>
        results.ToDictionary(
            result => result.Partition,
            result =>
                result.Error == ErrorCode.None
                    ? result.Value
                    : new FoundOffset(result.Error, Offset.None, TimestampMs: -1, LeaderEpoch.None)
        );

    private static List<ListOffsetsRequest.ListOffsetsTopic> BuildRequestTopics(
        IReadOnlyList<TopicPartition> partitions,
        IReadOnlyDictionary<TopicPartition, long> timestamps,
        ClusterMetadata metadata
    )
    {
        var topics = new List<ListOffsetsRequest.ListOffsetsTopic>();
        foreach (var topic in partitions.GroupBy(partition => partition.Topic))
        {
            var lookups = topic.Select(partition => new ListOffsetsRequest.ListOffsetsPartition
            {
                PartitionIndex = partition.Partition,
                Timestamp = timestamps[partition],
                CurrentLeaderEpoch = metadata.Partition(partition)!.LeaderEpoch.Value,
            });
            topics.Add(new() { Name = topic.Key, Partitions = [.. lookups] });
        }

        return topics;
    }
}
