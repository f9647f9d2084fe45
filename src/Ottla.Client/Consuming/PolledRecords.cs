using System.Collections;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// The result of a poll. It tracks how far the application has read, so that unread records are not committed.
/// </summary>
/// <remarks>
/// <para>
/// A record is received when the application takes it from the list, and processed once the loop has moved past it.
/// Suppose that a <c>foreach</c> over five records throws at the third. An explicit commit covers the three received
/// records, and the next poll returns the last two again. Closing the consumer commits only the two processed records.
/// </para>
/// <para>
/// The indexer tracks a <c>for</c> loop in the same way. If the application never reads the list, an explicit commit
/// covers all records.
/// </para>
/// <para>
/// Another thread may still read the list during the next poll. The consumer then uses the counts as they are at that
/// moment.
/// </para>
/// </remarks>
internal sealed class PolledRecords(List<ConsumedRecord> records) : IReadOnlyList<ConsumedRecord>
{
    private int _received;
    private int _activeEnumerators;

    public int Count => records.Count;

    /// <summary>
    /// How many records an explicit commit covers: those that the application has received, or all if it has not
    /// iterated over the list.
    /// </summary>
    public int CountForCommit => _received == 0 ? records.Count : _received;

    /// <summary>
    /// How many records the next poll treats as read; it returns the others again. An enumeration that is still running
    /// may yet reach the rest, so then all count as read.
    /// </summary>
    public int CountForNextPoll => Volatile.Read(ref _activeEnumerators) > 0 ? records.Count : CountForCommit;

    /// <summary>How many records closing the consumer commits: the processed ones.</summary>
    public int CountForClose { get; private set; }

    public ConsumedRecord this[int index]
    {
        get
        {
            var record = records[index];
            // Reading only the first record by index, for example to get its partition, does not start a loop.
            var received = index == 0 ? 0 : index + 1;

            // The end of a for loop cannot be detected, so the last record counts as processed as soon as it is
            // received.
            var isLast = index + 1 == records.Count;
            Advance(received, processed: isLast ? index + 1 : index);
            return record;
        }
    }

    /// <summary>The records after the first <paramref name="count"/>, without marking them as received.</summary>
    public IEnumerable<ConsumedRecord> PeekFrom(int count) => records.Skip(count);

    /// <summary>
    /// For each partition, the offset of its first record after the first <paramref name="count"/> of the list.
    /// </summary>
    public Dictionary<TopicPartition, Offset> FirstOffsetsFrom(int count)
    {
        var offsets = new Dictionary<TopicPartition, Offset>();
        foreach (var record in PeekFrom(count))
            offsets.TryAdd(new TopicPartition(record.Topic, record.Partition), record.Offset);
        return offsets;
    }

    public IEnumerator<ConsumedRecord> GetEnumerator()
    {
        Interlocked.Increment(ref _activeEnumerators);
        try
        {
            for (var i = 0; i < records.Count; i++)
            {
                Advance(received: i + 1, processed: i);
                yield return records[i];
            }

            Advance(records.Count, records.Count);
        }
        finally
        {
            Interlocked.Decrement(ref _activeEnumerators);
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private void Advance(int received, int processed)
    {
        if (received > _received)
            _received = received;
        if (processed > CountForClose)
            CountForClose = processed;
    }
}
