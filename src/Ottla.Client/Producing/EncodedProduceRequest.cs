using Ottla.Client.Clusters;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Producing;

/// <summary>The result for one partition in a Produce response.</summary>
/// <param name="Leader">The current leader, if the broker is no longer the leader (KIP-951).</param>
internal readonly record struct ProduceOutcome(
    ErrorCode Error,
    string? Message,
    Offset BaseOffset,
    long LogAppendTimeMs,
    NewLeader? Leader
);

/// <summary>
/// A Produce request with its encoded batches. Call <see cref="Dispose"/> after the request has completed, to release
/// their buffers.
/// </summary>
internal sealed class EncodedProduceRequest : IDisposable
{
    private readonly List<BatchBuilder> _builders = [];

    public ProduceRequest Request { get; } = new();

    /// <exception cref="BrokerException">The configured compression codec is not available.</exception>
    public static EncodedProduceRequest Encode(
        List<ProducerBatch> batches,
        ClusterMetadata metadata,
        ProducerOptions options,
        int timeoutMs
    )
    {
        var encoded = new EncodedProduceRequest();
        encoded.Request.Acks = (short)options.Acks;
        encoded.Request.TransactionalId = options.TransactionalId;
        encoded.Request.TimeoutMs = timeoutMs;
        try
        {
            foreach (var topic in batches.GroupBy(batch => batch.Partition.Topic))
            {
                var data = new ProduceRequest.TopicProduceData
                {
                    Name = topic.Key,
                    TopicId = metadata.Topic(topic.Key)?.Id ?? Uuid.Zero,
                };
                foreach (var batch in topic)
                {
                    var records = new Records(encoded.EncodeBatch(batch, options));
                    data.PartitionData.Add(
                        new ProduceRequest.PartitionProduceData { Index = batch.Partition.Partition, Records = records }
                    );
                }

                encoded.Request.TopicData.Add(data);
            }

            return encoded;
        }
        catch
        {
            encoded.Dispose();
            throw;
        }
    }

    public static Dictionary<TopicPartition, ProduceOutcome> ParseOutcomes(
        ProduceResponse response,
        ClusterMetadata metadata,
        short version
    )
    {
        const int FirstVersionWithTopicIds = 13;
        var outcomes = new Dictionary<TopicPartition, ProduceOutcome>();
        foreach (var topic in response.Responses)
        {
            var name = version < FirstVersionWithTopicIds ? topic.Name : metadata.Topic(topic.TopicId)?.Name;
            if (name is null)
                continue;
            foreach (var partitionResponse in topic.PartitionResponses)
            {
                outcomes[new TopicPartition(name, partitionResponse.Index)] = new ProduceOutcome(
                    partitionResponse.ErrorCode,
                    ErrorMessageOf(partitionResponse),
                    new Offset(partitionResponse.BaseOffset),
                    partitionResponse.LogAppendTimeMs,
                    LeaderHintOf(partitionResponse, response)
                );
            }
        }

        return outcomes;
    }

    public void Dispose()
    {
        foreach (var builder in _builders)
            builder.Dispose();
        _builders.Clear();
    }

    /// <summary>Encodes a batch into a buffer that stays valid until <see cref="Dispose"/>.</summary>
    private ReadOnlyMemory<byte> EncodeBatch(ProducerBatch batch, ProducerOptions options)
    {
        var builder = new BatchBuilder(
            new BatchOptions
            {
                Compression = options.Compression,
                CompressionLevel = options.CompressionLevel,
                IsTransactional = options.TransactionalId is not null,
                ProducerId = batch.Identity.Id,
                ProducerEpoch = batch.Identity.Epoch,
                BaseSequence = batch.BaseSequence,
            },
            batch.SizeBytes
        );
        _builders.Add(builder);
        foreach (var (record, timestamp, _, _) in batch.Records)
            builder.Append(timestamp, record.Key, record.Value, record.Headers);
        if (builder.TryBuild(out var bytes))
        {
            batch.SetEncodedSize(bytes.Length, builder.UncompressedBytes);
            return bytes;
        }

        throw new BrokerException(
            ErrorCode.UnsupportedCompressionType,
            Codec.For(options.Compression)?.UnavailableBecause
        );
    }

    private static NewLeader? LeaderHintOf(
        ProduceResponse.PartitionProduceResponse partitionResponse,
        ProduceResponse response
    )
    {
        if (partitionResponse.ErrorCode is not (ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch))
            return null;
        var node = response.NodeEndpoints.Find(n => n.NodeId == partitionResponse.CurrentLeader.LeaderId);
        var leaderNode = node is null ? null : new BrokerNode(node.NodeId, node.Host, node.Port, node.Rack);
        return new NewLeader(
            partitionResponse.CurrentLeader.LeaderId,
            new LeaderEpoch(partitionResponse.CurrentLeader.LeaderEpoch),
            leaderNode
        );
    }

    /// <summary>
    /// Returns the partition's error message with the first record error, if any. The record's reason is not repeated
    /// if the message already contains it.
    /// </summary>
    private static string? ErrorMessageOf(ProduceResponse.PartitionProduceResponse partitionResponse)
    {
        if (partitionResponse.RecordErrors.Count == 0)
            return partitionResponse.ErrorMessage;
        var first = partitionResponse.RecordErrors[0];
        var message = partitionResponse.ErrorMessage;
        var reason = first.BatchIndexErrorMessage;
        var hasReasonInMessage =
            message is not null && reason is not null && message.Contains(reason, StringComparison.Ordinal);
        if (hasReasonInMessage)
            return $"{message} (record {first.BatchIndex} of the batch)";

        message ??= partitionResponse.ErrorCode.ProtocolName();
        return $"{message} (record {first.BatchIndex} of the batch: {reason ?? "no reason given"})";
    }
}
