using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.RecordSets.Reading;

/// <summary>
/// Polls a consumer for the records in a range of each partition, and tracks which partitions are finished. It replaces
/// the consumer's assignment. The caller decides how long a partition may stall. Not thread-safe.
/// </summary>
public sealed class RangeReader
{
    private const int PollMs = 500;

    private readonly Consumer _consumer;
    private readonly TimeProvider _time;
    private readonly bool _isLive;
    private readonly Dictionary<TopicPartition, OffsetRange> _remaining;

    /// <param name="isLive">Whether to ignore the ends of the ranges, and follow new records.</param>
    public RangeReader(Consumer consumer, IEnumerable<OffsetRange> ranges, bool isLive, TimeProvider time)
    {
        (_consumer, _time, _isLive) = (consumer, time, isLive);
        _remaining = ranges.Where(range => isLive || range.Length > 0).ToDictionary(range => range.Partition);
        if (_remaining.Count > 0)
            consumer.Assign(
                _remaining.ToDictionary(entry => entry.Key, entry => (StartAt?)StartAt.At(entry.Value.From))
            );
    }

    /// <summary>The offsets that no poll has returned yet. A finished partition is absent.</summary>
    public IReadOnlyDictionary<TopicPartition, OffsetRange> Remaining => _remaining;

    /// <summary>How long polls have waited since any partition advanced. A slow caller does not count.</summary>
    public TimeSpan StalledFor { get; private set; }

    /// <summary>A topic that was deleted and created again while it was read, or null.</summary>
    public string? RecreatedTopic { get; private set; }

    /// <summary>Returns the next records, or none after a short wait.</summary>
    public async ValueTask<List<ConsumedRecord>> Poll(CancellationToken cancellation)
    {
        var startedAt = _time.GetTimestamp();
        var polled = await _consumer.Poll(PollMs, cancellation).ConfigureAwait(false);
        StalledFor += _time.GetElapsedTime(startedAt);
        var records = new List<ConsumedRecord>(polled.Count);
        ConsumedRecord? previous = null;
        var end = Offset.None;
        foreach (var record in polled)
        {
            // The records of a partition are adjacent, which saves most lookups.
            if (record.Partition != previous?.Partition || record.Topic != previous.Topic)
                end = _remaining.TryGetValue(new(record.Topic, record.Partition), out var range)
                    ? range.To
                    : Offset.None;
            previous = record;
            if (_isLive || record.Offset < end)
                records.Add(record);
        }

        Advance();
        return records;
    }

    /// <summary>Stops reading a partition, also before the end of its range.</summary>
    public void Finish(TopicPartition partition)
    {
        if (_remaining.Remove(partition))
            _consumer.Pause(partition, paused: true);
    }

    /// <summary>Detects the ends by position, because markers and gaps may follow the last record.</summary>
    private void Advance()
    {
        foreach (var range in _remaining.Values.ToList())
        {
            if (_consumer.WasRecreated(range.Partition.Topic))
                RecreatedTopic = range.Partition.Topic;
            if (_consumer.Position(range.Partition) is not { } position || position == range.From)
                continue;
            StalledFor = TimeSpan.Zero;
            if (_isLive || position < range.To)
                _remaining[range.Partition] = range with { From = position };
            else
                Finish(range.Partition);
        }
    }
}
