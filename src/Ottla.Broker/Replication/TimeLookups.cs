using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>
/// Finds a record by time in a partition, in remote storage too. Completes at once if the whole log is local.
/// </summary>
internal static class TimeLookups
{
    /// <param name="partition">Receives disk faults.</param>
    /// <param name="log">Its log.</param>
    /// <param name="timestampMs">
    /// Finds the first record that is not older; null finds the first with the largest timestamp.
    /// </param>
    /// <param name="timeoutMs">For remote storage; 0 is `remote.list.offsets.request.timeout.ms`.</param>
    /// <param name="cancellation">Ends a remote lookup.</param>
    public static async ValueTask<(ErrorCode Error, TimestampedOffset? Found)> Find(
        Partition partition,
        PartitionLog log,
        long? timestampMs,
        int timeoutMs = 0,
        CancellationToken cancellation = default
    )
    {
        try
        {
            if (log.Settings.IsTiered && partition.Remote is { } remote)
            {
                var remoteTimeoutMs = timeoutMs > 0 ? timeoutMs : remote.LookupTimeoutMs;
                return await remote.FindByTime(log, timestampMs, remoteTimeoutMs, cancellation).ConfigureAwait(false);
            }

            return (ErrorCode.None, timestampMs is { } from ? log.OffsetForTimestamp(from) : log.MaxTimestampOffset());
        }
        catch (IOException fault)
        {
            return (partition.ReportStorageFailure(log, fault, "looking up a timestamp"), null);
        }
        catch (CorruptBatchException)
        {
            return (log.Integrity.ReadError, null);
        }
        catch (RecordSizeException)
        {
            return (ErrorCode.InvalidRecord, null);
        }
    }
}
