using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Fetching;

/// <summary>Sums up the current results of a fetch's partitions. Owned by one <see cref="FetchReader"/>.</summary>
internal struct FetchTotals
{
    private int _urgentCount;
    private int _cutShortCount;

    public long RecordBytes { get; private set; }

    public int PartitionsWithRecords { get; private set; }

    /// <summary>Whether the fetch has enough bytes, or a result that the client needs immediately.</summary>
    /// <remarks>
    /// Whole batches rarely add up to a size limit, and a read ends with its segment. A read that was cut short
    /// therefore completes the fetch, or a backlog would be served at one response for each timeout. That never applies
    /// without any records, because the client would repeat the same fetch at once.
    /// </remarks>
    public readonly bool IsComplete(int bytesMin)
    {
        var hasBacklog = _cutShortCount > 0 && RecordBytes > 0;
        return _urgentCount > 0 || RecordBytes >= bytesMin || hasBacklog;
    }

    public void Add(in PartitionResult result) => Count(result, sign: 1);

    public void Remove(in PartitionResult result)
    {
        Count(result, sign: -1);
        Invariant.That(RecordBytes >= 0 && _urgentCount >= 0 && _cutShortCount >= 0);
    }

    private void Count(in PartitionResult result, int sign)
    {
        RecordBytes += sign * result.Bytes;
        if (result.Bytes > 0)
            PartitionsWithRecords += sign;
        if (result.IsUrgent)
            _urgentCount += sign;
        if (result.IsCutShort)
            _cutShortCount += sign;
    }
}
