using Ottla.Log.Producers;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Appending;

/// <summary>Searches the log for the original of a retried batch that the producer state no longer remembers.</summary>
/// <remarks>
/// <para>
/// A <see cref="ProducerEntry"/> remembers a producer's last five batches, because a producer has up to five in flight
/// per connection. An entry that was loaded from a producer snapshot remembers only the last one.
/// </para>
/// <para>
/// That is not always enough. The Java producer writes to a new leader while its requests to the former leader are
/// still pending. For example, batches 1 to 5 are written in leader epoch 7, but their responses never arrive. Batches
/// 6 to 10 are written in epoch 8. When the producer retries batch 1, the entry has only 6 to 10.
/// </para>
/// <para>
/// So the original is among the producer's last five batches of some leader epoch, and each epoch is read backwards
/// from its end.
/// </para>
/// <para>
/// The search runs under the log's writer lock, so it has a budget of batch headers to read. Three limits apply: one
/// for each search, one for all searches of a producer, and half of the remaining budget for each epoch searched.
/// </para>
/// </remarks>
internal sealed class DuplicateBatchSearch
{
    /// <summary>The budget of one search, far more than the number of uncommitted batches in a partition.</summary>
    private const int HeadersPerSearchMax = 200_000;

    /// <summary>
    /// One producer's budget while the leader epoch stays the same: five full searches. It keeps a client that retries
    /// forever from monopolizing the writer lock.
    /// </summary>
    private const int HeadersPerProducerMax = ProducerEntry.BatchesMax * HeadersPerSearchMax;

    /// <summary>
    /// How many offsets the first read of an epoch covers. Each further read doubles it, within the budget.
    /// </summary>
    private const int FirstWindowOffsets = 64;

    private readonly Segment[] _segments;
    private readonly ProducerEntry _producerEntry;
    private readonly BatchHeader _retriedBatch;
    private readonly int _headerBudget;
    private int _headersRead;

    /// <summary>
    /// The producer's latest batch whose first sequence is not after the retry's. Only this batch can be the original,
    /// so the search ends with it.
    /// </summary>
    private ProducedBatch? _candidate;

    private DuplicateBatchSearch(Segment[] segments, in ProducerEntry entry, in BatchHeader retry)
    {
        _segments = segments;
        _producerEntry = entry;
        _retriedBatch = retry;
        _headerBudget = Math.Min(HeadersPerSearchMax, HeadersPerProducerMax - entry.DuplicateSearchHeadersRead);
    }

    /// <summary>
    /// The stored batch with the same sequences; null if the incoming one cannot be a retry, or if it is not found.
    /// </summary>
    public static ProducedBatch? Find(LogState log, ref ProducerEntry entry, in BatchHeader incoming)
    {
        if (!MayPrecedeKnownBatches(entry, incoming, out var oldestKnown))
            return null;

        // The producer's budget starts over in each new leader epoch.
        if (entry.DuplicateSearchLeaderEpoch != log.Epochs.Latest)
        {
            entry.DuplicateSearchLeaderEpoch = log.Epochs.Latest;
            entry.DuplicateSearchHeadersRead = 0;
        }

        var search = new DuplicateBatchSearch(log.Segments, entry, incoming);
        search.SearchLeaderEpochs(log, Math.Min(oldestKnown.FirstOffset, log.LogEndOffset));
        entry.DuplicateSearchHeadersRead += search._headersRead;
        var hasSameSequences =
            search._candidate?.FirstSequence == incoming.BaseSequence
            && search._candidate?.LastSequence == incoming.LastSequence;
        return hasSameSequences ? search._candidate : null;
    }

    /// <summary>Whether the incoming batch may be a retry of a batch that is older than all in the entry.</summary>
    private static bool MayPrecedeKnownBatches(
        in ProducerEntry entry,
        in BatchHeader incoming,
        out ProducedBatch oldestKnown
    )
    {
        oldestKnown = default;
        if (entry.OldestBatch is not { } oldest)
            return false;
        oldestKnown = oldest;
        if (entry.Epoch != incoming.ProducerEpoch)
            return false;
        var isNextInSequence = incoming.BaseSequence == BatchHeader.AddToSequence(entry.LastSequence, 1);
        if (isNextInSequence)
            return false;

        // The entry has all batches from the oldest known one on, so only an older batch needs a search.
        return IsSequenceBefore(incoming.LastSequence, oldest.FirstSequence);
    }

    /// <summary>Whether a sequence precedes another. Sequences wrap around, so the shorter distance decides.</summary>
    private static bool IsSequenceBefore(int sequence, int other)
    {
        // The mask takes the difference modulo 2^31. From int.MaxValue to 0, the distance is 1.
        var forwardDistance = (other - sequence) & int.MaxValue;
        return forwardDistance is > 0 and <= int.MaxValue / 2;
    }

    /// <summary>
    /// Searches the leader epochs, newest first, below the oldest batch that the producer's entry has.
    /// </summary>
    private void SearchLeaderEpochs(LogState log, long searchEndOffset)
    {
        var epochs = log.Epochs.Entries;
        var logStart = _segments[0].BaseOffset;
        // The exclusive end offset of the epoch being searched. The latest epoch has no end yet.
        var epochEnd = long.MaxValue;
        for (var i = epochs.Length - 1; epochEnd > logStart; i--)
        {
            if (_candidate is not null || _headersRead >= _headerBudget)
                return;

            // The oldest epoch extends down to the log start, which ends the loop. A log without epochs (i is -1) is
            // searched as one range.
            var isOldestEpoch = i <= 0;
            var epochStart = isOldestEpoch ? logStart : Math.Max(logStart, epochs[i].StartOffset.Value);

            // Batches that the entry has count toward the five that can be retried from this epoch. If the entry has
            // two of this epoch's batches, only three more need to be read from the log.
            var batchesLeft = ProducerEntry.BatchesMax - _producerEntry.CountBatchesIn(epochStart, epochEnd);
            SearchRangeBackwards(epochStart, Math.Min(epochEnd, searchEndOffset), batchesLeft);
            epochEnd = epochStart;
        }
    }

    /// <summary>
    /// Looks at up to <paramref name="batchesLeft"/> of the producer's batches in the offset range, newest first, and
    /// sets <see cref="_candidate"/> to the first that is not newer than the retry.
    /// </summary>
    private void SearchRangeBackwards(long start, long end, int batchesLeft)
    {
        // Use at most half of the remaining budget, so that older leader epochs can still be searched.
        var remainingBudget = _headerBudget - _headersRead;
        var headersReadLimit = _headersRead + (remainingBudget + 1) / 2;

        // A segment can only be scanned forwards, so the range is read in windows that move towards its start.
        var windowOffsets = FirstWindowOffsets;
        while (end > start && batchesLeft > 0 && _headersRead < headersReadLimit)
        {
            // A window lies within the range and within one segment.
            var segment = _segments[LogState.FloorSegmentIndex(_segments, end - 1)];
            var lowestOffset = Math.Max(start, segment.BaseOffset);
            var from = Math.Max(lowestOffset, end - windowOffsets);
            var batches = ReadWindow(segment, from, end);
            while (batchesLeft > 0 && batches.TryPop(out var batch))
            {
                var isNewerThanRetry = IsSequenceBefore(_retriedBatch.BaseSequence, batch.FirstSequence);
                if (!isNewerThanRetry)
                {
                    _candidate = batch;
                    return;
                }

                batchesLeft--;
            }

            end = from;

            // A window of N offsets has at most N batches, so the headers that are left also limit its size.
            windowOffsets = Math.Min(2 * windowOffsets, headersReadLimit - _headersRead);
        }
    }

    /// <summary>
    /// Reads the producer's batches that end in the range, with the last on top. Each call costs at least one header of
    /// the budget, so that the search also ends in a range without batches.
    /// </summary>
    private Stack<ProducedBatch> ReadWindow(Segment segment, long from, long end)
    {
        Stack<ProducedBatch> batches = [];
        _headersRead++;
        if (segment.Bytes == 0)
            return batches;
        using var lease = segment.LeaseLogFile();
        var scanner = new HeaderScanner(
            lease.File,
            segment.PositionBefore(from),
            segment.Bytes,
            stackalloc byte[HeaderScanner.BufferBytes]
        );
        while (_headersRead < _headerBudget && scanner.Next())
        {
            var header = scanner.Header;
            if (header.LastOffset.Value >= end)
                break;

            _headersRead++;
            var isFromProducer =
                header.ProducerId.Value == _producerEntry.ProducerId
                && header.ProducerEpoch == _producerEntry.Epoch
                && !header.IsControl;
            if (isFromProducer && header.LastOffset.Value >= from)
                batches.Push(
                    new ProducedBatch(
                        header.LastSequence,
                        header.LastOffsetDelta,
                        header.LastOffset.Value,
                        header.MaxTimestamp
                    )
                );
        }

        return batches;
    }
}
