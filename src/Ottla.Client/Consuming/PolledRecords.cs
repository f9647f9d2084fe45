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
/// The indexer tracks a <c>for</c> loop in the same way, but cannot see the loop's end, so its last record is never
/// processed. Reading a record ahead of the loop, such as the last one, counts only until the loop's next step. If the
/// application never reads the list, an explicit commit covers all records.
/// </para>
/// <para>
/// Another thread may still read the list during the next poll. The consumer then uses the counts as they are at that
/// moment.
/// </para>
/// </remarks>
internal sealed class PolledRecords(List<ConsumedRecord> records) : IReadOnlyList<ConsumedRecord>
{
    private int _receivedByEnumerator;
    private int _processedByEnumerator;
    private int _activeEnumerators;

    /// <summary>The records that were read by index. Null until the first.</summary>
    private bool[]? _wasIndexed;

    /// <summary>How many records at the start of the list have all been read by index.</summary>
    private int _indexedPrefix;

    /// <summary>The index that was read last, or -1 if an enumerator has moved since.</summary>
    private int _lastIndex = -1;

    public int Count => records.Count;

    public List<ConsumedRecord> Untracked => records;

    /// <summary>
    /// How many records an explicit commit covers: those that the application has received, or all if it has not
    /// iterated over the list.
    /// </summary>
    public int CountForCommit => Received == 0 ? records.Count : Received;

    /// <summary>
    /// How many records the next poll treats as read; it returns the others again. An enumeration that is still running
    /// may yet reach the rest, so then all count as read.
    /// </summary>
    public int CountForNextPoll => Volatile.Read(ref _activeEnumerators) > 0 ? records.Count : CountForCommit;

    /// <summary>How many records closing the consumer commits: the processed ones.</summary>
    public int CountForClose => Math.Max(_processedByEnumerator, Math.Min(_indexedPrefix, _lastIndex));

    private int Received => Math.Max(_receivedByEnumerator, Math.Max(_indexedPrefix, _lastIndex + 1));

    public ConsumedRecord this[int index]
    {
        get
        {
            var record = records[index];
            _wasIndexed ??= new bool[records.Count];
            _wasIndexed[index] = true;
            while (_indexedPrefix < records.Count && _wasIndexed[_indexedPrefix])
                _indexedPrefix++;
            _lastIndex = index;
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
        _receivedByEnumerator = Math.Max(_receivedByEnumerator, received);
        _processedByEnumerator = Math.Max(_processedByEnumerator, processed);
        _lastIndex = -1;
    }
}
