using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Producing;

/// <summary>Explains why a valid batch was not appended or not committed. Only failed batches get here.</summary>
/// <remarks>
/// The partition is read after the failure and without its lock. If its state no longer explains the error, the message
/// is null, and clients show their default text.
/// </remarks>
internal static class ProduceErrorMessages
{
    /// <summary>Explains an error that the log returned for a batch.</summary>
    public static string? OfBatch(Partition partition, in PendingBatch batch)
    {
        if (batch.MayLackPredecessor)
            return "The partition has never held a record, so it expects sequence 0";

        var header = batch.Header;
        var followsRefusedBatch = batch.Error == batch.RefusalBefore;
        if (followsRefusedBatch && partition.RefusalReasonOf(header.ProducerId) is { } reason)
            return $"An earlier batch of this producer must be retried first. {reason}";

        return batch.Error switch
        {
            ErrorCode.RecordListTooLarge when partition.Log is { } log =>
                $"The record batch has {header.SizeInBytes} bytes; a segment of {partition.Name} holds at most "
                    + $"{log.Settings.SegmentBytes} (segment.bytes).",
            ErrorCode.OutOfOrderSequenceNumber =>
                $"Producer {header.ProducerId} sent sequence {header.BaseSequence} in epoch {header.ProducerEpoch}, "
                    + $"which is not the next sequence that {partition.Name} expects.",
            ErrorCode.InvalidProducerEpoch =>
                $"Epoch {header.ProducerEpoch} of producer {header.ProducerId} is outdated in {partition.Name}. "
                    + "Its transaction may have timed out, or another producer may use its transactional.id.",
            _ => OfPartition(partition, batch.Error),
        };
    }

    /// <summary>Explains an error that would affect any batch for the partition.</summary>
    public static string? OfPartition(Partition partition, ErrorCode error) =>
        error switch
        {
            ErrorCode.NotEnoughReplicas => DescribeUnderMinIsr(partition),
            ErrorCode.NotEnoughReplicasAfterAppend when DescribeUnderMinIsr(partition) is { } missing =>
                $"{missing} The leader has already appended the batch.",
            ErrorCode.KafkaStorageError => DescribeStorageFailure(partition),
            _ => null,
        };

    /// <summary>Explains why an appended batch was not committed.</summary>
    public static string? OfCommit(Partition partition, ErrorCode error, int timeoutMs) =>
        error == ErrorCode.RequestTimedOut
            ? $"The batch was appended to {partition.Name}, but was not committed within {timeoutMs} ms. "
                + (DescribeUnderMinIsr(partition) ?? "An in-sync replica is slow or unreachable.")
            : OfPartition(partition, error);

    private static string? DescribeUnderMinIsr(Partition partition)
    {
        var state = partition.State;
        if (!state.IsUnderMinIsr)
            return null;
        var replicas = state.InSync == 1 ? "replica" : "replicas";
        return $"{partition.Name} has {state.InSync} in-sync {replicas} and needs {state.MinIsr} (min.insync.replicas).";
    }

    /// <summary>
    /// Explains KAFKA_STORAGE_ERROR. It leaves out the directory's path, which a producer has no right to see.
    /// </summary>
    private static string DescribeStorageFailure(Partition partition)
    {
        var broker = partition is { Registration: { } registration, IsLeader: true }
            ? $"Broker {registration.Leader}"
            : "The broker";
        var cause = partition.Directory switch
        {
            null or { IsOnline: false } => "its log directory is offline",
            { FreeSpace.IsFull: true } => "the disk is full",
            _ => "a disk operation failed",
        };
        return $"{broker} cannot write to {partition.Name}: {cause}.";
    }
}
