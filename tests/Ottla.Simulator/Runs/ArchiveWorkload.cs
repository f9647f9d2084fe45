using System.Text;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.Runs.Changes;
using Ottla.Simulator.World;
using Ottla.Tiering.Segments;

namespace Ottla.Simulator.Runs;

/// <summary>
/// Writes transactions to a tiered topic, deletes some old records, and keeps reading its history while the bucket
/// misbehaves.
/// </summary>
/// <remarks>
/// Every committed record must be read at its offset, no aborted one may be, and the log start moves only on request.
/// </remarks>
internal sealed class ArchiveWorkload(Simulation simulation, Cluster cluster)
{
    public const string Topic = "archive";

    private const int RecordsMax = 6;
    private const int ValueBytesMax = 400;
    private const int AbortOneOf = 4;
    private const int LingerOneOf = 6;
    private const int DeleteOneOf = 12;
    private const int PauseMsMax = 1_500;
    private const int PollMs = 500;
    private const int EmptyPollsMax = 120;
    private const long Earliest = -2;
    private const long Latest = -1;

    /// <summary>A round trip to the tail takes milliseconds, and a request to a hung bucket at least 20 s.</summary>
    private const int TailMsMax = 2_000;

    private readonly SortedList<long, string> _committed = [];
    private readonly HashSet<string> _aborted = [];
    private readonly HashSet<string> _written = [];
    private readonly TieringChanges _changes = new(simulation, cluster, Partition);
    private long _deletedBelow;

    public static TopicPartition Partition => new(Topic, 0);

    public static (string Name, string Value)[] BrokerConfigs =>
        [
            ("remote.log.storage.system.enable", "true"),
            ("rsm.config.storage.s3.bucket.name", "simulated"),
            ("remote.log.manager.task.interval.ms", "700"),
            ("rlmm.config.remote.log.metadata.topic.num.partitions", "2"),
            ("rsm.config.fetch.chunk.cache.size", "8000"),
            ("remote.log.manager.expiration.thread.pool.size", "1"),
        ];

    public static (string Name, string? Value)[] TopicConfigs =>
        [
            ("internal.segment.bytes", "3000"),
            ("retention.ms", "-1"),
            ("retention.bytes", "-1"),
            .. TieringChanges.Enabled,
        ];

    public bool ShouldStop { get; set; }

    public int ObjectCount => ObjectKeys.Count();

    private IEnumerable<string> ObjectKeys =>
        cluster.Bucket.Keys.Where(key => key.StartsWith(Topic, StringComparison.Ordinal));

    /// <summary>Records below this offset may be gone, by DeleteRecords or because tiering was disabled.</summary>
    private long DeletedBelow => Math.Max(_deletedBelow, _changes.Sample());

    /// <param name="changesUntilTicks">Until then the topic's tiering configs change; null if they never do.</param>
    public Task Run(long? changesUntilTicks) =>
        Task.WhenAll(
            Write(),
            ReadRepeatedly(),
            changesUntilTicks is { } until ? _changes.Run(until, () => ShouldStop) : Task.CompletedTask
        );

    /// <summary>Writes without transactions, which a small cluster cannot have yet.</summary>
    public async Task WritePlain(int count)
    {
        var (options, platform) = cluster.Client("archive");
        await using var producer = new Producer(options, new ProducerOptions(), platform);
        for (var i = 0; i < count; i++)
        {
            var value = NextValue();
            _committed.Add((await Send(producer, value).ConfigureAwait(false)).Offset.Value, value);
        }
    }

    /// <summary>Reads everything once more, after the faults have ended. Returns what is wrong, or null.</summary>
    public async Task<string?> Verify() =>
        await ReadHistory(isLast: true).ConfigureAwait(false) ? null : $"{Topic} cannot be read to its end";

    /// <summary>
    /// Describes what has not settled yet, or returns null. In the end, no copied segment is local, and the bucket has
    /// exactly the objects of the listed segments.
    /// </summary>
    public string? Unsettled()
    {
        foreach (var node in cluster.Nodes)
        {
            if (node.Server?.Partitions.Find(Partition) is not { Log: { } log } replica)
                continue;

            // A follower's segments can end at other offsets than the leader's copies.
            if (
                log.DescribeSegments() is [_, var second, ..]
                && (replica.IsLeader || second.BaseOffset <= replica.Remote!.CopiedEnd(log))
            )
                return $"{node.Host} still has {log.SegmentCount} local segments of {Topic}";
            if (replica.Remote!.Usage() is { LacksMetadata: true })
                return $"{node.Host} reports missing metadata of {Topic}";
            if (replica.Remote.Usage() is not { } usage)
                continue;
            if (usage.DeleteLagSegments > 0 || !BucketMatches(replica.Remote.ListedSegments))
                return $"the bucket has {ObjectCount} objects for {usage.Segments} segments, of which {usage.DeleteLagSegments} wait for deletion";
        }

        return null;
    }

    /// <summary>Each segment has three objects. An unfinished copy that must stay can have fewer.</summary>
    private bool BucketMatches(RemoteSegmentList segments)
    {
        var keptIds = segments.Unfinished.Where(copy => MustStay(copy, segments)).Select(copy => $"{copy.Id}").ToList();
        var otherObjects = ObjectKeys.Count(key => !keptIds.Exists(id => key.Contains(id, StringComparison.Ordinal)));
        return otherObjects == 3 * (segments.Count - keptIds.Count);
    }

    /// <summary>A copy from before a fence does not replace an unfinished one that began after it.</summary>
    private static bool MustStay(RemoteSegment unfinished, RemoteSegmentList segments) =>
        unfinished is { State: SegmentState.CopyStarted, IsFenced: false }
        && segments.Finished.Any(other =>
            other.IsFenced && other.FirstOffset < unfinished.NextOffset && unfinished.FirstOffset < other.NextOffset
        );

    /// <summary>
    /// While the bucket hangs and a consumer waits for old records, new ones are written and read without delay.
    /// </summary>
    public async Task<string?> VerifyTail()
    {
        var (options, platform) = cluster.Client("archive-tail");
        await using var producer = new Producer(options, new ProducerOptions(), platform);
        await using var old = new Consumer(
            options,
            new ConsumerOptions { AutoOffsetReset = AutoOffsetReset.Earliest },
            platform
        );
        await using var tail = new Consumer(options, new ConsumerOptions(), platform);
        var first = await Send(producer, NextValue()).ConfigureAwait(false);
        cluster.Bucket.State = BucketState.Hung;
        old.Assign(new Dictionary<TopicPartition, StartAt?> { [Partition] = null });
        tail.Assign(new Dictionary<TopicPartition, StartAt?> { [Partition] = StartAt.At(first.Offset) });
        for (var round = 0; round < 20; round++)
        {
            var (waiting, began) = (old.Poll(PollMs).AsTask(), simulation.Now);
            var last = await Send(producer, NextValue()).ConfigureAwait(false);
            while (
                !(tail.Position(Partition) > last.Offset) && simulation.Now - began <= TailMsMax * Simulation.TicksPerMs
            )
                await tail.Poll(PollMs).ConfigureAwait(false);
            if (simulation.Now - began > TailMsMax * Simulation.TicksPerMs)
                return $"the tail of {Topic} waits for a hung bucket";
            await waiting.ConfigureAwait(false);
        }

        cluster.Bucket.State = BucketState.Well;
        return null;
    }

    public async Task DeleteTopic()
    {
        var (options, platform) = cluster.Client("archive-admin");
        using var admin = new AdminClient(options, platform);
        await admin.DeleteTopics([Topic]).ConfigureAwait(false);
    }

    private static async Task<Delivery> Send(Producer producer, string value) =>
        await (
            await producer
                .Enqueue(new ProducerRecord(Topic) { Partition = 0, Value = Encoding.UTF8.GetBytes(value) })
                .ConfigureAwait(false)
        ).ConfigureAwait(false);

    private string NextValue()
    {
        var value = $"{_written.Count}".PadRight(simulation.Random.Next(ValueBytesMax), '.');
        _written.Add(value);
        return value;
    }

    private async Task Write()
    {
        while (!ShouldStop)
        {
            var (options, platform) = cluster.Client("archive");
            await using var producer = new Producer(
                options,
                new ProducerOptions { TransactionalId = "archive", DeliveryTimeoutMs = 30_000 },
                platform
            );
            try
            {
                await producer.InitTransactions().ConfigureAwait(false);
                while (!ShouldStop)
                    await WriteTransaction(producer).ConfigureAwait(false);
            }
            catch (BrokerException refused)
            {
                cluster.AddToTrace("gives up a transaction of", "archive", refused.Message);
                await simulation.Delay(PauseMsMax).ConfigureAwait(false);
            }
        }
    }

    private async Task WriteTransaction(Producer producer)
    {
        producer.BeginTransaction();

        // Some transactions span several segments.
        var lingers = simulation.Random.Next(LingerOneOf) == 0;
        var records = new List<(long Offset, string Value)>();
        for (var left = simulation.Random.Next(lingers ? 4 * RecordsMax : RecordsMax); left >= 0; left--)
        {
            var value = NextValue();
            records.Add(((await Send(producer, value).ConfigureAwait(false)).Offset.Value, value));
        }

        if (simulation.Random.Next(AbortOneOf) == 0)
        {
            _aborted.UnionWith(records.Select(record => record.Value));
            await producer.AbortTransaction().ConfigureAwait(false);
        }
        else
        {
            await producer.CommitTransaction().ConfigureAwait(false);
            foreach (var (offset, value) in records)
                _committed.Add(offset, value);
        }

        await cluster.Pause(simulation.Random.Next(PauseMsMax)).ConfigureAwait(false);
    }

    private async Task ReadRepeatedly()
    {
        while (!ShouldStop)
        {
            try
            {
                await ReadHistory(isLast: false).ConfigureAwait(false);
            }
            catch (BrokerException refused)
            {
                cluster.AddToTrace("gives up reading", "archive", refused.Message);
            }

            await simulation.Delay(simulation.Random.Next(PauseMsMax)).ConfigureAwait(false);
        }
    }

    /// <returns>Whether it reached the end.</returns>
    private async Task<bool> ReadHistory(bool isLast)
    {
        var (options, platform) = cluster.Client("archive-reader");
        using var admin = new AdminClient(options, platform);
        if (!isLast && _committed.Count > 0 && simulation.Random.Next(DeleteOneOf) == 0)
        {
            _deletedBelow = Math.Max(_deletedBelow, _committed.Keys[simulation.Random.Next(_committed.Count / 2 + 1)]);
            await admin
                .DeleteRecords(new Dictionary<TopicPartition, Offset> { [Partition] = new(_deletedBelow) })
                .ConfigureAwait(false);
        }

        var (start, end) = (
            await OffsetAt(admin, Earliest).ConfigureAwait(false),
            await OffsetAt(admin, Latest).ConfigureAwait(false)
        );
        var first = DeletedBelow;
        if (start > first)
            simulation.ReportViolation(
                $"{Topic} starts at offset {start}, and only records below {first} were deleted"
            );
        var from = isLast ? first : first + simulation.Random.NextInt64(Math.Max(1, end - first));
        var mayAskFormerLeader = FormerLeaderLacks(from);
        var next = from;
        await using var consumer = new Consumer(
            options,
            new ConsumerOptions
            {
                AutoOffsetReset = AutoOffsetReset.None,
                IsolationLevel = IsolationLevel.ReadCommitted,
            },
            platform
        );
        consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [Partition] = StartAt.At(new(from)) });
        try
        {
            for (var empty = 0; !(consumer.Position(Partition)?.Value >= end); empty++)
            {
                if (empty > EmptyPollsMax || (ShouldStop && !isLast))
                    return false;
                foreach (var record in await consumer.Poll(PollMs).ConfigureAwait(false))
                {
                    Check(next, record.Offset.Value, Encoding.UTF8.GetString(record.Value!.Value.Span));
                    (next, empty) = (record.Offset.Value + 1, 0);
                }
            }
        }
        catch (BrokerException refused) when (refused.Code is ErrorCode.OffsetOutOfRange or ErrorCode.CorruptMessage)
        {
            var mayBeStale = mayAskFormerLeader && consumer.Position(Partition)?.Value == from;
            if (refused.Code == ErrorCode.OffsetOutOfRange && (next < DeletedBelow || mayBeStale))
                return false;
            simulation.ReportViolation(
                $"{Topic} cannot be read at offset {consumer.Position(Partition)}: {refused.Message}"
            );
        }

        Check(next, Math.Max(next, isLast ? long.MaxValue : end), value: null);
        return true;
    }

    /// <summary>Whether a deposed leader still acts as the leader, and its log ends before this offset.</summary>
    /// <remarks>
    /// It returns OFFSET_OUT_OF_RANGE, as in Kafka. A consumer that has read nothing yet knows no later leader epoch,
    /// so it cannot tell that this error is stale.
    /// </remarks>
    private bool FormerLeaderLacks(long offset)
    {
        var replicas = cluster.Nodes.Select(node => node.Server?.Partitions.Find(Partition)).ToList();
        return replicas.Exists(former =>
            former is { IsLeader: true, Log: { } log }
            && log.LogEndOffset.Value < offset
            && replicas.Exists(other => other?.LeaderEpoch > former.LeaderEpoch)
        );
    }

    /// <summary>
    /// The consumer went from one offset to another without a record, and there got a value, or reached the end.
    /// </summary>
    private void Check(long from, long offset, string? value)
    {
        if (_committed.Keys.FirstOrDefault(known => known >= from && known < offset, -1) is >= 0 and var skipped)
            simulation.ReportViolation($"a consumer of {Topic} skipped the committed record at offset {skipped}");
        else if (value is not null && _aborted.Contains(value))
            simulation.ReportViolation($"a consumer of {Topic} got the aborted record at offset {offset}");
        else if (
            value is not null
            && (!_written.Contains(value) || _committed.GetValueOrDefault(offset, value) != value)
        )
            simulation.ReportViolation($"a consumer of {Topic} got a wrong record at offset {offset}");
    }

    private static async Task<long> OffsetAt(AdminClient admin, long timestamp)
    {
        var requested = new Dictionary<TopicPartition, long> { [Partition] = timestamp };
        return (await admin.ListOffsets(requested, IsolationLevel.ReadCommitted).ConfigureAwait(false))[Partition]
            .Offset
            .Value;
    }
}
