using Ottla.Log.Handles;
using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Reading;

/// <summary>Finds the aborted transactions that a read_committed fetch must return. Any thread.</summary>
internal static class AbortedLookup
{
    public static IReadOnlyList<AbortedTransaction> Find(LogState log, long from, long upTo)
    {
        List<AbortedTransaction>? found = null;
        var segments = log.Segments;
        // A transaction is indexed in the segment of its abort marker, which can be beyond the fetched range. So the
        // search continues until an index shows that no later transaction overlaps the range.
        for (var i = LogState.FloorSegmentIndex(segments, from); i < segments.Length; i++)
        {
            if ((segments[i].ExistingFiles & SegmentParts.TransactionIndex) == 0)
                continue;
            try
            {
                found ??= [];
                var isComplete = segments[i].AbortedTransactionIndex.Collect(from, upTo, found);
                if (isComplete)
                    break;
            }
            catch (IOException fault) when (segments[i].IsCausedByDeletion(fault))
            {
                // Retention has deleted the segment meanwhile, together with its records.
            }
        }

        return found ?? (IReadOnlyList<AbortedTransaction>)[];
    }
}
