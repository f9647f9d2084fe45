using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests.OldLogs;

/// <summary>
/// A follower, consumer or share group that reads with random sizes, and compares each result with the log's files.
/// Like a client, it continues after the last batch that it has received.
/// </summary>
internal sealed class RandomReader(Random random, OldLog log)
{
    private const int SeekOneOf = 15;

    private static readonly int[] _sizes = [0, 1, 100, 300, 700, 1 << 20];

    private readonly bool _isFollower = random.Next(4) == 0;
    private readonly bool _readsCommitted = random.Next(2) == 0;
    private readonly BatchListing? _listing = random.Next(3) == 0 ? new() : null;
    private long _position = log.Log.LogStartOffset.Value;

    private bool NeedsAborted => _readsCommitted && !_isFollower;

    private long UpperBound
    {
        get
        {
            if (_isFollower)
                return log.Log.LogEndOffset.Value;
            var highWatermark = new HighWatermark(new(log.HighWatermark));
            return _readsCommitted ? log.Log.LastStableOffset(highWatermark).Value.Value : log.HighWatermark;
        }
    }

    public ReadOutcome ReadAndCompare()
    {
        var isOutOfRange = _position < log.Log.LogStartOffset.Value || _position > log.Log.LogEndOffset.Value;
        if (isOutOfRange || random.Next(SeekOneOf) == 0)
            _position = log.AnyOffset();
        var (maxBytes, atLeastOneBatch) = (_sizes[random.Next(_sizes.Length)], random.Next(4) > 0);
        _listing?.Through = new(_position + random.Next(8));

        var slice = Read(maxBytes, atLeastOneBatch, out var aborted);

        var (outcome, batches) = Expect(maxBytes, atLeastOneBatch);
        var read = $"a read of {maxBytes} bytes from {_position} up to {UpperBound}";
        Assert.Equal((read, outcome), (read, slice.Outcome));
        Assert.Equal(batches.SelectMany(batch => batch.Bytes).ToArray(), slice.Bytes());
        AssertNothingIsSkipped(slice.NextOffset.Value, batches);
        if (NeedsAborted)
            AssertAbortedBatchesAreHidden(batches, aborted);

        // A client cannot see a gap, and tries again at the same offset. At the end, it soon begins somewhere else.
        if (batches.Count > 0)
            _position = batches[^1].NextOffset;
        else if (outcome == ReadOutcome.End && random.Next(3) == 0)
            _position = log.AnyOffset();
        return outcome;
    }

    /// <summary>
    /// A client hides a producer's batches from the first offset of a listed transaction to its next marker.
    /// </summary>
    private static void AssertAbortedBatchesAreHidden(
        List<StoredBatch> batches,
        IReadOnlyList<AbortedTransaction> aborted
    )
    {
        var waiting = new Queue<AbortedTransaction>(aborted.OrderBy(transaction => transaction.FirstOffset.Value));
        HashSet<ProducerId> hidden = [];
        foreach (var batch in batches)
        {
            while (waiting.TryPeek(out var next) && next.FirstOffset.Value < batch.NextOffset)
                hidden.Add(waiting.Dequeue().ProducerId);

            if (batch.Header.IsControl)
                hidden.Remove(batch.Header.ProducerId);
            else if (batch.Header.RecordCount > 0)
                Assert.Equal(
                    (batch.BaseOffset, batch.IsAborted),
                    (batch.BaseOffset, hidden.Contains(batch.Header.ProducerId))
                );
        }
    }

    private LogSlice Read(int maxBytes, bool atLeastOneBatch, out IReadOnlyList<AbortedTransaction> aborted)
    {
        var (from, upTo) = (new Offset(_position), new Offset(UpperBound));
        aborted = [];
        if (_listing is not null)
            return log.Log.ReadBatches(from, maxBytes, upTo, atLeastOneBatch, _listing, NeedsAborted, out aborted);
        if (_isFollower)
            return log.Log.ReadToEnd(from, maxBytes, atLeastOneBatch);
        if (_readsCommitted)
            return log.Log.Read(from, maxBytes, new LastStableOffset(upTo), atLeastOneBatch, out aborted);
        return log.Log.Read(from, maxBytes, new HighWatermark(upTo), atLeastOneBatch);
    }

    /// <summary>A read returns the next batches of one segment, as far as its limits allow.</summary>
    private (ReadOutcome Outcome, List<StoredBatch> Batches) Expect(int maxBytes, bool atLeastOneBatch)
    {
        var upTo = UpperBound;
        if (_position >= upTo)
            return (ReadOutcome.End, []);
        var waiting = log.Files.Batches.FindAll(batch => batch.NextOffset > _position && batch.BaseOffset < upTo);
        if (waiting.Count == 0)
            return (ReadOutcome.Gap, []);

        List<StoredBatch> returned = [];
        var bytes = 0;
        foreach (var batch in waiting.TakeWhile(batch => batch.Segment == waiting[0].Segment))
        {
            bytes += batch.Bytes.Length;
            if (bytes > maxBytes && !(atLeastOneBatch && returned.Count == 0))
                break;
            returned.Add(batch);
            if (batch.NextOffset > _listing?.Through.Value)
                break;
        }

        return (returned.Count > 0 ? ReadOutcome.Records : ReadOutcome.NothingYet, returned);
    }

    /// <summary>The broker's own readers continue at the next offset of the result instead.</summary>
    private void AssertNothingIsSkipped(long nextOffset, List<StoredBatch> returned)
    {
        var readUpTo = returned.Count > 0 ? returned[^1].NextOffset : _position;
        var following = log.Files.Batches.Find(batch => batch.NextOffset > readUpTo);
        var nextBatchOffset = Math.Max(readUpTo, following?.BaseOffset ?? log.Log.LogEndOffset.Value);
        Assert.InRange(nextOffset, readUpTo, nextBatchOffset);
    }
}
