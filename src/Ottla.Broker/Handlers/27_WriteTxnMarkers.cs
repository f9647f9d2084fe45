using Ottla.Broker.Coordination;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Transactions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>WriteTxnMarkers, key 27, versions 1 and 2: a coordinator tells partitions that are led here that a transaction has ended
/// (KIP-98).</summary>
/// <remarks>
/// v1: flexible. v2: the transaction's version, by which a repeated marker is known (KIP-1228).
/// Brokers send it, and `kafka-transactions abort` for a transaction that hangs. The answer comes when the markers are on all replicas that
/// count, or after <see cref="TimeoutMs"/>: whoever asks comes again.
/// </remarks>
internal sealed class WriteTxnMarkers(MarkerWriter writer, TimeProvider time) : IHandler<WriteTxnMarkersRequest, WriteTxnMarkersResponse>
{
    /// <summary>A little less than brokers wait for an answer.</summary>
    private const int TimeoutMs = 25_000;

    public static VersionRange Versions => new(1, 2);

    public async ValueTask<WriteTxnMarkersResponse?> Handle(WriteTxnMarkersRequest request, RequestContext context)
    {
        context.IsOfNode = true;
        var markers = request.Markers.Select(marker =>
        {
            List<TopicPartition> partitions = [.. marker.Topics.SelectMany(static topic => topic.PartitionIndexes.Select(number => new TopicPartition(topic.Name, number)))];
            var end = new TransactionEnd(marker.TransactionResult, marker.CoordinatorEpoch, marker.TransactionVersion);
            return (marker.ProducerId, Partitions: partitions, Outcome: writer.Write(new(new(marker.ProducerId), marker.ProducerEpoch, end), partitions));
        }).ToList();
        var response = new WriteTxnMarkersResponse();
        using var deadline = CommitDeadline.Of(TimeoutMs, time, context.Ending);
        foreach (var (producer, partitions, outcome) in markers)
        {
            var result = new WriteTxnMarkersResponse.WritableTxnMarkerResult { ProducerId = producer };
            response.Markers.Add(result);
            foreach (var topic in partitions.Zip(outcome, static (at, written) => (at, written)).GroupBy(static marker => marker.at.Topic, StringComparer.Ordinal))
            {
                var answers = new WriteTxnMarkersResponse.WritableTxnMarkerTopicResult { Name = topic.Key };
                result.Topics.Add(answers);
                foreach (var (at, written) in topic)
                    answers.Partitions.Add(new() { PartitionIndex = at.Partition, ErrorCode = await deadline.Within(written).ConfigureAwait(false) });
            }
        }

        return response;
    }
}
