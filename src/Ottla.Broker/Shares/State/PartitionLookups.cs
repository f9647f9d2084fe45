using Ottla.Broker.Cluster;
using Ottla.Broker.Replication;
using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Shares.State;

/// <summary>The timestamp and kind of the batch at an offset.</summary>
/// <param name="TimestampMs">Null if the batch has none.</param>
/// <param name="IsTransactional">Whether it belongs to a transaction, or ends one.</param>
internal sealed record FoundBatch(long? TimestampMs, bool IsTransactional);

/// <summary>The offset after some markers and aborted records.</summary>
/// <param name="IsCommitted">Whether a committed record was seen there.</param>
internal sealed record SkipResult(long Offset, bool IsCommitted);

/// <summary>
/// Looks up offsets and timestamps in any partition of the cluster: directly if this broker leads it, else at its
/// leader.
/// </summary>
/// <remarks>
/// Any thread. Local lookups can read the disk. A partition whose leader does not respond has no result.
/// </remarks>
internal sealed class PartitionLookups(PartitionFinder finder, PublishedMetadata cluster, BrokerLinks links)
{
    public const long Latest = -1;
    public const long Earliest = -2;

    private const int ConsumerReplicaId = -1;
    private const sbyte ReadCommitted = 1;
    private const int RequestTimeoutMs = 5_000;

    /// <summary>
    /// The offset for a ListOffsets timestamp in a partition that this broker leads. If no record is that late, it is
    /// the high watermark from before the search, so that a record that arrives meanwhile is not skipped.
    /// </summary>
    public static async ValueTask<(ErrorCode Error, long Offset)> FindLocalOffset(Partition partition, long timestamp)
    {
        var error = partition.CheckLeader(LeaderEpoch.None);
        if (error != ErrorCode.None)
            return (error, -1);
        if (partition.Log is not { } log)
            return (ErrorCode.KafkaStorageError, -1);
        if (timestamp == Earliest)
            return (ErrorCode.None, log.LogStartOffset.Value);
        if (partition.Leader.KnownHighWatermark is not { Value: var end })
            return (ErrorCode.OffsetNotAvailable, -1);
        if (timestamp == Latest)
            return (ErrorCode.None, end.Value);
        var (failure, found) = await TimeLookups.Find(partition, log, timestamp).ConfigureAwait(false);
        if (failure != ErrorCode.None)
            return (failure, -1);
        return (ErrorCode.None, found is { } match && match.Offset < end ? match.Offset.Value : end.Value);
    }

    /// <summary>The timestamp with which `share.auto.offset.reset` looks up a group's first offset.</summary>
    public static long StartTimestamp(ShareGroupSettings settings, TimeProvider time)
    {
        if (settings.StartAgeMs is { } ageMs)
            return Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds() - ageMs);
        return settings.StartsAtEarliest ? Earliest : Latest;
    }

    /// <summary>The offsets for one timestamp, with one request to each other leader.</summary>
    public async Task<Dictionary<TopicPartition, long>> ListOffsets(
        IEnumerable<TopicPartition> partitions,
        long timestamp
    )
    {
        var topics = cluster.Image.Topics;
        var byLeader = partitions
            .Distinct()
            .GroupBy(partition => topics.Find(partition)?.Leader ?? PartitionRegistration.NoLeader);
        var found = await Task.WhenAll(
                byLeader.Select(leaderPartitions =>
                    ListOffsetsAtLeader(new BrokerId(leaderPartitions.Key), leaderPartitions, timestamp)
                )
            )
            .ConfigureAwait(false);
        return found.SelectMany(static offsets => offsets).DistinctBy(static pair => pair.Partition).ToDictionary();
    }

    /// <summary>The batch that contains an offset, or the next batch; null if there is none.</summary>
    public async Task<FoundBatch?> BatchAt(TopicPartition partition, long offset)
    {
        if (IsLocal(partition, offset))
            return LocalBatchAt(partition, offset);

        // A limit of one byte returns exactly one batch.
        var request = new FetchRequest { MaxBytes = 1 };
        return await Fetch(request, partition, offset, fetched => ParseBatchHeader(fetched.Records.Memory.Span))
            .ConfigureAwait(false);
    }

    /// <summary>Skips what one read_committed fetch would hide from a consumer. Returns null if it fails.</summary>
    public async Task<SkipResult?> SkipAborted(TopicPartition partition, long offset, int bytesMax)
    {
        if (IsLocal(partition, offset))
            return SkipAbortedLocally(partition, offset, bytesMax);
        var request = new FetchRequest { MaxBytes = bytesMax, IsolationLevel = ReadCommitted };
        return await Fetch(request, partition, offset, SkipFetched).ConfigureAwait(false);

        SkipResult SkipFetched(FetchResponse.PartitionData fetched)
        {
            var aborted = (fetched.AbortedTransactions ?? []).Select(entry => (entry.ProducerId, entry.FirstOffset));
            return Skip(fetched.Records.Memory.Span, aborted, offset);
        }
    }

    private static SkipResult Skip(ReadOnlySpan<byte> batches, IEnumerable<(long, long)> aborted, long offset)
    {
        var first = CommittedBatches.FindFirst(batches, aborted, ref offset);
        return new SkipResult(offset, IsCommitted: !first.IsEmpty);
    }

    /// <summary>
    /// For records in remote storage, the leader sends a Fetch request to itself, which waits until they are loaded.
    /// </summary>
    private bool IsLocal(TopicPartition partition, long offset)
    {
        if (cluster.Image.Topics.Find(partition)?.Leader != cluster.Self.Value)
            return false;
        var log = finder.Find(partition.Topic, partition.Partition)?.Log;
        return log is null || offset >= log.LocalLogStartOffset.Value;
    }

    /// <summary>Adds the partition to the request, and sends it to the leader. Returns null if that fails.</summary>
    private async Task<T?> Fetch<T>(
        FetchRequest request,
        TopicPartition partition,
        long offset,
        Func<FetchResponse.PartitionData, T?> read
    )
        where T : class
    {
        var topic = cluster.Image.Topics.Find(partition.Topic);
        if (topic?.Partition(partition.Partition) is not { } registration)
            return null;
        if (links.GetLink(new BrokerId(registration.Leader)) is not { } link)
            return null;
        var requested = new FetchRequest.FetchPartition
        {
            Partition = partition.Partition,
            FetchOffset = offset,
            PartitionMaxBytes = request.MaxBytes,
        };
        request.Topics =
        [
            new()
            {
                Topic = topic.Name,
                TopicId = topic.Id,
                Partitions = [requested],
            },
        ];
        using var response = await link.Send(NodeApis.Fetch, request, RequestTimeoutMs).ConfigureAwait(false);
        return
            response.HasMessage
            && response.Message.Responses is [{ Partitions: [{ ErrorCode: ErrorCode.None } fetched] }]
            ? read(fetched)
            : null;
    }

    private SkipResult? SkipAbortedLocally(TopicPartition name, long offset, int bytesMax)
    {
        if (finder.Find(name.Topic, name.Partition) is not { Log: { } log } partition)
            return null;
        try
        {
            var lastStable = partition.LastStableOffset(log);
            var slice = log.Read(new Offset(offset), bytesMax, lastStable, atLeastOneBatch: true, out var transactions);
            if (slice.Outcome is ReadOutcome.Gap or ReadOutcome.End)
                return new SkipResult(slice.NextOffset.Value, IsCommitted: false);

            using var records = slice.Records;
            if (records is null)
                return null;
            var batches = new byte[records.Length];
            var length = records.ReadInto(batches);
            var aborted = transactions.Select(entry => (entry.ProducerId.Value, entry.FirstOffset.Value));
            return Skip(batches.AsSpan(0, length), aborted, offset);
        }
        catch (IOException fault)
        {
            partition.ReportStorageFailure(log, fault, "skipping aborted records");
            return null;
        }
    }

    private static FoundBatch? ParseBatchHeader(ReadOnlySpan<byte> batch)
    {
        if (!BatchHeader.TryRead(batch, out var header))
            return null;
        // The base timestamp is that of the first record, unless the log append time applies or compaction has stored
        // the delete horizon there.
        var hasFirstRecordTimestamp =
            header.TimestampType == TimestampType.CreateTime && !header.HasDeleteHorizon && header.BaseTimestamp >= 0;
        var timestamp = hasFirstRecordTimestamp ? header.BaseTimestamp : header.MaxTimestamp;
        return new FoundBatch(timestamp >= 0 ? timestamp : null, header.IsTransactional);
    }

    private FoundBatch? LocalBatchAt(TopicPartition name, long offset)
    {
        if (finder.Find(name.Topic, name.Partition) is not { Log: { } log } partition)
            return null;
        try
        {
            using var records = log.Read(new Offset(offset), 1, partition.HighWatermark, atLeastOneBatch: true).Records;
            Span<byte> header = stackalloc byte[BatchHeader.Size];
            return records is null ? null : ParseBatchHeader(header[..records.ReadInto(header)]);
        }
        catch (IOException fault)
        {
            partition.ReportStorageFailure(log, fault, "reading a timestamp");
            return null;
        }
    }

    private async Task<List<(TopicPartition Partition, long Offset)>> ListOffsetsAtLeader(
        BrokerId leader,
        IEnumerable<TopicPartition> partitions,
        long timestamp
    )
    {
        List<(TopicPartition, long)> offsets = [];
        if (leader == cluster.Self)
        {
            foreach (var name in partitions)
            {
                if (finder.Find(name.Topic, name.Partition) is not { } partition)
                    continue;
                var (error, offset) = await FindLocalOffset(partition, timestamp).ConfigureAwait(false);
                if (error == ErrorCode.None)
                    offsets.Add((name, offset));
            }

            return offsets;
        }

        if (links.GetLink(leader) is not { } link)
            return offsets;
        var request = new ListOffsetsRequest { ReplicaId = ConsumerReplicaId };
        foreach (var topic in partitions.GroupBy(static name => name.Topic))
        {
            request.Topics.Add(new() { Name = topic.Key });
            foreach (var name in topic)
                request.Topics[^1].Partitions.Add(new() { PartitionIndex = name.Partition, Timestamp = timestamp });
        }

        using var response = await link.Send(NodeApis.ListOffsets, request, RequestTimeoutMs).ConfigureAwait(false);
        if (!response.HasMessage)
            return offsets;
        foreach (var topic in response.Message.Topics)
        {
            foreach (var found in topic.Partitions.Where(static found => found.ErrorCode == ErrorCode.None))
                offsets.Add((new(topic.Name, found.PartitionIndex), found.Offset));
        }

        return offsets;
    }
}
