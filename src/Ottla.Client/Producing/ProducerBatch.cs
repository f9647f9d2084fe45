using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>A record that has not been acknowledged yet.</summary>
internal readonly record struct PendingRecord(
    ProducerRecord Record,
    long TimestampMs,
    int SizeBytes,
    IDeliveryObserver Observer
);

/// <summary>
/// Records of one partition that are sent together. The partition's <see cref="PartitionQueue"/> owns the batch, under
/// the accumulator's lock. While the batch is in flight, the Produce request that carries it also reads it.
/// </summary>
internal sealed class ProducerBatch(TopicPartition partition, long createdAt)
{
    public TopicPartition Partition => partition;

    /// <summary>
    /// The timestamp at which the first record was added. The linger time and the delivery timeout start here.
    /// </summary>
    public long CreatedAt => createdAt;

    public List<PendingRecord> Records { get; private init; } = [];

    public int SizeBytes { get; private set; }

    public int LargestRecordBytes { get; private set; }

    /// <summary>The compressed size in the last attempt.</summary>
    public int EncodedBytes { get; private set; }

    /// <summary><see cref="EncodedBytes"/> divided by the uncompressed size.</summary>
    public double CompressionRate { get; private set; } = 1;

    /// <summary>Whether the batch accepts no more records, because it is full or was sent.</summary>
    public bool IsClosed { get; set; }

    /// <summary>How often the batch was sent.</summary>
    public int Attempts { get; set; }

    public bool IsInFlight { get; set; }

    /// <summary>Whether earlier batches of the partition were in flight when this one was last sent.</summary>
    public bool IsPipelined { get; set; }

    /// <summary>
    /// Whether the batch was definitely not written, so that it may get a new sequence if an earlier batch fails.
    /// </summary>
    public bool IsKnownUnwritten { get; set; }

    /// <summary>The producer ID and epoch that its sequence belongs to. It is None before the first attempt.</summary>
    public ProducerIdAndEpoch Identity { get; set; } = ProducerIdAndEpoch.None;

    /// <summary>The sequence number of the first record, or -1 if none is assigned.</summary>
    public int BaseSequence { get; set; } = -1;

    /// <summary>The oldest generation among its records. The accumulator sets it with the first record.</summary>
    public FlushGeneration? Generation { get; set; }

    public void Add(PendingRecord record)
    {
        Records.Add(record);
        SizeBytes += record.SizeBytes;
        LargestRecordBytes = Math.Max(LargestRecordBytes, record.SizeBytes);
    }

    public void SetEncodedSize(int bytes, int uncompressedBytes) =>
        (EncodedBytes, CompressionRate) = (bytes, bytes / (double)uncompressedBytes);

    /// <summary>Splits a batch that the broker rejected as too large into two halves.</summary>
    public ProducerBatch[] Split()
    {
        Invariant.That(Records.Count > 1);
        var half = Records.Count / 2;
        return [Slice(0, half), Slice(half, Records.Count - half)];
    }

    private ProducerBatch Slice(int start, int count)
    {
        var part = new ProducerBatch(partition, createdAt)
        {
            IsClosed = true,
            IsKnownUnwritten = true,
            Identity = Identity,
            Generation = Generation,
        };
        if (!Identity.IsNone)
            part.BaseSequence = BatchHeader.AddToSequence(BaseSequence, start);
        foreach (var record in Records.GetRange(start, count))
            part.Add(record);
        return part;
    }
}

/// <summary>The producer ID and epoch of an idempotent producer.</summary>
internal readonly record struct ProducerIdAndEpoch(ProducerId Id, short Epoch)
{
    public static readonly ProducerIdAndEpoch None = new(ProducerId.None, -1);

    public bool IsNone => Id == ProducerId.None;
}
