using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>Where a replica's log starts, and how far consumers can read it.</summary>
internal readonly record struct ReplicaOffsets(Offset Start, Offset LastStable, Offset HighWatermark);

/// <summary>
/// Reads one replica, leader or follower, as a read_committed consumer does. Errors are thrown and not retried.
/// </summary>
internal sealed class CommittedReplicaReader(AdminCalls calls, TopicPartition partition, int broker)
{
    /// <summary>The replica ID with which Kafka also lets a follower serve ListOffsets.</summary>
    private const int DebuggingReplicaId = -2;
    private const long EarliestTimestamp = -2;
    private const sbyte ReadCommitted = 1;
    private const int FetchBytes = 4 << 20;
    private const int RetryWaitMs = 500;

    /// <summary>A read fails after this many consecutive fetches without progress.</summary>
    private const int EmptyFetchesMax = 20;

    public int Broker => broker;

    public async Task<ReplicaOffsets> GetOffsets(CancellationToken cancellation)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = DebuggingReplicaId,
            Topics =
            [
                new()
                {
                    Name = partition.Topic,
                    Partitions = [new() { PartitionIndex = partition.Partition, Timestamp = EarliestTimestamp }],
                },
            ],
        };
        var connection = await calls
            .Cluster.ConnectToNode(broker, ConnectionPurpose.Data, cancellation)
            .ConfigureAwait(false);
        var response = await connection.SendRequest(Apis.ListOffsets, request, cancellation).ConfigureAwait(false);
        var start = response.Topics[0].Partitions[0];
        BrokerException.ThrowIf(start.ErrorCode);
        // A minimal fetch returns this replica's last stable offset and high watermark.
        var data = await Fetch(new(start.Offset), bytesMax: 1, waitMs: 0, cancellation).ConfigureAwait(false);
        if (data is null)
            throw new BrokerException(ErrorCode.ThrottlingQuotaExceeded, $"Broker {broker} throttles this client.");
        return new ReplicaOffsets(new(start.Offset), new(data.LastStableOffset), new(data.HighWatermark));
    }

    /// <summary>
    /// Calls <paramref name="onRecord"/> for each committed record, from an offset up to the last stable offset of the
    /// latest response. That end moves during the read, so if compaction removes a record meanwhile, the newer record
    /// with the same key is still read.
    /// </summary>
    public async Task Read(Offset from, Action<ConsumedRecord> onRecord, CancellationToken cancellation)
    {
        for (var emptyFetches = 0; emptyFetches < EmptyFetchesMax; emptyFetches++)
        {
            var waitMs = emptyFetches > 0 ? RetryWaitMs : 0;
            var data = await Fetch(from, FetchBytes, waitMs, cancellation).ConfigureAwait(false);
            if (data is null)
                continue;
            var records = new FetchedRecords(
                partition,
                from,
                data.Records.Memory,
                data.AbortedTransactions,
                checkCrcs: true,
                memory: new()
            );
            while (records.Next() is { } record)
                onRecord(record);
            if (records.NextOffset.Value >= data.LastStableOffset)
                return;
            // Only consecutive fetches without progress count toward the limit.
            if (records.NextOffset > from)
                emptyFetches = 0;
            from = records.NextOffset;
        }

        throw new BrokerException(ErrorCode.RequestTimedOut, $"Broker {broker} returns no records from offset {from}.");
    }

    /// <summary>
    /// Sends one Fetch request. Returns null if the response has no partitions, which is how a broker throttles a
    /// client.
    /// </summary>
    private async Task<FetchResponse.PartitionData?> Fetch(
        Offset from,
        int bytesMax,
        int waitMs,
        CancellationToken cancellation
    )
    {
        var offsets = new Dictionary<TopicPartition, Offset> { [partition] = from };
        var request = ReplicaReads.Request(calls.Cluster.Metadata, offsets, bytesMax, waitMs);
        request.IsolationLevel = ReadCommitted;
        var connection = await calls
            .Cluster.ConnectToNode(broker, ConnectionPurpose.Data, cancellation)
            .ConfigureAwait(false);
        var response = await connection.SendRequest(Apis.FetchOf(request), request, cancellation).ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        if (response.Responses is not [{ Partitions: [var data] }])
            return null;
        BrokerException.ThrowIf(data.ErrorCode);
        return data;
    }
}
