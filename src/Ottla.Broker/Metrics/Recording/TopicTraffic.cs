using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Recording;

/// <summary>What went through the partitions of one topic on this node, since it is hosted here. Kafka's BrokerTopicMetrics.</summary>
/// <remarks>Any thread counts, on a copy for each processor. Most topics of a large node are silent, and cost one small object.</remarks>
internal sealed class TopicTraffic
{
    private readonly Striped<TrafficCounts> _counts = new(static () => new TrafficCounts());

    /// <summary>A producer's batch came into the log.</summary>
    public void Appended(int bytes, int messages)
    {
        var counts = _counts.Mine;
        Interlocked.Add(ref counts.BytesIn, bytes);
        Interlocked.Add(ref counts.MessagesIn, messages);
    }

    /// <summary>A request names a partition to append to, whatever comes of it.</summary>
    public void Produced() => Interlocked.Increment(ref _counts.Mine.ProduceRequests);

    /// <summary>It comes to nothing.</summary>
    public void ProduceFailed(ErrorCode error, int bytes)
    {
        var counts = _counts.Mine;
        // as Kafka counts: what a client can bring about by asking the wrong node, or for too much, is no failure of the broker
        if (error is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.NotLeaderOrFollower or ErrorCode.MessageTooLarge
            or ErrorCode.CorruptMessage or ErrorCode.KafkaStorageError)) Interlocked.Increment(ref counts.FailedProduceRequests);
        if (error == ErrorCode.MessageTooLarge) Interlocked.Add(ref counts.BytesRejected, bytes);
        if (error == ErrorCode.CorruptMessage) Interlocked.Increment(ref counts.CorruptBatches);
    }

    /// <summary>The reason lies in the batch itself.</summary>
    public void Refused(in BatchVerdict verdict)
    {
        var counts = _counts.Mine;
        if (verdict.IsMisnumbered) Interlocked.Increment(ref counts.MisnumberedBatches);
        Interlocked.Add(ref counts.KeylessRecords, verdict.KeylessRecords);
    }

    /// <summary>A consumer is answered with what a partition has for it.</summary>
    public void Fetched(int bytes)
    {
        var counts = _counts.Mine;
        Interlocked.Increment(ref counts.FetchRequests);
        if (bytes > 0) Interlocked.Add(ref counts.BytesOut, bytes);
    }

    /// <summary>A follower is.</summary>
    public void FetchedByFollower(int bytes, bool isReassigning)
    {
        var counts = _counts.Mine;
        Interlocked.Increment(ref counts.FetchRequests);
        if (bytes == 0) return;
        Interlocked.Add(ref counts.ReplicationBytesOut, bytes);
        if (isReassigning) Interlocked.Add(ref counts.ReassignmentBytesOut, bytes);
    }

    public void FetchFailed() => Interlocked.Increment(ref _counts.Mine.FailedFetchRequests);

    public void ShareFetched(int bytes, bool isFailure)
    {
        var counts = _counts.Mine;
        Interlocked.Increment(ref counts.ShareFetchRequests);
        Interlocked.Add(ref counts.BytesOut, bytes);
        if (isFailure) Interlocked.Increment(ref counts.FailedShareFetchRequests);
    }

    public void ShareAcknowledged(bool isFailure)
    {
        var counts = _counts.Mine;
        Interlocked.Increment(ref counts.ShareAcknowledgements);
        if (isFailure) Interlocked.Increment(ref counts.FailedShareAcknowledgements);
    }

    /// <summary>This node follows, and has got that from the leader.</summary>
    public void Replicated(int bytes, bool isReassigning)
    {
        var counts = _counts.Mine;
        Interlocked.Add(ref counts.ReplicationBytesIn, bytes);
        if (isReassigning) Interlocked.Add(ref counts.ReassignmentBytesIn, bytes);
    }

    public void AddTo(TrafficCounts sum)
    {
        foreach (var counts in _counts.All) sum.Add(counts);
    }
}
