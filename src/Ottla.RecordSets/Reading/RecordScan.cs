using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.RecordSets.Reading;

/// <summary>
/// Reads ranges of offsets completely or fails, in memory that depends neither on the records nor on the partitions.
/// After a failure, <see cref="Remaining"/> has exactly the offsets that were not handled. Not thread-safe.
/// </summary>
/// <param name="consumer">It must have the options of <see cref="OptionsFor"/>.</param>
/// <param name="stallTimeout">How long the scan waits while no partition advances.</param>
public sealed class RecordScan(
    Consumer consumer,
    IReadOnlyList<OffsetRange> ranges,
    TimeSpan stallTimeout,
    TimeProvider time
)
{
    /// <summary>A consumer buffers up to two responses of 1 MiB for each partition that it reads.</summary>
    private const int PartitionsAtOnce = 32;

    /// <summary>The records exist already, so a fetch that waits only delays the next partitions.</summary>
    private const int FetchMaxWaitMs = 20;

    private static readonly TimeSpan _stallNoticeDelay = TimeSpan.FromSeconds(3);

    private readonly Dictionary<TopicPartition, OffsetRange> _remaining = ranges
        .Where(range => range.Length > 0)
        .ToDictionary(range => range.Partition);

    /// <summary>Receives the number of offsets that have been scanned, after each poll.</summary>
    public Action<long>? OnProgress { get; init; }

    /// <summary>Receives a sentence when the scan has been waiting for some seconds.</summary>
    public Action<string>? OnStall { get; init; }

    public IReadOnlyCollection<OffsetRange> Remaining => _remaining.Values;

    /// <summary>Options with which a consumer has no side effects, and fails instead of skipping records.</summary>
    public static ConsumerOptions OptionsFor(IsolationLevel isolation, bool showsAborted = false) =>
        new()
        {
            AutoCommit = false,
            AllowAutoCreateTopics = false,
            AutoOffsetReset = AutoOffsetReset.None,
            IsolationLevel = isolation,
            ShowsAborted = showsAborted,
            FetchMaxWaitMs = FetchMaxWaitMs,
        };

    /// <summary>Passes each record to the handler, in the order of its partition.</summary>
    /// <exception cref="RecordSetException">A partition cannot be read.</exception>
    public async Task Run(Func<ConsumedRecord, ValueTask> handle, CancellationToken cancellation)
    {
        var scanned = 0L;
        foreach (var group in _remaining.Values.ToList().Chunk(PartitionsAtOnce))
        {
            var reader = new RangeReader(consumer, group, isLive: false, time);
            var hasReportedStall = false;
            scanned += group.Sum(range => range.Length);
            while (reader.Remaining.Count > 0)
            {
                var records = await Poll(reader, cancellation).ConfigureAwait(false);
                await HandleAll(records, handle).ConfigureAwait(false);
                var unread = AdoptPositions(reader, group);
                OnProgress?.Invoke(scanned - unread);
                var stalledFor = reader.StalledFor;
                if (stalledFor > stallTimeout)
                    throw new RecordSetException($"After {stallTimeout.TotalSeconds:0} s, {DescribeStall(reader)}");
                if (stalledFor > _stallNoticeDelay && !hasReportedStall)
                    OnStall?.Invoke($"waiting up to {stallTimeout.TotalSeconds:0} s: {DescribeStall(reader)}");
                hasReportedStall = stalledFor > _stallNoticeDelay;
            }
        }
    }

    private static string DescribeStall(RangeReader reader)
    {
        var positions = reader.Remaining.Values.Select(range => $"{range.Partition} at offset {range.From}");
        return $"no records have arrived from {NameList.Of(positions)}. "
            + "The leader is unavailable, or an open transaction holds back committed records.";
    }

    private static async ValueTask<List<ConsumedRecord>> Poll(RangeReader reader, CancellationToken cancellation)
    {
        try
        {
            var records = await reader.Poll(cancellation).ConfigureAwait(false);
            if (reader.RecreatedTopic is { } topic)
                throw new RecordSetException($"Topic {topic} was deleted and created again while it was being read.");
            return records;
        }
        catch (BrokerException failed) when (failed.Code == ErrorCode.OffsetOutOfRange)
        {
            throw new RecordSetException($"Records were deleted before they could be read. {failed.Message}.");
        }
        catch (BrokerException failed) when (failed.Code == ErrorCode.TopicAuthorizationFailed)
        {
            throw new RecordSetException($"You need the Read permission on every selected topic. {failed.Message}.");
        }
    }

    private async ValueTask HandleAll(List<ConsumedRecord> records, Func<ConsumedRecord, ValueTask> handle)
    {
        var handled = 0;
        try
        {
            for (; handled < records.Count; handled++)
                await handle(records[handled]).ConfigureAwait(false);
        }
        catch
        {
            foreach (var record in records.Take(handled))
            {
                var partition = new TopicPartition(record.Topic, record.Partition);
                _remaining[partition] = _remaining[partition] with { From = record.Offset + 1 };
            }

            throw;
        }
    }

    /// <summary>Counts all that the reader has returned as handled. Returns the group's unread offsets.</summary>
    private long AdoptPositions(RangeReader reader, OffsetRange[] group)
    {
        var unread = 0L;
        foreach (var range in group)
        {
            if (reader.Remaining.TryGetValue(range.Partition, out var rest))
                _remaining[range.Partition] = rest;
            else
                _remaining.Remove(range.Partition);
            unread += rest.Length;
        }

        return unread;
    }
}
