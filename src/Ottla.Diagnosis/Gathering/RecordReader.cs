using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Gathering;

internal delegate void RecordVisitor(Record record);

/// <summary>
/// Fetches a few batches for a diagnosis (`ottla doctor`), to find the age of the next record that a lagging group
/// would consume, or the duplicate keys of a compacted log.
/// </summary>
/// <remarks>Only offsets, timestamps and counts reach the snapshot, never keys or values.</remarks>
internal sealed class RecordReader(ReadScope scope)
{
    /// <summary>Enough for about 200 transaction markers. A broker returns a larger first batch whole.</summary>
    private const int LookupBytes = 16 << 10;

    /// <summary>Limits the search for the end of an aborted transaction.</summary>
    private const int FetchesPerLookupMax = 9;

    private const int SampleBytes = 1 << 20;
    public const int SampledRecordsMax = 20_000;
    private const long BytesPerRunMax = 64 << 20;

    /// <summary>A fetch from remote storage needs time. A local one returns at once.</summary>
    private const int WaitMs = 200;

    private long _bytesRead;

    public bool IsByteBudgetUsedUp => Volatile.Read(ref _bytesRead) > BytesPerRunMax;

    /// <summary>Finds the first record that a read_committed consumer would get from this position.</summary>
    /// <returns>
    /// The record's offset and timestamp. Both are null if only markers and aborted records were found.
    /// The result itself is null if nothing could be fetched.
    /// </returns>
    public async Task<WaitingRecord?> FindNext(Position position)
    {
        var offset = position.Offset;
        for (var fetches = 0; fetches < FetchesPerLookupMax; fetches++)
        {
            var bytes = fetches == 0 ? LookupBytes : SampleBytes;
            if (await Fetch(position with { Offset = offset }, bytes) is not { } fetched)
                break;
            var aborted = (fetched.AbortedTransactions ?? []).Select(entry => (entry.ProducerId, entry.FirstOffset));
            var batch = CommittedBatches.FindFirst(fetched.Records.Memory.Span, aborted, ref offset);
            if (!batch.IsEmpty)
                return new WaitingRecord(offset, TimestampAt(offset, batch));
            if (offset >= fetched.LastStableOffset || fetched.Records.Memory.IsEmpty)
                break;
        }

        return offset > position.Offset ? new WaitingRecord(Offset: null, TimestampMs: null) : null;
    }

    /// <summary>Counts the first records from a position, and their different keys.</summary>
    public async Task<(int Records, int Keys)> CountKeys(Position position)
    {
        HashSet<int> keyHashes = [];
        var count = 0;
        await Visit(position, SampleBytes, record =>
        {
            var hash = new HashCode();
            hash.AddBytes(record.Key.Span);
            keyHashes.Add(hash.ToHashCode());
            count++;
        });
        return (count, keyHashes.Count);
    }

    /// <summary>Passes the records of one fetch to the visitor, and returns the offset after them.</summary>
    public async Task<long> Visit(Position position, int bytesMax, RecordVisitor visit)
    {
        if (await Fetch(position, bytesMax) is not { } fetched)
            return position.Offset;

        var nextOffset = position.Offset;
        var count = 0;
        var batches = new BatchReader(fetched.Records.Memory.Span, checkCrc: true);
        while (count < SampledRecordsMax && batches.Next())
        {
            nextOffset = batches.Header.NextOffset.Value;
            if (batches.Header.IsControl || BatchRecords.IsUndecodable(batches.Current))
                continue;
            using var records = BatchRecords.Open(batches.Current);
            foreach (var record in records)
            {
                visit(record);
                count++;
            }
        }

        return nextOffset;
    }

    /// <summary>A batch of imported records can span hours, so its own timestamp is only the fallback.</summary>
    private long? TimestampAt(long offset, ReadOnlySpan<byte> batch)
    {
        var reader = new BatchReader(batch, checkCrc: false);
        var timestampMs = reader.Next() ? reader.Header.MaxTimestamp : 0;
        if (!BatchRecords.IsUndecodable(batch))
        {
            using var records = BatchRecords.Open(batch);
            Interlocked.Add(ref _bytesRead, Math.Max(0, records.Encoded.Length - batch.Length));
            foreach (var record in records)
            {
                timestampMs = record.Timestamp;
                if (record.Offset.Value >= offset)
                    break;
            }
        }

        return timestampMs > 0 ? timestampMs : null;
    }

    /// <summary>
    /// Returns null if this run's byte budget is used up, the leader is unreachable, or the partition has an error.
    /// </summary>
    private async Task<FetchResponse.PartitionData?> Fetch(Position position, int bytesMax)
    {
        if (IsByteBudgetUsedUp || scope.Cluster.LeaderOf(position.Partition) is not { IsReachable: true } leader)
            return null;

        var from = new Dictionary<TopicPartition, Offset> { [position.Partition] = new(position.Offset) };
        var request = ReplicaReads.Request(scope.Cluster.Metadata, from, bytesMax, WaitMs);
        request.IsolationLevel = (sbyte)IsolationLevel.ReadCommitted;
        var connection = await scope.Admin.Calls.Cluster.ConnectToNode(
            leader.Id,
            ConnectionPurpose.Data,
            scope.Deadline
        );
        var response = await connection.SendRequest(Apis.FetchOf(request), request, scope.Deadline);
        if (response.Responses is not [{ Partitions: [{ ErrorCode: ErrorCode.None } fetched] }])
            return null;

        Interlocked.Add(ref _bytesRead, fetched.Records.Memory.Length);
        return fetched;
    }
}
